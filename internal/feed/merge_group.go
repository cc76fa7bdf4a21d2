package feed

import (
	"errors"
	"sync"

	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// group holds the events of one transaction, until it is known whether they fit the reply.
type group struct {
	held      []Event
	heldBytes int
	text      []byte // the keys, payloads and old values of held

	before []mark   // the marks before the transaction
	last   []uint64 // by shard: offset of the last frame of the part
	// flushMS has the time of a FLUSHALL on each shard, from when the FLUSHALL is taken until the
	// rest of its transaction is. Otherwise it is empty.
	flushMS []int64

	single  Event         // memory for the event of a group with one frame
	effect  effect.Effect // memory to decode a frame
	payload []byte        // memory to encode the effect on one key

	sources    []source // memory for merge.shards
	spareMarks []mark   // memory for merge.marks
}

// groups keeps the memory of groups between replies.
var groups = sync.Pool{New: func() any { return new(group) }}

// release returns the group's memory to the pool. The memory of a large value is not kept.
func (g *group) release() {
	if cap(g.text) <= 2*replyBytes {
		clear(g.sources[:cap(g.sources)])
		*g = group{held: g.held[:0], text: g.text[:0], sources: g.sources, spareMarks: g.spareMarks}
		groups.Put(g)
	}
}

// size returns about how many bytes the event adds to a reply.
func (e *Event) size() int { return 48 + len(e.Key) + len(e.Payload) + len(e.Old) }

// describe sets the fields of an event that come from the head of a shard.
func (m *merge) describe(e *Event, shard int) {
	f := m.shards[shard].head
	if e.DB = int(f.DB); m.req.KeysOnly {
		e.Payload = nil
	}
	if m.req.WithMeta {
		e.Shard, e.Cursor, e.Meta = shard, f.Cursor, metaOf(f, 0)
		if !m.req.ShortMeta {
			e.Meta.Sum = m.req.shownSum(m.dir.HashSeed(), f.Sum)
		}
	}
}

// change makes e the change of one key by the head of a shard. old is the key's record.
func (m *merge) change(e *Event, shard int, key, payload, old []byte) {
	e.Op, e.Key, e.Payload = OpChange, key, payload
	if m.req.WithOld {
		e.Old = old
	}
	m.describe(e, shard)
}

// resume delivers the rest of a transaction that the previous reply has split.
func (m *merge) resume() error {
	var parts log.ShardSet
	for i := range m.open.Each() {
		end := m.marks[i].end.Cursor
		f, err := m.peek(i)
		if err != nil {
			return err
		}
		if f != nil && f.Cursor.Less(end) { // otherwise the reader has skipped the rest of the part
			parts.Add(i)
		}
	}
	return m.deliver(parts)
}

// deliver passes the events of a transaction to the sink: all, or none. Only a transaction that is
// too large for a reply of its own is delivered in part. Then the error is errFull too.
func (m *merge) deliver(parts log.ShardSet) error {
	m.held, m.heldBytes, m.text = m.held[:0], 0, m.text[:0]
	m.before = append(m.before[:0], m.marks...)
	open := m.open
	m.open = 0

	err := m.holdGroup(parts)
	for err == nil && len(m.flushMS) > 0 {
		err = m.holdAfterFlush()
	}

	switch {
	case err == nil:
	case errors.Is(err, errFull) && m.open != 0:
		m.held[len(m.held)-1].More = true
	default:
		// The readers are past the marks now, so the reply must end here.
		copy(m.marks, m.before)
		m.open = open
		return err
	}
	for i := range m.held {
		m.sink.Add(&m.held[i])
	}
	m.events += len(m.held)
	m.bytes += m.heldBytes
	return err
}

// hold adds a copy of an event to the transaction. It returns errFull if the reply has no room.
func (m *merge) hold(e *Event) error {
	most := m.req.Count
	if m.events == 0 {
		most = maxCount
	}
	if m.events+len(m.held) >= most || m.bytes+m.heldBytes >= replyBytes {
		return errFull
	}
	m.held = append(m.held, *e)
	m.heldBytes += e.size()
	kept := &m.held[len(m.held)-1]
	kept.Key, kept.Payload, kept.Old = m.keep(e.Key), m.keep(e.Payload), m.keep(e.Old)
	return nil
}

// keep returns a copy of b in the memory of the transaction.
func (m *merge) keep(b []byte) []byte {
	if b == nil {
		return nil
	}
	m.text = append(m.text, b...)
	return m.text[len(m.text)-len(b):]
}

// holdGroup holds the events of the group whose parts begin at the heads of these shards.
//
// A FLUSHALL, FLUSHDB, SWAPDB or marker is in every part. So the parts are read up to it one after
// the other, and then it becomes one event.
func (m *merge) holdGroup(parts log.ShardSet) (err error) {
	if m.last == nil {
		m.last = make([]uint64, len(m.shards))
	}
	from := len(m.held)
	for parts != 0 && err == nil {
		for rest := parts; rest != 0 && err == nil; rest = rest.Rest() {
			err = m.holdKeys(rest.First(), &parts)
		}
		switch {
		case parts == 0 || err != nil:
		case m.shards[parts.First()].head.Op == effect.Marker:
			err = m.holdMarker(&parts)
		default:
			err = m.holdReset(&parts)
		}
	}

	if errors.Is(err, errFull) && m.events == 0 {
		if err := m.split(parts); err != nil {
			return err
		}
	}
	for i := from; i < len(m.held); i++ {
		m.held[i].Meta.Last = m.last[m.held[i].Shard]
	}
	return err
}

// peekInGroup is peek within a group, where a frame must follow.
func (m *merge) peekInGroup(shard int) (*log.Frame, error) {
	f, err := m.peek(shard)
	if f == nil && err == nil {
		err = errNotYet
	}
	return f, err
}

// takeInGroup takes the head of a shard, and removes the shard from parts if its part has ended.
func (m *merge) takeInGroup(shard int, parts *log.ShardSet) {
	if f := m.shards[shard].head; f.GroupLast {
		m.last[shard] = f.Cursor.Offset
		parts.Remove(shard)
	}
	m.take(shard)
}

// holdKeys holds the changes of a shard's part, up to its end or to a frame about all keys.
func (m *merge) holdKeys(shard int, parts *log.ShardSet) error {
	for parts.Has(shard) {
		f, err := m.peekInGroup(shard)
		if err != nil || f.Op.Keys() == effect.NoKeys || f.Op == effect.Marker {
			return err
		}
		if err := m.holdFrame(shard, f); err != nil {
			return err
		}
		m.takeInGroup(shard, parts)
	}
	return nil
}

// holdFrame holds the events of a frame that the consumer wants.
func (m *merge) holdFrame(shard int, f *log.Frame) error {
	var e Event
	switch {
	case f.Op == effect.Function:
		if !m.req.Functions || m.req.Only {
			return nil
		}
		e.Op, e.Payload = OpFunction, f.Payload
		m.describe(&e, shard)
		e.DB = NoDB
		return m.hold(&e)
	case !m.req.wants(f):
		return nil
	case f.Single:
		m.change(&e, shard, f.Key, f.Payload, f.Old)
		return m.hold(&e)
	}
	return m.holdEachKey(shard, f)
}

// holdEachKey holds a SET or DEL for each key of an MSET or DEL. It continues after the keys that
// an earlier reply has delivered.
func (m *merge) holdEachKey(shard int, f *log.Frame) error {
	if err := f.Effect(&m.effect); err != nil {
		return err
	}

	k, olds := &m.marks[shard], f.Old
	if k.next != f.Cursor { // keys counts in the frame at next, which other prefixes may have skipped
		*k = mark{next: f.Cursor, end: k.end}
	}
	for i := 0; i < k.keys && len(olds) > 0; i++ {
		_, olds = oldvalue.Cut(olds)
	}

	var e Event
	for ; k.keys < m.effect.NumKeys(); k.keys++ {
		var old []byte
		old, olds = oldvalue.Cut(olds)
		key, one := m.effect.OnKey(k.keys)
		if !m.req.hasKey(key) {
			continue
		}
		m.payload, _ = effect.AppendPayload(m.payload[:0], &one)
		m.change(&e, shard, key, m.payload, old)
		if err := m.hold(&e); err != nil {
			return err
		}
	}
	return nil
}

// holdReset holds the reset for the FLUSHALL, FLUSHDB or SWAPDB at the heads of all parts, if it
// concerns the consumer.
func (m *merge) holdReset(parts *log.ShardSet) error {
	f := m.shards[parts.First()].head
	e := Event{Op: OpReset, Reason: ReasonFlush}
	if m.req.WithMeta {
		e.Payload = f.Payload
	}
	m.describe(&e, parts.First())

	shown := true
	switch f.Op {
	case effect.FlushDB:
		shown = m.req.shows(e.DB)
	case effect.SwapDB:
		e.Reason, e.DB, shown = ReasonSwap, NoDB, m.req.swapped(f) > 0
	default:
		e.DB = NoDB
	}
	if shown {
		if err := m.hold(&e); err != nil {
			return err
		}
	}

	if f.Op == effect.FlushAll && (f.Continues || f.Command == log.NoCommand) {
		m.flushMS = make([]int64, len(m.shards))
		for i := range parts.Each() {
			m.flushMS[i] = m.shards[i].head.TimeMS
		}
	}
	for i := range parts.Each() {
		m.takeInGroup(i, parts)
	}
	return nil
}

// holdMarker holds the marker at the heads of all parts, if the consumer wants markers.
func (m *merge) holdMarker(parts *log.ShardSet) error {
	if m.req.Markers {
		if m.events > 0 {
			return errFull
		}
		e := Event{Op: OpMarker}
		m.describe(&e, parts.First())
		e.DB, e.Payload, m.marked = NoDB, m.shards[parts.First()].head.Payload, true
		if err := m.hold(&e); err != nil {
			return err
		}
	}
	for i := range parts.Each() {
		m.takeInGroup(i, parts)
	}
	return nil
}

// holdAfterFlush holds what a transaction did after its FLUSHALL. That is a group of its own, at
// the beginning of the next generation (log.Frame.Continued). Older formats do not link the two.
// There, as a replica does, this takes the first groups that have the FLUSHALL's time. An
// independent command of the same millisecond only makes the reply longer.
func (m *merge) holdAfterFlush() error {
	times := m.flushMS
	m.flushMS = nil

	// The transaction holds all locks until it has appended everything, so tails waits for that.
	// Whoever else holds them may be reading the feed, so the lane must be free meanwhile.
	m.slot.release()
	_, tails := m.f.tails(&m.by)
	if err := m.slot.take(); err != nil {
		return err
	}
	for i, tail := range tails {
		if tail.Offset > 0 && m.shards[i].log.VisibleTail() == (log.Cursor{Generation: tail.Generation}) {
			return errNotYet
		}
	}

	for i := 0; i < len(m.shards) && len(m.flushMS) == 0; {
		f, err := m.peek(i)
		if err != nil {
			return err
		}
		if f == nil || f.Group != 0 || f.TimeMS != times[i] || f.Op == effect.Marker ||
			f.Command != log.NoCommand && !f.Continued {
			i++
			continue
		}
		parts, err := m.nextGroup(i, f.Continued)
		if err == nil {
			err = m.holdGroup(parts)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// split ends the reply inside a transaction. parts are the shards that have more of it. Their ends
// go into the position: the next request then notices if a failover has lost the transaction.
func (m *merge) split(parts log.ShardSet) error {
	for i := range parts.Each() {
		f, err := m.peekInGroup(i)
		if err != nil {
			return err
		}
		k := &m.marks[i]
		if k.next != f.Cursor {
			k.next, k.sum = f.Cursor, 0
		}

		// The end is looked for once. Later replies have it from the position.
		if !f.Cursor.Less(k.end.Cursor) {
			for !f.GroupLast {
				m.shards[i].head = nil
				if f, err = m.peekInGroup(i); err != nil {
					return err
				}
			}
			k.end = m.f.checkpoint(m.dir, i, m.shards[i].r.Cursor(), f.Sum)
		}
		m.last[i] = k.end.Offset - 1
	}
	m.open = parts
	return nil
}
