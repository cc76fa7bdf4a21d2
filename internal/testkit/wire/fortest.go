package wire

import (
	"strings"
	"testing"
)

// DialT connects to a server until the test ends.
func DialT(t testing.TB, addr string) *Conn {
	t.Helper()
	c, err := Dial(addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// Text runs a command and returns the text of its reply, of an error too.
func Text(t testing.TB, c *Conn, args ...string) string {
	t.Helper()
	r, err := c.Do(args...)
	if err != nil {
		t.Fatal(err)
	}
	return r.Text()
}

// InfoField returns a field of INFO, or "" if there is none.
func InfoField(t testing.TB, c *Conn, name string) string {
	t.Helper()
	_, rest, _ := strings.Cut(Text(t, c, "INFO"), "\r\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r\n")
	return value
}
