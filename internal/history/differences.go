package history

import (
	"iter"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Difference names a key that differs between two points. Unlike a Change it copies nothing.
type Difference struct {
	DB  int
	Key []byte // valid until one of the points is released
	// Old and New are the bytes of memory that the key takes at the two points. 0: it does not exist.
	Old, New  int
	OldHasTTL bool

	entry state.Entry // at the second point
}

// Rebuilder returns a function that emits the effects which create a key as it is at the second
// point, if it exists there. An effect is valid until emit returns.
func Rebuilder(emit func(*effect.Effect)) func(Difference) {
	var db uint16
	rebuild := state.Rebuilder(func(e *effect.Effect) {
		e.DB = db
		emit(e)
	})
	return func(d Difference) {
		if db = uint16(d.DB); d.New > 0 {
			rebuild(d.entry)
		}
	}
}

// Differences yields the keys that DiffIn returns, in another order. It needs no memory, however
// many there are.
func Differences(db int, a, b *Built, prefix []byte) iter.Seq[Difference] {
	return func(yield func(Difference) bool) {
		more := a.each(db, prefix, func(n int, ks *state.Keyspace, e state.Entry) bool {
			d := Difference{DB: n, Key: e.Key()}
			if other, now, ok := b.find(n, d.Key); ok {
				if sameEntries(e, now) {
					return true
				}
				d.New, d.entry = other.Size(now), now
			}
			d.Old = ks.Size(e)
			_, d.OldHasTTL = e.Deadline()
			return yield(d)
		})

		// Keys that only b has.
		_ = more && b.each(db, prefix, func(n int, ks *state.Keyspace, e state.Entry) bool {
			_, _, ok := a.find(n, e.Key())
			return ok || yield(Difference{DB: n, Key: e.Key(), New: ks.Size(e), entry: e})
		})
	}
}

// sameEntries reports whether two keys have the same value and deadline.
func sameEntries(x, y state.Entry) bool {
	msX, _ := x.Deadline()
	msY, _ := y.Deadline()
	return msX == msY && x.Digest() == y.Digest()
}

// each calls f with the keys that have the prefix in a database, or in AllDatabases. It returns
// false as soon as f does.
func (b *Built) each(db int, prefix []byte, f func(db int, ks *state.Keyspace, e state.Entry) bool) (more bool) {
	more = true
	for n, ks := range b.keyspaces() {
		if more && (n == db || db == AllDatabases) {
			ks.AscendPrefix(prefix, func(e state.Entry) bool { more = f(n, ks, e); return more })
		}
	}
	return more
}
