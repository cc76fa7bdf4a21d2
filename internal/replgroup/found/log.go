package found

import (
	"slices"

	"github.com/kevydb/kevy/log"
)

// Log describes the history in a data directory.
type Log struct {
	Seed   uint64  `json:"hash_seed"`
	Loaded bool    `json:"loaded"` // the store had keys at its start
	Shards []Shard `json:"shards"`
}

// Shard is the history of one shard.
type Shard struct {
	Lineage []log.Lineage `json:"lineage"`
	Tail    log.Cursor    `json:"tail"`
}

// Describe returns the history in an open directory.
func Describe(dir *log.Dir, keysAtStart int) Log {
	l := Log{Seed: dir.HashSeed(), Loaded: keysAtStart > 0}
	for i := range dir.Shards() {
		l.Shards = append(l.Shards, Shard{dir.Log(i).Lineage(), dir.Log(i).Tail()})
	}
	return l
}

func (l *Log) valid() bool {
	return len(l.Shards) > 0 && !slices.ContainsFunc(l.Shards, func(s Shard) bool { return len(s.Lineage) == 0 })
}

// frames returns the number of frames in the history of all shards.
func (l *Log) frames() (n uint64) {
	for _, s := range l.Shards {
		n += s.Tail.Offset
		for _, g := range s.Lineage {
			n += g.Earlier + g.ParentOffset
		}
	}
	return n
}

// Empty reports whether the log has never had a write. The keys of a restored or imported directory
// may all be in a snapshot.
func (l *Log) Empty() bool {
	return l.frames() == 0 && !l.Loaded && l.Shards[0].Lineage[0].Cause == log.CauseCreate
}

// related reports whether two logs have a generation in common on every shard. One can then follow
// the other without being replaced.
func (l *Log) related(other *Log) bool {
	return l.Seed == other.Seed && slices.EqualFunc(l.Shards, other.Shards, func(a, b Shard) bool {
		return slices.ContainsFunc(a.Lineage, func(g log.Lineage) bool { return b.has(g.Generation) })
	})
}

func (s Shard) has(generation uint64) bool {
	return slices.ContainsFunc(s.Lineage, func(g log.Lineage) bool { return g.Generation == generation })
}

// contains reports whether l has every frame of other.
func (l *Log) contains(other *Log) bool {
	return slices.EqualFunc(l.Shards, other.Shards, func(a, b Shard) bool {
		return log.Before(a.Lineage, b.lastWrite(), a.Tail)
	})
}

// sameWriter reports whether the last frames of both logs are from the same generations. Such logs
// differ only in how much they have received from one primary.
func (l *Log) sameWriter(other *Log) bool {
	return slices.EqualFunc(l.Shards, other.Shards, func(a, b Shard) bool {
		return a.lastWrite().Generation == b.lastWrite().Generation ||
			log.Before(a.Lineage, b.lastWrite(), a.Tail) || log.Before(b.Lineage, a.lastWrite(), b.Tail)
	})
}

// lastWrite returns the cursor after the last change. It skips generations without frames that a
// crash or a promotion has begun.
func (s Shard) lastWrite() log.Cursor {
	at := s.Tail
	for _, g := range slices.Backward(s.Lineage[1:]) {
		if at == (log.Cursor{Generation: g.Generation}) && (g.Cause == log.CauseCrash || g.Cause == log.CausePromotion) {
			at = log.Cursor{Generation: g.Parent, Offset: g.ParentOffset}
		}
	}
	return at
}
