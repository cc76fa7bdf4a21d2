package kevycache

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// patience is how long a server may be silent. A replica may wait 2.5 s for its primary.
const patience = 3 * time.Second

// server is what a URL says.
type server struct {
	client.Endpoint

	db string
}

// parseURL never shows the URL in an error, because it may have a password.
func parseURL(text string, config *tls.Config) (s server, err error) {
	wrong := errors.New("the URL must be redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], rediss://... or unix:///PATH")
	u, err := url.Parse(text)
	if err != nil {
		return s, wrong
	}
	s.User = u.User.Username()
	s.Password, _ = u.User.Password()
	s.Addr = net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), "6379"))
	s.db = cmp.Or(u.Query().Get("db"), strings.Trim(u.Path, "/"))

	switch {
	case u.Scheme == "rediss":
		dialer := tls.Dialer{Config: config}
		s.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	case config != nil:
		return s, errors.New("with the option TLS, the URL must begin with rediss://")
	case u.Scheme == "unix":
		s.Addr, s.db = u.Path, u.Query().Get("db")
	case u.Scheme != "redis":
		return s, wrong
	}
	return s, nil
}

// conn is a connection to one node.
type conn struct {
	*client.Conn

	addr    string
	cluster bool
}

// dial connects to a node, with the server's login and database.
func (s *server) dial(ctx context.Context, addr string) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	raw, err := s.ConnectTo(ctx, addr)
	if err != nil {
		return nil, err
	}

	c := &conn{Conn: raw, addr: addr}
	hello, err := c.ask(ctx, "HELLO", "2", "SETNAME", "kevy-cache")
	if err == nil && s.db != "" && s.db != "0" {
		_, err = c.ask(ctx, "SELECT", s.db)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	c.cluster = hello.field("mode").text() == "cluster"
	return c, nil
}

// ask runs a command, and names the cause of a refusal.
func (c *conn) ask(ctx context.Context, args ...string) (reply, error) {
	defer context.AfterFunc(ctx, c.Close)()
	v, err := c.Do(patience, args...)
	switch {
	case err == nil:
		return reply{v}, nil
	case ctx.Err() != nil:
		err = ctx.Err()
	case strings.HasPrefix(err.Error(), "ERR unknown command"):
		err = fmt.Errorf("the server is not kevy: %w", err)
	case err.Error() == "ERR syntax error":
		err = fmt.Errorf("this kevy is too old for the library: %w", err)
	}
	return reply{}, fmt.Errorf("%s: %s: %w", c.addr, args[0], err)
}

var temporary = regexp.MustCompile(
	`^(LOADING|BUSY|MISCONF|MASTERDOWN|TRYAGAIN|CLUSTERDOWN|ERR (the store is closing|max number|reading the log))`)

// reply is a part of a reply. Parts that are missing read as empty.
type reply struct{ value any }

func (r reply) text() string {
	text, _ := r.value.(string)
	return text
}

func (r reply) len() int {
	list, _ := r.value.([]any)
	return len(list)
}

func (r reply) at(i int) reply {
	if list, _ := r.value.([]any); i >= 0 && i < len(list) {
		return reply{list[i]}
	}
	return reply{}
}

func (r reply) field(name string) reply {
	for i := 0; i < r.len(); i += 2 {
		if r.at(i).text() == name {
			return r.at(i + 1)
		}
	}
	return reply{}
}
