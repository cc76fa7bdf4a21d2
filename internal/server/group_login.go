package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/nodeport"
	"github.com/kevydb/kevy/internal/server/sharedusers"
)

// NodePort returns the cluster port of a node. It admits the server's administrators, and does not
// listen yet. Call NodePort once.
func (srv *Server) NodePort() *nodeport.Port {
	port := nodeport.New(nodeport.Options{
		Dialer: srv.config, Guard: nodeGuard{srv}, TLS: srv.ports.TLSConfig(), Logger: srv.log, Joining: srv.opt.Joining,
	})
	port.Handle(sharedusers.Service, srv.access.shared.Serve)
	port.Share(sharedusers.Service)
	srv.access.nodes.Store(port)
	return port
}

func (srv *Server) nodeTLS() *tls.Config {
	if !srv.config().TLSReplication {
		return nil
	}
	return srv.ports.TLSConfig()
}

// CheckNodeLogin returns the error that a node with this server's settings would get from this
// server. remote says that the node is on another machine.
func (srv *Server) CheckNodeLogin(remote bool) error {
	user, password := srv.config().ReplicationLogin()
	if user == "" {
		user = acl.Default
	}
	return nodeGuard{srv}.check(user, []byte(password), remote)
}

// recheckNodes closes the connections of nodes that could not log in now.
func (a *access) recheckNodes() {
	if port := a.nodes.Load(); port != nil {
		port.Recheck()
	}
}

// ErrProtected refuses a node of another machine in protected mode.
var ErrProtected = errors.New("protected mode refuses other machines while the default user has no password: " +
	"give all nodes the same --requirepass, or --protected-mode no on a trusted network")

var errNodePassword = errors.New("wrong user or password, or the user is disabled: a node logs in with masteruser " +
	"and masterauth, or else with requirepass")

// permissionError refuses a user who lacks a permission that a node needs.
type permissionError struct{ user, lacks string }

func (e permissionError) Error() string {
	return fmt.Sprintf("the user %q lacks the permission %s: a node needs ~* &* +@admin", e.user, e.lacks)
}

// nodeGuard implements nodeport.Guard with the server's protected mode and users.
type nodeGuard struct{ srv *Server }

// Check returns nil if the peer may be a node.
func (g nodeGuard) Check(l nodeport.Login) error {
	return g.check(l.User, l.Password, !localAddress(l.Local.String(), l.Remote.String()))
}

func (g nodeGuard) check(user string, password []byte, remote bool) error {
	users := g.srv.access.users
	if remote && g.srv.config().ProtectedMode && users.Default().User().NoPassword {
		return ErrProtected
	}
	account := users.Authenticate(user, password)
	if account == nil {
		return errNodePassword
	}
	if lacks := account.User().LacksForNode(); lacks != "" {
		return permissionError{user, lacks}
	}
	return nil
}

// Denied counts a refused login, and adds it to ACL LOG.
func (g nodeGuard) Denied(l nodeport.Login, err error) {
	now := time.Now()
	info := clientinfo.Info{
		Addr: l.Remote.String(), LocalAddr: l.Local.String(), FD: -1, Created: now, Active: now, Name: "cluster-port",
		User: acl.Default, Proto: 2, Queued: -1,
	}

	// Other errors come from protected mode, which is no matter of the ACL.
	if denial, ok := errors.AsType[permissionError](err); ok {
		g.srv.access.note(acl.DeniedCommand, acl.TopLevel, l.User, strings.TrimPrefix(denial.lacks, "+"), &info)
	} else if errors.Is(err, errNodePassword) {
		g.srv.access.note(acl.DeniedAuth, acl.TopLevel, l.User, "AUTH", &info)
		g.srv.stats.AuthFailed()
	}
}
