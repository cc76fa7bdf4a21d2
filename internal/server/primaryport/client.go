package primaryport

import (
	"context"
	"fmt"
	"net"
	"net/netip"
)

// Client describes a connection to the primary that serves it.
type Client struct {
	Addr      netip.AddrPort `json:"addr"`       // of the client
	LocalAddr netip.AddrPort `json:"local_addr"` // that the client has connected to

	// Session is the state that the connection had on the previous primary. It is nil for a new
	// connection.
	Session *Session `json:"session,omitempty"`

	// Relay is the id of the node that has the client's socket, if that is not the primary.
	Relay string `json:"relay,omitempty"`
	// Link is nil unless the connection is relayed. When it ends, the session must end at once.
	Link context.Context `json:"-"`

	// Remote says that the connection comes through another machine. The client is then not local
	// to the primary, even if Addr is a loopback address.
	Remote bool `json:"-"`
}

// Session is the state of a connection between two requests.
type Session struct {
	User       []byte `json:"user"`       // empty if the client has not logged in
	Passwords  string `json:"passwords"`  // a digest; the user must have the same ones on the successor
	Name       string `json:"name"`       // CLIENT SETNAME
	LibName    string `json:"lib_name"`   // CLIENT SETINFO
	LibVersion string `json:"lib_ver"`    // CLIENT SETINFO
	DB         int    `json:"db"`         // SELECT
	Proto      int    `json:"proto"`      // HELLO
	ReplyMode  uint8  `json:"reply_mode"` // CLIENT REPLY
	NoTouch    bool   `json:"no_touch"`
	NoEvict    bool   `json:"no_evict"`
	ReadOnly   bool   `json:"readonly"` // READONLY

	Subscriptions [3][][]byte `json:"subscriptions"` // by pubsub.Kind
	// Heard says which published messages a subscriber has had. See messages.Position.
	Heard map[string]uint64 `json:"heard,omitempty"`

	Watches bool       `json:"watches"` // the client watches keys, so its next EXEC must fail
	Multi   bool       `json:"multi"`   // between MULTI and EXEC
	Doomed  bool       `json:"doomed"`  // a command of the transaction was refused
	Queue   [][][]byte `json:"queue"`   // the transaction's requests
}

// clientOf describes a TCP connection.
func clientOf(nc net.Conn) (Client, error) {
	c := Client{Addr: addrPort(nc.RemoteAddr()), LocalAddr: addrPort(nc.LocalAddr())}
	return c, c.check()
}

// check returns an error unless both addresses are TCP addresses. The server would take port 0 for
// a unix socket, and so for a local client.
func (c *Client) check() error {
	for _, a := range []netip.AddrPort{c.Addr, c.LocalAddr} {
		if !a.IsValid() || a.Port() == 0 {
			return fmt.Errorf("%q is not the address of a TCP connection", a)
		}
	}
	return nil
}

// addrPort returns a TCP address with IPv4 in its usual form, and the zero value for other kinds.
func addrPort(a net.Addr) netip.AddrPort {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	ap := tcp.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
