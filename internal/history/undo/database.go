package undo

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/kevydb/kevy/internal/base/slab"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// database has what a replay knows about one database of a shard. It tracks a key from its first
// matching change on: it keeps the key as it was before that change, and all changes since.
type database struct {
	number int // a SWAPDB changes it

	// Logged has the followed keys at the replay's cursor, and Former the tracked ones. InPlace is set
	// once the transactions are done and all flushed keys are restored.
	rules.Keys
	timelines timelines
	tracked   int64 // the number of keys that have been tracked

	// flush is the only change of the keys in Former that have no timeline. So a flushed key takes
	// no more memory than it took in the store.
	flush *rules.Change
	// A round's flushed keys before restoredTo are back in the store, and no longer tracked.
	restoredTo [rounds][]byte

	continued map[string]*keyPlan // the plans of keys with many changes, between two batches

	hasRecords bool // an earlier undo has left a record in a timeline
	planning   bool // plans read the timelines, so these may only grow

	claim   *spare.Claim
	counted int64 // the greatest size that the claim has heard of

	hash     [1]uint64       // memory for prefetch
	observed []rules.Change  // memory for note
	args     slab.Of[[]byte] // memory for onlyDeleted
}

func newDatabase(number int, logged *state.Keyspace, seed uint64) *database {
	keys := rules.Keys{Former: state.New(seed), Logged: logged, Seed: seed}
	return &database{number: number, Keys: keys, timelines: newTimelines(seed), continued: map[string]*keyPlan{}}
}

func (d *database) release() {
	d.Release()
	d.timelines.release()
}

// prefetch prefetches the places of a key that note reads. So note waits for them all at once.
func (d *database) prefetch(key []byte) {
	d.hash[0] = d.Former.Hash(key)
	for _, ks := range [...]*state.Keyspace{d.timelines.short, d.Former, d.Logged} {
		ks.PrefetchIndexes(d.hash[:])
	}
}

// tracks reports whether a key is tracked.
func (d *database) tracks(key []byte) bool { return d.timelines.has(key) || d.isFlushed(key) }

// isFlushed reports whether a key without a timeline waits for the undo of the flush.
func (d *database) isFlushed(key []byte) bool {
	if d.flush == nil || d.InPlace {
		return false
	}
	former := rules.Lookup(d.Former, key)
	return former.Exists && bytes.Compare(key, d.restoredTo[roundOf(former)]) >= 0
}

// flushOf returns the change that the flush is to a key. REQUIRES: d.isFlushed(key).
func (d *database) flushOf(key []byte) rules.Change {
	return d.flush.Deleting(key, rules.Lookup(d.Former, key))
}

// openTimeline gives a flushed key a timeline, unless it has one.
func (d *database) openTimeline(key []byte) error {
	if d.timelines.has(key) || !d.isFlushed(key) {
		return nil
	}
	return d.timelines.begin(key, d.flushOf(key))
}

// note replays a change of one key. With track, it begins to track the key.
func (d *database) note(c rules.Change, track bool) error {
	if err := d.expect(c.Key(), 2*history.FoldBytes(d.Logged, &c.Effect)); err != nil {
		return err
	}
	return cmp.Or(d.apply(c, track), d.account(c.Key()))
}

// size returns the memory of the keys and their timelines.
func (d *database) size() int64 {
	return d.Former.UsedBytes() + d.Logged.UsedBytes() + d.timelines.bytes()
}

// account reports the growth of the database to the undo's claim. Once plans are made, the pass
// can't be dropped any more, and only the latest changes of others are added.
func (d *database) account(key []byte) error {
	grown := d.size() - d.counted
	if grown <= 0 || d.planning {
		return nil
	}
	d.counted += grown
	return d.claim.Take(key, grown)
}

// expect is account for memory that is about to be allocated.
func (d *database) expect(key []byte, bytes int64) error {
	if d.planning {
		return nil
	}
	return d.claim.Expect(key, bytes)
}

// keepFormer copies a logged key to the former ones.
func (d *database) keepFormer(k rules.Key) error {
	if k.Exists && d.claim != nil {
		if err := d.expect(k.Entry.Key(), int64(d.Logged.Size(k.Entry))); err != nil {
			return err
		}
	}
	return k.CopyTo(d.Former)
}

// apply is note without the accounting.
func (d *database) apply(c rules.Change, track bool) (err error) {
	key := c.Key()
	hasTimeline := d.timelines.has(key)
	tracked := hasTimeline || d.isFlushed(key)
	if !tracked && !track {
		return rules.Fold(d.Logged, &c.Effect)
	}

	if !tracked {
		err = d.keepFormer(rules.Lookup(d.Logged, key))
	}
	if err == nil {
		d.observed, err = d.Observe(d.observed[:0], c)
	}
	if err != nil || len(d.observed) == 0 {
		return err
	}
	d.hasRecords = d.hasRecords || len(c.Record) > 0

	switch {
	case !tracked:
		d.tracked++
		return d.timelines.begin(key, d.observed...)
	case !hasTimeline:
		d.observed = slices.Insert(d.observed, 0, d.flushOf(key))
		return d.timelines.begin(key, d.observed...)
	}
	for i := 0; i < len(d.observed) && err == nil; i++ {
		err = d.timelines.add(&d.observed[i], !d.planning)
	}
	return err
}

// noteFlush replays the deletion of all keys. With track, it begins to track them.
func (d *database) noteFlush(c rules.Change, track bool) error {
	deleteKey := func(key []byte) error {
		c.Effect = *rules.Deletion(key)
		return d.note(c, track)
	}

	// Only one flush can stand for many keys. The keys of a transaction are decided together.
	atOnce := track && c.Role == rules.Matching && d.flush == nil && c.Transaction == 0 && !c.Swapped

	// If tracking begins key by key, each present key gets a deletion of its own. Otherwise only the
	// present keys with a timeline get one, and the smaller of the two sets is walked to find them.
	var err error
	if (track && !atOnce) || d.Logged.Len() < d.timelines.len() {
		err = eachKey(d.Logged, nil, func(key []byte) error {
			if (track && !atOnce) || d.timelines.has(key) {
				return deleteKey(key)
			}
			return nil
		})
	} else {
		err = d.timelines.eachKey(deleteKey)
	}

	// The other keys join the former ones. Only the smaller keyspace is copied.
	if atOnce && err == nil {
		d.flush, d.tracked = &c, d.tracked+int64(d.Logged.Len())
		if d.Logged.Len() > d.Former.Len() {
			d.Logged, d.Former = d.Former, d.Logged
		}
		d.Logged.AscendFrom(nil, func(entry state.Entry) bool {
			err = cmp.Or(d.keepFormer(rules.KeyOf(d.Logged, entry)), d.account(entry.Key()))
			return err == nil
		})
	}
	d.Logged.Release()
	d.Logged = state.New(d.Seed)
	return err
}

// replace replays the deletion of all keys, and then effects that create keys.
func (d *database) replace(effects []effect.Effect, c rules.Change, track bool) error {
	err := d.noteFlush(c, track)
	for i := 0; i < len(effects) && err == nil; i++ {
		c.Effect = effects[i]
		err = d.note(c, track)
	}
	return err
}

// formerKeys yields the keys in Former in key order, up to most at a time. REQUIRES: the
// replay has passed the last matching frame, so that no frame changes former.
func (d *database) formerKeys(most int) iter.Seq[[]state.Entry] {
	return func(yield func([]state.Entry) bool) {
		var entries []state.Entry
		more := true
		d.Former.AscendFrom(nil, func(entry state.Entry) bool {
			entries = append(entries, entry)
			if len(entries) == most {
				more, entries = yield(entries), entries[:0]
			}
			return more
		})
		if len(entries) > 0 {
			yield(entries)
		}
	}
}

// onlyDeleted reports whether all that has happened to a key in Former is one matching deletion.
// Such a key needs no trial.
func (d *database) onlyDeleted(key []byte) bool {
	rest := d.timelines.packed(key)
	if len(rest) == 0 {
		return true
	}
	var c rules.Change
	d.args.Reset()
	rest = c.Unpack(rest, key, &d.args)
	return len(rest) == 0 && c.Role == rules.Matching && c.Effect.Op == effect.Del && !c.Swapped
}

// hasChange reports whether is holds for a change in a key's timeline.
func (d *database) hasChange(key []byte, is func(*rules.Change) bool) bool {
	var c rules.Change
	for rest := d.timelines.packed(key); len(rest) > 0; {
		d.args.Reset()
		if rest = c.Unpack(rest, key, &d.args); is(&c) {
			return true
		}
	}
	return false
}

// markRestored ends the tracking of a key for which onlyDeleted is true. The keys of a round must
// come in order. The key stays in Former, so that formerKeys can go on.
func (d *database) markRestored(former rules.Key) error {
	key, to := former.Entry.Key(), &d.restoredTo[roundOf(former)]
	*to = successor(*to, key)
	if d.timelines.has(key) {
		return d.timelines.remove(key)
	}
	return nil
}

// forget ends the tracking of a key that is done. Once the deleted keys are restored, the keys must
// come in order.
func (d *database) forget(key []byte) error {
	if d.InPlace {
		d.timelines.removeFirst(key)
		return nil
	}

	// A former key without a timeline would count as a deleted key.
	if err := rules.Fold(d.Former, rules.Deletion(key)); err != nil {
		return err
	}
	return d.timelines.remove(key)
}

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
		from = successor(nil, keys[len(keys)-1])
	}
}

// successor returns the first possible key after a key. It reuses the memory of buf.
func successor(buf, key []byte) []byte { return append(append(buf[:0], key...), 0) }
