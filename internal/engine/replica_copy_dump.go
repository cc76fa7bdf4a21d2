package engine

import (
	"maps"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// A follower knows only two points of its log between which Redis has made its dump. The dump's
// keys are built as of the first point. Then the log is replayed on each value or element until it
// equals that of the copy. If it never does, it has been written since the restart.

// DumpShard has those keys of a shard that have changed since a dump.
type DumpShard struct {
	Changed map[DBKey]bool
	Keys    *keyspaces.Shard // as the dump has them

	lists map[DBKey]listDoubt
}

// DBKey is a key in a database.
type DBKey struct {
	DB  int
	Key string
}

// Approach takes an effect on one key that the dump may or may not have.
func (l *Loader) Approach(shard int, dump *DumpShard, e *effect.Effect) {
	key, db := e.Args[e.Op.KeyAt()], int(e.DB)
	dumped, copied := versionIn(dump.Keys.In(db), key), versionIn(l.fresh[shard].In(db), key)
	if dumped.agrees(copied, e) {
		return
	}
	if copied.valueType() == state.TypeList || dumped.valueType() == state.TypeList {
		dump.doubtOf(DBKey{db, string(key)}, dumped).notePushes(e)
	}
	_ = dump.Keys.Fold(e) // it may not fit after one that was left out, and then changes nothing
}

// agrees reports whether two versions agree on all that an effect would change.
func (v version) agrees(o version, e *effect.Effect) bool {
	first, step := e.Op.NamesAt()
	if step == 0 {
		return v.sameValue(o) && v.deadline() == o.deadline()
	}
	for i := first; i < len(e.Args); i += step {
		if v.element(e.Args[i]) != o.element(e.Args[i]) {
			return false
		}
	}
	return true
}

// listDoubt counts, by text, the elements that a list has had between the two points. One push
// since the restart keeps a list from ever equalling the copy's. So each text is judged by itself:
// a job that was popped in between, and is in the copy, was in the dump. The zero value has no
// doubt.
type listDoubt struct {
	first map[string]int // at the first point
	ever  map[string]int // these, and all that were pushed
}

// doubtOf returns the doubt about a key. The first call takes the list from now.
func (d *DumpShard) doubtOf(key DBKey, now version) listDoubt {
	doubt, known := d.lists[key]
	if known {
		return doubt
	}
	doubt.first = countTexts(now.texts())
	doubt.ever = maps.Clone(doubt.first)

	if d.lists == nil {
		d.lists = map[DBKey]listDoubt{}
	}
	d.lists[key] = doubt
	return doubt
}

func (l listDoubt) notePushes(e *effect.Effect) {
	var texts [][]byte
	switch e.Op {
	case effect.LPush, effect.RPush:
		texts = e.Args[1:]
	case effect.LInsert, effect.LSet:
		texts = e.Args[len(e.Args)-1:]
	}
	for _, text := range texts {
		l.ever[string(text)]++
	}
}

// settle takes the counts at the second point, and brings each as close to the copy's as the doubt
// allows. So a job that was pushed in between, and is not in the copy, counts as lost. It may also
// have run since the restart, but it is better to repeat a job than to lose it.
func (l listDoubt) settle(inDump, inCopy map[string]int) {
	for text, ever := range l.ever {
		least, most := min(l.first[text], inDump[text]), max(ever, inDump[text])
		inDump[text] = min(max(inCopy[text], least), most)
	}
}
