package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/cluster/assign"
	"github.com/kevydb/kevy/internal/cluster/move"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/resp"
)

// The commands that move slots. Package move does the work.

func registerMoves(r registry) {
	r["cluster|migrateslots"] = inClusterMode(migrateSlotsCommand)
	r["cluster|cancelslotmigrations"] = inClusterMode(cancelMigrationsCommand)
	r["cluster|getslotmigrations"] = inClusterMode(func(s *session, _ [][]byte) { s.srv.mover().WriteMigrations(s.w) })
	r["cluster.drain"] = inClusterMode(clusterDrainCommand)
	r["cluster.assign"] = inClusterMode(clusterAssignCommand)
}

// mover returns the node's Mover. It is nil on a single server, and until Join returns.
func (srv *Server) mover() *move.Mover { return srv.joined().mover }

// migrateSlotsCommand is CLUSTER MIGRATESLOTS. It replies when etcd has the moves.
func migrateSlotsCommand(s *session, args [][]byte) {
	switch {
	case !s.srv.group.on: // a single server knows no other node, so every request is refused
		_, err := move.ParseOrders(args[2:], s.srv.clusterMap(), s.srv.config().ClusterGroup)
		s.w.Error(errorReply(fmt.Errorf("ERR %w", err)))
	case s.srv.eng.IsReplica():
		s.w.Error("ERR " + move.ErrNotPrimary.Error())
	default:
		orders := longcopy.CloneArgs(args[2:])
		s.changeTopology(func(ctx context.Context, m *move.Mover) error { return m.Migrate(ctx, orders) })
	}
}

// cancelMigrationsCommand is CLUSTER CANCELSLOTMIGRATIONS.
func cancelMigrationsCommand(s *session, _ [][]byte) {
	if !s.srv.group.on {
		s.w.Error("ERR " + move.ErrNoMoves.Error())
		return
	}
	s.changeTopology(func(ctx context.Context, m *move.Mover) error { return m.Cancel(ctx) })
}

// clusterDrainCommand is CLUSTER.DRAIN group YES|NO.
func clusterDrainCommand(s *session, args [][]byte) {
	group, drained := string(args[1]), isName(args[2], "yes")
	if !drained && !isName(args[2], "no") {
		s.w.Error(msgSyntax)
		return
	}
	s.changeTopology(func(ctx context.Context, m *move.Mover) error { return m.SetDrained(ctx, group, drained) })
}

// assignLimit bounds CLUSTER.ASSIGN, which reads histories and copies keys.
const assignLimit = 24 * time.Hour

// clusterAssignCommand is CLUSTER.ASSIGN [revision].
func clusterAssignCommand(s *session, args [][]byte) {
	switch j := s.srv.joined(); {
	case s.groupNode() == nil:
	case j.mover == nil:
		s.w.Error("CLUSTERDOWN " + s.srv.whyStarting())
	default:
		a := &assign.Assigner{Engine: s.srv.eng, Predecessors: j.predecessors, Topology: j.topology, Mover: j.mover}
		s.planOrChange(assignLimit, args[1:], a.Plan, a.Assign)
	}
}

// changeTopology runs change on a goroutine, and replies OK or its error.
func (s *session) changeTopology(change func(context.Context, *move.Mover) error) {
	switch m := s.srv.mover(); {
	case s.groupNode() == nil:
	case m == nil:
		s.w.Error("CLUSTERDOWN " + s.srv.whyStarting())
	case s.multi.running: // all clients would wait for etcd
		s.w.Error("ERR Slots can't be moved from inside a transaction or script")
	default:
		s.changeRecord(recordLimit, func(ctx context.Context) error { return change(ctx, m) })
	}
}

// madeWayForFlush is called with the reply of a command that has run on a goroutine. If a move has
// kept a flush from running, it ends the move, removes the reply and returns true.
func (srv *Server) madeWayForFlush(w *resp.Writer) bool {
	const refusal = "-" + engine.MsgMoving + "\r\n"
	if string(w.Buf) != refusal || srv.mover() == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(srv.ctx, recordLimit)
	defer cancel()
	if err := srv.mover().MakeWayForFlush(ctx); err != nil {
		if !errors.Is(err, context.Canceled) {
			srv.log.Warn("a flush is refused, because a move of slots has not ended", "error", err)
		}
		return false
	}
	w.Buf = w.Buf[:0]
	return true
}
