package wire

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/testkit/wait"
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
	return InfoValue(Text(t, c, "INFO"), name)
}

// InfoValue returns a field from the text of INFO, or "" if there is none.
func InfoValue(info, name string) string {
	_, rest, _ := strings.Cut(info, "\r\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r\n")
	return value
}

// Client runs the commands of a test. Any error ends the test, unless a method says otherwise.
type Client struct {
	Conn *Conn // nil after Redial
	test testing.TB
	dial func() (*Conn, error)
}

// For returns the connection as the client of a test.
func (c *Conn) For(t testing.TB) Client { return Client{Conn: c, test: t} }

// Redial returns a client that has a new connection for each call, so it outlasts restarts.
func Redial(t testing.TB, dial func() (*Conn, error)) Client { return Client{test: t, dial: dial} }

// connect returns a client with the connection for one call, and the function that ends the call.
func (c Client) connect() (connected Client, done func()) {
	c.test.Helper()
	if c.dial == nil {
		return c, func() {}
	}
	conn, err := c.dial()
	if err != nil {
		c.test.Fatal(err)
	}
	return conn.For(c.test), conn.Close
}

// Do runs a command.
func (c Client) Do(args ...string) *Reply {
	c.test.Helper()
	return c.run((*Conn).Must, args)
}

// Try runs a command whose reply may be an error.
func (c Client) Try(args ...string) *Reply {
	c.test.Helper()
	return c.run((*Conn).Do, args)
}

func (c Client) run(send func(*Conn, ...string) (Reply, error), args []string) *Reply {
	c.test.Helper()
	on, done := c.connect()
	defer done()
	r, err := send(on.Conn, args...)
	if err != nil {
		c.test.Fatalf("%s: %.200q: %v", on.Conn.nc.RemoteAddr(), args[:min(len(args), 20)], err)
	}
	return &r
}

// Lines runs commands on one connection, and returns Reply.Flat of the last one. Arguments are
// separated and quoted as in redis-cli.
func (c Client) Lines(lines ...string) (last string) {
	c.test.Helper()
	on, done := c.connect()
	defer done()
	for _, line := range lines {
		args, ok := words.Split(line)
		if !ok {
			c.test.Fatalf("unbalanced quotes in %.200q", line)
		}
		last = on.Do(args...).Flat()
	}
	return last
}

// Line runs a command whose arguments are separated by spaces, and returns the reply as redis-cli
// shows it.
func (c Client) Line(line string) string {
	c.test.Helper()
	return c.Do(strings.Fields(line)...).String()
}

// Linef is Line with a format.
func (c Client) Linef(format string, a ...any) string {
	c.test.Helper()
	return c.Line(fmt.Sprintf(format, a...))
}

// Save runs SAVE as soon as no other save is under way. For Redis, the copy for a replica is one,
// and it lasts until the child process is reaped: the replica may have all keys before that.
func (c Client) Save() {
	c.test.Helper()
	var r *Reply
	wait.For(c.test, "the end of another save", func() bool {
		r = c.Try("SAVE")
		return r.Text() != "ERR Background save already in progress"
	})
	if r.IsError() {
		c.test.Fatalf("SAVE: %s", r.Text())
	}
}

// Info returns a field of INFO, or "" if there is none. After Redial, a server that does not answer
// has none, so that a test can wait for a field across a restart.
func (c Client) Info(name string) string {
	c.test.Helper()
	if c.dial == nil {
		return InfoField(c.test, c.Conn, name)
	}
	conn, err := c.dial()
	if err != nil {
		return ""
	}
	defer conn.Close()
	r, _ := conn.Do("INFO")
	return InfoValue(r.Text(), name)
}

// InfoInt returns a field of INFO that must be an integer.
func (c Client) InfoInt(name string) int64 {
	c.test.Helper()
	n, err := strconv.ParseInt(c.Info(name), 10, 64)
	if err != nil {
		c.test.Fatalf("%s in INFO: %v", name, err)
	}
	return n
}
