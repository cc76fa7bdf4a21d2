package etcd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

const (
	key      = "/kevy/groups/test"
	patience = 2 * time.Minute
)

// The tests mostly wait for elections, so more of them run at once than there are cores.
func TestMain(m *testing.M) {
	flag.Set("test.parallel", "4")
	m.Run()
}

// group is some nodes in this process. Their Network is in memory, and their etcd ports are real.
type group struct {
	t            testing.TB
	failoverTime time.Duration

	mu       sync.Mutex
	nodes    map[string]*node
	services map[string]func(net.Conn) // of the running nodes
	blocked  map[[2]string]bool        // who can't log in to whom
}

// node is a machine with a disk. Its Store is nil while it is stopped.
type node struct {
	*Store
	g        *group
	addr     string
	founders []string
	dir      string
	port     *sharedPort
}

// newGroup makes founders with the given addresses, but does not start them.
func newGroup(t testing.TB, founders ...string) *group {
	if test, ok := t.(*testing.T); ok {
		test.Parallel()
	}
	g := &group{t: t, nodes: map[string]*node{}, services: map[string]func(net.Conn){}, blocked: map[[2]string]bool{}}
	for _, addr := range founders {
		g.add(addr, founders...)
	}
	return g
}

// startGroup returns three founders that all vote, and have the value "first".
func startGroup(t testing.TB) (g *group, a, b, c *node) {
	g = newGroup(t, "a", "b", "c")
	a, b, c = g.nodes["a"].start(), g.nodes["b"].start(), g.nodes["c"].start()
	g.awaitVoters(a, b, c)
	put(t, a.Store, "first")
	return g, a, b, c
}

func (g *group) add(addr string, founders ...string) *node {
	n := &node{g: g, addr: addr, founders: founders, dir: filepath.Join(g.t.TempDir(), DirName), port: newPort(g.t)}
	g.nodes[addr] = n
	g.t.Cleanup(n.kill)
	return n
}

func (n *node) start() *node {
	n.g.t.Helper()
	o := Options{Founders: n.founders, Network: n, Logger: testLogger(n.g.t).With("node", n.addr)}
	o.FailoverTime = n.g.failoverTime
	if slices.Contains(n.founders, n.addr) {
		o.Self, o.Dir = n.addr, n.dir
		o.PeerAddr, o.Listeners = n.port.Addr().String(), []net.Listener{n.port.open()}
	}
	var err error
	if n.Store, err = Open(o); err != nil {
		n.g.t.Fatal(err)
	}
	return n
}

// stop stops the node gracefully, and waits until its files are closed.
func (n *node) stop() {
	if n.Store == nil {
		return
	}
	var m *member
	if n.own != nil {
		m = n.own.running()
	}
	n.Close()
	if n.own != nil {
		<-n.own.done
	}
	if m != nil {
		<-m.stopped
	}
	n.g.mu.Lock()
	defer n.g.mu.Unlock()
	delete(n.g.services, n.addr)
	n.Store = nil
}

// kill stops the node without a word to the others.
func (n *node) kill() {
	if n.Store != nil && n.own != nil {
		if m := n.own.running(); m != nil {
			m.srv.PauseSending()
		}
	}
	n.stop()
}

// wipe kills the node and gives it an empty disk.
func (n *node) wipe() *node {
	n.kill()
	n.dir = filepath.Join(n.g.t.TempDir(), DirName)
	n.g.t.Cleanup(n.kill) // before the directory is removed
	return n
}

func (n *node) memberID() uint64 { return uint64(n.own.running().srv.MemberID()) }

func (n *node) Handle(_ string, serve func(net.Conn)) {
	n.g.mu.Lock()
	defer n.g.mu.Unlock()
	n.g.services[n.addr] = serve
}

func (n *node) Dial(_ context.Context, addr, _ string) (net.Conn, error) {
	n.g.mu.Lock()
	defer n.g.mu.Unlock()
	serve := n.g.services[addr]
	if serve == nil || n.g.blocked[[2]string{n.addr, addr}] {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		serve(far)
	}()
	return near, nil
}

func (g *group) block(from, to *node, blocked bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.blocked[[2]string{from.addr, to.addr}] = blocked
}

// awaitVoters waits until exactly these nodes are the members of etcd, and all of them serve.
func (g *group) awaitVoters(nodes ...*node) {
	g.t.Helper()
	wait.NoError(g.t, "the voters", func() error {
		var want []uint64
		for _, n := range nodes {
			m, err := n.own.usable(opRead)
			if err != nil {
				return fmt.Errorf("%s: %w", n.addr, err)
			}
			want = append(want, uint64(m.srv.MemberID()))
		}
		for _, n := range nodes {
			m, err := n.own.usable(opRead)
			if err != nil {
				return err
			}
			members, err := m.members(within(g.t, requestTimeout))
			unwanted := func(i memberInfo) bool { return i.Learner || !slices.Contains(want, i.ID) }
			if len(members) != len(want) || slices.ContainsFunc(members, unwanted) {
				return fmt.Errorf("%s has the members %v: %v", n.addr, members, err)
			}
		}
		return nil
	})
}

// byRole returns the node that leads etcd, and the others.
func (g *group) byRole(nodes ...*node) (leader *node, others []*node) {
	g.t.Helper()
	wait.NoError(g.t, "a leader", func() error {
		i := slices.IndexFunc(nodes, func(n *node) bool { return n.own.running().srv.Lead() == n.memberID() })
		if i < 0 {
			return errNoLeader
		}
		leader, others = nodes[i], slices.Delete(slices.Clone(nodes), i, i+1)
		return nil
	})
	return leader, others
}

// awaitProblem waits until the node reports a problem that contains text.
func (n *node) awaitProblem(text string) {
	n.g.t.Helper()
	wait.NoError(n.g.t, "a problem", func() error {
		if all := strings.Join(health.Texts(n.Problems()), " "); !strings.Contains(all, text) {
			return fmt.Errorf("the problems of %s are %q, want %q", n.addr, all, text)
		}
		return nil
	})
}

func within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func get(t testing.TB, s *Store) (now replgroup.Stored) {
	t.Helper()
	wait.NoError(t, "a read", func() (err error) {
		now, err = s.Read(t.Context(), key)
		return err
	})
	return now
}

func expect(t testing.TB, s *Store, value string) {
	t.Helper()
	if now := get(t, s); string(now.Value) != value {
		t.Fatalf("the value is %q, want %q", now.Value, value)
	}
}

func put(t testing.TB, s *Store, value string) {
	t.Helper()
	wait.NoError(t, "a write", func() error {
		_, swapped, err := s.Swap(t.Context(), key, get(t, s).Revision, []byte(value))
		if !swapped {
			return fmt.Errorf("not swapped: %v", err)
		}
		return nil
	})
}

// watch begins a watch. The function that it returns waits until the watch has shown a value.
func watch(t testing.TB, s *Store) (await func(value string)) {
	values := make(chan string, 10_000)
	go s.Watch(t.Context(), key, func(now replgroup.Stored) { values <- string(now.Value) })
	return func(want string) {
		t.Helper()
		for late := time.After(patience); ; {
			select {
			case value := <-values:
				if value == want {
					return
				}
			case <-late:
				t.Fatalf("the watch has not shown %q", want)
			}
		}
	}
}

// testLogger returns a logger whose lines are shown if the test fails, or with -v.
func testLogger(t testing.TB) *slog.Logger {
	lines := &syncBuffer{}
	t.Cleanup(func() {
		if t.Failed() || testing.Verbose() {
			t.Log("\n" + lines.String())
		}
	})
	return slog.New(slog.NewTextHandler(lines, nil))
}

type syncBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// sharedPort keeps a port over the restarts of a server, so that no other test can take it.
type sharedPort struct {
	net.Listener
	mu      sync.Mutex
	current *portUse
}

// portUse is the listener of one run of a server.
type portUse struct {
	net.Listener
	conns  chan net.Conn
	ctx    context.Context
	cancel context.CancelFunc
}

func newPort(t testing.TB) *sharedPort {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	p := &sharedPort{Listener: l}
	p.open().Close()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			p.mu.Lock()
			use := p.current
			p.mu.Unlock()
			select {
			case use.conns <- conn:
			case <-use.ctx.Done():
				conn.Close()
			}
		}
	}()
	return p
}

func (p *sharedPort) open() net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = &portUse{Listener: p.Listener, conns: make(chan net.Conn)}
	p.current.ctx, p.current.cancel = context.WithCancel(context.Background())
	return p.current
}

func (u *portUse) Accept() (net.Conn, error) {
	select {
	case conn := <-u.conns:
		return conn, nil
	case <-u.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (u *portUse) Close() error {
	u.cancel()
	return nil
}
