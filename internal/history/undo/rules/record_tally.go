package rules

import (
	"cmp"
	"iter"
	"slices"

	"github.com/kevydb/kevy/log"
)

// tally says how much of one matching frame a verdict takes back.
type tally struct {
	index     int    // of a change with the frame's ID
	takenBack []Part // the parts on which the verdict takes the frame back
	partly    bool   // the frame has other parts: they stay in force, or were undone before
}

// allTallies turns the verdict's outcomes, which are by part, into one tally for each matching
// frame, oldest first. A record needs that form. Unless needsParts is set, a tally that is not
// partly may lack its parts. A tally is valid until the next one.
func (v *verdict) allTallies(needsParts bool) iter.Seq[tally] {
	return func(yield func(tally) bool) {
		// A merge by field also reverts a save that only writes the bad value again. A later plain undo
		// must not replay that save.
		takesSaves := false
		for range v.claimedParts {
			takesSaves = v.byField && v.merges
			break
		}

		saves := v.tallySeries(needsParts, takesSaves)
		for _, t := range v.tallyByFrame(takesSaves) {
			if !saves.yieldBefore(t.index, yield) || !yield(t) {
				return
			}
		}
		saves.yieldBefore(v.changes.len(), yield)
	}
}

// tallyByFrame returns the tallies of the changes outside series. Changes with the same ID count as
// one frame.
//
// In a tally, takenBack lists the reverted parts of the frame. partly is true if the frame has
// other parts too. With Keep, "bad HSET h a 1 b 1, HSET h b 2" gives a and true.
func (v *verdict) tallyByFrame(takesSaves bool) []tally {
	tallies, placeOf := v.memory.tallies.Room(1), map[log.Cursor]int{}
	tallyOf := func(index int) *tally {
		c := v.changes.at(index)
		place, known := placeOf[c.ID]
		if !known {
			place = len(tallies)
			placeOf[c.ID] = place
			tallies = append(tallies, tally{index: index, takenBack: v.memory.parts.Room(1)})
		}
		t := &tallies[place]
		t.partly = t.partly || !c.undone.empty() || !v.kept.partsAt(index).empty()
		return t
	}

	for _, p := range v.parts {
		for _, index := range p.claims {
			if v.changes.at(index).series != nil {
				continue
			}
			if t := tallyOf(index); v.outcomes[p.number] == takenBack && !v.leavesToCopy(p, index) {
				t.takenBack = append(t.takenBack, p.Part)
			} else {
				t.partly = true
			}
		}
	}

	// Three kinds of this batch's open changes count although they have no claims:
	//   - One that shares its frame with a claim. "bad SET k v" on a list is a DEL and a SET. If one
	//     of them is kept, tallyOf marks the frame as partly taken back.
	//   - The write of a matching undo that has only logged its record. It gets a tally without parts,
	//     which takes it back as a whole.
	//   - With takesSaves, any save.
	for i := v.kept.waiting; i < cmp.Or(v.kept.decidedFrom, v.changes.len()); i++ {
		c := v.changes.at(i)
		if !c.IsOpen() || c.series != nil {
			continue
		}
		needsNoClaim := c.ByUndo() || (takesSaves && c.isSave())
		if _, known := placeOf[c.ID]; known || (needsNoClaim && !v.kept.partsAt(i).all) {
			tallyOf(i)
		}
	}
	slices.SortFunc(tallies, func(a, b tally) int { return cmp.Compare(a.index, b.index) })
	return tallies
}

// seriesTallies has the tallies of the saves in series, in a byte for each. Each of these saves has
// a frame of its own, and is not undone.
type seriesTallies struct {
	parts  []*partHistory
	extent []extent     // by index
	named  []namedClaim // the claims whose parts the record has to name, in order
	next   int          // the index of the next tally
	buf    []Part
}

// extent says how much of a save a verdict takes back.
type extent uint8

const (
	noTally extent = iota
	wholly
	partly
)

// namedClaim is the index of a change, and the number of a part that it claims.
type namedClaim struct{ index, part uint32 }

// tallySeries is tallyByFrame for the saves in series.
func (v *verdict) tallySeries(needsParts, takesSaves bool) (s seriesTallies) {
	if !v.changes.hasSeries() {
		return s
	}
	s.parts, s.extent = v.parts, make([]extent, v.changes.len())
	count := func(index int, takenBack bool) {
		s.extent[index] = max(s.extent[index], wholly)
		if !takenBack || !v.kept.partsAt(index).empty() {
			s.extent[index] = partly
		}
	}
	for _, p := range v.parts {
		for _, index := range p.claims {
			if v.changes.at(index).series != nil {
				count(index, v.outcomes[p.number] == takenBack)
			}
		}
	}
	for i := v.kept.waiting; takesSaves && i < cmp.Or(v.kept.decidedFrom, v.changes.len()); i++ {
		if c := v.changes.at(i); s.extent[i] != noTally || c.series == nil || !c.IsOpen() {
			continue
		}
		if c := v.exactly(i); c.IsOpen() && c.isSave() && !v.kept.partsAt(i).all {
			count(i, true)
		}
	}

	// Saves that are reverted part by part come last, because their extents must be complete.
	for _, p := range v.parts {
		for _, index := range p.claims {
			if e := s.extent[index]; v.outcomes[p.number] == takenBack && (e == partly || (e == wholly && needsParts)) {
				s.named = append(s.named, namedClaim{uint32(index), uint32(p.number)})
			}
		}
	}
	slices.SortFunc(s.named, func(a, b namedClaim) int {
		return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.part, b.part))
	})
	return s
}

// yieldBefore yields the remaining tallies below an index. It returns false if yield does.
func (s *seriesTallies) yieldBefore(end int, yield func(tally) bool) bool {
	for ; s.next < min(end, len(s.extent)); s.next++ {
		if s.extent[s.next] == noTally {
			continue
		}
		for s.buf = s.buf[:0]; len(s.named) > 0 && int(s.named[0].index) == s.next; s.named = s.named[1:] {
			s.buf = append(s.buf, s.parts[s.named[0].part].Part)
		}
		if !yield(tally{s.next, s.buf, s.extent[s.next] == partly}) {
			return false
		}
	}
	return true
}

// leavesToCopy reports whether a merge leaves a part to the value of a full copy, or to a later
// write. The copy's claim then stays open, so that Overwrite can still bring back the value that
// Redis has lost. If the time of Redis's dump is unknown, that is every value which it set back.
func (v *verdict) leavesToCopy(p *partHistory, index int) bool {
	c := v.changes.at(index)
	return v.merges && c.Copied && index < v.wipedAt(p)
}
