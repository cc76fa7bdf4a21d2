package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/resp"
)

// newPorts returns the server's ports, which Listen opens. They are guarded by srv.cfgMu.
func (srv *Server) newPorts() *listen.Ports {
	return listen.NewPorts(listen.Options{
		Clients: srv.listenTo, Metrics: srv.metrics.Open, Console: srv.console.Open, Logger: srv.log,
	})
}

// listenTo returns a function that listens for clients. They speak TLS if secure is not nil.
func (srv *Server) listenTo(secure *tls.Config) listen.Opener {
	return func(network, addr string) (func(), error) {
		a, err := srv.rs.Listen(network, addr, resp.ListenOptions{TLS: secure})
		return func() { srv.rs.Unlisten(a) }, err
	}
}

// Listen opens the ports and the unix socket of the configuration. Its errors say what to do.
func (srv *Server) Listen() error {
	srv.cfgMu.Lock()
	defer srv.cfgMu.Unlock()
	cfg := srv.config()
	if err := srv.ports.Open(cfg); err != nil {
		return err
	}
	if cfg.UnixSocket != "" {
		_, err := srv.ListenOn("unix", cfg.UnixSocket, uint32(cfg.UnixSocketPerm))
		return err
	}
	if !srv.ports.ServesClients() {
		return errors.New("server: no address could be bound: check bind and port")
	}
	return nil
}

// ListenOn listens on one more address. mode is the file mode of a unix socket.
func (srv *Server) ListenOn(network, addr string, mode uint32) (net.Addr, error) {
	a, err := srv.rs.Listen(network, addr, resp.ListenOptions{Mode: mode})
	if err != nil {
		return nil, listen.Explain(addr, "--port", err)
	}
	return a, nil
}

// mayServe checks that the process can have as many clients as cfg asks for. The error is CONFIG
// SET's reply.
func (srv *Server) mayServe(cfg *config.Config) error {
	if cfg.MaxClients <= srv.config().MaxClients {
		return nil
	}
	next := cfg.Clone()
	err := listen.LimitClients(next, srv.eng.Shards(), srv.log)
	if err == nil && next.MaxClients < cfg.MaxClients {
		err = fmt.Errorf("The operating system is not able to handle the specified number of clients, try with %d",
			next.MaxClients)
	}
	if err != nil {
		return config.SetFailed("maxclients", err)
	}
	return nil
}
