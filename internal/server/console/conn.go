package console

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/client/reply"
)

// errLogin says that the server wants a login first.
var errLogin = errors.New("the server wants a login")

// conn is a connection to the server, for one request of the page.
type conn struct {
	nc   net.Conn
	in   *bufio.Reader
	stop func() bool
}

// open connects for a request. If the browser gives up, the connection is closed, which ends its
// commands.
func (c *Console) open(r *http.Request) *conn {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		local = address("")
	}
	nc := c.connect(address(r.RemoteAddr), local)
	return &conn{nc: nc, in: bufio.NewReaderSize(nc, 64<<10), stop: context.AfterFunc(r.Context(), func() { nc.Close() })}
}

// address is the text of a TCP address.
type address string

// Network implements net.Addr.
func (address) Network() string { return "tcp" }

// String implements net.Addr.
func (a address) String() string { return string(a) }

func (c *conn) close() {
	c.stop()
	c.nc.Close()
}

// send sends commands. It does not wait until the server has taken them, because the server may be
// sending replies meanwhile.
func (c *conn) send(commands ...[]bytesText) {
	var b []byte
	for _, args := range commands {
		b = redcon.AppendArray(b, len(args))
		for _, a := range args {
			b = redcon.AppendBulkString(b, string(a))
		}
	}
	go func() { _, _ = c.nc.Write(b) }() // an error shows when the replies are read
}

// login logs the connection in. The error is the server's reply, or says that none came.
func (c *conn) login(user, password string) error {
	c.send([]bytesText{"AUTH", bytesText(user), bytesText(password)})
	p, err := c.line()
	if err != nil {
		return err
	}
	if p.Kind != '+' {
		return errors.New(string(p.Text))
	}
	return nil
}

// isRefusal reports whether an error of login says that the server does not let the user in.
func isRefusal(err error) bool {
	return err != nil && (strings.HasPrefix(err.Error(), "WRONGPASS") || strings.HasPrefix(err.Error(), "DENIED"))
}

// line reads the first line of a reply. Its text is valid until the next read.
func (c *conn) line() (p reply.Part, err error) {
	b, err := c.in.ReadSlice('\n')
	if err != nil {
		return p, fmt.Errorf("the server has closed the connection: %w", err)
	}
	return reply.Line(bytes.TrimSuffix(b, []byte("\r\n")))
}

// replies reads the reply to CLIENT SETNAME and those to n commands. It returns the latter as JSON,
// with commas between them.
func (c *conn) replies(n int, l limits) ([]byte, error) {
	p, err := c.line()
	if err != nil {
		return nil, err
	}
	if p.Kind == '-' && strings.HasPrefix(string(p.Text), "NOAUTH") {
		return nil, errLogin
	}
	if p.Kind == '-' && strings.HasPrefix(string(p.Text), "DENIED") {
		return nil, errors.New(string(p.Text))
	}

	e := encoder{conn: c, limits: l.orDefault()}
	for i := range n {
		if i > 0 {
			e.out = append(e.out, ',')
		}
		if err := e.reply(0); err != nil {
			return nil, err
		}
	}
	return e.out, nil
}
