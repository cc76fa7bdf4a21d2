package feed

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/log"
)

const (
	// nearFrames is how far a consumer may be behind and still count as one that keeps up.
	nearFrames = 4 * maxCount
	// timeSlice is how long a request reads before the next one in its lane does.
	timeSlice = 5 * time.Millisecond
	// leastRest is the shortest pause of a lane. Timers are too coarse for shorter ones.
	leastRest = 2 * time.Millisecond
	// clockEvery is how many groups a request reads between two looks at the clock.
	clockEvery = 256
)

// lanes bound the CPUs and the buffers of the requests that read the log's files. Consumers that
// keep up come here too, after a FLUSHALL or for a large value. They have a lane of their own, so
// they don't queue behind those that catch up.
type lanes struct{ near, far *lane }

func newLanes() lanes {
	half := min(runtime.GOMAXPROCS(0), runtime.NumCPU()) / 2
	return lanes{
		near: &lane{slots: make(chan struct{}, max(half, 2))},
		far:  &lane{slots: make(chan struct{}, max(half, 1)), throttled: true},
	}
}

// lane lets a fixed number of requests read at a time.
type lane struct {
	slots  chan struct{}
	queued atomic.Int64

	// While requests queue in a throttled lane, its slots rest for as long as they have read. Sending
	// a reply costs about as much as reading it, and the event loops do that between the writers.
	throttled bool
	unrested  atomic.Int64 // nanoseconds of reading
}

// leave frees a slot that a request has used for some time.
func (l *lane) leave(used time.Duration) {
	if l.throttled && l.queued.Load() > 0 && l.unrested.Add(int64(min(used, timeSlice))) >= int64(leastRest) {
		time.AfterFunc(time.Duration(l.unrested.Swap(0)), func() { <-l.slots })
		return
	}
	<-l.slots
}

// laneSlot is a request's place in a lane. The zero value is for a request that needs none.
type laneSlot struct {
	ctx    context.Context
	lane   *lane
	held   bool
	since  time.Time
	groups int
}

// slotFor returns the slot in which the request reads c.dir. A transaction takes none: it holds
// locks that writers wait for.
func (c *consumer) slotFor(ctx context.Context) laneSlot {
	if !c.by.MayBlock {
		return laneSlot{}
	}
	far := c.behind() > nearFrames
	if client := c.by.Client; client != nil {
		far = far || client.catchingUp.Load()
		client.catchingUp.Store(far)
	}
	if far {
		return laneSlot{ctx: ctx, lane: c.f.lanes.far}
	}
	return laneSlot{ctx: ctx, lane: c.f.lanes.near}
}

// noteCaughtUp lets a client leave the throttled lane if its next request can reach the tail.
func (c *consumer) noteCaughtUp() {
	if client := c.by.Client; client != nil && client.catchingUp.Load() && c.dir != nil {
		client.catchingUp.Store(c.behind() > uint64(c.filter.Count))
	}
}

// behind returns how many frames come after the request's position.
func (c *consumer) behind() (frames uint64) {
	for i := range min(len(c.at.shards), c.dir.Shards()) {
		frames += framesAfter(c.dir.Log(c.firstShard+i), c.at.shards[i].next.Cursor)
	}
	return frames
}

// framesAfter returns how many frames a log has from a cursor on, over all later generations.
func framesAfter(l *log.Log, at log.Cursor) uint64 {
	tail := l.Tail()
	if tail.Less(at) {
		return 0
	}
	end := tail.Offset
	if at.Generation != tail.Generation {
		for _, g := range l.Lineage() {
			if at.Generation < g.Generation && g.Generation <= tail.Generation {
				end += g.Earlier + g.ParentOffset
			}
		}
	}
	return end - min(end, at.Offset)
}

// take waits for the request's turn.
func (s *laneSlot) take() error {
	if s.lane == nil {
		return nil
	}
	select {
	case s.lane.slots <- struct{}{}:
	default:
		if err := s.queue(); err != nil {
			return err
		}
	}
	s.held, s.since = true, time.Now()
	return nil
}

func (s *laneSlot) queue() error {
	s.lane.queued.Add(1)
	defer s.lane.queued.Add(-1)
	select {
	case s.lane.slots <- struct{}{}:
		return nil
	case <-s.ctx.Done():
	}

	// A request whose time is up still reads, because an empty reply would say "caught up".
	err := ended(s.ctx)
	if err == nil {
		s.lane.slots <- struct{}{}
	}
	return err
}

func (s *laneSlot) release() {
	if s.held {
		s.held = false
		s.lane.leave(time.Since(s.since))
	}
}

// used counts a group, and reports whether the time slice is over. The request then closes its
// readers and yields. Otherwise the search for a rare prefix in a month of log would hold the lane.
func (s *laneSlot) used() bool {
	s.groups++
	return s.held && s.groups%clockEvery == 0 && time.Since(s.since) >= timeSlice
}

// yield lets the requests that wait in the lane go first.
func (s *laneSlot) yield() error {
	s.release()
	runtime.Gosched()
	return s.take()
}
