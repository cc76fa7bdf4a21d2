package archive

import (
	"cmp"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/log"
)

// relation says what one store's history is to that of another.
type relation int

const (
	stranger   relation = iota // neither has a frame of the other
	fork                       // both go back to one directory, and have gone separate ways
	ancestor                   // the other has all its frames, and more
	descendant                 // it has all frames of the other, and more
	same                       // neither is ahead, or each is in some shards, as a replica can be
)

// inLine reports whether the cursors of the two histories mean the same frames.
func (r relation) inLine() bool { return r >= ancestor }

// line is the ancestry of a history or of a data directory. All questions of the kind "which store
// is this?" are answered here, from generations. Only checksums show that an older copy of a
// directory has gone on in the same generation (Archiver.same).
type line struct {
	seed   uint64
	shards []shardPart // only End and Lineage count
	// older has generations of shard 0 that the lineage may have dropped: see choices.
	older     []log.Lineage
	promotion uint64 // see activity.Promotion
}

func (h *history) line() line { return line{h.HashSeed, h.Shards, h.Choices, h.activity().Promotion} }

func lineOf(dir *log.Dir) line {
	l := line{seed: dir.HashSeed()}
	for i := range dir.Shards() {
		tail := dir.Log(i).Tail() // read before the lineage, which then contains its generation
		l.shards = append(l.shards, shardPart{End: tail, Lineage: dir.Lineage(i)})
	}
	return l
}

// to returns what h is to another history.
func (h *history) to(other *history) relation { return h.line().to(other.line()) }

// to returns what l is to another line.
//
// Each new store draws a hash seed, and replicas and restored copies keep it. So the seed shows
// kinship even if a copy in between was never archived. A restored directory begins with a
// snapshot and without frames, which makes it a fork.
func (l line) to(other line) relation {
	if l.seed != other.seed || len(l.shards) != len(other.shards) {
		if l.seed == other.seed || l.restoredFrom(other) || other.restoredFrom(l) {
			return fork
		}
		return stranger
	}

	var behind, ahead bool
	for i, own := range l.shards {
		switch theirs := other.shards[i]; {
		case own.End == theirs.End: // this shard decides nothing
		case theirs.passes(own.End):
			behind = true
		case own.passes(theirs.End):
			ahead = true
		default:
			return fork
		}
	}
	switch {
	case behind == ahead:
		return same
	case behind:
		return ancestor
	}
	return descendant
}

// restoredFrom reports whether a generation of l is a restore of one of other.
func (l line) restoredFrom(other line) bool {
	return slices.ContainsFunc(l.generations(), func(g log.Lineage) bool {
		return g.Cause == log.CauseRestore && g.Parent != dataformat.ImportParent && other.names(g.Parent)
	})
}

// passes reports whether a point is part of the line.
func (l line) passes(point []log.Cursor) bool {
	return slices.EqualFunc(l.shards, point, func(p shardPart, c log.Cursor) bool { return p.passes(c) })
}

// mayPass is passes, but also true for cursors that are older than all generations on record.
func (l line) mayPass(point []log.Cursor) bool {
	return slices.EqualFunc(l.shards, point, func(p shardPart, c log.Cursor) bool {
		return p.passes(c) || c.Generation < p.Lineage[0].Generation
	})
}

// passes reports whether the cursor c is on the way to the shard's end.
func (s *shardPart) passes(c log.Cursor) bool {
	end := s.End
	for _, l := range slices.Backward(s.Lineage) {
		if l.Generation == end.Generation {
			if c.Generation == l.Generation {
				return c.Offset <= end.Offset
			}
			end = log.Cursor{Generation: l.Parent, Offset: l.ParentOffset}
		}
	}
	return false
}

// generations returns the generations of shard 0 that are on record, oldest first.
func (l line) generations() []log.Lineage {
	return inOrder(slices.Concat(l.older, l.shards[0].Lineage))
}

// has reports whether a generation is in the lineage of shard 0.
func (l line) has(g log.Lineage) bool {
	_, found := findGeneration(l.shards[0].Lineage, g.Generation)
	return found
}

// names reports whether a generation of shard 0 is on record, or is the parent of one that is.
func (l line) names(generation uint64) bool {
	return slices.ContainsFunc(l.generations(), func(g log.Lineage) bool {
		return g.Generation == generation || g.Parent == generation
	})
}

// beyond returns the generations of shard 0 that l has and other lacks. It leaves out those that
// are older than all of other's, because a lineage does not go back for ever.
func (l line) beyond(other line) []log.Lineage {
	return slices.DeleteFunc(l.generations(), func(g log.Lineage) bool {
		return other.has(g) || g.Generation < other.shards[0].Lineage[0].Generation
	})
}

// forkMS returns when the first generation began that only one of two lines has. It returns
// math.MaxInt64 if there is none.
func (l line) forkMS(other line) int64 {
	ms := int64(math.MaxInt64)
	for _, g := range slices.Concat(l.beyond(other), other.beyond(l)) {
		ms = min(ms, g.TimeMS)
	}
	return ms
}

// chosenOver returns the restore or the promotion by which l has left other behind.
func (l line) chosenOver(other line) (by log.Lineage, chosen bool) {
	for _, g := range l.beyond(other) {
		if g.Cause == log.CauseRestore || g.Generation == l.promotion {
			return g, true
		}
	}
	return by, false
}

// restoredAfter reports whether l has a restore that other lacks, as a staging server has that
// starts from the archive of production.
func (l line) restoredAfter(other line) bool {
	return newest(l.beyond(other), log.CauseRestore) != 0
}

// choices returns the generations without which chosenOver would let a long lost server take over:
// the newest restore, and the promotion.
func (l line) choices() []log.Lineage {
	all := l.generations()
	restore := newest(all, log.CauseRestore)
	return slices.DeleteFunc(all, func(g log.Lineage) bool {
		return g.Generation != restore && g.Generation != l.promotion
	})
}

// strangers returns the ids of the histories that no chain of relatives connects with own.
func (m *manifest) strangers(own *history) map[int]bool {
	ids := make(map[int]bool)
	for i := range m.Histories {
		ids[m.Histories[i].ID] = true
	}
	delete(ids, own.ID)
	for kin := []*history{own}; len(kin) > 0; kin = kin[1:] {
		for i := range m.Histories {
			if h := &m.Histories[i]; ids[h.ID] && h.to(kin[0]) != stranger {
				delete(ids, h.ID)
				kin = append(kin, h)
			}
		}
	}
	return ids
}

// newest returns the newest generation with a cause, or 0.
func newest(lineage []log.Lineage, cause log.Cause) uint64 {
	for _, g := range slices.Backward(lineage) {
		if g.Cause == cause {
			return g.Generation
		}
	}
	return 0
}

// inOrder sorts a lineage, and removes repetitions.
func inOrder(lineage []log.Lineage) []log.Lineage {
	slices.SortFunc(lineage, func(a, b log.Lineage) int { return cmp.Compare(a.Generation, b.Generation) })
	return slices.CompactFunc(lineage, func(a, b log.Lineage) bool { return a.Generation == b.Generation })
}

// findGeneration returns the index that a generation has in a lineage, or would have.
func findGeneration(lineage []log.Lineage, generation uint64) (n int, found bool) {
	return slices.BinarySearchFunc(lineage, generation, func(l log.Lineage, g uint64) int {
		return cmp.Compare(l.Generation, g)
	})
}

// lineageOf returns the generations from that of the first of some segments to that of the last.
func (s *shardPart) lineageOf(segments []segment) []log.Lineage {
	if len(segments) == 0 {
		return nil
	}
	first, _ := findGeneration(s.Lineage, segments[0].Start.Generation)
	end, _ := findGeneration(s.Lineage, segments[len(segments)-1].Start.Generation+1)
	return s.Lineage[first:max(first, end)]
}
