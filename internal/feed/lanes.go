package feed

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/background"
	"github.com/kevydb/kevy/internal/feed/search"
	"github.com/kevydb/kevy/log"
)

const (
	// nearFrames is how far a consumer may be behind and still count as one that keeps up.
	nearFrames = 4 * maxCount
	// fewFrames is how many frames a poll searches without help from the tailer.
	fewFrames = 512
	// timeSlice is how long a request reads before the next one in its lane does. Most requests end
	// within it, in the order of their arrival.
	timeSlice = 20 * time.Millisecond
	// longestRest keeps a request that has waited for the disk from closing its lane for as long.
	longestRest = 5 * time.Millisecond
	// writerPause is after how long without a write a lane stops making room for writers.
	writerPause = time.Second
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

	// Sending a long reply costs about as much as reading it, and the event loops do that between the
	// writers. So while requests queue in a throttled lane and somebody writes, a slot rests after
	// such a reply for as long as it has read. A search costs the loops nothing, and needs no rest.
	throttled bool
	unrested  atomic.Int64 // nanoseconds of reading
	logBytes  atomic.Int64
	written   atomic.Int64 // when logBytes has last changed, in unix nanoseconds
}

// leave frees a slot after a long reply. logBytes tells whether somebody writes.
func (l *lane) leave(used time.Duration, logBytes int64) {
	now := time.Now().UnixNano()
	if l.logBytes.Swap(logBytes) != logBytes {
		l.written.Store(now)
	}
	crowded := l.throttled && l.queued.Load() > 0 && now-l.written.Load() < int64(writerPause)
	if crowded && l.unrested.Add(int64(min(used, longestRest))) >= int64(leastRest) {
		time.AfterFunc(time.Duration(l.unrested.Swap(0)), func() { <-l.slots })
		return
	}
	<-l.slots
}

// laneSlot is a request's turn at the log's files.
type laneSlot struct {
	ctx   context.Context
	dir   *log.Dir
	query *search.Query
	lane  *lane // nil for a transaction: it holds locks that writers wait for

	held     bool
	mayYield bool // the request is between two transactions
	since    time.Time
	groups   int
}

// slotFor returns the slot in which the request reads c.dir. The caller must end it.
func (c *consumer) slotFor(ctx context.Context) *laneSlot {
	s, behind := &laneSlot{ctx: ctx, dir: c.dir, query: c.f.indexOf(c.dir).Query(c.wanted())}, c.behind()
	c.searched = c.hasPrefixes() && behind > fewFrames
	s.query.Join()
	if !c.by.MayBlock {
		return s
	}

	far := behind > nearFrames
	if client := c.by.Client; client != nil {
		far = far || client.catchingUp.Load()
		client.catchingUp.Store(far)
	}
	if s.lane = c.f.lanes.near; far {
		s.lane = c.f.lanes.far
	}
	return s
}

// end ends a read that has found so many events.
func (s *laneSlot) end(events int) {
	s.query.Leave()
	if s.held && events >= defaultCount/2 {
		s.held = false
		s.lane.leave(time.Since(s.since), logBytes(s.dir))
	}
	s.release()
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
	if s == nil || s.lane == nil {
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
	if s != nil && s.held {
		s.held = false
		<-s.lane.slots
	}
}

// used counts a group, and reports whether the time slice is over. The request then closes its
// readers and yields. Otherwise the search for a rare prefix in a month of log would hold the lane.
func (s *laneSlot) used() bool {
	if s == nil {
		return false
	}
	s.groups++
	return s.held && s.groups%clockEvery == 0 && time.Since(s.since) >= timeSlice
}

var errSliceOver = errors.New("feed: the time slice is over")

// check is search.Reader.Pause. A search that its client has left ends here, and the client's next
// request continues it.
func (s *laneSlot) check() error {
	switch {
	case !s.held || time.Since(s.since) < timeSlice:
		return nil
	case s.ctx.Err() != nil && ended(s.ctx) != nil:
		return ErrStoreClosed
	case s.mayYield && s.lane.queued.Load() > 0:
		return errSliceOver
	}
	background.GiveWay()
	return nil
}

// yield lets the requests that wait in the lane go first.
func (s *laneSlot) yield() error {
	s.release()
	runtime.Gosched()
	return s.take()
}
