// Package redisstream tests the sink for a stream against a real Redis.
package redisstream

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"flag"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/redisstream"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/test/relay/daemon"
	"github.com/kevydb/kevy/test/relay/trial"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

var redisFlag = flag.String("redis.server", "", "path of the redis-server to test; default: Redis 8.8")

func binary() string { return cmp.Or(*redisFlag, proc.Peer("redis88")) }

// aofFlags are the settings that the manual advises for a server with an AOF.
var aofFlags = []string{"--appendonly", "yes", "--aof-load-truncated", "no"}

// server is a Redis that can be started again at its address, with its data.
type server struct {
	addr    string
	args    []string
	dir     string
	process *daemon.Process
}

func newServer(t testing.TB, flags ...string) *server {
	t.Helper()
	if binary() == "" {
		daemon.Missing(t, "Redis 8.8 is not installed: bench/peers.sh installs it")
	}
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	s := &server{addr: fmt.Sprint("127.0.0.1:", port), dir: t.TempDir()}
	s.args = append([]string{"--bind", "127.0.0.1", "--port", strconv.Itoa(port), "--save", ""}, flags...)
	s.start(t)
	t.Cleanup(func() { s.process.End(os.Kill) })
	return s
}

// start waits until the server answers. It may still be loading.
func (s *server) start(t testing.TB) {
	cmd := exec.Command(binary(), s.args...)
	cmd.Dir = s.dir
	var err error
	s.process, err = daemon.Start(cmd, func() error {
		_, err := send(s.addr, "PING")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// crash kills the server and starts it again as the manual advises. SIGKILL can end a write to the
// AOF within a commit; see TestTornCommit.
func (s *server) crash(t testing.TB) {
	s.process.End(os.Kill)
	for _, path := range s.aofs() {
		repair := exec.Command(filepath.Join(filepath.Dir(binary()), "redis-check-aof"), "--fix", path)
		repair.Stdin = strings.NewReader("y\n")
		said, err := repair.CombinedOutput()
		if err != nil && !bytes.HasPrefix(said, []byte("Empty file")) { // an error only in Redis 6.2
			t.Fatalf("%s: %v\n%s", repair, err, said)
		}
		if bytes.Contains(said, []byte("truncated")) {
			t.Logf("the AOF was torn:\n%s", said)
		}
	}
	s.start(t)
}

// aofs returns the files to which the server has appended commands. Redis 6.2 has only one.
func (s *server) aofs() []string {
	parts, _ := filepath.Glob(filepath.Join(s.dir, "appendonlydir", "*.incr.aof"))
	single, _ := filepath.Glob(filepath.Join(s.dir, "appendonly.aof"))
	return append(parts, single...)
}

func send(addr string, args ...string) (wire.Reply, error) {
	c, err := wire.Dial(addr)
	if err != nil {
		return wire.Reply{}, err
	}
	defer c.Close()
	c.Timeout = time.Minute
	return c.Do(args...)
}

// do runs a command that must succeed, once the server has loaded its data.
func do(t testing.TB, addr string, args ...string) *wire.Reply {
	t.Helper()
	for ; ; time.Sleep(10 * time.Millisecond) {
		reply, err := send(addr, args...)
		if err == nil && !reply.IsError() {
			return &reply
		}
		if !strings.HasPrefix(reply.Text(), "LOADING") {
			t.Fatalf("%q: %v %s", args, err, reply.Raw)
		}
	}
}

func readEvents(t testing.TB, addr, stream string) (records []sinktest.Record) {
	for from := "-"; ; {
		entries := do(t, addr, "XRANGE", stream, from, "+", "COUNT", "10000").Elems
		if len(entries) == 0 {
			return records
		}
		for _, entry := range entries {
			fields := entry.Elems[1].Elems
			if len(fields) != 2 || fields[0].Text() != "event" {
				t.Fatalf("the stream has the entry %.200q", entry.Raw)
			}
			records, from = append(records, sinktest.Record{JSON: fields[1].Str}), "("+entry.Elems[0].Text()
		}
	}
}

var system = sinktest.System{
	Kind: redisstream.Kind,
	New: func(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
		s := newServer(t, aofFlags...)
		link, position := sinktest.NewLink(t, s.addr), "{"+name+"}:position:"+name
		return &sinktest.Destination{
			URL: "redis://" + link.Addr + "?stream=" + name, Link: link, Crash: s.crash,
			Events: func(t testing.TB) []sinktest.Record { return readEvents(t, s.addr, name) },
			Refuse: func(t testing.TB) int {
				do(t, s.addr, "CONFIG", "SET", "proto-max-bulk-len", "1mb")
				return 2 << 20
			},
			LosePosition: func(t testing.TB, _ string) { do(t, s.addr, "DEL", position) },
			Backup: func(t testing.TB, _ string) func() {
				saved := do(t, s.addr, "DUMP", position).Text()
				return func() { do(t, s.addr, "RESTORE", position, "0", saved, "REPLACE") }
			},
			Misconfigure: func(t testing.TB) func() {
				do(t, s.addr, "ACL", "SETUSER", "default", "-xadd")
				return func() { do(t, s.addr, "ACL", "SETUSER", "default", "+xadd") }
			},
		}
	},
}

func TestConformance(t *testing.T) { sinktest.Run(t, system) }

// open returns a relay of the name "r". Its stream is "r" unless the URL says otherwise.
func open(t testing.TB, url string) *trial.Relay {
	return trial.Open(t, redisstream.Kind, url, "r", sink.Changes, nil)
}

func wantLength(t testing.TB, addr, stream string, want int) {
	t.Helper()
	if got := len(readEvents(t, addr, stream)); got != want {
		t.Errorf("the stream %q has %d entries, want %d", stream, got, want)
	}
}

// A commit that the server refuses adds no entry, and does not move the position.
func TestRefusedWrites(t *testing.T) {
	for name, c := range map[string]struct {
		cause, cure string // commands
		class       error
		words       string
	}{
		"no memory":     {"CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0", nil, "OOM"},
		"replica":       {"REPLICAOF 127.0.0.1 SELF", "REPLICAOF NO ONE", nil, "READONLY"},
		"few replicas":  {"CONFIG SET min-replicas-to-write 1", "CONFIG SET min-replicas-to-write 0", nil, "NOREPLICAS"},
		"another type":  {"SET r text", "DEL r", sink.ErrPermanent, "WRONGTYPE"},
		"XADD denied":   {"ACL SETUSER default -xadd", "ACL SETUSER default +xadd", sink.ErrPermanent, "xadd"},
		"HSET denied":   {"ACL SETUSER default -hset", "ACL SETUSER default +hset", sink.ErrPermanent, "hset"},
		"EVAL denied":   {"ACL SETUSER default -eval", "ACL SETUSER default +eval", sink.ErrPermanent, "NOPERM"},
		"key is denied": {"ACL SETUSER default resetkeys ~r", "ACL SETUSER default ~*", sink.ErrPermanent, "NOPERM"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			r := open(t, "redis://"+s.addr).MustClaim("")
			r.MustCommit("1")
			_, port, _ := strings.Cut(s.addr, ":")
			do(t, s.addr, strings.Fields(strings.Replace(c.cause, "SELF", port, 1))...)
			trial.WantError(t, r.Commit("2", r.Set(0, "a", "1"), r.Set(0, "b", "2")), c.class, c.words)
			_, err := r.Sink.Check(t.Context())
			trial.WantError(t, err, c.class, c.words)

			do(t, s.addr, strings.Fields(c.cure)...)
			r.MustClaim("1")
			wantLength(t, s.addr, "r", 0)
		})
	}
}

func TestLoading(t *testing.T) {
	s := newServer(t, "--enable-debug-command", "yes", "--key-load-delay", "10000",
		"--loading-process-events-interval-bytes", "1024")
	r := open(t, "redis://"+s.addr).MustClaim("")
	r.MustCommit("1")
	do(t, s.addr, "DEBUG", "POPULATE", "100000")
	do(t, s.addr, "SAVE")
	s.crash(t)
	r.Successor().WantRefusal(nil, "LOADING")
}

// The position does not depend on the entries.
func TestTrimming(t *testing.T) {
	s := newServer(t)
	r := open(t, "redis://"+s.addr+"?maxlen=2").MustCheck("")
	if keys := do(t, s.addr, "DBSIZE").Text(); keys != "0" {
		t.Errorf("Check has created %s keys", keys)
	}
	r.MustClaim("").MustCommit("1", r.Set(0, "a", "1"), r.Set(0, "b", "2"), r.Set(0, "c", "3"))
	r.MustCheck("1")
	if got := readEvents(t, s.addr, "r"); len(got) != 2 || got[0].Fields(t).Key != "b" {
		t.Errorf("the stream has %d entries, want b and c", len(got))
	}
	do(t, s.addr, "XTRIM", "r", "MAXLEN", "0")
	r.Successor().MustClaim("1")
}

// A stream that a consumer has created is new. One that was trimmed to nothing is not.
func TestEmptyStream(t *testing.T) {
	s := newServer(t)
	do(t, s.addr, "XGROUP", "CREATE", "r", "group", "$", "MKSTREAM")
	r := open(t, "redis://"+s.addr).MustCheck("").MustClaim("")
	r.MustCommit("1", r.Set(0, "a", "1"))
	do(t, s.addr, "XTRIM", "r", "MAXLEN", "0")
	do(t, s.addr, "DEL", "{r}:position:r")
	r.MustCheck(sink.Lost)
	do(t, s.addr, "ACL", "SETUSER", "default", "-xinfo")
	r.MustClaim(sink.Lost)
}

// A server that has lost its newest writes has an older position, and an earlier relay's token.
func TestLostWrites(t *testing.T) {
	s := newServer(t)
	earlier := open(t, "redis://"+s.addr).MustClaim("")
	earlier.MustCommit("1", earlier.Set(0, "a", "1"))
	do(t, s.addr, "SAVE")
	r := earlier.Successor().MustClaim("1")
	r.MustCommit("2", r.Set(0, "b", "2"))

	s.crash(t)
	wantLength(t, s.addr, "r", 1)
	trial.WantError(t, r.Commit("3"), nil, "")
	trial.WantError(t, r.Commit("3"), nil, "not the one")
	r.MustClaim("1")
	trial.WantError(t, earlier.Commit("2"), nil, "") // its connection is gone
	trial.WantError(t, earlier.Commit("2"), sink.ErrFenced, "")
}

// Redis can die while it writes a commit to its AOF. Left to itself, it then cuts off only the last
// command and keeps the MULTI. At the start after that, the next commit's EXEC adds the torn
// commit's entries too.
func TestTornCommit(t *testing.T) {
	s, events := tearCommit(t, aofFlags...)
	s.crash(t)
	wantLength(t, s.addr, "r", 1)
	open(t, "redis://"+s.addr).MustClaim("1").MustCommit("2", events...)
	s.crash(t)
	wantLength(t, s.addr, "r", 3)
}

// If Redis has kept such a MULTI, redis-check-aof would remove all commits after it. So the manual
// advises a rewrite first.
func TestRewriteAfterTornCommit(t *testing.T) {
	s, events := tearCommit(t, "--appendonly", "yes")
	s.start(t)
	wantLength(t, s.addr, "r", 1)
	open(t, "redis://"+s.addr).MustClaim("1").MustCommit("2", events...)

	do(t, s.addr, "BGREWRITEAOF")
	for strings.Contains(do(t, s.addr, "INFO", "persistence").Text(), "aof_rewrite_in_progress:1") {
		time.Sleep(10 * time.Millisecond)
	}
	s.crash(t)
	wantLength(t, s.addr, "r", 3)
}

// tearCommit returns a dead server whose AOF has one whole commit, and ends within the last entry of
// a second one. It also returns that commit's events.
func tearCommit(t *testing.T, flags ...string) (*server, []sink.Event) {
	// By default, Redis can reply before the commit is in the file.
	s := newServer(t, append([]string{"--appendfsync", "always"}, flags...)...)
	r := open(t, "redis://"+s.addr).MustClaim("")
	r.MustCommit("1", r.Set(0, "first", "1"))
	events := []sink.Event{r.Set(0, "whole", "2"), r.Set(0, "cut-in-two", "3")}
	r.MustCommit("2", events...)
	s.process.End(os.Kill)

	path := s.aofs()[0]
	written, err := os.ReadFile(path)
	if err == nil {
		err = os.Truncate(path, int64(bytes.Index(written, []byte("cut-in-two"))))
	}
	if err != nil {
		t.Fatal(err)
	}
	return s, events
}

// A node of a cluster runs a script only if its keys are in one hash slot.
func TestNamesInACluster(t *testing.T) {
	bus, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	s := newServer(t, "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus))
	r := open(t, "redis://"+s.addr)
	r.WantRefusal(nil, "CLUSTERDOWN")
	do(t, s.addr, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	for !strings.Contains(do(t, s.addr, "CLUSTER", "INFO").Text(), "cluster_state:ok") {
		time.Sleep(10 * time.Millisecond)
	}

	for _, stream := range []string{"a", "{a}", "x{a}y{b}", "a{b", "}{a}", "a\r\nFLUSHALL\r\n", "\x00\xff", "']]) --"} {
		r := open(t, "redis://"+s.addr+"?stream="+url.QueryEscape(stream)).MustCheck("").MustClaim("")
		r.MustCommit("1", r.Set(0, "a", "1"))
		wantLength(t, s.addr, stream, 1)
	}
}

func TestLogin(t *testing.T) {
	cert, key := proc.Certificate(t)
	strangerCert, strangerKey := proc.Certificate(t)
	ours, strangers := trial.TLS(t, cert, key), trial.TLS(t, strangerCert, strangerKey)
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	s := newServer(t, "--tls-port", strconv.Itoa(port), "--tls-cert-file", cert, "--tls-key-file", key,
		"--tls-ca-cert-file", cert)
	secure := fmt.Sprint("rediss://:open-sesame@127.0.0.1:", port)
	// These are the permissions that the documentation lists.
	do(t, s.addr, strings.Fields("ACL SETUSER relay on >p@ss ~r* ~{r*}:position:* +eval +type +hmget +hset +xadd "+
		"+xinfo|stream +xtrim +select")...)
	do(t, s.addr, "CONFIG", "SET", "requirepass", "open-sesame")

	for name, c := range map[string]struct {
		url     string
		tls     *tls.Config
		refusal string // empty: the login works
	}{
		"password":         {url: "redis://:open-sesame@" + s.addr},
		"user":             {url: "redis://relay:p%40ss@" + s.addr + "/3?maxlen=5"},
		"no password":      {url: "redis://" + s.addr, refusal: "NOAUTH"},
		"wrong password":   {url: "redis://relay:hunter2@" + s.addr, refusal: "WRONGPASS"},
		"no such database": {url: "redis://:open-sesame@" + s.addr + "/99", refusal: "out of range"},
		"TLS":              {url: secure, tls: ours},
		"wrong CA":         {url: secure, tls: strangers, refusal: "x509"},
		"no certificate":   {url: secure, tls: &tls.Config{RootCAs: ours.RootCAs}, refusal: "tls: "},
	} {
		t.Run(name, func(t *testing.T) {
			r := trial.Open(t, redisstream.Kind, c.url, sinktest.NewName(), sink.Changes, c.tls)
			if c.refusal != "" {
				r.WantRefusal(sink.ErrPermanent, c.refusal)
				return
			}
			r.MustCheck("").MustClaim("").MustCommit("1", r.Set(0, "a", "1"))
		})
	}
}

func TestEvictionWarning(t *testing.T) {
	s := newServer(t, "--maxmemory-policy", "allkeys-lru")
	var said bytes.Buffer
	target := open(t, "redis://"+s.addr).Target
	target.Log = slog.New(slog.NewTextHandler(&said, nil))
	to, err := redisstream.Kind.Open(target)
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	if _, err := to.Claim(t.Context()); err != nil || !strings.Contains(said.String(), "noeviction") {
		t.Errorf("Claim returned %v, and logged %q", err, &said)
	}
}

// In Redis, which has no feed, the stream may have the name of a key that the relay follows.
func TestSameKeyInRedis(t *testing.T) {
	r := open(t, "redis://"+newServer(t).addr).MustClaim("")
	r.MustCommit("1", r.Set(0, "r", "1"))
}
