package feed

import (
	"errors"
	"io"
	"slices"

	"github.com/kevydb/kevy/internal/feed/search"
	"github.com/kevydb/kevy/log"
)

// merge reads all shards once, from a position on, and passes their events to a sink.
//
// Order. Each shard is read in its own order, so each key keeps its order. The parts of a group
// over several shards are delivered together, when each is the next group of its shard. Transaction
// ids grow on every shard, so the shards never wait for each other in a circle. FLUSHALL, FLUSHDB,
// SWAPDB and markers are groups over all shards. So they come after all earlier changes and before
// all later ones.
//
// Ends. A reply ends between transactions, and has at most Count events. A larger transaction comes
// alone. It is split only if it has more than maxCount events or replyBytes bytes. A marker comes
// alone too, so a consumer has a position right before it and one right after it.
type merge struct {
	*follower

	sink   EventSink
	recent *recent   // has the frames; nil: they are read from the logs
	slot   *laneSlot // for reading the logs; nil with recent

	shards []source
	marks  []mark // by shard: how far the frames are taken
	first  int    // as in position
	open   log.ShardSet

	events, bytes int  // passed to the sink
	read          int  // bytes of the frames that were taken
	marked        bool // the sink has got a marker
	*group             // the transaction under way
}

// source is the log of one shard.
type source struct {
	log  *log.Log
	r    frameReader
	run  sievedRun  // what r reads, if the frames are in memory
	head *log.Frame // read and not taken yet; nil if there is none
}

// mark is a shardPosition while it moves. Masking a checksum is too slow to do for each frame.
type mark struct {
	next log.Cursor
	sum  uint32 // plain checksum of the frame before next; 0 if not known
	end  checkpoint
	keys int
}

var (
	// errNotYet says that frames which must be delivered together are not all visible yet.
	errNotYet = errors.New("feed: a transaction is not visible on all shards yet")
	// errFull says that the reply has no room for the transaction under way.
	errFull = errors.New("feed: the reply is full")
)

// advance fills the sink and moves the request. It reports whether the sink has got events. These
// are right whatever came after them, so an error is then left to the next request.
func (m *merge) advance() (found bool, err error) {
	m.group = groups.Get().(*group)
	defer m.group.release()
	err = m.run()
	m.keepPosition()
	if m.events == 0 {
		return false, err
	}
	m.f.frames.Add(uint64(m.events))
	return true, nil
}

// run fills the sink. It returns nil when the sink is full or all shards are read to their ends.
func (m *merge) run() error {
	defer m.close()
	if err := m.openShards(); err != nil {
		return err
	}
	if m.open != 0 {
		if err := m.resume(); err != nil {
			return ignoreFull(err)
		}
	}

	n, start := len(m.shards), m.first
	for k := range n {
		i := (start + k) % n
		err := m.drain(i)
		switch {
		case errors.Is(err, errFull) && i != start:
			m.first = i // its transaction gets a reply of its own, or others could keep it out for ever
		case errors.Is(err, errFull), err == nil && m.full():
			m.first = (i + 1) % n
		case err == nil:
			continue
		}
		return ignoreFull(err)
	}
	return nil
}

func ignoreFull(err error) error {
	if errors.Is(err, errFull) {
		return nil
	}
	return err
}

// full reports whether the reply ends before the next transaction. With KEYSONLY, the names of
// 4,096 values of 100 KB make a short reply, but reading them can take longer than the client
// waits. An empty reply never ends early, because it would say "caught up".
func (m *merge) full() bool {
	hasReadEnough := m.events > 0 && m.read >= replyBytes
	return m.events >= m.req.Count || m.bytes >= replyBytes || hasReadEnough || m.marked
}

// openShards opens a reader on every shard. It checks all of them before anything is delivered, so
// no event of another history comes before the gap.
func (m *merge) openShards() error {
	n := len(m.at.shards)
	if n != m.dir.Shards() {
		return log.ErrGone
	}
	m.sources, m.spareMarks = slices.Grow(m.sources[:0], n), slices.Grow(m.spareMarks[:0], n)
	m.shards = m.sources[:n]
	marks := m.spareMarks[:n]
	for i, p := range m.at.shards {
		s := &m.shards[i]
		s.log = m.dir.Log(i)
		if m.recent != nil {
			s.run = sievedRun{m.recent.shards[i].from(p.next.Offset), m.sieve}
			s.r, marks[i] = &s.run, mark{next: p.next.Cursor, sum: s.run.sum}
			continue
		}
		if m.at.open.Has(i) {
			r, _, err := m.openAt(s.log, p.end)
			if err != nil {
				return err
			}
			r.Close()
		}

		r, sum, err := m.openAt(s.log, p.next)
		if err != nil {
			return err
		}
		s.r, marks[i] = r, mark{next: p.next.Cursor, sum: sum, end: p.end, keys: p.keys}
	}
	m.marks = marks
	m.first, m.open = m.at.first, m.at.open
	return nil
}

// openAt returns a reader at a checkpoint, and the checksum of the frame before it. It fails if the
// checkpoint is not in the log's history.
func (m *merge) openAt(l *log.Log, at checkpoint) (r *search.Reader, sum uint32, err error) {
	if l.VisibleTail().Less(at.Cursor) {
		if l.Tail().Less(at.Cursor) {
			return nil, 0, log.ErrAhead
		}
		return nil, 0, errNotYet
	}
	r, err = m.slot.query.NewReader(l.Shard(), at.Cursor, log.ReaderOptions{
		Feed: true, History: true, Follow: true, Groups: true,
	})
	if err != nil {
		return nil, 0, err
	}
	r.Pause = m.slot.check
	sum, err = m.f.sums.before(l, at.Cursor)
	if err == nil && !at.fits(m.dir, sum) {
		err = log.ErrGone
	}
	if err != nil {
		r.Close()
		return nil, 0, err
	}
	return r, sum, nil
}

// close frees the buffers of the readers. They open again by themselves, at the heads.
func (m *merge) close() {
	for i := range m.shards {
		s := &m.shards[i]
		if r, ok := s.r.(*search.Reader); ok && s.head != nil {
			r.Unread(s.head)
		} else if ok {
			r.Close()
		}
		s.head = nil
	}
}

// nextInTurns is nextGroup. When the request's time slice is over, it lets others read the logs,
// and holds no buffers meanwhile.
func (m *merge) nextInTurns(shard int) (parts log.ShardSet, err error) {
	if m.slot == nil {
		return m.nextGroup(shard, false)
	}
	for over := m.slot.used(); ; over = true {
		if over {
			m.close()
			if err := m.slot.yield(); err != nil {
				return 0, err
			}
		}
		m.slot.mayYield = true
		parts, err = m.nextGroup(shard, false)
		m.slot.mayYield = false
		if !errors.Is(err, errSliceOver) {
			return parts, err
		}
	}
}

// keepPosition moves the request past the events that the sink has got.
func (m *merge) keepPosition() {
	if m.marks == nil {
		return
	}
	m.at.first, m.at.open = m.first, m.open
	for i, k := range m.marks {
		next := m.at.shards[i].next
		switch {
		case m.recent != nil && k.next == m.recent.shards[i].end.Cursor:
			next = m.recent.shards[i].end
		case k.next != next.Cursor || next.sum == 0:
			next = m.f.checkpoint(m.dir, i, k.next, k.sum)
		}
		m.at.shards[i] = shardPosition{next: next, end: k.end, keys: k.keys}
	}
}

// peek returns the next frame of a shard without taking it, or nil if no frame is visible.
func (m *merge) peek(shard int) (*log.Frame, error) {
	s := &m.shards[shard]
	if s.head != nil {
		return s.head, nil
	}
	f, err := s.r.Next()
	if err == nil {
		s.head = f
		return f, nil
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}

	// The reader may have skipped frames of other prefixes, or entered the next generation.
	if c := s.r.Cursor(); c != m.marks[shard].next {
		m.marks[shard] = mark{next: c}
	}
	return nil, nil
}

// take moves a shard past the frame that peek has returned.
func (m *merge) take(shard int) {
	s, k := &m.shards[shard], &m.marks[shard]
	k.next = log.Cursor{Generation: s.head.Cursor.Generation, Offset: s.head.Cursor.Offset + 1}
	m.read += len(s.head.Payload) + len(s.head.Old)
	k.sum, k.keys, s.head = s.head.Sum, 0, nil
}

// drain delivers the groups of a shard until the reply is full or the shard has no more. With a
// group over several shards it also delivers what comes before that group on the others.
func (m *merge) drain(shard int) error {
	e := &m.single
	for !m.full() {
		parts, err := m.nextInTurns(shard)
		if err != nil || parts == 0 {
			return err
		}

		// Most groups are one frame about one key. They always fit, so they need no copy.
		i := parts.First()
		if f := m.shards[i].head; f.Single && f.GroupFirst && f.GroupLast && !parts.Several() {
			if m.req.wants(f) {
				m.change(e, i, f.Key, f.Payload, f.Old)
				m.sink.Add(e)
				m.events++
				m.bytes += e.size()
			}
			m.take(i)
			continue
		}

		if err := m.deliver(parts); err != nil {
			return err
		}
	}
	return nil
}

// nextGroup finds the group to deliver next on the way through a shard. That is the shard's next
// group, or one that comes before it on another shard. It returns the shards whose heads begin the
// group's parts, or none if the shard has no more frames.
//
// leads says that nothing comes before the shard's group. Any other head then follows a part that
// its reader has skipped.
func (m *merge) nextGroup(shard int, leads bool) (log.ShardSet, error) {
	f, err := m.peek(shard)
	if f == nil {
		return 0, err
	}
	parts := log.OneShard(shard)
	if f.Txn == 0 {
		return parts, nil
	}

	for i := range (log.ShardSet(f.Mask) &^ parts).Each() {
		// A reader with prefixes may skip a part in which it wants nothing. Then that shard is at a
		// later transaction or at its end, and has nothing to add.
		other, err := m.peek(i)
		switch {
		case err != nil:
			return 0, err
		case other == nil && m.recent != nil:
			// Recent frames end between transactions, so the part lies behind.
		case other == nil:
			if err := checkPassed(m.shards[i].log, m.marks[i].next, f.Txn); err != nil {
				return 0, err
			}
		case other.Txn == f.Txn:
			parts.Add(i)
		case other.Txn < f.Txn && !leads:
			return m.nextGroup(i, false)
		}
	}
	return parts, nil
}

// checkPassed returns errNotYet if a shard that has no more visible frames still has its part of a
// transaction ahead. The parts become visible one after the other, but all are written before the
// first one does. So the written frames tell.
func checkPassed(l *log.Log, at log.Cursor, txn uint64) error {
	if l.WrittenTail() == at {
		return nil
	}
	r, err := l.NewReader(at, log.ReaderOptions{Limit: log.LimitWritten, Follow: true})
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		switch f, err := r.Next(); {
		case errors.Is(err, io.EOF), err == nil && f.Txn > txn:
			return nil
		case err != nil:
			return err
		case f.Txn == txn:
			return errNotYet
		}
	}
}
