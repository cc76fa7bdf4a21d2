package state

import (
	"math"

	"github.com/kevydb/kevy/internal/arena"
)

// Hidden keys do not expire, but they stay in the deadline indexes: a marker can hide or show
// millions of keys, and must not move them. Instead an index remembers how far it has only hidden
// keys (deadlines.shown). So each hidden key is passed once, however long a move lasts.

// hiddenPerCall is how many hidden keys one search of an index passes.
const hiddenPerCall = 4096

// never is after all pairs.
var never = due{ms: math.MaxInt64, ref: 1<<arena.RefBits - 1}

// hides reports whether the key of a pair is hidden.
func (d *deadlines) hides(p due) bool { return d.hidden.HasKey(keyOf(d.a, p.ref)) }

// ascendShown is ascend for the keys that are not hidden. It ends early after hiddenPerCall hidden
// keys. The next call continues there, unless this one has found a key.
func (d *deadlines) ascendShown(f func(due) bool) {
	if d.hidden == nil {
		d.ascend(f)
		return
	}
	d.apply()
	from, found, left := d.shown, false, hiddenPerCall
	for g := range d.t.from(new(dueKey).of(from)) {
		w := d.words(g.leaf)
		for i := seekDue(w, from); i < int(w[0]); i++ {
			p := dueAt(w, i)
			if !found {
				d.shown = p
			}
			if d.hides(p) {
				if left--; left == 0 {
					return
				}
			} else if found = true; !f(p) {
				return
			}
		}
	}
	if !found {
		d.shown = never
	}
}
