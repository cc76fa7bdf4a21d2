package bench

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/kevydb/kevy/internal/client"
)

// remotes has the client.Endpoint of each address that Reach was given. Benchmarks pass addresses
// around, because most of their servers are their own and need no login.
var remotes sync.Map

// Reach returns a running server as a target. From now on, all connections of this process to its
// address use its login and its way to dial.
func Reach(server client.Endpoint) *Target {
	remotes.Store(server.Addr, server)
	return &Target{Addr: server.Addr, PID: localPID(server.Addr)}
}

// open connects to addr. It also returns the login that the connection needs.
func open(addr string) (net.Conn, client.Endpoint, error) {
	server := client.Endpoint{Addr: addr}
	if known, ok := remotes.Load(addr); ok {
		server, _ = known.(client.Endpoint)
	}
	ctx, cancel := context.WithTimeout(context.Background(), dialLimit)
	defer cancel()
	nc, err := server.Open(ctx)
	return nc, server, err
}

// login logs in, if the server has a password.
func (c *conn) login(server client.Endpoint) error {
	if server.Password == "" {
		return nil
	}
	if _, err := c.do("AUTH", cmp.Or(server.User, "default"), server.Password); err != nil {
		return fmt.Errorf("%s: logging in: %w", server.Addr, err)
	}
	return nil
}
