package server

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/nodeport"
)

// nodeLogin opens a server's cluster port, and returns a function that logs in there.
func nodeLogin(t *testing.T, s *testServer) func(user, password string) (net.Conn, error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := s.NodePort()
	port.Handle("echo", func(c net.Conn) { _, _ = io.Copy(c, c) })
	port.Serve(l)
	t.Cleanup(port.Close)

	return func(user, password string) (net.Conn, error) {
		cfg := config.Default()
		cfg.MasterUser, cfg.MasterAuth = user, password
		c, err := nodeport.Dialer(func() *config.Config { return cfg }).Dial(t.Context(), l.Addr().String(), "echo")
		if err == nil {
			t.Cleanup(func() { _ = c.Close() })
		}
		return c, err
	}
}

func stillEchoes(c net.Conn) bool {
	_, _ = c.Write([]byte{1})
	_, err := c.Read(make([]byte, 1))
	return err == nil
}

func TestOnlyAdministratorsAreNodes(t *testing.T) {
	s := start(t, testOptions{set: map[string]string{"requirepass": "secret"}})
	login, cl := nodeLogin(t, s), s.client()
	cl.want("AUTH secret", "+OK")
	for rules, want := range map[string]string{
		"~* &* +@all":                 "",
		"~* &* +@admin":               "",
		"~* &* +@all -debug":          "",
		"~* &* +@all off":             "wrong user or password",
		"~* &* +@all -@admin":         "lacks the permission +repl.hello",
		"~* &* +psync +replconf":      "lacks the permission",
		"~* &* +@all -acl|setuser":    "lacks the permission +acl|setuser",
		"%R~* &* +@all":               "lacks the permission ~*",
		"~* resetchannels &a:* +@all": "lacks the permission &*",
	} {
		cl.want("ACL SETUSER u reset on >p "+rules, "+OK")
		if _, err := login("u", "p"); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", rules, err, want)
		}
	}

	s.access.log.Reset()
	if _, err := login("", ""); err == nil {
		t.Error("logged in without the password")
	}
	if e := s.access.log.Last(9); len(e) != 1 || e[0].Username != "default" || e[0].Reason.String() != "auth" ||
		!strings.Contains(e[0].Client, "name=cluster-port") {
		t.Errorf("ACL LOG has %+v", e)
	}
}

func TestNodeLosesConnectionWithItsLogin(t *testing.T) {
	s := start(t, testOptions{})
	login, cl := nodeLogin(t, s), s.client()
	for _, c := range []struct {
		change, reply string
		stays         bool
	}{
		{"ACL SETUSER u >second", "+OK", true},
		{"CONFIG SET protected-mode yes", "+OK", true},
		{"ACL SETUSER u <p", "+OK", false},
		{"ACL SETUSER u off", "+OK", false},
		{"ACL SETUSER u -@admin", "+OK", false},
		{"ACL DELUSER u", ":1", false},
	} {
		cl.want("ACL SETUSER u reset on >p ~* &* +@all", "+OK")
		conn, err := login("u", "p")
		if err != nil {
			t.Fatal(err)
		}
		if cl.want(c.change, c.reply); stillEchoes(conn) != c.stays {
			t.Errorf("after %s the connection must stay: %v", c.change, c.stays)
		}
	}
}

func TestProtectedModeRefusesRemoteNodes(t *testing.T) {
	s := start(t, testOptions{})
	local, remote := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}
	check := func(from net.Addr) error {
		return nodeGuard{s.Server}.Check(nodeport.Login{Local: local, Remote: from, User: "default", Password: []byte("p")})
	}
	if check(local) != nil || !errors.Is(check(remote), ErrProtected) {
		t.Errorf("local: %v; remote: %v", check(local), check(remote))
	}
	s.client().want("CONFIG SET requirepass p", "+OK")
	if err := check(remote); err != nil {
		t.Error(err)
	}
}
