package bench

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/client"
)

// dialLimit bounds connecting, and ioLimit how long a server may be silent.
const (
	dialLimit = 5 * time.Second
	ioLimit   = 2 * time.Minute
)

// conn is a client's connection.
type conn struct {
	*replies
	nc  net.Conn
	out []byte // the request being built
}

func dial(addr string) (*conn, error) { return dialSize(addr, 16<<10) }

// dialAs connects and sets the client name, unless the name is empty.
func (t *Target) dialAs(name string) (*conn, error) {
	c, err := dial(t.Addr)
	if err == nil && t.tls != nil {
		err = c.startTLS(t.tls)
	}
	if err != nil || name == "" {
		return c, err
	}
	if _, err := c.do("CLIENT", "SETNAME", name); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// dialSize connects with a read buffer of the given size.
func dialSize(addr string, size int) (*conn, error) {
	nc, server, err := open(addr)
	if err != nil {
		return nil, err
	}
	c := &conn{replies: newReplies(nc, size), nc: nc}
	if err := c.login(server); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *conn) close() { _ = c.nc.Close() }

// send writes the request in c.out and empties it.
func (c *conn) send() error {
	_, err := c.nc.Write(c.out)
	c.out = c.out[:0]
	return err
}

// do runs one command.
func (c *conn) do(args ...string) (any, error) {
	if err := c.nc.SetDeadline(time.Now().Add(ioLimit)); err != nil {
		return nil, err
	}
	c.out = appendCommand(c.out[:0], args...)
	if err := c.send(); err != nil {
		return nil, err
	}
	return c.value(0)
}

// Ask runs one command on a connection of its own.
func Ask(addr string, args ...string) (any, error) {
	c, err := dial(addr)
	if err != nil {
		return nil, err
	}
	defer c.close()
	return c.do(args...)
}

// Client is a connection for many commands, one at a time.
type Client struct{ conn *conn }

// Connect returns a client of the server at addr.
func Connect(addr string) (Client, error) {
	c, err := dial(addr)
	return Client{c}, err
}

// Ask runs one command.
func (c Client) Ask(args ...string) (any, error) { return c.conn.do(args...) }

// Await is Ask for a command that may take any time.
func (c Client) Await(args ...string) (any, error) {
	c.conn.out = appendCommand(c.conn.out[:0], args...)
	if err := errors.Join(c.conn.nc.SetDeadline(time.Time{}), c.conn.send()); err != nil {
		return nil, err
	}
	return c.conn.value(0)
}

// AskAll runs commands as one pipeline. After an error the client is of no further use.
func (c Client) AskAll(commands [][]string) ([]any, error) {
	for _, args := range commands {
		c.conn.out = appendCommand(c.conn.out, args...)
	}
	err := errors.Join(c.conn.nc.SetDeadline(time.Now().Add(ioLimit)), c.conn.send())
	all := make([]any, len(commands))
	for i := 0; i < len(all) && err == nil; i++ {
		all[i], err = c.conn.value(0)
	}
	return all, err
}

// Receive waits for a message of a subscription, and drops it.
func (c Client) Receive() error {
	if err := c.conn.nc.SetDeadline(time.Time{}); err != nil {
		return err
	}
	return c.conn.skip()
}

// Follow runs one FEED.FOLLOW. It returns the number of events, and the next position.
func (c Client) Follow(position string, options ...string) (events int, next string, err error) {
	feed := consumer{conn: c.conn}
	if events, next, err = feed.events(position, options...); err == nil {
		err = feed.skipFrames(events)
	}
	return events, next, err
}

// Close ends the connection.
func (c Client) Close() { c.conn.close() }

func appendCommand(out []byte, args ...string) []byte {
	out = redcon.AppendArray(out, len(args))
	for _, a := range args {
		out = redcon.AppendBulkString(out, a)
	}
	return out
}

// info returns one value of INFO.
func (c *conn) info(section, field string) (string, error) {
	v, err := c.do("INFO", section)
	if err != nil {
		return "", err
	}
	if value, ok := client.ParseInfo(v)[field]; ok {
		return value, nil
	}
	return "", fmt.Errorf("bench: INFO %s has no %s", section, field)
}
