package feedclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// candidateLimit is how long one of several servers may take to say whether it is the primary.
const candidateLimit = 3 * time.Second

// Servers is one server, or a primary and its replicas. It is safe for concurrent use.
type Servers struct {
	List []client.Endpoint
	// ClientName, if not empty, names the connections for CLIENT LIST and INFO feed.
	ClientName string

	first atomic.Int32 // index of the server to try first
}

// String returns the addresses, separated by commas.
func (s *Servers) String() string {
	var addrs []string
	for i := range s.List {
		addrs = append(addrs, s.List[i].Addr)
	}
	return strings.Join(addrs, ",")
}

// Dial connects to the only server, or to the primary among several. It tries the last primary
// first, because two servers can claim that role for a while. A primary that has fallen silent or
// has said that it can't serve is tried last.
func (s *Servers) Dial(ctx context.Context) (*client.Conn, error) {
	if len(s.List) == 1 {
		return s.connect(ctx, 0, ReplyLimit)
	}

	var failures []error
	first := int(s.first.Load())
	for n := range s.List {
		i := (first + n) % len(s.List)
		c, err := s.connect(ctx, i, candidateLimit)
		if err == nil {
			s.first.Store(int32(i))
			return c, nil
		}
		failures = append(failures, err)
	}

	// A server's refusal is final only if no other server can become the primary.
	if !slices.ContainsFunc(failures, Temporary) {
		return nil, failures[0]
	}
	return nil, errors.New("no primary: " + strings.ReplaceAll(errors.Join(failures...).Error(), "\n", "; "))
}

// connect connects to the server with index i, within limit.
func (s *Servers) connect(ctx context.Context, i int, limit time.Duration) (*client.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	server := &s.List[i]
	nc, err := server.Open(ctx)
	if err != nil {
		return nil, err
	}

	// Waiting long for a silent server makes sense only if there is no other one.
	avoid := func() { s.first.CompareAndSwap(int32(i), int32((i+1)%len(s.List))) }
	if len(s.List) > 1 {
		nc = watch(nc, server.Open, avoid)
	}
	c := client.New(nc)
	c.Unavailable = avoid

	stop := context.AfterFunc(ctx, c.Close)
	err = s.greet(c, server)
	if !stop() {
		err = fmt.Errorf("%s does not answer", server.Addr)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// greet logs in and names the connection. One of several servers must be a primary. HELLO sets the
// name and returns the role, and needs no permission. The caller limits the time.
func (s *Servers) greet(c *client.Conn, server *client.Endpoint) error {
	if err := server.Login(c, 0); err != nil {
		return fmt.Errorf("%s: logging in: %w", server.Addr, err)
	}
	several, hello := len(s.List) > 1, []string{"HELLO", "2"}
	if s.ClientName != "" {
		hello = append(hello, "SETNAME", s.ClientName)
	} else if !several {
		return nil
	}

	reply, err := c.Do(0, hello...)
	if err != nil {
		return fmt.Errorf("%s: %w", server.Addr, err)
	}
	fields, _ := reply.([]any)
	if role := slices.Index(fields, any("role")) + 1; several && (role >= len(fields) || fields[role] != "master") {
		return fmt.Errorf("%s is a replica", server.Addr)
	}
	return nil
}
