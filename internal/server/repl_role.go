package server

import (
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/server/role"
	"github.com/kevydb/kevy/resp"
)

// The server's side of package role: settings go in, and restrictions come out.

func registerReplication(r registry) {
	r["role"] = roleCommand
	r["replicaof"] = replicaofCommand
	r["slaveof"] = replicaofCommand
	r["failover"] = failoverCommand
	r["wait"] = waitCommand
	r["waitaof"] = waitaofCommand

	// Of Redis replicas.
	r["psync"] = psyncCommand
	r["sync"] = syncCommand
	r["replconf"] = replconfCommand

	// Of other kevy servers.
	r["repl.hello"] = replHelloCommand
	r["repl.check"] = replCheckCommand
	r["repl.snapshot"] = replSnapshotCommand
	r["repl.fetch"] = replFetchCommand
	r["repl.pull"] = replPullCommand
	r["repl.ack"] = replAckCommand
	r["repl.freeze"] = replFreezeCommand
	r["repl.takeover"] = replTakeOverCommand
}

// newRole returns the server's role. If the configuration names a primary, Serve begins to
// replicate from it.
func (srv *Server) newRole() *role.Machine {
	return role.New(role.Options{
		Engine: srv.eng, Logger: srv.log, Primary: role.Addr(srv.config().ReplicaOf),
		Dial: srv.dialPrimary, Announce: srv.announced, Timeout: srv.replTimeout,
		Login: func() (user, password string) {
			cfg := srv.config()
			return cfg.ReplicationLogin()
		},
		LeaveOut: func() bool { return srv.config().ReplicaLeaveOut },
		OnChange: srv.restrict,
	})
}

// Link returns the link to the primary, or nil on a primary.
func (srv *Server) Link() *replica.Replica { return srv.role.Link() }

// HasPrimary reports whether the server was told to follow another one, even if it has no link yet.
func (srv *Server) HasPrimary() bool { return srv.role.Primary() != role.Addr{} }

// restrict puts the restrictions of the role into force. The pause comes last: the writes that it
// releases at the end of a failover must find the new role.
func (srv *Server) restrict(r role.Restrictions) {
	if srv.opt.Guest == nil { // a guest's role never changes
		srv.setGate(gateReplica, r.ReadOnly)
	}
	srv.setGate(gateFewReplicas, r.FewReplicas)
	srv.setGate(gateStale, r.Stale)
	srv.pause.Hold(r.HoldWrites)
	if g := &srv.group; g.on {
		g.change(func() { g.unconfirmed = r.Unconfirmed })
	}
}

// applyReplication puts settings of replication into force. The other ones are read when they are
// needed.
func (srv *Server) applyReplication(cfg *config.Config) {
	srv.role.SetLimits(role.Limits{
		MinReplicas: cfg.MinReplicasToWrite,
		MaxLag:      time.Duration(cfg.MinReplicasMaxLag) * time.Second,
		RefuseStale: !cfg.ServeStaleData,
	})
}

// shownConfig returns the configuration for CONFIG GET and CONFIG REWRITE, read-only. Its replicaof
// names the current primary, which the role owns.
func (srv *Server) shownConfig() *config.Config {
	cfg, primary := srv.config(), config.HostPort(srv.role.Primary())
	if cfg.ReplicaOf != primary {
		cfg = new(*cfg)
		cfg.ReplicaOf = primary
	}
	return cfg
}

// replTimeout returns the setting repl-timeout. A link to a primary or replica that has been silent
// for so long counts as dead.
func (srv *Server) replTimeout() time.Duration {
	return time.Duration(srv.config().ReplTimeout) * time.Second
}

// announced returns the address at which other servers reach this one.
func (srv *Server) announced() (host, port string) {
	cfg := srv.config()

	// Replicas of this server will connect as this one does: with TLS if tls-replication is on.
	n := cfg.AnnouncePort
	if n == 0 {
		n = cfg.Port
		if cfg.TLSReplication && cfg.TLSPort != 0 {
			n = cfg.TLSPort
		}
	}
	return cfg.AnnounceIP, strconv.FormatInt(n, 10)
}

// replicaofCommand is REPLICAOF host port, or REPLICAOF NO ONE. The data is copied after the reply.
func replicaofCommand(s *session, args [][]byte) {
	srv := s.srv
	if s.refusedInGroup(ascii.Upper(args[0])) {
		return
	}
	if srv.role.Phase() != role.NoFailover {
		s.w.Error("ERR REPLICAOF not allowed while failing over.")
		return
	}
	if isName(args[1], "no") && isName(args[2], "one") {
		s.changeRole(func() (string, error) { return "OK", srv.role.Promote() })
		return
	}
	host, port := string(args[1]), string(args[2])
	if n, ok := command.ParseInt(args[2]); !ok || n < 0 || n > 65535 || host == "" {
		s.w.Error("ERR Invalid master port")
		return
	}
	if !s.mayChoosePrimary(config.HostPort{Host: host, Port: port}) {
		return
	}
	s.changeRole(func() (string, error) {
		already, err := srv.role.Follow(role.Addr{Host: host, Port: port})
		if already {
			return "OK Already connected to specified master", nil
		}
		return "OK", err
	})
}

// changeRole runs change, which takes shard locks, on a goroutine and replies the result. If a
// transaction holds shard locks, change runs after that transaction on the loop, and an error goes
// to the server's log.
func (s *session) changeRole(change func() (string, error)) {
	if s.multi.running && s.multi.locks {
		s.w.OK()
		s.onLoop(func() {
			if _, err := change(); err != nil {
				s.srv.log.Error("REPLICAOF in a transaction failed", "error", err)
			}
		})
		return
	}
	s.parkRun(func(w *resp.Writer) {
		text, err := change()
		if err != nil {
			w.Error(errorReply(err))
			return
		}
		w.Simple(text)
	})
}
