package replica

import (
	"container/list"
	"context"
	"math"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/log"
)

// Wait waits until some replicas have everything that was in the log when it began. It needs no
// goroutine. Waits with the same Goal end in the order in which they began, so an acknowledgement
// looks only at those that it ends, and at one more.
type Wait struct {
	primary *Primary
	goal    Goal
	to      []log.Cursor
	done    func(n int, ok bool)

	// guarded by Primary.mu
	place *list.Element // in the queue of its goal; nil when the wait has ended
	timer *time.Timer   // nil without a timeout
}

// Goal is what a Wait waits for.
type Goal struct {
	Replicas int
	Durable  bool // the replicas must have synced the frames
}

// BeginWait begins a Wait, which ends after timeout at the latest. 0 means no timeout. dismissed is
// a result of Dismissed from before the caller looked at the store's role.
//
// done is called once, by any goroutine, with the number of replicas that have the frames. ok is
// false if the store has become a replica. done must neither block nor call the Primary.
func (p *Primary) BeginWait(
	goal Goal, timeout time.Duration, dismissed <-chan struct{}, done func(n int, ok bool),
) *Wait {
	p.mu.Lock()
	defer p.mu.Unlock()

	if goal.Durable {
		p.durableUntil.Store(int64(time.Since(epoch) + time.Minute))
	}

	// The tails are read under the mutex, which gives the queue its order.
	w := &Wait{primary: p, goal: goal, to: p.Tails(), done: done}
	if n := p.reachedLocked(w.to, goal.Durable); n >= goal.Replicas || dismissed != p.dismissed {
		done(n, dismissed == p.dismissed)
		return w
	}

	queue := p.waits[goal]
	if queue == nil {
		queue = list.New()
		p.waits[goal] = queue
		p.urgeLocked()
	}
	w.place = queue.PushBack(w)
	if timeout > 0 {
		w.timer = time.AfterFunc(timeout, w.End)
	}

	// Redis replicas never say what is durable.
	if !goal.Durable {
		p.askAcksLocked(w.to)
	}
	return w
}

// wantsDurable reports whether clients have used WAITAOF lately. Their next one may follow any
// message, so replicas should say at once what they have synced.
func (p *Primary) wantsDurable() bool { return int64(time.Since(epoch)) < p.durableUntil.Load() }

// urgeLocked makes the replicas acknowledge at once, as long as somebody waits. Replies to
// REPL.PULL stop lingering for more frames, and nodes that get rounds are asked. REQUIRES: p.mu.
func (p *Primary) urgeLocked() {
	if p.awaited.Swap(true) {
		return
	}
	close(p.urged)
	p.urged = make(chan struct{})
	if r := p.rounds.Load(); r != nil {
		r.askAcks()
	}
}

// End ends the wait as its timeout does, unless it has ended already.
func (w *Wait) End() {
	p := w.primary
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.place != nil {
		w.endLocked(p.reachedLocked(w.to, w.goal.Durable), true)
	}
}

// endLocked takes the wait out of its queue and calls done. REQUIRES: Primary.mu.
func (w *Wait) endLocked(n int, ok bool) {
	waits := w.primary.waits
	if waits[w.goal].Remove(w.place); waits[w.goal].Len() == 0 {
		delete(waits, w.goal)
		w.primary.awaited.Store(len(waits) > 0)
	}
	if w.place = nil; w.timer != nil {
		w.timer.Stop()
	}
	w.done(n, ok)
}

// endReachedLocked ends the waits whose goal is reached. REQUIRES: p.mu.
func (p *Primary) endReachedLocked() {
	for goal, queue := range p.waits {
		for queue.Len() > 0 {
			w := queue.Front().Value.(*Wait)
			n := p.reachedLocked(w.to, goal.Durable)
			if n < goal.Replicas {
				break
			}
			w.endLocked(n, true)
		}
	}
}

// askAcksLocked asks Redis replicas to acknowledge everything before the cursors as soon as they
// have it. On their own they acknowledge once a second. REQUIRES: p.mu.
func (p *Primary) askAcksLocked(to []log.Cursor) {
	for _, st := range p.streams {
		if r := st.server; r != nil {
			r.asked = to // this includes everything asked for earlier
			signal(r.kick)
		}
	}
}

// Dismissed returns a channel that the next Dismiss closes.
func (p *Primary) Dismissed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dismissed
}

// Dismiss ends all waiting for acknowledgements. The store has become a replica, and its last
// writes may soon no longer be part of its history.
func (p *Primary) Dismiss() {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.dismissed)
	p.dismissed = make(chan struct{})
	for _, queue := range p.waits {
		for queue.Len() > 0 {
			queue.Front().Value.(*Wait).endLocked(0, false)
		}
	}
}

// follows reports whether the link is that of a replica outside the replica group, which has its
// full copy. redis-cli --replica names no port, and never acknowledges. REQUIRES: Primary.mu.
func (l *Link) follows() bool {
	return !l.knows.Rounds && (l.acks != nil || (l.online && !strings.HasSuffix(l.addr, ":0")))
}

// HasFollowers reports whether AwaitFollowers has anybody to wait for.
func (p *Primary) HasFollowers() bool {
	return len(p.followers(func(*Link) bool { return true })) > 0
}

// followers returns the addresses of the links that follow and pass a test.
func (p *Primary) followers(test func(*Link) bool) (addrs []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		if l.follows() && test(l) {
			addrs = append(addrs, l.addr)
		}
	}
	return addrs
}

// AwaitFollowers waits until the connected replicas have everything that is in the log now, or ctx
// ends. It returns the addresses of those that lack something. It ignores replicas in a full copy,
// and the nodes of a replica group, whose members have each write before its reply leaves.
func (p *Primary) AwaitFollowers(ctx context.Context) (behind []string) {
	// A wait that nobody can fulfill makes the replicas acknowledge at once.
	urge := p.BeginWait(Goal{Replicas: math.MaxInt}, 0, p.Dismissed(), func(int, bool) {})
	defer urge.End()
	for {
		behind = p.followers(func(l *Link) bool { return !p.covers(l.acks, urge.to, false) })
		if len(behind) == 0 || retry.Sleep(ctx, time.Millisecond) != nil {
			return behind
		}
	}
}
