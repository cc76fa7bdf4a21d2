package replgroup

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

// This file is a model of the protocol, small enough to search all of its states. It has three
// nodes, one write, one restart that may lose the log, and a few changes of the record. It has no
// timeouts: any member may claim at any moment, and a primary may drop any member.

// A flaw is a rule of the protocol that the model leaves out.
type flaw string

const (
	noLease           flaw = "reads need no lease"
	noFence           flaw = "a successor does not wait for the fence"
	noEpochCheck      flaw = "members answer the primaries of older epochs"
	noIncarnation     flaw = "a node that has lost its log stays a member"
	noFirstCommit     flaw = "a successor shows its log before its first commit"
	dropBeforeCAS     flaw = "a primary stops waiting for a member before the CAS"
	addBeforeWaiting  flaw = "a primary adds a node before it waits for the node"
	addBeforeAck      flaw = "a primary adds a node that has not acknowledged a round since"
	forgetDoubtfulAdd flaw = "a primary stops waiting for a node whose CAS has timed out"
	keepLease         flaw = "a primary keeps its lease while it names a successor"
)

// memberSet has a bit for each incarnation of each node.
type memberSet uint8

func incarnations(node int) memberSet { return 3 << (2 * node) }

func (s memberSet) has(other memberSet) bool { return s&other == other }

type modelRecord struct {
	epoch, primary uint8
	set            memberSet
	handedOver     bool
}

type modelNode struct {
	epoch   uint8 // the newest that it has read
	self    memberSet
	written bool // its log has the write

	// Of a primary.
	leads, begun, gaveUp bool
	stale                bool // it has not read the newest record
	awaited, echoedBy    memberSet
	acked                memberSet // they have acknowledged the present log
	ready                memberSet // they may be added
	doubted              memberSet
}

type modelState struct {
	record           modelRecord
	changes          uint8
	sent             modelRecord // a CAS on record that is under way, if its epoch is not 0
	nodes            [3]modelNode
	wrote, restarted bool
	shown            bool // a client has seen the write
}

type model struct {
	flaw    flaw
	changes uint8
	step    func(next modelState, action string, node int)
}

// search visits all states, and returns their number and the shortest way to a violation, if any.
func (m *model) search() (states int, violation []string) {
	type origin struct {
		from, node int
		action     string
	}
	first := modelState{record: modelRecord{epoch: 1, set: 0b010101}}
	for i := range first.nodes {
		first.nodes[i] = modelNode{epoch: 1, self: 1 << (2 * i)}
	}
	first.nodes[0].leads, first.nodes[0].begun, first.nodes[0].awaited = true, true, first.record.set
	queue, origins, seen := []modelState{first}, []origin{{}}, map[modelState]struct{}{first: {}}

	at := 0
	m.step = func(next modelState, action string, node int) {
		m.hurry(&next)
		if _, ok := seen[next]; !ok {
			seen[next] = struct{}{}
			queue, origins = append(queue, next), append(origins, origin{at, node, action})
		}
	}
	for ; at < len(queue); at++ {
		if broken := m.check(&queue[at]); broken != "" {
			for violation = []string{broken}; at > 0; at = origins[at].from {
				violation = append(violation, fmt.Sprintf("%c %s", 'A'+origins[at].node, origins[at].action))
			}
			slices.Reverse(violation)
			break
		}
		m.steps(queue[at])
	}
	return len(queue), violation
}

// check returns the invariant that a state breaks, or "".
func (m *model) check(s *modelState) string {
	for _, n := range s.nodes {
		switch {
		case !s.shown || n.written:
		case n.leads && n.epoch == s.record.epoch:
			return "the newest primary lacks a write that a client has seen"
		case m.mayRead(&n):
			return "a primary answers with an old value"
		}
	}
	return ""
}

func (m *model) mayRead(n *modelNode) bool {
	leased := (n.echoedBy | n.self).has(n.awaited) && !n.gaveUp
	return n.leads && (n.begun || m.flaw == noFirstCommit) && (leased || m.flaw == noLease)
}

// obeys reports whether node i answers the primary p.
func (m *model) obeys(s *modelState, i, p int) bool {
	own, theirs := s.nodes[i].epoch, s.nodes[p].epoch
	return i != p && (own == theirs || own > theirs && m.flaw == noEpochCheck)
}

// hurry lets each primary get all echoes, commit, and show the write as soon as it may. A delay
// could only hide a violation, so the states with one need no visit. Echoes expire in a fence.
func (m *model) hurry(s *modelState) {
	for p := range s.nodes {
		n := &s.nodes[p]
		if !n.leads {
			continue
		}
		for i := range s.nodes {
			if m.obeys(s, i, p) {
				n.echoedBy |= s.nodes[i].self
			}
		}
		if n.acked &= n.awaited; (n.acked | n.self).has(n.awaited) {
			n.begun, s.shown = true, s.shown || n.written
		}
		s.shown = s.shown || !n.begun && n.written && m.mayRead(n)
	}
}

// write is a CAS that succeeds. Any other CAS on the same record then fails.
func (s *modelState) write(r modelRecord) {
	s.record, s.sent = r, modelRecord{}
	s.changes++
	for i := range s.nodes {
		s.nodes[i].stale = s.nodes[i].leads
	}
}

func (m *model) steps(s modelState) {
	if next := s; s.sent.epoch != 0 {
		next.write(s.sent)
		m.step(next, "has its CAS applied", int(s.record.primary))
	}
	for i, n := range s.nodes {
		m.read(s, i)
		m.restart(s, i)
		if !n.leads {
			m.claim(s, i)
			continue
		}
		if next := s; !s.wrote && n.begun {
			next.wrote, next.nodes[i].written, next.nodes[i].acked = true, true, 0
			m.step(next, "writes", i)
		}
		for other := range s.nodes {
			if other != i {
				m.replicate(s, i, other)
				m.drop(s, i, other)
				m.add(s, i, other)
				m.handOver(s, i, other)
			}
		}
	}
}

func (m *model) read(s modelState, i int) {
	n, r := &s.nodes[i], s.record
	if r.epoch == n.epoch {
		if n.stale {
			n.stale, n.awaited, n.ready, n.doubted, n.gaveUp = false, r.set, 0, 0, false
			m.step(s, "reads the new set", i)
		}
		return
	}
	*n = modelNode{epoch: r.epoch, self: n.self, written: n.written}
	if int(r.primary) != i || !r.set.has(n.self) {
		m.step(s, "reads the new epoch", i)
		return
	}
	if m.flaw != noFence && !r.handedOver {
		for p := range s.nodes {
			s.nodes[p].echoedBy &^= incarnations(i)
		}
	}
	n.leads, n.awaited = true, r.set
	m.step(s, "leads", i)
}

func (m *model) restart(s modelState, i int) {
	if s.restarted {
		return
	}
	n := &s.nodes[i]
	s.restarted, *n = true, modelNode{epoch: s.record.epoch, self: n.self, written: n.written}
	m.step(s, "restarts", i)
	if n.written = false; m.flaw != noIncarnation {
		n.self <<= 1
	}
	m.step(s, "restarts without its log", i)
}

// mayWrite reports whether a CAS of the node can succeed.
func (m *model) mayWrite(s *modelState, i int) bool {
	return s.nodes[i].epoch == s.record.epoch && !s.nodes[i].stale && s.changes < m.changes
}

func (m *model) claim(s modelState, i int) {
	r := s.record
	if !m.mayWrite(&s, i) || !r.set.has(s.nodes[i].self) {
		return
	}
	if bits.OnesCount8(uint8(r.set)) > 2 && int(r.primary) != i {
		r.set &^= incarnations(int(r.primary))
	}
	s.write(modelRecord{epoch: r.epoch + 1, primary: uint8(i), set: r.set})
	m.step(s, "claims", i)
}

func (m *model) replicate(s modelState, p, i int) {
	n, replica := &s.nodes[p], &s.nodes[i]
	if !m.obeys(&s, i, p) || replica.leads {
		return
	}
	replica.written = n.written
	n.acked |= replica.self
	if m.mayWrite(&s, p) && !s.record.set.has(replica.self) &&
		(n.awaited.has(replica.self) || m.flaw == addBeforeWaiting) {
		n.ready |= replica.self
	}
	m.step(s, "acknowledges a round", i)
}

func (m *model) drop(s modelState, p, i int) {
	r := s.record
	if !m.mayWrite(&s, p) || bits.OnesCount8(uint8(r.set)) <= 2 {
		return
	}
	if next := s; m.flaw == dropBeforeCAS {
		next.nodes[p].awaited &^= incarnations(i)
		m.step(next, "stops waiting for a member", p)
	}
	r.set &^= incarnations(i)
	s.write(r)
	m.step(s, "drops a member", p)
}

func (m *model) add(s modelState, p, i int) {
	n, r, joiner := s.nodes[p], s.record, s.nodes[i].self
	if !m.mayWrite(&s, p) || r.set.has(joiner) {
		return
	}
	if next := s; !n.awaited.has(joiner) {
		next.nodes[p].awaited |= joiner
		m.step(next, "waits for another node", p)
	} else if !n.doubted.has(joiner) || m.flaw == forgetDoubtfulAdd {
		next.nodes[p].awaited &^= joiner
		next.nodes[p].ready &^= joiner
		m.step(next, "gives up adding a node", p)
	}
	if !n.ready.has(joiner) && (m.flaw != addBeforeAck || !n.awaited.has(joiner)) {
		return
	}

	// One CAS may also exchange the third node for the new one.
	s.nodes[p].doubted |= joiner
	s.sent = r
	s.sent.set = r.set&^incarnations(i) | joiner
	m.step(s, "sends a CAS that adds a node", p)
	s.sent.set = n.self | joiner
	m.step(s, "sends a CAS that exchanges a member", p)
}

func (m *model) handOver(s modelState, p, i int) {
	r := s.record
	if !m.mayWrite(&s, p) || !r.set.has(s.nodes[i].self) {
		return
	}
	s.nodes[p].gaveUp = m.flaw != keepLease
	s.sent = modelRecord{epoch: r.epoch + 1, primary: uint8(i), set: r.set, handedOver: true}
	m.step(s, "sends a CAS that names a successor", p)
}

func checkModel(t *testing.T, changes uint8) {
	t.Helper()
	states, violation := (&model{changes: changes}).search()
	if violation != nil {
		t.Fatal(strings.Join(violation, "\n"))
	}
	t.Logf("%d states with %d changes of the record", states, changes)
}

func TestModelKeepsInvariants(t *testing.T) { checkModel(t, 2) }

func TestModelKeepsInvariantsOverThreeChanges(t *testing.T) {
	tier.Full(t)
	checkModel(t, 3)
}

func TestModelNeedsEveryRule(t *testing.T) {
	tier.Long(t)
	for _, f := range []flaw{
		noLease, noFence, noEpochCheck, noIncarnation, noFirstCommit,
		dropBeforeCAS, addBeforeWaiting, addBeforeAck, forgetDoubtfulAdd, keepLease,
	} {
		states, violation := (&model{flaw: f, changes: 3}).search()
		if violation == nil {
			t.Errorf("%s: no violation in %d states", f, states)
		}
		t.Logf("%s: %s", f, strings.Join(violation, "; "))
	}
}
