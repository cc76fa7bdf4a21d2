package replica

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

// serveFields does the same as serve, for a replica that says what it knows of field deadlines.
func (x *stockSource) serveFields(id, port string, fields Fields, loads bool, warn func(string)) *stockPeer {
	x.fields, x.deaf, x.warn = fields, !loads, warn
	defer func() { x.fields, x.deaf, x.warn = FieldsUnsaid, false, nil }()
	return x.serve(id, port, "?", -2)
}

// TestFieldsOf checks how a replica is recognized: Valkey sends its version, and Redis 8 has an
// additional capability.
func TestFieldsOf(t *testing.T) {
	for version, want := range map[string]Fields{
		"": FieldsUnsaid, "8.1.4": FieldsNone, "9.0.0": FieldsValkey, "255.255.255": FieldsValkey,
	} {
		if got := FieldsOf(version, false); got != want {
			t.Errorf("Valkey %q: %d, want %d", version, got, want)
		}
	}
	if got := FieldsOf("", true); got != FieldsRedis {
		t.Errorf("Redis 8: %d", got)
	}
}

// TestRedisFields checks that commands about field deadlines are sent in a form that the replica
// understands.
func TestRedisFields(t *testing.T) {
	const at = "4000000000000"
	for fields, want := range map[Fields]string{
		FieldsRedis:  "MULTI HSET HPEXPIREAT EXEC PEXPIREAT MULTI DEL HSET HPEXPIREAT PEXPIREAT EXEC HPERSIST SET",
		FieldsValkey: "MULTI HSET HPEXPIREAT EXEC PEXPIREAT MULTI DEL HSET HPEXPIREAT PEXPIREAT EXEC HPERSIST SET",
		FieldsUnsaid: "HSET HPEXPIREAT PEXPIREAT MULTI DEL HSET EXEC HPEXPIREAT PEXPIREAT HPERSIST SET",
		FieldsNone:   "HSET PEXPIREAT MULTI DEL HSET PEXPIREAT EXEC SET",
	} {
		x, warned := newStockSourceOf(t, 1), 0
		run(t, x.e, "SET", "copy", "x")
		p := x.serveFields(id(1), "7000", fields, true, func(string) { warned++ })
		p.copied(t, "a new one")
		run(t, x.e, "HSETEX", "h", "PXAT", at, "FIELDS", "1", "f", "v")
		run(t, x.e, "PEXPIREAT", "h", at)
		run(t, x.e, "COPY", "h", "copy", "REPLACE")
		run(t, x.e, "HPERSIST", "h", "FIELDS", "1", "f")
		run(t, x.e, "SET", "end", "1")
		sent := p.until(t, func(sent []byte) bool { return bytes.HasSuffix(sent, []byte("end\r\n$1\r\n1\r\n")) })
		p.end()
		var names []string
		for _, args := range requests(t, p.afterCopy(sent)) {
			if args[0] != "SELECT" {
				names = append(names, args[0])
			}
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%d: %s, want %s", fields, got, want)
		}
		if (warned == 1) != (fields == FieldsNone) {
			t.Errorf("%d: told %d times", fields, warned)
		}
		for again, ok := range map[Fields]bool{fields: true, FieldsNone: fields == FieldsNone} {
			if st := x.s.streams[id(1)]; st.suits(again) != ok {
				t.Errorf("a stream for %d is good for %d: %v", fields, again, !ok)
			}
		}
	}
}

// TestRedisRefusesFields checks a replica that does not say what it is, and disconnects when a copy
// has field deadlines. The next copy must have none, and the operator is warned once.
func TestRedisRefusesFields(t *testing.T) {
	x, warned := newStockSource(t), 0
	run(t, x.e, "HSETEX", "h", "PXAT", "4000000000000", "FIELDS", "1", "f", "v")
	version := func(n int, port string, loads bool) string {
		t.Helper()
		p := x.serveFields(id(n), port, FieldsUnsaid, loads, func(string) { warned++ })
		sent := p.until(t, func(sent []byte) bool { return bytes.Count(sent, endMark(sent)) == 2 })
		if loads {
			p.copied(t, "one that loads")
		}
		p.end()
		return string(sent[bytes.Index(sent, []byte("\nREDIS"))+1:][:9])
	}
	for n, c := range []struct {
		port  string
		loads bool
		want  string
	}{
		{"7000", true, "REDIS0012"},
		{"7000", false, "REDIS0012"},
		{"7000", true, "REDIS0010"},
		{"7000", true, "REDIS0010"},
		{"7001", true, "REDIS0012"},
		{"0", false, "REDIS0012"},
		{"0", false, "REDIS0012"},
	} {
		if got := version(n+1, c.port, c.loads); got != c.want {
			t.Errorf("%d: port %s has a copy of %s, want %s", n, c.port, got, c.want)
		}
	}
	if warned != 1 {
		t.Errorf("told %d times", warned)
	}
	x.s.refusals["10.0.0.1:7000"].undated = time.Now().Add(-2 * undatedFor)
	if got := version(20, "7000", true); got != "REDIS0012" {
		t.Errorf("after a long time it has a copy of %s", got)
	}
}

// TestRedisFieldsOverRestart checks that a stream keeps its form after a restart.
func TestRedisFieldsOverRestart(t *testing.T) {
	x := newStockSource(t)
	p := x.serveFields(id(1), "7000", FieldsNone, true, nil)
	p.copied(t, "a new one")
	run(t, x.e, "HSETEX", "h", "PXAT", "4000000000000", "FIELDS", "1", "f", "v")
	run(t, x.e, "SET", "end", "1")
	p.until(t, func(sent []byte) bool {
		return bytes.Contains(sent, []byte("HSET")) && bytes.Contains(sent, []byte("end"))
	})
	p.end()
	x.restart(true)
	x.fields = FieldsNone
	p = x.serve(id(2), "7000", id(1), 0)
	sent := p.until(t, func(sent []byte) bool {
		return bytes.Contains(sent, []byte("HSET")) && bytes.Contains(sent, []byte("end"))
	})
	if !bytes.HasPrefix(sent, []byte("+CONTINUE")) || bytes.Contains(sent, []byte("HPEXPIREAT")) {
		t.Errorf("%q", sent)
	}
}

// TestRedisRefusesCopies checks a replica that cannot load its copies. It waits longer and longer
// for the next one, until it has loaded one. The operator is warned once.
func TestRedisRefusesCopies(t *testing.T) {
	x, warned := newStockSource(t), 0
	x.s.pause = 20 * time.Millisecond
	begin := func(n int, loads bool) time.Duration {
		t.Helper()
		began := time.Now()
		p := x.serveFields(id(n), "7000", FieldsRedis, loads, func(string) { warned++ })
		p.until(t, func(sent []byte) bool { return bytes.HasSuffix(sent, endMark(sent)) })
		took := time.Since(began)
		if loads {
			p.copied(t, "one that loads")
		}
		p.end()
		return took
	}
	for n, least := range []time.Duration{0, 0, 20, 40, 80} {
		if took := begin(n, n == 4); took < least*time.Millisecond {
			t.Errorf("copy %d comes after %s", n, took)
		}
	}
	if x.s.refusals["10.0.0.1:7000"].copies != 0 || warned != 1 {
		t.Errorf("%+v, told %d times", x.s.refusals["10.0.0.1:7000"], warned)
	}
}
