package server

import (
	"context"
	"math"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/role"
	"github.com/kevydb/kevy/resp"
)

var failoverGrammar = option.New("TO host port", "FORCE", "TIMEOUT ms").Once("TO").Once("FORCE").Once("TIMEOUT")

// parseFailover reads FAILOVER [TO host port] [FORCE] [TIMEOUT ms]. The options may come in any
// order, but each only once.
func parseFailover(args [][]byte) (o role.Failover, bad string) {
	const mostMillis = int64(math.MaxInt64 / time.Millisecond)
	r := failoverGrammar.Read(args[1:])
	for r.Next() {
		if r.Word == "FORCE" {
			o.Force = true
			continue
		}
		// Both TO and TIMEOUT end with an integer.
		switch n, ok := command.ParseInt(r.Values[len(r.Values)-1]); {
		case !ok:
			return o, msgNotInteger
		case r.Word == "TO":
			o.To = role.Addr{Host: string(r.Values[0]), Port: strconv.FormatInt(n, 10)}
		case n < 1:
			return o, "ERR FAILOVER timeout must be greater than 0"
		default:
			o.Timeout = time.Duration(min(n, mostMillis)) * time.Millisecond
		}
	}
	if len(r.Rest) > 0 {
		return o, msgSyntax
	}
	return o, ""
}

// failoverCommand is FAILOVER. It replies when the failover has begun.
func failoverCommand(s *session, args [][]byte) {
	if !s.mayChoosePrimary(config.HostPort{}) {
		return
	}
	if s.srv.routing.on && !s.srv.group.on {
		s.w.Error("ERR FAILOVER not allowed in cluster mode. Send CLUSTER FAILOVER to the replica that is to take " +
			"over.")
		return
	}
	if len(args) == 2 && isName(args[1], "abort") {
		s.abortFailover()
		return
	}
	f, bad := parseFailover(args)
	if bad != "" {
		s.w.Error(bad)
		return
	}
	if s.srv.config().InGroup() {
		s.groupFailover(f)
		return
	}
	if err := s.srv.role.HandOver(f); err != nil {
		s.w.Error(errorReply(err))
		return
	}
	s.w.OK()
}

// abortFailover is FAILOVER ABORT. It replies when the server is a primary again.
func (s *session) abortFailover() {
	if s.srv.config().InGroup() {
		s.w.Error("ERR FAILOVER ABORT is not allowed in a replica group. Use FAILOVER TIMEOUT to limit a failover")
		return
	}
	done := s.srv.role.Abort()
	switch {
	case done == nil:
		s.w.Error("ERR No failover in progress.")
	case s.multi.running: // the failover may need locks of this transaction to end
		s.w.OK()
	default:
		s.parkRun(func(w *resp.Writer) {
			<-done
			w.OK()
		})
	}
}

// replTakeOverCommand is REPL.TAKEOVER. A primary sends it to the replica that is to be the new
// primary.
func replTakeOverCommand(s *session, args [][]byte) {
	// A user who may do everything has passed no check, and rename-command binds that user too.
	if u := s.account.Load().User(); !u.MayDoJob(s.cmd, args) {
		s.w.Error("NOPERM " + u.Explain(acl.DeniedCommand, s.cmd, args, 0, false))
		return
	}
	if s.refusedInGroup("REPL.TAKEOVER") {
		return
	}
	o, err := replica.ParseTakeOver(args, s.srv.eng.Shards())
	if err != nil {
		s.w.Error(errorReply(err))
		return
	}
	from := s.conn.RemoteAddr()
	s.parkWait(func(ctx context.Context, w *resp.Writer) {
		if err := s.srv.role.TakeOver(ctx, &o, from); err != nil {
			w.Error(errorReply(err))
			return
		}
		w.OK()
	})
}
