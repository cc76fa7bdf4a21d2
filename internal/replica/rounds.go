package replica

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/log"
)

const (
	// idleTick is how often an idle primary tells its nodes that it is there. It also ends a round so
	// often for frames that nobody waits for.
	idleTick = 500 * time.Millisecond
	// reportTick is how often a busy node updates its status. The primary sends one more message so
	// long after the last round, so that the status shows that round.
	reportTick = 50 * time.Millisecond
)

// Rounds commits the writes of one term on the primary of a replica group. It ends the engine's
// rounds, sends them to the other nodes, and commits each round that all members have acknowledged.
// It implements replgroup.Rounds.
type Rounds struct {
	primary *Primary
	eng     *engine.Engine
	term    replgroup.Term

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	ended   chan struct{} // closed when no more rounds are ended
	wanted  chan struct{} // has an element when the open round should end
	changed chan struct{}

	mu        sync.Mutex
	newest    round
	secured   uint64 // newest round that is safe on this node
	committed uint64
	first     uint64 // of the term
	probe     uint64 // what the last Await has returned
	awaited   []*follower
	followers map[replgroup.Member]*follower
	ages      roundAges
	needRoom  int // see NeedRoom
}

// round is an ended round: its number, and the tails of all shards at its end.
type round struct {
	number uint64
	ends   []log.Cursor
	taken  int64 // diskbudget.Budget.Taken before its end
}

// follower is a node that gets rounds or is awaited. It is guarded by Rounds.mu.
type follower struct {
	member replgroup.Member
	from   uint64       // the first round that it is expected to acknowledge
	acked  uint64       // it keeps what it has acknowledged, also between connections
	sender *roundSender // nil while it is not connected

	link string // the id in its last REPL.HELLO

	room     room    // as last reported
	taken    int64   // of the newest round that the reported room accounts for
	underWay []round // sent and not acknowledged, oldest first
}

// Lead begins to commit the rounds of a term. REQUIRES: the engine is the primary, and the Rounds
// of an earlier term are closed.
func (p *Primary) Lead(term replgroup.Term, awaited []replgroup.Member) *Rounds {
	r := &Rounds{
		primary: p, eng: p.eng, term: term, first: p.eng.OpenRound(), followers: make(map[replgroup.Member]*follower),
		ended: make(chan struct{}), wanted: make(chan struct{}, 1), changed: make(chan struct{}, 1),
		needRoom: math.MaxInt,
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.Await(awaited)
	p.eng.OnRoundWanted(func() { signal(r.wanted) })
	p.rounds.Store(r)
	go r.run()
	return r
}

// signal puts an element into a channel with room for one, unless the channel has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Close ends the term. When Close returns, nothing more is committed.
func (r *Rounds) Close() {
	r.primary.rounds.CompareAndSwap(r, nil)
	r.eng.OnRoundWanted(nil)
	r.mu.Lock()
	r.cancel()
	r.eng.Disk().SetLimit(nil)
	r.mu.Unlock()
	<-r.ended
}

// run ends a round whenever one is wanted. Writes that come meanwhile share the next round.
func (r *Rounds) run() {
	defer close(r.ended)
	tick := cadence.After(idleTick)
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.wanted:
		case <-tick:
			tick = cadence.After(idleTick)
			if !r.needsRound() {
				continue
			}
		}
		r.endRound()
	}
}

// needsRound reports whether only a further round can commit the log.
func (r *Rounds) needsRound() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	failed := r.secured+1 < r.eng.OpenRound()
	return failed || r.committed == r.secured && !r.eng.Committed()
}

// endRound ends the open round. The nodes get the round while this node syncs it. If the log can't
// take the round, a later one contains its frames, or the log's fault ends the term.
func (r *Rounds) endRound() {
	taken := r.eng.Disk().Taken()
	number, ends, err := r.eng.EndRound()
	r.mu.Lock()
	r.ages.add(number, time.Now())
	if err == nil {
		r.newest = round{number, ends, taken}
		r.wakeSendersLocked()
	}
	r.mu.Unlock()

	if err != nil || r.eng.SecureRound(ends) != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.secured = number
	r.commitLocked()
}

// askAcks makes the nodes send a REPL.ACK soon, also if no round follows.
func (r *Rounds) askAcks() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range r.followers {
		if f.sender != nil {
			f.sender.asked.Store(true)
		}
	}
	r.wakeSendersLocked()
}

func (r *Rounds) wakeSendersLocked() {
	for _, f := range r.followers {
		if f.sender != nil {
			signal(f.sender.wake)
		}
	}
}

// commitPoint returns the newest round that this node and all awaited members have. REQUIRES: r.mu
// held.
func (r *Rounds) commitPoint() uint64 {
	point := r.secured
	for _, f := range r.awaited {
		// failpoint: no-wait
		point = min(point, f.acked)
	}
	return point
}

// commitLocked moves the commit point as far as it can. REQUIRES: r.mu held.
func (r *Rounds) commitLocked() {
	point := r.commitPoint()
	if point <= r.committed || r.ctx.Err() != nil {
		return
	}
	if r.committed == 0 {
		signal(r.changed)
	}
	r.committed = point
	r.eng.Commit(point)
	for _, f := range r.followers {
		if f.sender != nil && !f.sender.steady.Load() {
			signal(f.sender.wake)
		}
	}
}

// acknowledged records that a node has a round and all rounds before it. changed is the node's
// room after that round, or nil if the room is as before.
func (r *Rounds) acknowledged(f *follower, number uint64, changed *room) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f.acked < r.probe && number >= r.probe {
		signal(r.changed)
	}
	f.acked = max(f.acked, number)

	// The limit moves before the replies leave, because their clients write again at once.
	for len(f.underWay) > 0 && f.underWay[0].number <= number {
		f.taken = f.underWay[0].taken
		f.underWay = slices.Delete(f.underWay, 0, 1)
	}
	if changed != nil {
		f.room = *changed
	}
	r.limitLocked()
	r.commitLocked()
}

// followerLocked returns the state of a member, and makes it if there is none. REQUIRES: r.mu held.
func (r *Rounds) followerLocked(m replgroup.Member) *follower {
	f := r.followers[m]
	if f == nil {
		f = &follower{member: m, from: r.eng.OpenRound(), room: ample, taken: r.eng.Disk().Taken()}
		r.followers[m] = f
	}
	return f
}

// forgetLocked drops the nodes that are neither connected nor awaited. REQUIRES: r.mu held.
func (r *Rounds) forgetLocked() {
	for m, f := range r.followers {
		if f.sender == nil && !slices.Contains(r.awaited, f) {
			delete(r.followers, m)
		}
	}
}

// Await implements replgroup.Rounds. members must not contain this node.
func (r *Rounds) Await(members []replgroup.Member) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaited = r.awaited[:0]
	for _, m := range members {
		r.awaited = append(r.awaited, r.followerLocked(m))
	}
	r.forgetLocked()
	r.limitLocked()
	r.commitLocked()

	r.probe = r.eng.OpenRound()
	signal(r.wanted)
	return r.probe
}

// Replicas implements replgroup.Rounds.
func (r *Rounds) Replicas() (out []replgroup.Replica) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range r.followers {
		out = append(out, replgroup.Replica{
			Member: f.member, Connected: f.sender != nil, Round: f.acked, Behind: r.behindLocked(f),
		})
	}
	slices.SortFunc(out, func(a, b replgroup.Replica) int { return cmp.Compare(a.Member.ID, b.Member.ID) })
	return out
}

func (r *Rounds) behindLocked(f *follower) time.Duration { return r.ages.of(max(f.from, f.acked+1)) }

// Begun implements replgroup.Rounds.
func (r *Rounds) Begun() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.committed != 0
}

// Committed implements replgroup.Rounds.
func (r *Rounds) Committed() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.committed
}

// Overdue implements replgroup.Rounds.
func (r *Rounds) Overdue() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ages.of(max(r.first, r.committed+1))
}

// Changed implements replgroup.Rounds.
func (r *Rounds) Changed() <-chan struct{} { return r.changed }

// Drain implements replgroup.Rounds.
func (r *Rounds) Drain(ctx context.Context) error {
	for {
		var t engine.Ticket
		r.eng.NoteNextRound(&t)
		done := make(chan error, 1)
		r.eng.OnSafe(&t, func(err error) { done <- err })
		select {
		case err := <-done:
			if err != nil || r.eng.Committed() {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// roundAges remembers when the newest rounds have ended, to within ageStep.
type roundAges struct {
	newest uint64
	steps  []roundAge // ascending; a step stands for all rounds up to the next step
}

type roundAge struct {
	number uint64
	ended  time.Time
}

const (
	ageStep  = 50 * time.Millisecond
	ageSteps = 1 << 12
)

func (a *roundAges) add(number uint64, now time.Time) {
	a.newest = number
	if n := len(a.steps); n > 0 && now.Sub(a.steps[n-1].ended) < ageStep {
		return
	}
	a.steps = append(a.steps[max(0, len(a.steps)-ageSteps):], roundAge{number, now})
}

// of returns the age of a round, or 0 if the round has not ended.
func (a *roundAges) of(number uint64) time.Duration {
	if number > a.newest {
		return 0
	}
	i, exact := slices.BinarySearchFunc(a.steps, number, func(s roundAge, n uint64) int {
		return cmp.Compare(s.number, n)
	})
	if !exact {
		i = max(0, i-1)
	}
	return time.Since(a.steps[i].ended)
}
