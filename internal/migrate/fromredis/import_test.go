package fromredis_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// aof returns the content of an append-only file with these commands, one on a line.
func aof(lines ...string) string {
	var b strings.Builder
	for _, line := range lines {
		words := strings.Fields(line)
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, w := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
		}
	}
	return b.String()
}

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// ask opens an imported directory of one shard and returns the reply to each command.
func ask(t *testing.T, dir string, lines ...string) (out []string) {
	t.Helper()
	s, err := kevy.Open(kevy.DefaultConfig().WithDir(dir))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // over
	for _, line := range lines {
		var args []any
		for w := range strings.FieldsSeq(line) {
			args = append(args, w)
		}
		v, err := s.Do(args...)
		if err != nil {
			t.Fatal(line, err)
		}
		if b, ok := v.([]byte); ok {
			v = string(b)
		}
		out = append(out, fmt.Sprint(v))
	}
	return out
}

func same(t *testing.T, got []string, want ...string) {
	t.Helper()
	if strings.Join(got, "|") != strings.Join(want, "|") {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// TestAOF imports what append-only files may have: transactions, annotations, scripts of old
// versions, deadlines that have passed, and FLUSHALL.
func TestAOF(t *testing.T) {
	path := write(t, filepath.Join(t.TempDir(), "a.aof"),
		"#TS:1700000000\r\n"+aof("SELECT 0", "SET gone 1", "FLUSHALL", "SET a 1", "MULTI", "INCR a", "RPUSH l x",
			"SWAPDB 0 0", "EXEC",
			"EVAL redis.call('incrby',KEYS[1],5) 1 a", "SET due 1", "PEXPIREAT due 1000", "PERSIST due", "PUBLISH c m"))
	to := filepath.Join(t.TempDir(), "new")
	r, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to, Shards: 1})
	if err != nil {
		t.Fatal(err)
	}
	if r.Keys != 3 || r.Commands != 9 {
		t.Errorf("%+v", r)
	}
	same(t, ask(t, to, "GET a", "LLEN l", "PTTL due", "EXISTS gone"), "7", "1", "-1", "0")
}

// TestTruncated truncates a file at every byte. The file is refused or, with Truncated, imported up
// to its last complete command or transaction.
func TestTruncated(t *testing.T) {
	tier.Long(t)
	whole := []string{aof("SET a 1"), aof("MULTI", "INCR a", "INCR a", "EXEC"), aof("INCR a")}
	values, text := []string{"<nil>", "1", "3", "4"}, strings.Join(whole, "")
	path := filepath.Join(t.TempDir(), "a.aof")
	for n := 1; n < len(text); n += 3 {
		write(t, path, text[:n])
		done, at := 0, 0
		for done < len(whole) && at+len(whole[done]) <= n {
			at += len(whole[done])
			done++
		}
		to := filepath.Join(t.TempDir(), "new")
		_, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to, Shards: 1})
		if at < n && (err == nil || !strings.Contains(err.Error(), fmt.Sprintf("byte %d: the file ends within", at))) {
			t.Fatalf("cut at %d: %v", n, err)
		}
		if at == n {
			continue
		}
		if _, err := os.Stat(to); !errors.Is(err, os.ErrNotExist) {
			t.Fatalf("cut at %d: something is left: %v", n, err)
		}
		r, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to, Shards: 1, Truncated: true})
		if err != nil || r.Tail == nil || r.Tail.Offset != int64(at) || r.Tail.Bytes != int64(n-at) {
			t.Fatalf("cut at %d: %v %+v", n, err, r)
		}
		same(t, ask(t, to, "GET a"), values[done])
	}
}

// TestManifest reads several files in order, and checks that an inconsistent manifest is refused.
func TestManifest(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "a.base.aof"), aof("SET a 1"))
	write(t, filepath.Join(dir, "a 1.incr.aof"), aof("APPEND a 2"))
	write(t, filepath.Join(dir, "a.2.incr.aof"), aof("APPEND a 3")+"*1\r\n")
	const good = "file a.0 seq 1 type h\nfile a.base.aof seq 2 type b\nfile a.2.incr.aof seq 2 type i\nfile \"a " +
		"1.incr.aof\" seq 1 type i\n"
	manifest := write(t, filepath.Join(dir, "a.manifest"), good)
	to := filepath.Join(t.TempDir(), "new")
	r, err := fromredis.Run(t.Context(), fromredis.Options{AOF: dir, To: to, Shards: 1, Truncated: true})
	if err != nil || r.Tail == nil || r.Tail.Bytes != 4 {
		t.Fatal(r, err)
	}
	same(t, ask(t, to, "GET a"), "123")
	for text, want := range map[string]string{
		"":  "0 base files",
		"x": "line 1",
		strings.Replace(good, "seq 2 type i", "seq 3 type i", 1): "increment 3 follows 1",
		strings.Replace(good, "a.2.incr.aof", "../a.2.incr.aof", 1): "want a name in the " +
			"manifest's directory",
		strings.Replace(good, "a.2.incr.aof", "a.7.incr.aof", 1):                           "no such file",
		strings.Replace(good, "seq 1 type h", "seq 1 type b", 1):                           "2 base files",
		strings.ReplaceAll(strings.Replace(good, "2 type i", "0 type i", 1), "\n", "\r\n"): "line 3",
	} {
		write(t, manifest, text)
		if _, err := fromredis.Run(t.Context(), fromredis.Options{AOF: manifest, DryRun: true}); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// TestRefused checks that a command which cannot be run is refused before the import, or that the
// whole import is undone.
func TestRefused(t *testing.T) {
	for text, want := range map[string]string{
		aof("SET a 1",
			"JSON.SET k . 1"): `byte 27: the command that follows: ["JSON.SET" "k" "."] ...: ERR unknown command`,
		aof("SET a 1", "LPUSH a 1"):        "WRONGTYPE",
		aof("EXEC"):                        "EXEC without MULTI",
		aof("MULTI", "MULTI"):              "MULTI inside one",
		aof("SET a"):                       "wrong number of arguments",
		aof("SELECT x"):                    "no database",
		aof("SWAPDB 0 x"):                  "no database",
		aof("SELECT 65536", "SET a 1"):     "database 65536, but the setting databases is 65536",
		"*1\r\n$x\r\n":                     "Protocol error",
		"*1\r\n$0\r\n\r\n":                 "unknown command ''",
		"REDIS0010\xff12345678":            "checksum",
		aof("MULTI", "SET b 1", "BOGUS 1"): "unknown command",
	} {
		path := write(t, filepath.Join(t.TempDir(), "a.aof"), text)
		to := filepath.Join(t.TempDir(), "new")
		if _, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to}); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
		if _, err := os.Stat(to); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%q: something is left: %v", text, err)
		}
	}
}

// primary answers as a Redis primary does. Each PSYNC gets the next of the scripts. Other clients
// may connect too, because ports are reused.
func primary(t *testing.T, scripts ...string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	next := make(chan string, len(scripts))
	for _, s := range scripts {
		next <- s
	}
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			go answer(nc.(*net.TCPConn), next)
		}
	}()
	return l.Addr().String()
}

func answer(nc *net.TCPConn, scripts <-chan string) {
	defer nc.Close() //nolint:errcheck // over
	in := bufio.NewScanner(nc)
	for in.Scan() {
		switch in.Text() {
		case "PING", "eof", "listening-port", "version":
			_, _ = nc.Write([]byte("+OK\r\n"))
		case "PSYNC":
			_, _ = nc.Write([]byte(<-scripts))
			_ = nc.CloseWrite() // and takes what is acknowledged, or the other side gets a reset
			_, _ = io.Copy(io.Discard, nc)
			return
		}
	}
}

// TestLiveRefuses checks the errors if a primary sends invalid data, stops in the middle, or cannot
// continue.
func TestLiveRefuses(t *testing.T) {
	const full = "\n\n+FULLRESYNC 0123456789012345678901234567890123456789 7\r\n"
	for _, c := range []struct {
		scripts []string
		want    string
		kept    bool
	}{
		{[]string{"-NOMASTERLINK no\r\n"}, "NOMASTERLINK", false},
		{[]string{"+WHAT\r\n"}, "WHAT", false},
		{[]string{full}, "EOF", false},
		{[]string{full + "\n$x\r\n"}, "no copy but", false},
		{[]string{full + "$100\r\nREDIS0004\xff"}, "10 bytes, 100 were announced", false},
		{[]string{full + "$100\r\nREDIS0004\x00\x01k"}, "ends within", false},
		{[]string{full + "$EOF:" + strings.Repeat("m", 40) + "\r\nREDIS0004\xff" + strings.Repeat("n", 40)}, "mark", false},
		{[]string{full + "$10\r\nREDIS0004\xff" + aof("SET a 1", "LPUSH a 1")}, "offset 34: the command that follows", true},
		{
			[]string{full + "$10\r\nREDIS0004\xff" + aof("SET a 1", "MULTI", "INCR a"), "+CONTINUE\r\n" + aof("INCR a"), full},
			"PSYNC 0123456789012345678901234567890123456789 56", true,
		},
	} {
		to := filepath.Join(t.TempDir(), "new")
		ctx, stop := context.WithCancel(t.Context())
		r, err := fromredis.Run(ctx, fromredis.Options{
			From: &fromredis.Source{Addr: primary(t, c.scripts...)}, To: to, Shards: 1, Follow: true,
		})
		stop()
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v, want %q", c.scripts, err, c.want)
		}
		if _, err := os.Stat(to); (err == nil) != c.kept {
			t.Errorf("%q: %v", c.scripts, err)
		}
		if c.kept {
			same(t, ask(t, to, "GET a"), fmt.Sprint(len(c.scripts)/2+1))
			if r.Offset == 7 {
				t.Errorf("%+v", r)
			}
		}
	}
}

// TestLeaveOut checks that commands of other servers stop an import, or are left out and listed.
// Damaged data must never be mistaken for such a command.
func TestLeaveOut(t *testing.T) {
	path := write(t, filepath.Join(t.TempDir(), "a.aof"),
		aof("SET a 1", "JSON.SET doc $ 1", "MULTI", "VADD v VALUES 1 1 x", "INCR a", "EXEC"))
	to := filepath.Join(t.TempDir(), "new")
	_, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to, Shards: 1})
	if err == nil || !strings.Contains(err.Error(), `byte 27: the command that follows: ["JSON.SET"`) ||
		!strings.Contains(err.Error(), "--leave-out") {
		t.Errorf("%v", err)
	}
	r, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to, Shards: 1, LeaveOut: true})
	if err != nil || r.LeftOut != 2 || strings.Join(r.LeftOutNames, "|") != `command "JSON.SET" "doc"|command "VADD" "v"` {
		t.Fatalf("%+v %v", r, err)
	}
	same(t, ask(t, to, "GET a"), "2")
	write(t, path, aof("SET a 1")+"\x00\x01garbage\r\n")
	if _, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to + "2", LeaveOut: true}); err == nil {
		t.Error("damage is left out")
	}
}

// TestProducers checks an entry that a producer has sent again. It comes with * instead of an ID,
// and must not be added again.
func TestProducers(t *testing.T) {
	path := write(t, filepath.Join(t.TempDir(), "a.aof"), aof(
		"XADD s IDMP p i 1-1 f 1", "XADD s IDMP p i * f 1", "XADD s MAXLEN = 9 IDMPAUTO p NOMKSTREAM 2-1 f 2",
		"XADD s IDMPAUTO p * f 2",
		"XCFGSET s IDMP-DURATION 7", "XIDMPRECORD s p i 1-1", "XADD s 3-1 IDMP p"))
	to := filepath.Join(t.TempDir(), "new")
	if _, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to, Shards: 1}); err != nil {
		t.Fatal(err)
	}
	same(t, ask(t, to, "XLEN s"), "3")
}
