package engine

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/resync"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// A Redis that has gone back to an older dump gives three versions of a key: the store's, the
// dump's and the copy's. Where the copy agrees with the dump, Redis has lost the store's value.
// Elsewhere an application has written since the restart. Each frame's note says which it is, so
// that an undo takes back only the losses.

// CopyOrigin is what is known about the Redis of a full copy.
type CopyOrigin struct {
	Lost harm.Loss // "" means unknown
	// MayHaveFlushed says that Redis has run a flush at some time, or does not tell.
	MayHaveFlushed bool
	// Streams has what earlier copies from this Redis have removed. It may be nil.
	Streams *resync.Streams

	// These are set with harm.LostRecent.
	DumpMS int64
	Dump   []DumpShard
}

// report returns the description of a copy that has found some differences.
func (o *CopyOrigin) report(keysBefore, keysAfter int, d Differences) *harm.Copy {
	c := &harm.Copy{Lost: cmp.Or(o.Lost, harm.LostUnknown), DumpMS: o.DumpMS, KeysBefore: keysBefore, KeysAfter: keysAfter}
	if c.Lost == harm.LostNothing && o.MayHaveFlushed && 2*d.Removed > keysBefore {
		c.Lost = harm.LostUnknown
	}
	return c
}

// version is a key in one of the three states.
type version struct {
	ks     *state.Keyspace
	entry  state.Entry
	exists bool
}

func versionIn(ks *state.Keyspace, key []byte) version {
	entry, exists := ks.Lookup(key)
	return version{ks, entry, exists}
}

func (v version) valueType() state.Type {
	if !v.exists {
		return state.TypeNone
	}
	return v.entry.Type()
}

// stream returns nil if the key does not hold a stream.
func (v version) stream() *state.Stream {
	if v.valueType() != state.TypeStream {
		return nil
	}
	return new(v.entry.WalkStream())
}

func (v version) deadline() (ms int64) {
	if v.exists {
		ms, _ = v.entry.Deadline()
	}
	return ms
}

func (v version) sameValue(o version) bool {
	if !v.exists || !o.exists {
		return v.exists == o.exists
	}
	return v.entry.Elements() == o.entry.Elements() && sameValue(v.entry, o.entry)
}

// element is the value of a field, the score of a member, or just a member's existence.
type element struct {
	text     string
	deadline int64
	exists   bool
}

func (v version) element(name []byte) element {
	switch v.valueType() {
	case state.TypeHash:
		f, exists := new(v.ks.Fields(v.entry)).Get(name)
		return element{string(f.Value), f.Deadline, exists}
	case state.TypeSet:
		return element{exists: new(v.ks.Set(v.entry)).Has(name)}
	case state.TypeZSet:
		if score, exists := new(v.ks.ZSet(v.entry)).Score(name); exists {
			return element{text: string(state.AppendScore(nil, score)), exists: true}
		}
	}
	return element{}
}

// names returns the fields or members of a key, or the elements of a list in their order.
func (v version) names() (all []string) {
	if !v.exists {
		return nil
	}
	v.ks.Rebuild(v.entry, func(e effect.Effect) {
		first, step := e.Op.NamesAt()
		if e.Op == effect.RPush {
			first, step = 1, 1
		}
		for i := first; step > 0 && e.Op != effect.HPExpireAt && i < len(e.Args); i += step {
			all = append(all, string(e.Args[i]))
		}
	})
	return all
}

// texts returns the elements of a list, and nil for another type.
func (v version) texts() []string {
	if v.valueType() != state.TypeList {
		return nil
	}
	return v.names()
}

// setBack adds the effects for the keys that have changed since a dump. Whatever differs afterwards
// is a later write.
func (d *differ) setBack(shards []*shard, fresh []*keyspaces.Shard, dump []DumpShard) {
	for _, d.sh = range shards {
		for changed := range dump[d.sh.id].Changed {
			key, then := []byte(changed.Key), &dump[d.sh.id]
			d.db, d.fresh = changed.DB, fresh[d.sh.id].In(changed.DB)
			d.setBackKey(key, versionIn(then.Keys.In(d.db), key), versionIn(d.fresh, key), then.lists[changed])
			if !d.out.step() {
				return
			}
		}
	}
	d.out.flush()
	d.out.note = harm.LaterWrite.Note()
}

func (d *differ) setBackKey(key []byte, dumped, copied version, doubt listDoubt) {
	// A session has expired in Redis, because the write that renewed its TTL is lost.
	if ms := dumped.deadline(); !copied.exists && ms != state.NoDeadline && ms <= d.out.e.now() {
		dumped.exists = false
	}

	whole := false
	d.sh.locked(func() {
		stored := versionIn(d.sh.dbs.In(d.db), key)
		typ := stored.valueType()
		sameType := !copied.exists || copied.valueType() == typ
		d.out.note = harm.SetBack.Note()
		switch {
		case stored.sameValue(copied):
			whole = stored.exists && dumped.deadline() == copied.deadline()
		case typ == state.TypeStream && sameType: // entries have ids, by which an undo finds the lost ones
			d.out.note, whole = nil, true
		case typ == state.TypeList && sameType:
			d.setBackList(key, stored.texts(), dumped.texts(), copied.texts(), doubt)
		case dumped.sameValue(copied):
			whole = true
		case !stored.exists:
			// The application may have recreated the key since the restart. For example, the set "online"
			// has expired, and "SADD online ada" creates it again. The undo must keep ada, although the
			// dump has her too.
		case typ == state.TypeHash && !copied.exists:
			// The application has deleted the record since, and wants none of its fields back.
		case typ != state.TypeString && sameType:
			d.setBackElements(key, stored, dumped, copied)
		}
	})

	switch {
	case whole && copied.exists:
		if done, news := d.patchKey(copied.entry); !done {
			d.rebuildKey(copied.entry, news)
		}
	case whole:
		d.sh.locked(func() { d.deleteKey(key, d.streamNews(key)) })
		d.count.Removed++
	}
}

// setBackElements adds an effect for each field or member that differs. Additions come first, as in
// patchElements.
func (d *differ) setBackElements(key []byte, stored, dumped, copied version) {
	d.count.Changed++
	removal := map[state.Type]effect.Op{
		state.TypeHash: effect.HDel, state.TypeSet: effect.SRem, state.TypeZSet: effect.ZRem,
	}
	gone := slices.DeleteFunc(stored.names(), func(name string) bool { return copied.element([]byte(name)).exists })
	for _, text := range append(copied.names(), gone...) {
		name := []byte(text)
		now := copied.element(name)
		switch now {
		case stored.element(name):
			continue
		case dumped.element(name):
			d.out.note = harm.SetBack.Note()
		default:
			d.out.note = harm.LaterWrite.Note()
		}

		switch typ := stored.valueType(); {
		case !now.exists:
			d.emit(removal[typ], key, name)
		case typ == state.TypeSet:
			d.emit(effect.SAdd, key, name)
		case typ == state.TypeZSet:
			d.emit(effect.ZAdd, key, []byte(now.text), name)
		default:
			d.emit(effect.HSet, key, name, []byte(now.text))
		}
		if now.deadline != state.NoDeadline {
			d.emit(effect.HPExpireAt, key, strconv.AppendInt(nil, now.deadline, 10), []byte("FIELDS"), []byte("1"), name)
		}
	}
}

// setBackList writes a list again. Take a queue with the jobs 1 2 3 in the dump, 2 3 4 in the
// store, and 1 3 5 in the copy. The absence of 4 and the return of 1 are losses. The removal of 2
// and the push of 5 are later writes. So an undo gives 3 4 5.
func (d *differ) setBackList(key []byte, stored, dumped, copied []string, doubt listDoubt) {
	d.count.Changed++
	inStore, inDump := countTexts(stored), countTexts(dumped)
	inCopy := countTexts(copied)
	doubt.settle(inDump, inCopy)

	// Workers take jobs from the ends, so each LREM begins at the nearer one.
	d.out.note = harm.LaterWrite.Note()
	left := len(stored)
	for i := range stored {
		text, direction := stored[i/2], "1"
		if i%2 == 1 {
			text, direction = stored[len(stored)-1-i/2], "-1"
		}
		if inDump[text] > inCopy[text] {
			d.emit(effect.LRem, key, []byte(direction), []byte(text))
			inDump[text]--
			inStore[text]--
			left--
		}
	}
	if d.out.note = harm.SetBack.Note(); left > 0 {
		d.emit(effect.Del, key)
	}

	for _, text := range copied {
		d.out.note = nil
		if inDump[text] > 0 && inStore[text] <= 0 {
			d.out.note = harm.SetBack.Note()
		}
		d.emit(effect.RPush, key, []byte(text))
		inDump[text]--
		inStore[text]--
	}
}

func countTexts(texts []string) map[string]int {
	counts := make(map[string]int, len(texts))
	for _, text := range texts {
		counts[text]++
	}
	return counts
}
