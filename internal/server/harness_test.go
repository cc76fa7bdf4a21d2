package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/machine"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// testServer is a server in this process, over an engine in memory.
type testServer struct {
	*Server
	t    testing.TB
	addr string
	eng  *engine.Engine
	down bool
}

// testOptions change what start builds.
type testOptions struct {
	fs       vfs.FS
	set      map[string]string // keys of the configuration
	file     string
	portable bool
	history  bool          // keep and serve the history, as kevy serve does
	node     bool          // of a replica group, which the test drives
	random   func() uint64 // for the log

	databases int                    // 0 means 1
	window    int64                  // of the feed, in bytes; 0 means the default
	handlers  map[string]handlerFunc // instead of the real ones
	admit     func(*Server) error    // instead of the check before a large command commits
	room      int64                  // if not 0, the memory that jobs on the history may take
}

// replaceParts gives a server that does not serve yet the test's handlers and checks.
func (o *testOptions) replaceParts(srv *Server) {
	for name, fn := range o.handlers {
		srv.handlers[command.Lookup([]byte(name)).ID] = fn
	}
	if o.room != 0 {
		srv.jobMemory = spare.Fixed(o.room)
	}
	if o.admit != nil {
		host := srv.hostOfLargeGroups()
		host.Admit = func() error { return o.admit(srv) }
		srv.eng.SetHost(host)
	}
}

func start(t testing.TB, o testOptions) *testServer {
	t.Helper()
	cfg := config.Default()
	cfg.File = o.file
	if o.file == "" { // or CONFIG REWRITE would write it
		cfg.DebugCommand = "yes"
	}
	for name, value := range o.set {
		k, ok := config.Lookup(name)
		if !ok {
			t.Fatalf("no key %s", name)
		}
		if err := cfg.Set(k, value); err != nil {
			t.Fatal(err)
		}
	}
	m := machine.For(t)
	if o.file == "" && cfg.Loops == 0 { // a test that names its loops needs event loops
		cfg.Loops, o.portable = int64(m.Loops), o.portable || m.Backend == "portable"
	}
	if o.fs == nil {
		o.fs = vfs.NewMem()
	}
	policy, err := log.ParsePolicy(cfg.AppendFsync)
	if err != nil {
		t.Fatal(err)
	}
	var kept *upkeep.Policy
	if o.history {
		kept = new(SnapshotPolicy(cfg))
	}
	eng, _, err := engine.Open(engine.Options{
		Databases: o.databases, Rounds: o.node, Snapshots: kept,
		Log: log.Options{
			FS: o.fs, Dir: "data", Shards: cmp.Or(int(cfg.Shards), m.Shards), Policy: policy, SegmentBytes: 1 << 20,
			Rand: o.random, Window: o.window, ServeHistory: o.history,
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	srv, err := New(Options{Config: cfg, Engine: eng, Version: "test", Portable: o.portable})
	if err != nil {
		t.Fatal(err)
	}
	o.replaceParts(srv)
	a, err := srv.ListenOn("tcp", "127.0.0.1:0", 0)
	if err != nil {
		t.Fatal(err)
	}
	s := &testServer{Server: srv, t: t, addr: a.String(), eng: eng}
	go func() {
		if err := srv.Serve(); err != nil {
			t.Errorf("Serve: %v", err)
		}
	}()
	t.Cleanup(func() {
		if !s.down {
			s.shutdown()
		}
	})
	return s
}

// shutdown stops the server and closes the engine.
func (s *testServer) shutdown() {
	s.t.Helper()
	s.down = true

	// The daemon stops a node before its server, which ends all waits for a commit. Otherwise the
	// stream to a replica that has only just left would wait for a round that nobody commits.
	s.eng.SetCommitPatience(0)

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := s.Shutdown(ctx); err != nil {
		var stacks strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder takes everything
		s.t.Errorf("Shutdown: %v\n%s", err, &stacks)
	}
	verify := s.noteKeys()
	if s.eng.Close(true) == nil { // tests of a failed log close it uncleanly
		verify()
	}
}

// noteKeys notes the keys in memory. verify compares them with the fold of the closed directory.
func (s *testServer) noteKeys() (verify func()) {
	views, err := s.eng.FreezeAll()
	if err != nil {
		return func() {} // the test has made the log fail
	}
	defer views.Release(new(engine.Ticket))
	if err := views.Check(); err != nil {
		s.t.Error(err)
	}
	wantKeys, want := views.Digest(nil)

	return func() {
		src := history.Source{FS: s.eng.FS(), Dir: s.eng.Dir().Path()}
		b, err := history.BuildFrom(src, history.At(views.Cursors()...), nil, nil)
		if err != nil {
			return // the test has damaged a file
		}
		defer b.Release()
		if keys, got := b.Digest(nil, 0); keys != wantKeys || got != want {
			s.t.Errorf("the directory has %d keys with digest %s, and memory had %d with %s", keys, got, wantKeys, want)
		}
	}
}

// client is a connection with short helpers.
type client struct {
	*wire.Conn
	t testing.TB
}

func (s *testServer) client() *client {
	s.t.Helper()
	c, err := wire.Dial(s.addr)
	if err != nil {
		s.t.Fatal(err)
	}
	c.Timeout = time.Minute // the race detector and a busy machine make a long script 50 times slower
	s.t.Cleanup(c.Close)
	return &client{c, s.t}
}

// do runs a command written as a line and returns its reply as one line of text.
func (c *client) do(line string) string {
	c.t.Helper()
	r, err := c.Do(strings.Fields(line)...)
	if err != nil {
		c.t.Fatalf("%s: %v", line, err)
	}
	return show(&r)
}

// want runs a command and compares its reply; * at the end matches anything.
func (c *client) want(line, want string) {
	c.t.Helper()
	if got := c.do(line); !fits(got, want) {
		c.t.Errorf("%s\n got %s\nwant %s", line, got, want)
	}
}

func fits(got, want string) bool {
	if prefix, ok := strings.CutSuffix(want, "*"); ok {
		return strings.HasPrefix(got, prefix)
	}
	return got == want
}

// send sends a command without reading.
func (c *client) send(line string) {
	c.t.Helper()
	c.Queue(wire.Bytes(strings.Fields(line)...))
	if err := c.Flush(); err != nil {
		c.t.Fatal(err)
	}
}

// read reads one reply.
func (c *client) read() string {
	c.t.Helper()
	r, err := c.Read()
	if err != nil {
		c.t.Fatal(err)
	}
	return show(&r)
}

// silent checks that no reply comes for a while.
func (c *client) silent() {
	c.t.Helper()
	if data, _, _ := c.ReadAll(50 * time.Millisecond); len(data) > 0 {
		c.t.Fatalf("unexpected reply %q", data)
	}
}

// gone waits until the server has closed the connection.
func (c *client) gone() {
	c.t.Helper()
	if _, closed, err := c.ReadAll(5 * time.Second); !closed {
		c.t.Fatalf("connection is open (%v)", err)
	}
}

// show writes a reply on one line: +OK, -ERR x, :1, "bulk", nil, [a b], {k v}.
func show(r *wire.Reply) string {
	if r.Null {
		return "nil"
	}
	if !r.IsAggregate() {
		switch r.Kind {
		case '$', '=':
			return string(r.Str)
		}
		return string(r.Kind) + string(r.Str)
	}
	var parts []string
	for i := range r.Elems {
		parts = append(parts, show(&r.Elems[i]))
	}
	return fmt.Sprintf("%c[%s]", r.Kind, strings.Join(parts, " "))
}

// field returns a field of INFO.
func (c *client) field(section, name string) string {
	c.t.Helper()
	for line := range strings.Lines(c.do("INFO " + section)) {
		if v, ok := strings.CutPrefix(strings.TrimRight(line, "\r\n"), name+":"); ok {
			return v
		}
	}
	return ""
}

// raw sends bytes over a plain connection and returns all that comes back until it is closed or
// silent.
func (s *testServer) raw(data string) (reply string, closed bool) {
	s.t.Helper()
	nc, err := net.Dial("tcp", s.addr)
	if err != nil {
		s.t.Fatal(err)
	}
	defer nc.Close() //nolint:errcheck // a test's client
	if _, err := nc.Write([]byte(data)); err != nil {
		s.t.Fatal(err)
	}
	buf := make([]byte, 64<<10)
	n := 0
	for {
		_ = nc.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		m, err := nc.Read(buf[n:])
		n += m
		if err != nil {
			ne, timeout := err.(net.Error) //nolint:errorlint // as net returns it
			return string(buf[:n]), !timeout || !ne.Timeout()
		}
	}
}

func panicky(*resp.Writer) { panic("off the loop") }

// slowly returns a command that reports when it has begun, and ends when release allows it.
func slowly(entered, release chan struct{}) func(*resp.Writer) {
	return func(w *resp.Writer) {
		close(entered)
		<-release
		w.Simple("done")
	}
}

// startBench starts a server with one loop for a benchmark.
func startBench(b *testing.B) (addr string) {
	return start(b, testOptions{set: map[string]string{"loops": "1"}, databases: 16}).addr
}
