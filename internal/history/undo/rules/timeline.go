package rules

import (
	"slices"

	"github.com/kevydb/kevy/internal/base/slab"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Timeline packs the changes of one key, oldest first. It condenses them where that is possible,
// and turns saves that follow each other into a series. The zero value is empty.
type Timeline struct {
	ByField bool   // as in Plan
	Packed  []byte // for Change.Unpack; a plan needs the changes as Expand returns them
	Count   int    // of the packed changes, of which a series is one
	HadTTL  bool   // the key has had a TTL at some time

	// The last change stays out of a series, because the next one may be condensed with it.
	lastAt    int
	lastID    log.Cursor
	lastFits  bool
	deletedMS int64 // the time of the last DEL

	// The changes from pendingAt up to the last one fit a series, and are not yet in one.
	pending, pendingAt int
	open               *seriesWriter // of the series that ends at pendingAt, or nil
	args               slab.Of[[]byte]

	inSeries     Load // what the saves of all series would take if they were expanded
	seriesBytes  int  // what they take
	claims       int  // at most so many parts are claimed by them
	recalled     int  // at most so many of them are expanded for the records of earlier undos
	transactions bool // there are matching ones
}

// Load is a number of changes, and bytes that they need beside their Change values.
type Load struct{ Changes, Bytes int }

// minSeries is the number of saves from which a series is smaller than they are. It has the first
// one in full, and its writer has the last.
const minSeries = 3

// Add appends a change. With mayShorten, it may rewrite the earlier ones, so nothing that was
// unpacked from the timeline may be in use.
func (t *Timeline) Add(c *Change, mayShorten bool) {
	// Unpacked arguments point into Packed, and would keep a buffer alive that it has outgrown.
	defer t.args.Reset()

	t.note(c)
	if mayShorten && c.Effect.Op == effect.Set && c.Role == Other && t.Count > 0 {
		var last Change
		last.Unpack(t.Packed[t.lastAt:], c.Key(), &t.args)
		if both, ok := Condense(&last, c, t.HadTTL, t.ByField); ok {
			t.Packed = both.Pack(t.Packed[:t.lastAt])
			t.lastID, t.lastFits = both.ID, t.lastFits && t.fits(&both)
			return
		}
	}
	t.push(c, t.fits(c), mayShorten)
}

// note updates what the timeline knows about its changes as a whole.
func (t *Timeline) note(c *Change) {
	t.HadTTL = t.HadTTL || c.FoundTTL()
	t.transactions = t.transactions || c.Transaction != 0
	if c.Effect.Op == effect.Del {
		t.deletedMS = c.TimeMS
	}

	// An entry of a record has at least three bytes, and the saves around it may be too few for a
	// series. So each byte counts as one save.
	t.recalled = min(t.recalled+len(c.Record), t.inSeries.Changes)
	if discardsChanges(c.Record) {
		t.recalled = t.inSeries.Changes
	}

	// A series comes from another timeline, when its key has moved in a cluster.
	if c.series != nil {
		var packed []byte
		for save := range c.each {
			packed = save.Pack(packed[:0])
			t.HadTTL = t.HadTTL || save.FoundTTL()
			t.countSave(save, len(packed))
		}
		t.seriesBytes += len(c.series.differences)
	}
}

// countSave counts a save of a series. size is that of its packed form.
func (t *Timeline) countSave(c *Change, size int) {
	t.inSeries.Changes++
	t.inSeries.Bytes += size
	if c.Role == Matching {
		t.claims += 1 + len(c.Effect.Args)/2
	}
}

// fits reports whether the next change may become part of a series. The writes of "MULTI, DEL h,
// HSET h a 1, HSET h b 2, EXEC" may not, because steps yields them together.
func (t *Timeline) fits(c *Change) bool {
	return c.fitsSeries() && !(c.InTransaction && c.TimeMS == t.deletedMS)
}

// push appends a change without condensing it. fits says whether it may join a series.
func (t *Timeline) push(c *Change, fits, mayShorten bool) {
	// A record names changes by their frames, so the two of "MSET k 1 k 2" stay out. The change
	// right before an undo stays out too: an undo without a record has reverted that change.
	sameFrame := c.ID == t.lastID
	switch {
	case !t.lastFits || sameFrame || c.ByUndo():
		t.pending, t.open = 0, nil
	case t.pending == 0:
		t.pending, t.pendingAt = 1, t.lastAt
	default:
		t.pending++
	}
	if mayShorten && (t.open != nil || t.pending >= minSeries) {
		t.extendSeries(c.Key())
	}

	t.lastAt, t.lastID = len(t.Packed), c.ID
	t.lastFits = fits && !sameFrame && t.Count > 0
	t.Packed = c.Pack(t.Packed)
	t.Count++
}

// extendSeries moves the pending changes into the open series, or into a new one.
func (t *Timeline) extendSeries(key []byte) {
	added := make([]byte, 0, 128)
	for rest := t.Packed[t.pendingAt:]; len(rest) > 0; {
		var c Change
		t.args.Reset()
		after := c.Unpack(rest, key, &t.args)
		if t.open == nil {
			added = append(added, emptySeries(&c)...)
			t.open = &seriesWriter{headAt: t.pendingAt + len(added) - seriesHead}
			t.Count++
		}
		packed := rest[:len(rest)-len(after)]
		added, rest = t.open.add(added, &c, packed), after
		t.countSave(&c, len(packed))
	}

	// The differences take the place of the changes from which they were made.
	t.Packed = append(t.Packed[:t.pendingAt], added...)
	t.open.updateHead(t.Packed)
	t.seriesBytes += len(added)
	t.Count, t.pending = t.Count-t.pending, 0
}

// claimBytes is about the memory that a plan needs for a claim by a save of a series: its index in
// the part's history, and its share of the record.
const claimBytes = 16

// Load returns about what the timeline and a plan of its key need. A plan with transactions may
// Continue if it has at least continuesFrom changes, and then expands all series.
func (t *Timeline) Load(continuesFrom int) Load {
	load := Load{t.Count, len(t.Packed) + t.claims*claimBytes}
	if t.open != nil {
		for _, base := range t.open.bases {
			load.Bytes += len(base.packed)
		}
	}

	expanded := t.recalled
	if t.transactions && t.Count >= continuesFrom {
		expanded = t.inSeries.Changes
	}
	if expanded > 0 {
		load.Changes += expanded
		load.Bytes += expanded * (t.inSeries.Bytes / t.inSeries.Changes)
	}
	return load
}

// ExpandedBytes returns the size that Packed would have without series.
func (t *Timeline) ExpandedBytes() int { return len(t.Packed) - t.seriesBytes + t.inSeries.Bytes }

// Expand returns the changes of a key with those saves taken out of their series that the records
// of earlier undos concern, so that Compose can mark them.
func Expand(changes []Change) []Change {
	if !slices.ContainsFunc(changes, func(c Change) bool { return c.series != nil }) {
		return changes
	}

	// A record does not name each change that Overwrite has discarded. Any earlier one may be.
	named, allBefore := map[log.Cursor]bool{}, 0
	for to := len(changes); to > 1; {
		from := firstOfUndo(changes, to)
		if from > 0 && changes[from].ByUndo() {
			r, _ := recordOf(changes[from:to], &changes[from-1])
			for _, entry := range r.taken {
				named[entry.id] = true
			}
			if len(r.discarded) > 0 {
				allBefore = max(allBefore, from)
			}
		}
		to = from
	}
	if len(named) == 0 && allBefore == 0 {
		return changes
	}
	return takeOutOfSeries(changes, func(place int, save *Change) bool { return place < allBefore || named[save.ID] })
}

// takeOutOfSeries returns the changes with some saves as changes of their own. The saves between
// those form new series. isWanted gets a save, and the place of its series.
func takeOutOfSeries(changes []Change, isWanted func(place int, save *Change) bool) (result []Change) {
	for place := range changes {
		c := &changes[place]
		if c.series == nil || !c.any(func(save *Change) bool { return isWanted(place, save) }) {
			result = append(result, *c)
			continue
		}

		var t Timeline
		for save := range c.each {
			t.push(save, !isWanted(place, save), true)
		}
		result = slices.Grow(result, t.Count+len(changes)-place)
		for rest := t.Packed; len(rest) > 0; {
			result = append(result, Change{})
			rest = result[len(result)-1].Unpack(rest, c.Key(), nil)
		}
	}
	return result
}
