package server

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/acl"
	"github.com/kevydb/kevy/internal/clientinfo"
	"github.com/kevydb/kevy/internal/cluster/primaryport"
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

// Serve starts the session of a client of the primary port.
func (f Front) Serve(nc net.Conn, input []byte, c primaryport.Client) { f.srv.rs.Adopt(nc, input, &c) }

// Users returns the users who may log in.
func (f Front) Users() *acl.Users { return f.srv.access.users }

// NoteDenied counts a denial and adds it to ACL LOG.
func (f Front) NoteDenied(why acl.Reason, user, object string, client *clientinfo.Info) {
	if why == acl.DeniedAuth {
		f.srv.stats.AuthFailed()
	}
	f.srv.access.note(why, acl.TopLevel, user, object, client)
}
