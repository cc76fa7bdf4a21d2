package server

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	peer "github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/internal/server/nodeport"
)

// dialPrimary connects to the primary. A node asks to be let in beyond maxclients.
func (srv *Server) dialPrimary(ctx context.Context, addr string) (net.Conn, error) {
	secure := srv.config().TLSReplication
	if n := srv.node(); n != nil {
		addr, secure = n.Record().Route(addr, secure)
	}
	nc, err := DialPrimary(ctx, srv.config(), addr, secure)
	if err == nil && srv.group.on {
		peer.AskForSpare(nc)
	}
	return nc, err
}

// DialPrimary connects to the primary at addr, from bind-source-addr if that is set, and with TLS
// if secure is set.
func DialPrimary(ctx context.Context, cfg *config.Config, addr string, secure bool) (net.Conn, error) {
	resolved := addr
	if cfg.InGroup() {
		resolved = nodeport.Resolve(cfg, addr)
	}
	if !secure {
		return peer.DialFrom(ctx, cfg.BindSourceAddr, resolved)
	}
	return listen.TLSFiles(cfg).DialAs(ctx, resolved, addr)
}

// askLimit is the time limit for each step of asking the primary.
const askLimit = 5 * time.Second

// SourceShards asks the primary that the setting replicaof names how many shards it has. It returns
// 0 without a primary, and for a Redis server.
func SourceShards(ctx context.Context, cfg *config.Config) (int, error) {
	of := cfg.ReplicaOf
	if of.IsZero() {
		return 0, nil
	}

	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	nc, err := DialPrimary(ctx, cfg, net.JoinHostPort(of.Host, of.Port), cfg.TLSReplication)
	if err != nil {
		return 0, err
	}
	user, password := cfg.ReplicationLogin()
	n, err := replica.AskShards(nc, askLimit, user, password)
	if refused, ok := errors.AsType[peer.Error](err); ok && strings.HasPrefix(string(refused), "ERR unknown command") {
		return 0, nil
	}
	return n, err
}
