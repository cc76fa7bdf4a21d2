package history

import (
	"errors"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
	"github.com/kevydb/kevy/state"
)

// OnlySlots returns the history of the keys in some slots. Its states have no other keys and no
// marker, and its points before a command find only these keys. Do not close it.
func (h *History) OnlySlots(slots slot.Set) *History {
	some := *h
	some.slots = &slots
	return &some
}

// hasKey reports whether a key is in the slots and the range of the history.
func (h *History) hasKey(key []byte) bool {
	return (h.slots == nil || h.slots.HasKey(key)) && h.keys.Has(key)
}

// hasAllKeys reports whether hasKey is always true.
func (h *History) hasAllKeys() bool { return h.slots == nil && h.keys == nil }

// keeps removes the keys that the history lacks from an effect, and reports whether anything is
// left.
func (h *History) keeps(e *effect.Effect) bool {
	return h.hasAllKeys() || (e.Op != effect.Marker && e.Restrict(h.hasKey))
}

// MarkerAt returns the newest marker at a point, or nil if the store was in no cluster then.
func (h *History) MarkerAt(p Point, m *Meter) (marker *slot.Marker, err error) {
	if !h.dir.HasMarkers() || p.kind == empty {
		return nil, nil
	}
	_, err = h.attempt(p, m, nil, func(pl *Plan) (_ *Built, err error) {
		if marker, err = h.markerOf(pl.base.set); err != nil {
			return nil, &setError{pl.Set, err}
		}
		ks := keyspaces.New(h.Seed())
		defer ks.Release()

		// Every shard has every marker. The prefix lets the reader skip most keys.
		f := folder{h: h, ks: ks, prefix: []byte(slot.Channel)}
		f.only = func(e *effect.Effect) bool { return e.Op == effect.Marker }
		if _, err = h.foldFrames(0, &pl.Shards[0], &f); ks.In(0).Marker() != nil {
			marker = ks.In(0).Marker()
		}
		return nil, err
	})
	return marker, err
}

// markerOf returns the marker of a snapshot set, or nil if it has none. set may be nil.
func (h *History) markerOf(set *snapshot.Set) (marker *slot.Marker, err error) {
	if set == nil || !set.Marker {
		return nil, nil
	}
	_, _, err = snapshot.Load(h.fs, h.shardFile(set, 0), func(e *effect.Effect) (err error) {
		if marker, err = e.Marker(); err != nil {
			return err
		}
		return errEnough // the marker is the first effect
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return marker, err
}

// Served returns the history of the slots that the store has at a point, and its marker there. The
// keys of a move that are still arriving, or being deleted, are left out. If the store is in no
// cluster, Served returns h and nil.
func (h *History) Served(p Point, m *Meter) (*History, *slot.Marker, error) {
	marker, err := h.MarkerAt(p, m)
	if marker == nil || err != nil {
		return h, nil, err
	}
	return h.OnlySlots(marker.Complete()), marker, nil
}

// AfterArrival returns the cursors right after the marker with which slots have arrived.
func (h *History) AfterArrival(a *slot.Arrival) ([]log.Cursor, error) {
	cursors := make([]log.Cursor, h.Shards())
	err := h.eachShard(func(i int) (err error) {
		cursors[i], err = h.afterArrival(i, a)
		return err
	})
	return cursors, err
}

// afterArrival is AfterArrival for one shard. No two markers of a group have the same time.
func (h *History) afterArrival(shard int, a *slot.Arrival) (after log.Cursor, err error) {
	for _, s := range h.segments(shard) {
		if s.LastMS < a.TimeMS || s.FirstMS > a.TimeMS {
			continue
		}
		from, _ := h.dir.Log(shard).NearTime(s.Start, a.TimeMS-1)
		if from.Offset >= s.End {
			continue
		}
		found := false
		err = h.run(shard, from, log.Cursor{Generation: from.Generation, Offset: s.End}, func(f *log.Frame) bool {
			after, found = f.Cursor, f.Op == effect.Marker && f.TimeMS == a.TimeMS
			return !found && f.TimeMS <= a.TimeMS
		})
		if after.Offset++; found || err != nil {
			return after, err
		}
	}
	return after, noPointf("the log does not have the move from group %s at %s: it goes back to %s", a.From,
		FormatMS(a.TimeMS), FormatMS(h.oldestMS()))
}

// BeganMS returns the time when the oldest generation on record began.
func (h *History) BeganMS() int64 { return h.chains[0][0].TimeMS }

// EndsBefore reports whether the history is an archived one that may lack changes before a time. It
// also returns the time up to which the archive has all changes.
func (h *History) EndsBefore(ms int64) (cutMS int64, ends bool) {
	return h.cutMS, h.cutMS != 0 && h.cutMS < ms
}

// Locate finds a point that is cursors or before a command, and returns the time that stands for it
// in other groups. That time is before an arrival exactly if the point is. A single cursor is one
// of the shard of the keys.
func (h *History) Locate(p Point, keys [][]byte, arrivals []slot.Arrival) (r Resolved, ms int64, err error) {
	whole := p
	if len(keys) > 0 {
		if whole, err = h.inOneShard(p, keys); err != nil {
			return r, 0, err
		}
	}
	if r, err = h.Resolve(whole); err != nil {
		return r, 0, err
	}
	if ms = r.TimeMS - 1; p.kind == atCursors {
		ms = h.timeOfCursors(r.Cursors, len(p.cursors) == 1, keys)
	}

	// Times can't tell what happened first within a millisecond.
	for i := range arrivals {
		if i+1 < len(arrivals) && arrivals[i+1].TimeMS <= ms {
			continue
		}
		a := &arrivals[i]
		switch after, err := h.AfterArrival(a); {
		case errors.Is(err, ErrNoPoint): // it is older than the log, or newer than an archive
		case err != nil:
			return r, 0, err
		case log.AtOrAfter(r.Cursors, after):
			ms = max(ms, a.TimeMS)
		default:
			return r, min(ms, a.TimeMS-1), nil
		}
	}
	return r, ms, nil
}

// timeOfCursors returns the time of the newest frame before the cursors. If there is none on disk,
// it returns the time where the log begins.
func (h *History) timeOfCursors(cursors []log.Cursor, oneShard bool, keys [][]byte) (ms int64) {
	for i, c := range cursors {
		if oneShard && len(keys) > 0 && i != h.ShardOf(keys[0]) {
			continue // inOneShard has added this cursor
		}
		if t, ok := h.timeBefore(i, c); ok {
			ms = max(ms, t)
		}
	}
	if ms == 0 {
		return h.oldestMS()
	}
	return ms
}

// NewBuilt returns a state without keys, for a store with the given hash seed and number of shards.
func NewBuilt(seed uint64, shards int) *Built {
	b := &Built{Plan: &Plan{Point: Empty().String()}, seed: seed}
	for range shards {
		b.Shards = append(b.Shards, keyspaces.New(seed))
	}
	return b
}

// Add copies the keys of another state, which may have other shards. REQUIRES: b has none of them.
func (b *Built) Add(other *Built) (err error) {
	other.each(AllDatabases, nil, func(db int, ks *state.Keyspace, entry state.Entry) bool {
		shard := b.Shards[shardOf(b.seed, len(b.Shards), entry.Key())]
		ks.Rebuild(entry, func(e effect.Effect) {
			if e.DB = uint16(db); err == nil {
				err = shard.Fold(&e)
			}
		})
		return err == nil
	})
	return err
}
