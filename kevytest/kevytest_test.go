package kevytest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/kevytest"
)

// do runs a command on a new connection and returns the reply.
func do(t *testing.T, s *kevytest.Server, args ...string) string {
	t.Helper()
	c, err := wire.Dial(s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r, err := c.Do(args...)
	if err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	if r.Null {
		return "nil"
	}
	return string(r.Str)
}

func want(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStart(t *testing.T) {
	s, other := kevytest.Start(t), kevytest.Start(t, "--shards", "3", "--requirepass", "secret")
	want(t, do(t, s, "SET", "k", "v", "EX", "60"), "OK")
	want(t, do(t, s, "FEED.SHARDS"), "1")
	want(t, do(t, other, "GET", "k"), "NOAUTH Authentication required.")

	s.Advance(59 * time.Second)
	want(t, do(t, s, "GET", "k"), "v")
	s.Restart()
	want(t, do(t, s, "GET", "k"), "v")
	s.Advance(time.Second)
	want(t, do(t, s, "GET", "k"), "nil")

	s.Stop()
	if c, err := wire.Dial(s.Addr); err == nil {
		c.Close()
		t.Error("the server still listens")
	}
	s.Stop()
	s.Restart()
	want(t, do(t, s, "PING"), "PONG")
}

// TestShutdown lets a client stop the server.
func TestShutdown(t *testing.T) {
	s := kevytest.Start(t)
	c, err := wire.Dial(s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Do("SHUTDOWN"); err == nil {
		t.Error("SHUTDOWN has a reply")
	}
	s.Restart()
	want(t, do(t, s, "PING"), "PONG")
}

// TestOtherModule runs a test of another module that uses the package, without anything installed.
func TestOtherModule(t *testing.T) {
	tier.Full(t)
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module example.com/shop\n\ngo 1.27.0\n\nrequire github.com/kevydb/kevy v0.0.0\n\n" +
			"replace github.com/kevydb/kevy => " + root + "\n",
		"shop_test.go": `package shop

import (
	"fmt"
	"net"
	"testing"

	"github.com/kevydb/kevy/kevytest"
)

func TestPing(t *testing.T) {
	c, err := net.Dial("tcp", kevytest.Start(t).Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprint(c, "PING\r\n")
	reply := make([]byte, 7)
	if _, err := c.Read(reply); err != nil || string(reply) != "+PONG\r\n" {
		t.Errorf("%q, %v", reply, err)
	}
}
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range []string{"go mod tidy", "go test -v ./..."} {
		words := strings.Fields(line)
		cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil || words[1] == "test" && !strings.Contains(string(out), "--- PASS: TestPing") {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
}
