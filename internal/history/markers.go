package history

import (
	"errors"
	"io"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Every shard has every marker, so these functions read only the first shard.

// EachMarker calls f with the markers in the log, the newest first, until f returns false.
func (h *History) EachMarker(f func(*slot.Marker) bool) error {
	for _, s := range slices.Backward(h.segments(0)) {
		var found []*slot.Marker
		collect := func(m *slot.Marker) bool { found = append(found, m); return true }
		if err := h.markersIn(s.Start, s.End, collect); err != nil {
			return err
		}
		for _, m := range slices.Backward(found) {
			if !f(m) {
				return nil
			}
		}
	}
	return nil
}

// MarkerAfter returns the first marker from a time on. It returns nil if there is none, or if the
// log does not go back to the time.
func (h *History) MarkerAfter(ms int64) (first *slot.Marker, err error) {
	if h.oldestMS() > ms {
		return nil, nil
	}
	for _, s := range h.segments(0) {
		if s.LastMS < ms {
			continue
		}
		from, _ := h.dir.Log(0).NearTime(s.Start, ms-1)
		err = h.markersIn(from, s.End, func(m *slot.Marker) bool {
			if m.TimeMS >= ms {
				first = m
			}
			return first == nil
		})
		if first != nil || err != nil {
			break
		}
	}
	return first, err
}

// markersIn calls f with the markers from a cursor to an offset, until f returns false.
func (h *History) markersIn(from log.Cursor, end uint64, f func(*slot.Marker) bool) error {
	if from.Offset >= end {
		return nil
	}
	to := log.Cursor{Generation: from.Generation, Offset: end}
	r, err := h.reader(0, from, to, []byte(slot.Channel))
	if err != nil {
		return err
	}
	defer r.Close()

	var e effect.Effect
	for n := uint64(0); ; n++ {
		fr, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err := errors.Join(err, h.stopped(n)); err != nil {
			return err
		}
		if fr.Op != effect.Marker {
			continue
		}
		if err := fr.Effect(&e); err != nil {
			return err
		}
		if m, err := e.Marker(); err != nil || !f(m) {
			return err
		}
	}
}

// importBytes is about how much of a state Import hands to the engine at once.
const importBytes = 1 << 20

// Import copies the keys of the state into a store that is importing their slots.
func (b *Built) Import(e *engine.Engine, stop func() error) (err error) {
	var batch []effect.Effect
	size := 0
	flush := func() {
		var t engine.Ticket
		if err = errors.Join(stop(), e.Import(batch, &t)); err == nil {
			err = e.Await(&t)
		}
		batch, size = batch[:0], 0
	}
	b.each(AllDatabases, nil, func(db int, ks *state.Keyspace, entry state.Entry) bool {
		ks.Rebuild(entry, func(part effect.Effect) {
			if err != nil {
				return
			}
			kept := effect.Effect{Op: part.Op, DB: uint16(db)}
			for _, a := range part.Args {
				kept.Args, size = append(kept.Args, slices.Clone(a)), size+len(a)+16
			}
			if batch = append(batch, kept); size >= importBytes {
				flush()
			}
		})
		return err == nil
	})
	if err == nil {
		flush()
	}
	return err
}
