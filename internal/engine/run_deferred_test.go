package engine_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/resp"
)

// longValues has for each type: the command that adds element #, commands that change the value,
// and commands with long replies. DUMP is such a command for each type.
var longValues = []struct {
	add            string
	changes, reads []string
}{
	{
		"HSET k f# v#",
		[]string{"HSET k f# other", "HDEL k f#", "HPEXPIRE k 99999 FIELDS 1 f#"},
		[]string{"HGETALL k", "HKEYS k", "HVALS k"},
	},
	{
		"RPUSH k #",
		[]string{"LPUSH k #", "LPOP k", "RPOP k", "LSET k -9 x#", "LREM k 1 #"},
		[]string{"LRANGE k 0 -1", "LRANGE k 7 -9", "SORT k DESC LIMIT 5 99", "SORT_RO k ALPHA"},
	},
	{"SADD k #", []string{"SREM k #", "SADD k m#"}, []string{"SMEMBERS k", "SORT k"}},
	{"SADD k m#", []string{"SREM k m#", "SADD k #"}, []string{"SMEMBERS k", "SORT k ALPHA", "SORT k"}},
	{
		"ZADD k # m#",
		[]string{"ZINCRBY k 0.5 m#", "ZREM k m#", "ZPOPMAX k"},
		[]string{"ZRANGE k 0 -1 WITHSCORES", "ZREVRANGEBYSCORE k +inf (5", "SORT k ALPHA DESC"},
	},
	{
		"XADD k 1-* f #",
		[]string{"XDEL k 1-#", "XTRIM k MAXLEN 11000"},
		[]string{"XRANGE k - +", "XREVRANGE k + -", "XREVRANGE k + 1-5 COUNT 11000"},
	},
}

// TestDeferredReplies: a deferred reply is the one that Run gives at the same moment, whatever
// happens to the value before and while the reply is written.
func TestDeferredReplies(t *testing.T) {
	const elements = 12_000
	rng := rand.New(rand.NewPCG(1, 2))
	ends := []string{"DEL k", "FLUSHALL", "SET k v", "RENAME k other"}
	for i, v := range longValues {
		s := gate.Open(t, crashfs.New(), 2, &gate.Clock{MS: 1_800_000_000_000})
		do := func(line string, n int) { s.Do(strings.ReplaceAll(line, "#", fmt.Sprint(n))) }
		change := func() {
			for range 300 {
				do(v.add, elements+rng.IntN(elements))
				do(v.changes[rng.IntN(len(v.changes))], rng.IntN(elements))
			}
		}
		for n := range elements {
			do(v.add, n)
		}

		// Half of the replies are written beside the writer, and half after the value is gone.
		var checks []func()
		for _, line := range append(v.reads, "DUMP k") {
			checks = append(checks, deferred(t, s.E, line, 2), deferred(t, s.E, line, 3))
		}
		change()
		done := make(chan struct{})
		go func() {
			defer close(done)
			for k := 0; k < len(checks); k += 2 {
				checks[k]()
			}
		}()
		change()
		do(ends[i%len(ends)], 0)
		change()
		<-done
		for k := 1; k < len(checks); k += 2 {
			checks[k]()
		}
		if err := s.E.Check(); err != nil {
			t.Errorf("%s: %v", v.add, err)
		}
		s.Close()
	}
}

// TestDeferredDump covers what DUMP has beyond elements: a long string, and consumer groups.
func TestDeferredDump(t *testing.T) {
	s := gate.Open(t, crashfs.New(), 2, &gate.Clock{MS: 1_800_000_000_000})
	defer s.Close()
	s.Do("SETRANGE text 2000000 end")
	for range 12_000 {
		s.Do("XADD jobs * f v")
	}
	s.Do("XGROUP CREATE jobs g 0")
	s.Do("XREADGROUP GROUP g worker COUNT 500 STREAMS jobs >")

	text, jobs := deferred(t, s.E, "DUMP text", 2), deferred(t, s.E, "DUMP jobs", 2)
	s.Do("SETRANGE text 7 changed")
	s.Do("XREADGROUP GROUP g worker COUNT 500 STREAMS jobs >")
	s.Do("XAUTOCLAIM jobs g other 0 0")
	text()
	jobs()

	// XNACK gives an entry to the consumer with the empty name, whose clock a view does not keep.
	s.Do("XNACK jobs g FAIL IDS 1 1800000000000-0")
	c := s.E.NewCtx()
	c.Args, c.W = bytes.Fields([]byte("DUMP jobs")), new(resp.Writer)
	c.Cmd, _ = command.Resolve(c.Args)
	if d := s.E.RunOrDefer(c, new(engine.Ticket)); d != nil {
		d.Write(c.W, new(engine.Ticket))
		t.Error("DUMP was deferred, although it reads a consumer's clock")
	}
}

// deferred runs a command that must defer its reply. It returns a function that writes the reply
// and compares it with that of Run.
func deferred(t *testing.T, e *engine.Engine, line string, proto int) (check func()) {
	t.Helper()
	want, got := resp.Writer{Proto: proto}, resp.Writer{Proto: proto}
	c := e.NewCtx()
	c.Args = bytes.Fields([]byte(line))
	c.Cmd, _ = command.Resolve(c.Args)
	c.W = &want
	e.Run(c, new(engine.Ticket))

	c.W = &got
	d := e.RunOrDefer(c, new(engine.Ticket))
	if d == nil || len(got.Buf) > 0 {
		t.Fatalf("%s was not deferred: %.40q", line, got.Buf)
	}
	for _, a := range c.Args {
		clear(a) // a server uses the request's memory again
	}
	return func() {
		if d.Write(&got, new(engine.Ticket)); !bytes.Equal(got.Buf, want.Buf) {
			t.Errorf("%s: %d bytes %.40q, want %d bytes %.40q", line, len(got.Buf), got.Buf, len(want.Buf), want.Buf)
		}
	}
}
