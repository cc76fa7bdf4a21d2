package server

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/audit"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/primaryport"
)

// Front is the server as its primary port and its Sentinel port see it. It implements
// primaryport.Server and sentinel.Server.
type Front struct{ srv *Server }

// Front returns the server for the ports of a replica group.
func (srv *Server) Front() Front { return Front{srv} }

// SetPrimaryPort tells the server the port that takes its sessions after a handover.
func (f Front) SetPrimaryPort(p *primaryport.Port) { f.srv.group.port.Store(p) }

// TLS returns the configuration of both ports, or nil. They speak TLS if the nodes do.
func (f Front) TLS() *tls.Config { return f.srv.nodeTLS() }

// Reserve counts a connection towards maxclients. It returns false if there are too many.
func (f Front) Reserve() bool { return f.srv.rs.Reserve() }

// Unreserve ends a Reserve.
func (f Front) Unreserve() { f.srv.rs.Unreserve() }

// Denied returns the error reply if protected mode refuses a new connection, and "" if not.
func (f Front) Denied(local, remote string) string {
	if f.srv.protected() && !localAddress(local, remote) {
		return msgDenied
	}
	return ""
}

// KeepAlive returns the setting tcp-keepalive.
func (f Front) KeepAlive() time.Duration { return keepAlive(f.srv.config()) }

// Serve starts the session of a client of the primary port. A subscriber that comes from the
// previous primary first waits until this node has had the same messages.
func (f Front) Serve(nc net.Conn, input []byte, c primaryport.Client) {
	if c.Session != nil && c.Session.Heard != nil {
		f.srv.joined().messages.Await(c.Session.Heard)
	}
	f.srv.rs.Adopt(nc, input, &c)
}

// FlushMessages waits a moment, until the other nodes have the messages and scripts of this one.
func (f Front) FlushMessages() {
	if exchange := f.srv.joined().messages; exchange != nil {
		exchange.Flush()
	}
}

// AwaitHandOver returns when the server has finished with the clients that it had as the primary
// before an epoch, or when ctx ends.
func (f Front) AwaitHandOver(ctx context.Context, epoch uint64) {
	g, leaving := &f.srv.group, func(s *session) bool { return s.leaving.Load() }
	for ctx.Err() == nil && (g.left.Load() < epoch || slices.ContainsFunc(f.srv.clients.all(), leaving) ||
		g.owed.Load() > 0) {
		time.Sleep(time.Millisecond)
	}
}

// Users returns the users who may log in.
func (f Front) Users() *acl.Users { return f.srv.access.users }

// NoteDenied counts a denial and adds it to ACL LOG.
func (f Front) NoteDenied(why acl.Reason, user, object string, client *clientinfo.Info) {
	if why == acl.DeniedAuth {
		f.srv.stats.AuthFailed()
	}
	f.srv.access.note(why, acl.TopLevel, user, object, client)
}

// Audit returns the audit log.
func (f Front) Audit() *audit.Log { return f.srv.audit }
