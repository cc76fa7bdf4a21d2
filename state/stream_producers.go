package state

import (
	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
)

// A stream remembers which entries producers have added with an ID of their own, so that an entry
// that is sent again is not added again (XADD IDMP). This uses the structures of consumer groups,
// in a tree of its own: a producer is a group, and each of its IDs is a consumer with one pending
// entry.
//
// An ID is forgotten when its entry is older than the newest recorded one by the stream's duration,
// or when the producer has too many. So folding needs no clock. IDs that are forgotten by age stay
// for a while as garbage, which nothing shows.

// A stream remembers the IDs that producers send with XADD IDMP, to detect an entry that is sent
// again. These constants are the default and the greatest limits of that memory: how many seconds,
// and how many IDs for each producer. XCFGSET changes the limits of a stream.
const (
	DefaultProducerSeconds = 100
	MaxProducerSeconds     = 86_400
	DefaultProducerIDs     = 100
	MaxProducerIDs         = 10_000
)

// recordSweep is how many old IDs, and how many other producers, each new ID checks for garbage. It
// is more than one, so garbage does not grow.
const recordSweep = 2

// ProducerLimits returns for how many seconds the stream remembers the IDs of producers, and how
// many IDs of each.
func (s *Stream) ProducerLimits() (seconds, ids int64) {
	seconds, ids = DefaultProducerSeconds, DefaultProducerIDs
	if s.w != nil && s.w[streamSeconds] != 0 {
		seconds, ids = int64(s.w[streamSeconds]), int64(s.w[streamIDs])
	}
	return seconds, ids
}

// remembers reports whether the ID of an entry is not forgotten by age.
func (s *Stream) remembers(entry StreamID) bool {
	seconds, _ := s.ProducerLimits()
	newest := s.w[streamRecordMs]
	return entry.Ms >= newest || newest-entry.Ms < uint64(seconds)*1000 // a sum could overflow
}

func (s *Stream) producers() tree {
	return tree{a: s.a, keyed: true, root: arena.Ref(s.w[streamProducers])}
}

// Recorded returns the entry that a producer has added with this ID.
func (s *Stream) Recorded(producer, id []byte) (entry StreamID, ok bool) {
	entry, ok = s.findRecord(producer, id)
	return entry, ok && s.remembers(entry)
}

// findRecord is Recorded, but also finds an ID that is forgotten by age.
func (s *Stream) findRecord(producer, id []byte) (entry StreamID, ok bool) {
	t := s.producers()
	r := findGroup(&t, producer)
	if r == 0 {
		return entry, false
	}
	g := groupAt(s.a, r)
	x, ok := g.Consumer(id)
	if !ok {
		return entry, false
	}
	g.EachPendingOf(x, StreamID{}, func(n Nack) bool { entry = n.ID; return false })
	return entry, true
}

// EachRecorded calls f with the IDs that the stream remembers: by producer, the oldest first. It
// stops if f returns false.
func (s *Stream) EachRecorded(f func(producer, id []byte, entry StreamID) bool) bool {
	t := s.producers()
	return t.each(func(r arena.Ref, _, _ uint64) bool {
		g, more := groupAt(s.a, r), true
		g.EachPending(StreamID{}, func(n Nack) bool {
			more = !s.remembers(n.ID) || f(g.Name(), n.Consumer, n.ID)
			return more
		})
		return more
	})
}

// ProducerCounts returns how many entries were added with IDs of producers, and how many were sent
// again. The counts begin when the stream is loaded. They are not part of the state.
func (s *Stream) ProducerCounts() (added, repeated int64) {
	return int64(s.w[streamRecorded]), int64(s.w[streamRepeated])
}

// CountRepeated counts an entry that was sent again. REQUIRES: the shard's lock.
func (s *Stream) CountRepeated() { s.w[streamRepeated]++ }

// foldXCfgSet folds XCFGSET key IDMP-DURATION seconds IDMP-MAXSIZE ids. If the limits change, the
// stream forgets the IDs of all producers, as in Redis.
func (ks *Keyspace) foldXCfgSet(e *effect.Effect) (c Change, err error) {
	seconds, ok1 := decimal.Int(e.Args[2])
	ids, ok2 := decimal.Int(e.Args[4])
	if !ok1 || !ok2 || seconds < 1 || seconds > MaxProducerSeconds || ids < 1 || ids > MaxProducerIDs ||
		string(e.Args[1]) != "IDMP-DURATION" || string(e.Args[3]) != "IDMP-MAXSIZE" {
		return c, fail(e, "arguments")
	}
	w, err := ks.streamForWrite(e)
	if w == nil {
		return c, err
	}
	s := Stream{a: ks.a, w: w}
	if oldSeconds, oldIDs := s.ProducerLimits(); oldSeconds == seconds && oldIDs == ids {
		return c, nil
	}
	w[streamSeconds], w[streamIDs] = uint64(seconds), uint64(ids)
	w[streamRecordMs] = 0

	// Many producers would take long to free at once. A stream head without a record takes them,
	// and Housekeep frees it in small steps.
	if old := w[streamProducers]; old != 0 {
		w[streamProducers] = 0
		head, hw := ks.newHead(TypeStream)
		hw[streamProducers] = old
		ks.discard(TypeStream, head)
	}
	return c, nil
}

// foldXIDMPRecord folds XIDMPRECORD key producer id entry. If the producer has used the ID for
// another entry, the newer entry stays.
func (ks *Keyspace) foldXIDMPRecord(e *effect.Effect) (c Change, err error) {
	producer, id := e.Args[1], e.Args[2]
	entry, ok := parseID(e.Args[3])
	if !ok || len(producer) == 0 || len(id) == 0 || !fits(producer, len(id)) {
		return c, fail(e, "arguments")
	}
	h, r, ok := ks.open(e.Args[0], TypeStream)
	if !ok {
		return c, fail(e, wrongType)
	}
	if r == 0 {
		return c, nil
	}
	r, w := ks.headForWrite(h, r, TypeStream)
	s := Stream{a: ks.a, w: w}
	old, used := s.findRecord(producer, id)
	if used && s.remembers(old) && !old.Less(entry) || !s.remembers(entry) {
		return c, nil
	}

	var x groupEdit
	if !x.open(ks, h, r, streamProducers, producer) {
		ks.createGroup(h, r, streamProducers, producer, StreamID{}, 0)
		x.open(ks, h, r, streamProducers, producer)
	}
	if used {
		x.deleteConsumer(id)
	}
	if other, ok := findPending(&x.pel, entry); ok { // one ID for each entry
		x.deleteConsumer(other.Consumer)
	}
	x.claim(entry, x.placeConsumer(id), 0, 0)
	x.w[streamRecordMs] = max(x.w[streamRecordMs], entry.Ms)
	x.w[streamRecorded]++

	// Drop what is too much or too old.
	_, most := s.ProducerLimits()
	for sweep := recordSweep; ; {
		oldest := nackAt(ks.a, x.pel.edgeItem(false))
		if x.g[groupPending] <= uint64(most) {
			if s.remembers(oldest.ID) || sweep == 0 {
				break
			}
			sweep--
		}
		x.deleteConsumer(oldest.Consumer)
	}
	x.done()
	ks.sweepProducers(w)
	return c, nil
}

// sweepProducers removes some producers of which nothing is remembered. It continues where the last
// call ended.
func (ks *Keyspace) sweepProducers(w []uint64) {
	s := Stream{a: ks.a, w: w}
	t := ks.treeAt(w[streamProducers])
	for range min(recordSweep, t.weight()-1) { // one producer has just recorded an ID
		c, _ := t.seekWeight(w[streamSweep])
		r, _, _, ok := c.item()
		if !ok { // the end: begin again
			w[streamSweep] = 0
			break
		}
		if g := groupAt(ks.a, r); s.remembers(g.LastPending()) {
			w[streamSweep]++
			continue
		}
		r = ks.ownGroup(&c, r)
		for ks.drainGroup(ks.a.Words(r, groupWords)) {
		}
		c.remove()
		ks.freeValue(r)
	}
	w[streamProducers] = uint64(t.root)
}
