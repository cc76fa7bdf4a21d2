package nodeport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/config"
)

// passwordGuard admits the peers that know its password.
type passwordGuard struct {
	password atomic.Pointer[string]
	denied   atomic.Int32
}

func (g *passwordGuard) Check(l Login) error {
	if string(l.Password) != *g.password.Load() {
		return errors.New("wrong password")
	}
	return nil
}

func (g *passwordGuard) Denied(Login, error) { g.denied.Add(1) }

const password = "p\xff\n\"" // no text

func dialer(group, password string) Dialer {
	cfg := config.Default()
	cfg.ClusterGroup, cfg.MasterAuth = group, password
	return func() *config.Config { return cfg }
}

func listenLocally(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// start opens a port whose service "echo" speaks first.
func start(t *testing.T) (p *Port, g *passwordGuard, addr string) {
	t.Helper()
	g = &passwordGuard{}
	g.password.Store(new(password))
	p = New(Options{Dialer: dialer("kevy", password), Guard: g, Logger: slog.New(slog.DiscardHandler)})
	p.Handle("echo", func(c net.Conn) {
		_, _ = io.Copy(c, io.MultiReader(strings.NewReader("hello\n"), c))
	})
	l := listenLocally(t)
	p.Serve(l)
	t.Cleanup(p.Close)
	return p, g, l.Addr().String()
}

func connect(t *testing.T, p *Port, addr string) net.Conn {
	t.Helper()
	c, err := p.Dial(t.Context(), addr, "echo")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if line, err := readLine(c); line != "hello" {
		t.Fatalf("the service's first line is %q, %v", line, err)
	}
	return c
}

func echoes(c net.Conn) bool { return exchange(c, "+x", "x") == nil }

func TestServiceGetsThePlainConnection(t *testing.T) {
	p, _, addr := start(t)
	c := connect(t, p, addr)
	if _, plain := c.(*net.TCPConn); !plain || !echoes(c) {
		t.Errorf("a %T that does not echo", c)
	}
	p.Close()
	if echoes(c) {
		t.Error("the connection outlives the port")
	}
}

func TestRefusals(t *testing.T) {
	_, g, addr := start(t)
	for want, c := range map[string]struct{ group, password, service string }{
		"wrong password": {"other", "x", "echo"},
		`cluster-group is "kevy" there, not "other"`: {"other", password, "echo"},
		`lacks the service "x"`:                      {"kevy", password, "x"},
	} {
		_, err := dialer(c.group, c.password).Dial(t.Context(), addr, c.service)
		if _, refused := errors.AsType[RefusedError](err); !refused || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if n := g.denied.Load(); n != 1 {
		t.Errorf("%d denials", n)
	}
}

func TestOtherGroupsReachOnlySharedServices(t *testing.T) {
	p, _, addr := start(t)
	p.Handle("shared", func(net.Conn) {})
	p.Share("shared")
	for _, c := range []struct {
		here, there   bool // cluster-enabled
		service, want string
	}{
		{true, true, "shared", "<nil>"},
		{true, true, "echo", `cluster-group is "kevy" there`},
		{true, false, "shared", "need cluster-enabled yes on both sides"},
		{false, true, "shared", "need cluster-enabled yes on both sides"},
	} {
		other := dialer("other", password)
		p.mu.Lock()
		other().ClusterEnabled, p.Dialer().ClusterEnabled = c.here, c.there
		p.mu.Unlock()
		conn, err := other.Dial(t.Context(), addr, c.service)
		if err == nil {
			_ = conn.Close()
		}
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestWrongHandshakes(t *testing.T) {
	_, _, addr := start(t)
	for sent, want := range map[string]string{
		"PING\r\n":                   "clients use port or primary-port",
		"KEVY-NODE 2\r\n":            "upgrade the older node",
		greeting + "\r\n[\r\n":       "malformed handshake",
		strings.Repeat("x", maxLine): "longer than",
	} {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(c, sent)
		if got, _ := io.ReadAll(c); !strings.Contains(string(got), want) {
			t.Errorf("%.20q: %q", sent, got)
		}
		_ = c.Close()
	}
}

func TestIdlePeersLockNobodyOut(t *testing.T) {
	p, _, addr := start(t)
	before := connect(t, p, addr)
	for range 2 * MaxPending {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
	}
	if !echoes(connect(t, p, addr)) || !echoes(before) {
		t.Error("a node is not served")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.pending) > MaxPending {
		t.Errorf("%d peers have not logged in", len(p.pending))
	}
}

func TestRecheck(t *testing.T) {
	p, g, addr := start(t)
	c := connect(t, p, addr)
	if p.Recheck(); !echoes(c) {
		t.Error("a valid login has lost its connection")
	}
	g.password.Store(new("another"))
	if p.Recheck(); echoes(c) {
		t.Error("an invalid login has kept its connection")
	}
}

func TestPasswordGoesOnlyToANode(t *testing.T) {
	l := listenLocally(t)
	received := make(chan string)
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		_ = writeLine(c, "-ERR unknown command")
		all, _ := io.ReadAll(c)
		received <- string(all)
	}()
	_, err := dialer("kevy", password).Dial(t.Context(), l.Addr().String(), "echo")
	if got := <-received; !errors.Is(err, errNoNode) || got != greeting+"\r\n" {
		t.Errorf("%v; the server has received %q", err, got)
	}
}

func TestDialEndsWithItsContext(t *testing.T) {
	l := listenLocally(t)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		if c, err := l.Accept(); err == nil {
			_, _ = readLine(c)
			cancel()
			_, _ = io.Copy(io.Discard, c)
			_ = c.Close()
		}
	}()
	if _, err := dialer("kevy", password).Dial(ctx, l.Addr().String(), "echo"); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
