package server

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/server/role"
	"github.com/kevydb/kevy/resp"
)

// The commands that administer a replica group.

const (
	msgNoGroup = "ERR This server is not in a replica group: start it with cluster-nodes or cluster-etcd"

	// whyNoReplicaOf explains why a node does not change its role on request.
	whyNoReplicaOf = "not allowed in a replica group, which chooses its primary itself. " +
		"Use FAILOVER on the primary, or kevy cluster recover if the group is down"
)

// recordLimit bounds a command that reads or changes the record, because etcd may be down. It
// leaves time to rebuild etcd.
const recordLimit = 25 * time.Second

func registerGroup(r registry) {
	r["cluster.status"] = clusterStatusCommand
	r["cluster.ready"] = clusterReadyCommand
	r["cluster.map"] = clusterMapCommand
	r["cluster.forget"] = clusterForgetCommand
	r["cluster.recover"] = clusterRecoverCommand
}

// groupStatus returns the replica group as this node sees it, or nil outside a group.
func (srv *Server) groupStatus() *replgroup.Status {
	cfg := srv.config()
	if !cfg.InGroup() {
		return nil
	}
	j := srv.joined()
	if j.node == nil {
		starting := health.ListOf(health.Problem{Code: health.Starting, Text: srv.whyStarting()})
		return srv.access.shared.Amend(&replgroup.Status{Name: cfg.ClusterGroup, TakesWrites: health.Unknown, List: starting})
	}
	status := j.node.Status()
	status.Add(j.messages.Problems()...)
	if m := j.membership; m != nil {
		status.Joined = m.Joined()
		status.Add(m.Problems()...)
	}
	return srv.access.shared.Amend(&status)
}

// whyStarting explains why a server in a replica group has no node yet.
func (srv *Server) whyStarting() string {
	why := "it waits for the other voting nodes and for etcd"
	if joining := srv.opt.Joining; joining != nil {
		why = cmp.Or(joining(), why)
	}
	return "This node is starting: " + why + "."
}

// groupNode returns the server's node. If there is none, it replies an error and returns nil.
func (s *session) groupNode() *replgroup.Node {
	n := s.srv.node()
	switch {
	case !s.srv.config().InGroup():
		s.w.Error(msgNoGroup)
	case n == nil:
		s.w.Error("CLUSTERDOWN " + s.srv.whyStarting())
	}
	return n
}

// refusedInGroup refuses a command that would change the role of a node, and reports whether it
// did.
func (s *session) refusedInGroup(name string) bool {
	if !s.srv.config().InGroup() {
		return false
	}
	s.w.Error("ERR " + name + " is " + whyNoReplicaOf)
	return true
}

// clusterStatusCommand is CLUSTER.STATUS. It answers from memory, also while etcd is down.
func clusterStatusCommand(s *session, _ [][]byte) {
	status := s.srv.groupStatus()
	if status == nil {
		s.w.Error(msgNoGroup)
		return
	}
	replyJSON(s.w, status, nil)
}

// clusterReadyCommand is CLUSTER.READY. It needs no login, so it tells nothing else.
func clusterReadyCommand(s *session, _ [][]byte) {
	status := s.srv.groupStatus()
	s.w.Int(int64(bit(status != nil && status.Ready())))
}

// clusterForgetCommand is CLUSTER.FORGET node|group [revision].
func clusterForgetCommand(s *session, args [][]byte) {
	if n := s.groupNode(); n != nil {
		name := string(args[1])
		f := s.srv.forgetterOf(n, name)
		s.planOrChange(recordLimit, args[2:],
			func(ctx context.Context) (replgroup.Plan, error) { return f.PlanForget(ctx, name) },
			func(ctx context.Context, revision int64) error { return f.Forget(ctx, name, revision) })
	}
}

// clusterRecoverCommand is CLUSTER.RECOVER [revision].
func clusterRecoverCommand(s *session, args [][]byte) {
	if n := s.groupNode(); n != nil {
		s.planOrChange(recordLimit, args[1:], n.PlanRecover, n.Recover)
	}
}

// planOrChange replies the plan for a change of the record. If rest has the revision of that plan,
// it makes the change instead.
func (s *session) planOrChange(
	limit time.Duration, rest [][]byte,
	plan func(context.Context) (replgroup.Plan, error), change func(context.Context, int64) error,
) {
	if len(rest) == 0 {
		s.administer(limit, func(ctx context.Context, w *resp.Writer) {
			p, err := plan(ctx)
			replyJSON(w, p, err)
		})
		return
	}

	switch revision, ok := command.ParseInt(rest[0]); {
	case len(rest) > 1:
		s.w.Error(msgSyntax)
	case !ok:
		s.w.Error(msgNotInteger)
	default:
		s.changeRecord(limit, func(ctx context.Context) error { return change(ctx, revision) })
	}
}

// administer runs fn on a goroutine. A primary that loses its lease meanwhile keeps the connection,
// because an administrator needs the reply most when the group is down. A client that caches keys
// must be disconnected in any case.
func (s *session) administer(limit time.Duration, fn func(context.Context, *resp.Writer)) {
	s.administers.Store(!s.track.On())
	s.parkRun(func(w *resp.Writer) {
		defer s.administers.Store(false)
		ctx, cancel := context.WithTimeout(s.srv.ctx, limit)
		defer cancel()
		fn(ctx, w)
	})
}

// changeRecord runs change, and replies OK or its error. The change continues if the client
// disconnects.
func (s *session) changeRecord(limit time.Duration, change func(context.Context) error) {
	s.administer(limit, func(ctx context.Context, w *resp.Writer) {
		if err := change(ctx); err != nil {
			w.Error(errorReply(fmt.Errorf("ERR %w", err)))
			return
		}
		w.OK()
	})
}

// replyJSON replies v as a string of JSON, or the error if there is one.
func replyJSON[T any](w *resp.Writer, v T, err error) {
	var text []byte
	if err == nil {
		text, err = json.Marshal(v)
	}
	if err != nil {
		w.Error(errorReply(fmt.Errorf("ERR %w", err)))
		return
	}
	w.BulkString(string(text))
}

// groupFailover is FAILOVER in a replica group. It replies when the successor is named.
func (s *session) groupFailover(f role.Failover) {
	n := s.groupNode()
	if n == nil {
		return
	}
	to, err := successor(n.Status().Nodes, f.To)
	if f.Timeout == 0 {
		f.Timeout = recordLimit
	}

	switch {
	case s.multi.running: // the transaction could commit only after the handover
		s.w.Error("ERR FAILOVER is not allowed inside a transaction in a replica group")
	case err != nil:
		s.w.Error(errorReply(err))
	case f.Force:
		s.changeRecord(f.Timeout, func(ctx context.Context) error { return n.ForceHandOver(ctx, to) })
	default:
		s.changeRecord(f.Timeout, func(ctx context.Context) error { return n.HandOver(ctx, to) })
	}
}

// forcesFailover reports whether a request is FAILOVER FORCE on a node. It may pass a busy script.
func (s *session) forcesFailover(cmd *command.Command, args [][]byte) bool {
	return cmd.Name == "failover" && s.srv.group.on && !s.multi.on &&
		slices.ContainsFunc(args, func(arg []byte) bool { return isName(arg, "force") })
}

// successor returns the id of the node that FAILOVER TO names, or "" if the command has no TO.
func successor(nodes []replgroup.NodeStatus, to role.Addr) (id string, err error) {
	if to.Port == "" {
		return "", nil
	}
	want := net.JoinHostPort(to.Host, to.Port)
	var known []string
	for _, n := range nodes {
		if ascii.EqualFold(n.Addr(), want) {
			return n.ID, nil
		}
		known = append(known, n.Addr())
	}
	return "", fmt.Errorf("ERR FAILOVER target HOST and PORT is not a node of the group. The nodes are: %s",
		strings.Join(known, ", "))
}
