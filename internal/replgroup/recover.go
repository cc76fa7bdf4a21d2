package replgroup

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// PlanRecover says what Recover would do.
func (n *Node) PlanRecover(ctx context.Context) (Plan, error) {
	if founders, ok := n.opts.Store.(Founders); ok {
		if plan, err := founders.PlanRebuild(ctx); err != nil || len(plan.Steps) > 0 {
			return plan, err
		}
	}
	r, err := n.planRecovery(ctx)
	if err != nil {
		return Plan{}, err
	}
	return r.plan(), nil
}

// Recover restarts a group in which no member can claim, with the best log among the nodes that
// answer. It does so only if the record still has the plan's revision. If the built-in etcd has
// lost its quorum, Recover rebuilds etcd instead.
func (n *Node) Recover(ctx context.Context, revision int64) error {
	if founders, ok := n.opts.Store.(Founders); ok && revision == RebuildRevision {
		return founders.Rebuild(ctx)
	}

	// The plan is made again, and must be for the record that the administrator has seen.
	r, err := n.planRecovery(ctx)
	if err != nil {
		return err
	}
	if r.stored.Revision != revision {
		return errRecordChanged
	}

	// The new record names no primary. Its only member claims as in any failover.
	why := "an administrator asked; the log of " + r.logs[0].Peer.Addr() + " wins"
	if err := n.swap(ctx, r.stored, &proposal{next: r.record(), what: "recovered the group", why: why}); err != nil {
		return err
	}
	n.wakeReader.send()

	// A list that stays only makes a later plan name nodes that are gone.
	_, _, _ = n.opts.Store.Swap(ctx, n.straysKey(), r.straysRevision, []byte("[]"))
	return nil
}

// recovery is what a node has found out about a group that is to be recovered.
type recovery struct {
	stored         Stored
	straysRevision int64
	known          *Record  // the node's own record, or an empty one
	unusable       error    // why the record in etcd cannot be used, or nil
	ids            []string // that the group has had

	logs    []*report // of the group's nodes that answer, the best first
	foreign []*report // of nodes with the data of another group
	silent  []Peer
}

// planRecovery asks etcd and all nodes that can be found. It fails if there is nothing to recover,
// or no log to recover from.
func (n *Node) planRecovery(ctx context.Context) (*recovery, error) {
	// The record may be missing or outdated. So the nodes that have listed themselves as strays count
	// too.
	stored, err := n.read(ctx, pollTime)
	if err != nil {
		return nil, err
	}
	strays, straysRevision, err := n.readStrays(ctx)
	if err != nil {
		return nil, err
	}
	r := &recovery{stored: stored, straysRevision: straysRevision, known: &Record{}}
	var self *report
	n.locked(func() {
		self, r.unusable = n.report(), n.recordErr
		if n.record != nil {
			r.known = n.record
		}
	})

	// A record of a newer kevy may be in good order, and must not be overwritten.
	if errors.Is(r.unusable, errRecordVersion) {
		return nil, r.unusable
	}

	// The ids that this node knows decide which logs are the group's.
	r.ids = slices.DeleteFunc(append([]string{r.known.ID, self.Remembered.Group}, r.known.OldIDs...),
		func(id string) bool { return id == "" })
	if len(r.ids) == 0 {
		return nil, errors.New("this node has never been part of the group; run recover on a node that has the group's data")
	}

	// A group that has a primary and a usable record can go on by itself. A recovery could only lose
	// writes.
	r.survey(n.askAll(ctx, slices.Concat([]Peer{n.opts.Self}, r.known.Nodes, strays), self))
	if len(r.logs) == 0 {
		return nil, errors.New("no node with a working log answers")
	}
	if i := slices.IndexFunc(r.logs, func(l *report) bool { return l.Leads }); i >= 0 && r.unusable == nil {
		return nil, fmt.Errorf("there is nothing to recover: %s is the primary; kevy cluster status says what it waits for",
			r.logs[i].Peer.Addr())
	}
	return r, nil
}

// askAll returns the nodes without duplicates, each with its report, or with nil if it is silent.
func (n *Node) askAll(ctx context.Context, nodes []Peer, self *report) ([]Peer, []*report) {
	// A node may be both in the record and among the strays. Its first entry counts.
	seen := map[string]bool{}
	nodes = slices.DeleteFunc(nodes, func(p Peer) bool {
		duplicate := seen[p.ID]
		seen[p.ID] = true
		return duplicate
	})

	// All nodes are asked at once with one heartbeat, so silent ones cost only one timeout. An answer
	// counts only if it comes from the expected node.
	reports := make([]*report, len(nodes))
	var asking sync.WaitGroup
	for i, p := range nodes {
		if p.ID == self.Member.ID {
			reports[i] = self
			continue
		}
		asking.Go(func() {
			// An error leaves the report nil, and the plan names the node as silent.
			_ = n.converse(ctx, p.ClusterAddr(), func(w *wire) error {
				answer, err := w.exchange(&message{report: *self}, n.scaled(silenceTime))
				if err == nil && answer.Member.ID == p.ID {
					reports[i] = &answer.report
				}
				return err
			})
		})
	}
	asking.Wait()
	return nodes, reports
}

// survey sorts the nodes into r.logs, r.foreign and r.silent. reports is the result of askAll.
func (r *recovery) survey(nodes []Peer, reports []*report) {
	for i, l := range reports {
		switch {
		case l == nil || l.Fault != "":
			r.silent = append(r.silent, nodes[i])
		// The node has the group's data, or none. If it remembers a later epoch than the record has, the
		// record's in-sync set can't be trusted.
		case l.Remembered.Group == "" || slices.Contains(r.ids, l.Remembered.Group):
			r.logs = append(r.logs, l)
			if r.unusable == nil && !r.known.continues(l.Remembered) {
				r.unusable = fmt.Errorf("the record in etcd is older than one that %s has read", l.Peer.Addr())
			}
		default:
			r.foreign = append(r.foreign, l)
		}
	}

	// A member has every committed frame, so it wins over any longer log.
	slices.SortFunc(r.logs, func(a, b *report) int {
		if order := trueFirst(r.isMember(a), r.isMember(b)); order != 0 {
			return order
		}
		return compareLogs(a, b)
	})
}

// isMember reports whether a log is known to have every committed frame.
func (r *recovery) isMember(l *report) bool {
	return r.unusable == nil && slices.Contains(r.known.InSync, l.Member)
}

// record returns the first record of the recovered group. It has a new id, because a silent node
// may have led any epoch of the old one.
func (r *recovery) record() *Record {
	// Only the best log is in sync, so only its node can claim. OldIDs lets the nodes that remember an
	// old id accept the record.
	best := r.logs[0]
	slices.Sort(r.ids)
	next := &Record{
		Version: RecordVersion, ID: rand.Text(), OldIDs: slices.Compact(r.ids), Epoch: 1,
		InSync: []Member{best.Member}, Copies: best.Copies, FailoverTime: best.FailoverTime,
		LongestFailoverTime: max(r.known.FailoverTime, r.known.LongestFailoverTime),
		Shards:              r.known.Shards, Seed: r.known.Seed,
	}

	// A node that has read no record takes the shards and the seed from the winning log.
	if next.Shards == 0 {
		next.Shards, next.Seed = best.Shards, best.Seed
	}

	// The epochs continue from the highest one that any node knows.
	for _, l := range r.logs {
		next.Nodes = append(next.Nodes, l.Peer)
		next.Epoch = max(next.Epoch, l.Term.Epoch, l.Remembered.Epoch)
	}
	// Silent nodes stay, so that status shows them and forget can remove them from etcd.
	next.Nodes = append(next.Nodes, r.silent...)
	return next
}

// plan describes the recovery to the administrator.
func (r *recovery) plan() Plan {
	best := r.logs[0]
	describe := func(l *report) string {
		return fmt.Sprintf("%s (epoch %d, %d frames)", l.Peer.Addr(), l.Remembered.Epoch, l.Frames)
	}
	p := Plan{Revision: r.stored.Revision}
	step := func(format string, args ...any) { p.Steps = append(p.Steps, fmt.Sprintf(format, args...)) }
	risk := func(format string, args ...any) { p.Risks = append(p.Risks, fmt.Sprintf(format, args...)) }

	// The steps say what happens to each node that answers.
	if r.unusable != nil {
		step("A new record is written, because %v.", r.unusable)
	}
	step("%s becomes the primary, and its log becomes the group's history.", describe(best))
	for _, l := range r.logs[1:] {
		step("%s follows the new primary, and discards any frames that the primary does not have.", describe(l))
	}
	if len(r.logs) < best.Copies {
		step("Writes wait until %d nodes (cluster-copies) are in sync.", best.Copies)
	}
	for _, l := range r.foreign {
		risk("%s has the data of another group and stays out; to continue with that data, run recover there.", describe(l))
	}

	// A member has every acknowledged write, so nothing is at risk then. Any other winner may lack
	// writes, unless it is a primary that still serves. A silent node may have writes of its own.
	if r.isMember(best) {
		return p
	}

	if !best.Leads || !best.Serving {
		risk("%s is not known to have every acknowledged write; those that it lacks are lost.", best.Peer.Addr())
	}
	for _, s := range r.silent {
		risk("%s does not answer or has a failed log. Writes that only this node has are lost. "+
			"Make sure that it is stopped.", s.Addr())
	}
	return p
}

func (n *Node) straysKey() string { return StraysKey(n.opts.Name) }

// readStrays returns the nodes that have listed themselves in etcd, and the revision of that list.
func (n *Node) readStrays(ctx context.Context) (strays []Peer, revision int64, err error) {
	ctx, cancel := n.request(ctx, pollTime)
	defer cancel()
	stored, err := n.opts.Store.Read(ctx, n.straysKey())
	if err != nil {
		return nil, 0, fmt.Errorf("etcd does not answer: %w", err)
	}
	if json.Unmarshal(stored.Value, &strays) != nil {
		strays = nil // missing or damaged; the nodes list themselves again
	}
	return strays, stored.Revision, nil
}

// enlist adds this node to the strays, if it is one. After a failure the next call tries again.
func (n *Node) enlist(ctx context.Context) {
	// A stray has been part of a term, and now finds no usable record. A record of a newer kevy calls
	// for an upgrade and no recovery.
	var problem error
	n.locked(func() { problem = n.recordErr })
	if problem == nil || errors.Is(problem, errRecordVersion) || n.opts.Identity.Term() == (Term{}) {
		return
	}

	// The new entry replaces one with this node's id and an older address.
	self := n.opts.Self
	strays, revision, err := n.readStrays(ctx)
	if err != nil || slices.Contains(strays, self) {
		return
	}
	value, err := json.Marshal(append(slices.DeleteFunc(strays, func(p Peer) bool { return p.ID == self.ID }), self))
	if err != nil {
		return
	}

	// All strays write the same key. If another one was faster, the reader calls enlist again at once.
	ctx, cancel := n.request(ctx, pollTime)
	defer cancel()
	if _, swapped, err := n.opts.Store.Swap(ctx, n.straysKey(), revision, value); err == nil && !swapped {
		n.wakeReader.send()
	}
}
