package engine

import (
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// keysAhead is how many keys are prefetched at a time. See state.Keyspace.PrefetchIndexes.
const keysAhead = 32

// Lookahead prefetches the records of keys into the processor's cache before the frames are folded.
// The zero value is ready. It is not safe for concurrent use.
type Lookahead struct {
	hashes []uint64
	left   int // frames that were looked at and are not folded yet
}

// Before must be called before a frame that r has returned is folded into ks.
func (l *Lookahead) Before(r *log.Reader, ks *state.Keyspace) {
	if l.left > 0 {
		l.left--
		return
	}
	l.left = l.ask(r.Ahead(), ks)
}

// ask prefetches the records of the keys in the frames at the start of raw, and returns the number
// of these frames.
func (l *Lookahead) ask(raw []byte, ks *state.Keyspace) (frames int) {
	l.hashes = l.hashes[:0]
	for len(l.hashes) < keysAhead {
		key, size := log.PeekKey(raw)
		if size == 0 {
			break
		}
		if key != nil {
			l.hashes = append(l.hashes, ks.Hash(key))
		}
		frames++
		raw = raw[size:]
	}
	l.bring(ks)
	return frames
}

// askEffects prefetches the records of the keys of effects that are about to be folded.
func (l *Lookahead) askEffects(effects []effect.Effect, ks *state.Keyspace) {
	l.hashes = l.hashes[:0]
	for i := range effects {
		if key, ok := effects[i].SingleKey(); ok && len(l.hashes) < keysAhead {
			l.hashes = append(l.hashes, ks.Hash(key))
		}
	}
	l.bring(ks)
}

// bring prefetches the index entries of all keys first, then the records that they lead to.
func (l *Lookahead) bring(ks *state.Keyspace) {
	ks.PrefetchIndexes(l.hashes)
	ks.PrefetchRecords(l.hashes)
}
