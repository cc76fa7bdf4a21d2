package replgroup

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"
)

var errDead = errors.New("the process is dead")

// process is one run of a server. It is the Host of its node.
type process struct {
	w        *world
	m        *machine
	node     *Node
	lock     chanLock
	handlers map[string]func(net.Conn)

	dead, paused bool
	hold         Hold
	whole        bool
	following    *Following
	rounds       *fakeRounds
	disconnects  []bool // the argument of each Disconnect
}

// onDisk waits for the disk and then calls f with mu, unless the process has died.
func (p *process) onDisk(f func() error) error {
	sleep(p.node.ctx, get(p.w, func() time.Duration { return p.m.slowDisk }), nil)
	return get(p.w, func() error {
		if p.dead {
			return errDead
		}
		return f()
	})
}

func (p *process) Follow(f Following) error {
	return p.onDisk(func() error {
		if p.m.term != f.Term {
			p.w.violated("%s follows a term that it does not remember", p.m.peer.Host)
		}
		p.following, p.rounds = &f, nil
		return nil
	})
}

func (p *process) Lead(term Term, awaited []Member) (Rounds, error) {
	w := p.w
	r := &fakeRounds{p: p, term: term, awaited: awaited, links: map[Member]*fakeLink{}, changed: newSignal()}
	return r, p.onDisk(func() error {
		switch {
		case p.m.leadErr != nil:
			return p.m.leadErr
		case w.led[term] || p.m.term != term:
			w.violated("%s leads %v, which has had a primary or is not remembered", p.m.peer.Host, term)
		case p.node.Leased():
			w.violated("%s has a lease before it leads", p.m.peer.Host)
		case w.mayLose:
			w.committed, w.mayLose = nil, false
		}
		w.led[term], p.following, p.rounds, p.whole = true, nil, r, true
		r.take()
		return nil
	})
}

func (p *process) Halt() { p.w.do(func() { p.following, p.rounds = nil, nil }) }

func (p *process) Progress() Progress {
	return get(p.w, func() Progress {
		progress := p.m.state
		progress.Frames, progress.Whole = uint64(len(p.m.frames)), p.whole
		progress.Linked = !p.m.noRounds
		return progress
	})
}

func (p *process) Fault(time.Duration) error { return get(p.w, func() error { return p.m.fault }) }

func (p *process) Hold(h Hold) { p.w.do(func() { p.hold = h }) }

func (p *process) Disconnect(planned bool) {
	p.w.do(func() { p.disconnects = append(p.disconnects, planned) })
}

// beginCopy begins a full copy on a replica, which empties its log.
func (w *world) beginCopy(m *machine) {
	f := get(w, func() *Following { return m.following })
	if f == nil || !get(w, m.running) || f.BeforeCopy() != nil {
		return
	}
	w.note("%s begins a full copy", m.peer.Host)
	w.do(func() {
		if m.following == f {
			m.frames = nil
		}
	})
}

type identityOf struct{ *process }

func (p identityOf) Member() Member { return get(p.w, func() Member { return p.m.member }) }
func (p identityOf) Term() Term     { return get(p.w, func() Term { return p.m.term }) }

func (p identityOf) Renew() error {
	return p.onDisk(func() error {
		p.m.member.Incarnation++
		return nil
	})
}

func (p identityOf) Remember(t Term) error {
	return p.onDisk(func() error {
		p.m.term = t
		return nil
	})
}

// fakeRounds replicates and commits for one term.
type fakeRounds struct {
	p       *process
	term    Term
	awaited []Member
	changed signal

	taken     []fakeRound // round n is at n-1
	committed uint64
	links     map[Member]*fakeLink
}

type fakeRound struct {
	frames int
	at     time.Time
}

type fakeLink struct {
	replica         *process
	received, acked uint64
}

func (r *fakeRounds) take() uint64 {
	r.taken = append(r.taken, fakeRound{len(r.p.m.frames), time.Now()})
	return uint64(len(r.taken))
}

// ageAfter returns the age of the round after the given one, or 0.
func (r *fakeRounds) ageAfter(round uint64) time.Duration {
	if round >= uint64(len(r.taken)) {
		return 0
	}
	return time.Since(r.taken[round].at)
}

func (r *fakeRounds) step() {
	w, m := r.p.w, r.p.m
	if !m.running() {
		return
	}
	if r.p.hold == HoldNothing && !w.idle && !m.state.Room.Full {
		w.writes++
		m.frames = append(m.frames, w.writes)
		r.take()
	}
	for member, l := range r.links {
		if l.replica.following == nil || l.replica.following.Term != r.term || l.replica.m.member != member {
			delete(r.links, member)
		}
	}
	for _, replica := range w.machines {
		if replica.running() && replica.following != nil && replica.following.Term == r.term &&
			!replica.noRounds && w.rand.IntN(5) > 0 {
			r.replicate(replica)
		}
	}
	r.commit()
}

// replicate takes the acknowledgement of what a replica got in an earlier step, and sends the rest.
func (r *fakeRounds) replicate(replica *machine) {
	w, m := r.p.w, r.p.m
	if m.noOutlet {
		replica.state.LinkFailures++
		return
	}
	l := r.links[replica.member]
	if l == nil && w.linked(m, replica) {
		l = &fakeLink{replica: replica.process}
		r.links[replica.member] = l
	}
	if l == nil {
		return
	}
	if !w.cuts[[2]*machine{replica, m}] {
		for l.acked < l.received && r.ageAfter(l.acked) >= replica.roundTime {
			l.acked++
		}
	}
	if !w.cuts[[2]*machine{m, replica}] {
		same := min(len(replica.frames), len(m.frames))
		for same > 0 && replica.frames[same-1] != m.frames[same-1] {
			same--
		}
		replica.frames = append(replica.frames[:same], m.frames[same:]...)
		l.received, replica.whole = uint64(len(r.taken)), true
	}
}

func (r *fakeRounds) commit() {
	w, m := r.p.w, r.p.m
	round := uint64(len(r.taken))
	for _, member := range r.awaited {
		if r.links[member] == nil {
			return
		}
		round = min(round, r.links[member].acked)
	}
	if round <= r.committed {
		return
	}
	if r.committed == 0 {
		r.changed.send()
	}
	r.committed = round

	// A deposed primary may learn late of acknowledgements that its successor has as well.
	frames := m.frames[:r.taken[round-1].frames]
	if both := min(len(frames), len(w.committed)); both > 0 && frames[both-1] != w.committed[both-1] {
		w.violated("%s commits a log that lacks a committed write", m.peer.Host)
	} else if len(frames) > both {
		w.committed = append(w.committed, frames[both:]...)
		w.longestGap, w.lastCommit = max(w.longestGap, time.Since(w.lastCommit)), time.Now()
	}
}

func (r *fakeRounds) Await(members []Member) uint64 {
	return get(r.p.w, func() uint64 {
		r.awaited = slices.Clone(members)
		return r.take()
	})
}

func (r *fakeRounds) Replicas() (replicas []Replica) {
	r.p.w.do(func() {
		for member, l := range r.links {
			behind := time.Duration(0)
			if l.acked > 0 {
				behind = r.ageAfter(l.acked)
			}
			replicas = append(replicas, Replica{Member: member, Connected: true, Round: l.acked, Behind: behind})
		}
		for _, member := range r.awaited {
			if r.links[member] == nil {
				replicas = append(replicas, Replica{Member: member, Behind: r.ageAfter(r.committed)})
			}
		}
	})
	return replicas
}

func (r *fakeRounds) Begun() bool { return get(r.p.w, func() bool { return r.committed > 0 }) }

func (r *fakeRounds) Committed() uint64 { return get(r.p.w, func() uint64 { return r.committed }) }

func (r *fakeRounds) Overdue() time.Duration {
	return get(r.p.w, func() time.Duration { return r.ageAfter(r.committed) })
}

func (r *fakeRounds) Drain(ctx context.Context) error {
	for get(r.p.w, func() bool { return r.committed < uint64(len(r.taken)) }) {
		if !sleep(ctx, simStep, nil) {
			return ctx.Err()
		}
	}
	return nil
}

func (r *fakeRounds) Changed() <-chan struct{} { return r.changed }
