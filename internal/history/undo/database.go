package undo

import (
	"bytes"
	"iter"
	"slices"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// database has what a replay knows about one database of a shard. It tracks a key from its first
// matching change on: it keeps the key as it was before that change, and all changes since.
type database struct {
	number int // a SWAPDB changes it
	seed   uint64

	present   *state.Keyspace // the followed keys as the log has them at the replay's cursor
	former    *state.Keyspace // the tracked keys before the first change of their timelines
	timelines timelines
	tracked   int64 // the number of keys that have been tracked

	// flush is the only change of the keys in former that have no timeline. So a flushed key takes
	// no more memory than it took in the store.
	flush *change
	// The flushed keys up to restoredTo are back in the store, and no longer tracked.
	restoredTo                []byte
	someRestored, allRestored bool

	hasRecords bool // an earlier undo has left a record in a timeline
	planning   bool // plans read the timelines, so these may only grow
	merged     [2]*state.Keyspace
	hash       [1]uint64 // memory for prefetch
}

func newDatabase(number int, present *state.Keyspace, seed uint64) *database {
	return &database{number: number, seed: seed, present: present, former: state.New(seed), timelines: newTimelines(seed)}
}

func (d *database) release() {
	for _, ks := range []*state.Keyspace{d.present, d.former, d.merged[0], d.merged[1]} {
		if ks != nil {
			ks.Release()
		}
	}
	d.timelines.release()
}

// mergedKeys returns the keyspace for the merged keys of the first or the second trials.
func (d *database) mergedKeys(i int) *state.Keyspace {
	// Transactions are done by then. Each key has only one more trial, which may use up the former
	// key.
	if d.allRestored {
		return d.former
	}
	if d.merged[i] == nil {
		d.merged[i] = state.New(d.seed)
		d.merged[i].BeginBulk() // the keys need no order
	}
	return d.merged[i]
}

// prefetch prefetches the places of a key that note reads. So note waits for them all at once.
func (d *database) prefetch(key []byte) {
	d.hash[0] = d.former.Hash(key)
	for _, ks := range [...]*state.Keyspace{d.timelines.short, d.former, d.present} {
		ks.PrefetchIndexes(d.hash[:])
	}
}

// tracks reports whether a key is tracked.
func (d *database) tracks(key []byte) bool { return d.timelines.has(key) || d.isFlushed(key) }

// isFlushed reports whether a key without a timeline waits for the undo of the flush.
func (d *database) isFlushed(key []byte) bool {
	restored := d.allRestored || d.someRestored && bytes.Compare(key, d.restoredTo) <= 0
	return d.flush != nil && !restored && lookup(d.former, key).exists
}

// flushOf returns the change that the flush is to a key. REQUIRES: d.isFlushed(key).
func (d *database) flushOf(key []byte) change {
	c := *d.flush
	c.effect, c.existed, c.ttlBefore = *deletion(key), true, lookup(d.former, key).ttl()
	return c
}

// openTimeline gives a flushed key a timeline, unless it has one.
func (d *database) openTimeline(key []byte) error {
	if d.timelines.has(key) || !d.isFlushed(key) {
		return nil
	}
	return d.timelines.begin(key, d.flushOf(key))
}

// note replays a change of one key. With track, it begins to track the key.
func (d *database) note(c change, track bool) error {
	key := c.key()
	hasTimeline := d.timelines.has(key)
	tracked := hasTimeline || d.isFlushed(key)
	if !tracked && !track {
		return fold(d.present, &c.effect)
	}

	before := lookup(d.present, key)
	switch op := c.effect.Op; {
	case op == effect.Del && !before.exists && !c.byUndo():
		return nil
	case op == effect.Del && drainCommands.has(c.command):
		c.effect = drainOf(key, before) // unlike a DEL, it leaves parts alone that a merge brings back
	case op == effect.Set && before.exists && before.typ() != state.TypeString:
		// Each change of a timeline has parts of one type.
		del := c
		del.effect, c.record = *deletion(key), nil
		if err := d.note(del, track); err != nil {
			return err
		}
		return d.note(c, track)
	}

	if !tracked {
		d.tracked++
	}
	if !tracked && before.exists {
		if err := copyKey(before, d.former); err != nil {
			return err
		}
	}
	if err := d.apply(&c, before); err != nil {
		return err
	}
	if tracked && !hasTimeline {
		return d.timelines.begin(key, d.flushOf(key), c)
	}
	return d.timelines.add(&c, !d.planning)
}

// apply folds a change of a tracked key, and completes the change with the key's state before and
// after it.
func (d *database) apply(c *change, before keyState) error {
	c.existed, c.ttlBefore = before.exists, before.ttl()
	if c.increments() {
		eachPartOf(&c.effect, func(id partID, _ []byte) { c.previous = []byte(before.read(id).text) })
	}
	if err := fold(d.present, &c.effect); err != nil {
		return err
	}
	after := lookup(d.present, c.key())
	c.exists, c.ttlAfter = after.exists, after.ttl()
	d.hasRecords = d.hasRecords || len(c.record) > 0
	return nil
}

// drainOf returns the effect that removes all elements of a list, set or sorted set by name or
// number.
func drainOf(key []byte, k keyState) effect.Effect {
	if k.typ() == state.TypeList {
		return effectOn(key, effect.LPop, number(int64(k.length())))
	}
	e := effectOn(key, removalOf(k.typ()))
	k.eachPart(func(id partID) { e.Args = append(e.Args, []byte(id.name)) })
	return e
}

// noteFlush replays the deletion of all keys. With track, it begins to track them.
func (d *database) noteFlush(c change, track bool) error {
	deleteKey := func(key []byte) error {
		c.effect = *deletion(key)
		return d.note(c, track)
	}

	// Only one flush can stand for many keys. The keys of a transaction are decided together.
	atOnce := track && c.role == matching && d.flush == nil && c.transaction == 0 && !c.swapped

	// If tracking begins key by key, each present key gets a deletion of its own. Otherwise only the
	// present keys with a timeline get one, and the smaller of the two sets is walked to find them.
	var err error
	if track && !atOnce || d.present.Len() < d.timelines.len() {
		err = eachKey(d.present, nil, func(key []byte) error {
			if track && !atOnce || d.timelines.has(key) {
				return deleteKey(key)
			}
			return nil
		})
	} else {
		err = d.timelines.eachKey(deleteKey)
	}

	// The other keys join the former ones. Only the smaller keyspace is copied.
	if atOnce && err == nil {
		d.flush, d.tracked = &c, d.tracked+int64(d.present.Len())
		if d.present.Len() > d.former.Len() {
			d.present, d.former = d.former, d.present
		}
		d.present.AscendFrom(nil, func(entry state.Entry) bool {
			err = copyKey(keyState{d.present, entry, true}, d.former)
			return err == nil
		})
	}
	d.present.Release()
	d.present = state.New(d.seed)
	return err
}

// replace replays the deletion of all keys, and then effects that create keys.
func (d *database) replace(effects []effect.Effect, c change, track bool) error {
	err := d.noteFlush(c, track)
	for i := 0; i < len(effects) && err == nil; i++ {
		c.effect = effects[i]
		err = d.note(c, track)
	}
	return err
}

// formerKeys yields the keys in former in key order, up to groupKeys at a time. REQUIRES: the
// replay has passed the last matching frame, so that no frame changes former.
func (d *database) formerKeys() iter.Seq[[]state.Entry] {
	return func(yield func([]state.Entry) bool) {
		var entries []state.Entry
		more := true
		d.former.AscendFrom(nil, func(entry state.Entry) bool {
			entries = append(entries, entry)
			if len(entries) == groupKeys {
				more, entries = yield(entries), entries[:0]
			}
			return more
		})
		if len(entries) > 0 {
			yield(entries)
		}
	}
}

// onlyDeleted reports whether all that has happened to a key in former is one matching deletion.
// Such a key needs no trial.
func (d *database) onlyDeleted(key []byte) bool {
	rest := unpacker(d.timelines.packed(key))
	if len(rest) == 0 {
		return true
	}
	var args [4][]byte
	c := rest.change(key, &slab[[]byte]{array: args[:]})
	return len(rest) == 0 && c.role == matching && c.effect.Op == effect.Del && !c.swapped
}

// markRestored ends the tracking of a key for which onlyDeleted is true. The keys must come in
// order. The key stays in former, so that formerKeys can go on.
func (d *database) markRestored(key []byte) error {
	d.restoredTo, d.someRestored = append(d.restoredTo[:0], key...), true
	if d.timelines.has(key) {
		return d.timelines.remove(key)
	}
	return nil
}

// forget ends the tracking of a key that is done. Once the deleted keys are restored, the keys must
// come in order.
func (d *database) forget(key []byte) error {
	if d.allRestored {
		d.timelines.removeFirst(key)
		return nil
	}

	// A former key without a timeline would count as a deleted key.
	if err := fold(d.former, deletion(key)); err != nil {
		return err
	}
	return d.timelines.remove(key)
}

func fold(ks *state.Keyspace, e *effect.Effect) error {
	_, err := ks.Fold(e)
	return err
}

// deletion returns the effect that deletes a key.
func deletion(key []byte) *effect.Effect { return &effect.Effect{Op: effect.Del, Args: [][]byte{key}} }

// eachKey calls f with each key of a keyspace in order, from the key from on, until f fails. f may
// change the keyspace, and may keep the key.
func eachKey(ks *state.Keyspace, from []byte, f func(key []byte) error) error {
	for keys := [][]byte(nil); ; keys = keys[:0] {
		ks.AscendFrom(from, func(entry state.Entry) bool {
			keys = append(keys, append([]byte{}, entry.Key()...))
			return len(keys) < groupKeys
		})
		if len(keys) == 0 {
			return nil
		}
		for _, key := range keys {
			if err := f(key); err != nil {
				return err
			}
		}
		from = slices.Concat(keys[len(keys)-1], []byte{0})
	}
}

// copyKey creates a key in another keyspace.
func copyKey(k keyState, to *state.Keyspace) (err error) {
	k.ks.Rebuild(k.entry, func(e effect.Effect) {
		if err == nil {
			err = fold(to, &e)
		}
	})
	return err
}

// cloneEffect returns a copy of e that shares no memory with it.
func cloneEffect(e *effect.Effect) effect.Effect {
	return effect.Effect{Op: e.Op, Args: longcopy.CloneArgs(e.Args)}
}
