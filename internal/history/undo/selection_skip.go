package undo

import (
	"cmp"
	"fmt"
	"slices"
	"weak"

	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// This file says which parts of the log an undo need not read. A plan is the same with and without
// skipping, which TestSkippingChangesNoPlan checks.

// wants reports whether a frame of a row may match.
func (s *selection) wants(x *summary.Slice, r *summary.Row) bool {
	q := &s.req
	if q.countAll {
		if _, sure := q.coversRow(r); !sure {
			return true
		}
	}
	switch {
	case s.only != nil:
		return s.only.mayBeIn(x, s.lastTxn)
	case s.pattern != nil && s.pattern.HasAmount(): // whoever has written the number before
		return s.pattern.MayMatchRow(r)
	case !q.mayUndoKind(r.Cause, r.Command, r.Client) || !r.MayHave(q.Prefixes) || !r.MayHave(q.Keys):
		return false
	case s.planned != nil && s.planned.rulesOut(x):
		return false
	case s.pattern != nil && !s.pattern.MayMatchRow(r):
		return false
	case s.pattern == nil && !q.hasDB(int(r.DB)): // a pattern such as MOVE has parts in other databases
		return false
	}
	return q.maySelectRow(r)
}

// maySelectRow reports whether the request may mean one of a row's senders.
func (q *Request) maySelectRow(r *summary.Row) bool {
	if len(q.Addrs) == 0 {
		return q.selects(senderIn(r, 0))
	}
	if r.Has(summary.ManyPorts) {
		return slices.ContainsFunc(q.Addrs, func(a Addr) bool { return !a.network.IsValid() || a.network.Contains(r.IP) })
	}
	return slices.ContainsFunc(r.Ports, func(port uint16) bool { return q.selects(senderIn(r, port)) })
}

// senderIn is senderOf for a row.
func senderIn(r *summary.Row, port uint16) history.Sender {
	by := history.SenderIn(r, port)
	by.User = cmp.Or(by.User, "default")
	return by
}

// skipped counts the frames of a row for their senders, as selection.frame would have. A result
// shows only the sums of hosts, so each port but the first gets one frame.
func (s *selection) skipped(x *summary.Slice, r *summary.Row) {
	s.passed(x, r)
	s.countFrames(r.Frames)
	if !s.req.mayUndoKind(r.Cause, r.Command, r.Client) {
		return
	}
	covered, sure := s.req.coversRow(r)
	ports := r.Ports
	if r.Has(summary.ManyPorts) {
		ports = []uint16{0}
	}
	s.uncounted = s.uncounted || !sure

	frames := r.Frames - int64(len(ports)-1)
	for _, port := range ports {
		c := s.writers.of(&s.req, senderIn(r, port))
		c.others++
		if covered {
			c.covered += frames
			c.wrote = true
		}
		frames = 1
	}
}

// passed keeps the order of transactions over a slice that is not read.
func (s *selection) passed(x *summary.Slice, _ *summary.Row) { s.lastTxn = max(s.lastTxn, x.LastTxn) }

// coversRow reports whether all frames of a row concern the keys of the request. sure is false if
// only some may, or if their senders are not known.
func (q *Request) coversRow(r *summary.Row) (covered, sure bool) {
	switch {
	case !q.hasDB(int(r.DB)) || !r.MayHave(q.Prefixes) || !r.MayHave(q.Keys):
		return false, true
	case q.slots != nil || len(q.Keys) > 0 || len(q.Except) > 0 || r.Has(summary.ManyPorts):
		return false, false
	}
	covered = len(q.Prefixes) == 0 || (slices.ContainsFunc(q.Prefixes, r.Within) && !r.Has(summary.SeveralKeys))
	return covered, covered
}

// keyQuery returns the frames of the keys that matching frames concern.
func (s *selection) keyQuery() *history.Query {
	if len(s.flushed) > 0 || s.inherits {
		return &history.Query{Prefixes: [][]byte{s.req.commonPrefix()}, UndoGroups: true}
	}
	q := &history.Query{Prefixes: shortestPrefixes(s.cover.Prefixes()), UndoGroups: true}
	if len(s.few) <= history.IndexedKeys {
		q.Keys = s.few
	}
	return q
}

// mostNamed is the number of keys of a shard up to which a snapshot is searched for each of them.
// More keys would leave out few blocks, even of a very large one.
const mostNamed = 100_000

// searched says where a dry run has found frames that may match in one shard. The undo after a
// confirmed plan reads only these, and those that are newer than the plan.
type searched struct {
	from, to    log.Cursor // of the search
	first, last log.Cursor // of such frames; zero if there are none
}

func (p *searched) add(c log.Cursor) { p.first, p.last = cmp.Or(p.first, c), c }

// rulesOut reports whether the dry run has found nothing in a slice.
func (p *searched) rulesOut(x *summary.Slice) bool {
	within := !x.From.Less(p.from) && !p.to.Less(x.To)
	return within && (!p.first.Less(x.To) || p.last.Less(x.From))
}

// lastSearch is what the newest run has searched.
type lastSearch struct {
	dir        weak.Pointer[log.Dir]
	conditions string
	shards     []searched
}

// recall gives the selections what the last search has found, if it had the same conditions.
// remember makes their search the last one.
func (last *lastSearch) recall(src *source, selections []*selection) (remember func()) {
	req := &selections[0].req
	this := lastSearch{dir: weak.Make(src.live.Dir()), conditions: req.conditions()}
	if last.dir == this.dir && last.conditions == this.conditions {
		for i, s := range selections {
			s.planned = &last.shards[i]
		}
	}
	return func() {
		for _, s := range selections {
			this.shards = append(this.shards, s.searched)
		}
		*last = this
	}
}

// conditions returns a text that is the same for requests which select the same frames of a span.
func (q *Request) conditions() string {
	command := ""
	if q.Command != nil {
		command = q.Command.Key()
	}
	var addrs []string
	for _, a := range q.Addrs {
		addrs = append(addrs, a.text)
	}
	return fmt.Sprintf("%q %q %t %q %d %q %q %q %q %q %d %v %t",
		q.Clients, q.Users, q.Unnamed, addrs, q.Cause, command, q.ID, q.Prefixes, q.Keys, q.Except, q.DB, q.slots, q.Whole)
}
