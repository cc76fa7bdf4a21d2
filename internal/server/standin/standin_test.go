package standin

import (
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wire"
)

// start starts a stand-in whose load is a quarter done after ten seconds. Its users are ops, who
// may run INFO, and the default user, who may not.
func start(t *testing.T, refusal string) (*Server, func() *wire.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := Start([]net.Listener{l}, Options{
		Began: time.Unix(1000, 0), Progress: func() float64 { return 0.25 }, Logger: slog.New(slog.DiscardHandler),
		Refuse: func(net.Conn) string { return refusal },
		Login: func(user string, password []byte) Access {
			return map[string]Access{"default a": LoggedIn, "ops b": MayInspect}[user+" "+string(password)]
		},
	})
	t.Cleanup(s.Close)
	return s, func() *wire.Conn {
		c, err := wire.Dial(l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
}

func TestReplies(t *testing.T) {
	s, dial := start(t, "")
	c := dial()
	for _, step := range [][2]string{
		{"PING", "-LOADING"},
		{"INFO", "-NOAUTH"},
		{"AUTH b", "-WRONGPASS"},
		{"AUTH a", "+OK"},
		{"INFO", "-LOADING"},
		{"auth ops b", "+OK"},
		{"AUTH ops x", "-WRONGPASS"},
		{"info persistence", "\r\nloading_loaded_perc:25.00\r\n"},
		{"SELECT 1", "-LOADING"},
		{"GET k", "-LOADING"},
		{"QUIT", "+OK"},
	} {
		if r, err := c.Do(strings.Fields(step[0])...); err != nil || !strings.Contains(string(r.Raw), step[1]) {
			t.Errorf("%s: %q, %v", step[0], r.Raw, err)
		}
	}
	if got := s.info(time.Unix(1010, 0)); !strings.Contains(got, "loading_eta_seconds:30\r\n") {
		t.Errorf("INFO: %q", got)
	}
}

func TestRefusedConnection(t *testing.T) {
	_, dial := start(t, "DENIED no")
	c := dial()
	if r, err := c.Read(); err != nil || string(r.Raw) != "-DENIED no\r\n" {
		t.Errorf("%q, %v", r.Raw, err)
	}
	if _, err := c.Read(); err == nil {
		t.Error("the connection stays open")
	}
}

// TestBadRequests checks that a bad request closes only its own connection, and that Close ends the
// others.
func TestBadRequests(t *testing.T) {
	s, dial := start(t, "")
	other := dial()
	for _, request := range []string{
		"*1\r\n$9223372036854775807\r\nx\r\n", "*x\r\n", "*1\r\n$99999999\r\n" + strings.Repeat("x", 2*maxRequest),
	} {
		c, err := net.Dial("tcp", s.listeners[0].Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		c.Write([]byte(request))
		if n, err := c.Read(make([]byte, 1)); err == nil {
			t.Errorf("%.30q: got %d bytes", request, n)
		}
		c.Close()
	}
	if r, err := other.Do("PING"); err != nil || !r.IsError() {
		t.Errorf("%q, %v", r.Raw, err)
	}
	s.Close()
	if _, err := other.Do("PING"); err == nil {
		t.Error("the connection outlives the stand-in")
	}
}
