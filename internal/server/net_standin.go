package server

import (
	"crypto/tls"
	"io/fs"
	"log/slog"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/base/unixsocket"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/internal/server/sharedusers"
	"github.com/kevydb/kevy/internal/server/standin"
)

// StandIn answers clients with -LOADING on the ports of cfg until stop is called. It applies the
// users, TLS and protected mode of cfg. It reports no errors: whatever keeps it from listening also
// fails the start of the server, which says why.
func StandIn(cfg *config.Config, began time.Time, progress func() float64, logger *slog.Logger) (stop func()) {
	// The server does not exist yet, so the stand-in has users of its own. It stays off if they can't
	// be loaded: answering without them would let in clients that must log in.
	users := acl.NewUsers()
	users.SetPassword(cfg.RequirePass)
	if loadUsers(users, cfg) != nil || sharedusers.Restore(users, cfg) != nil {
		return func() {}
	}

	return standin.Start(standInListeners(cfg), standin.Options{
		Began: began, Progress: progress, Logger: logger, AvoidSentinel: cfg.OnlyWatches(),
		Refuse: func(c net.Conn) string {
			local := c.LocalAddr().Network() == "unix" || localAddress(c.LocalAddr().String(), c.RemoteAddr().String())
			if cfg.ProtectedMode && users.Default().User().NoPassword && !local {
				return msgDenied
			}
			return ""
		},
		Login: func(name string, password []byte) standin.Access {
			// A nil password asks whether a new connection is logged in without AUTH.
			account := users.Authenticate(name, password)
			if account == nil || password == nil && !account.User().Open() {
				return standin.Refused
			}
			info := [][]byte{[]byte("info")}
			if why, _ := account.User().Check(command.Lookup(info[0]), info); why != acl.Granted {
				return standin.LoggedIn
			}
			return standin.MayInspect
		},
	}).Close
}

// standInListeners opens those addresses of cfg for clients that can be opened.
func standInListeners(cfg *config.Config) (open []net.Listener) {
	add := func(port int64, secure *tls.Config) {
		for _, host := range cfg.Bind {
			l, err := net.Listen(listen.Address(host, port))
			if err != nil {
				continue // the server tries this address later, and reports the error
			}
			if secure != nil {
				l = tls.NewListener(l, secure)
			}
			open = append(open, l)
		}
	}
	if cfg.Port != 0 {
		add(cfg.Port, nil)
	}
	if cfg.TLSPort != 0 {
		if secure, err := listen.TLSConfig(cfg); err == nil {
			add(cfg.TLSPort, secure)
		}
	}
	if cfg.UnixSocket != "" {
		if l, err := unixsocket.Listen(cfg.UnixSocket, fs.FileMode(cfg.UnixSocketPerm)); err == nil {
			open = append(open, l)
		}
	}
	return open
}
