package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// write takes the claimed keys back, one shard after the other. In a dry run it only fills in the
// result.
func (r *run) write() error {
	grow, keys, err := r.measure()
	if err != nil {
		return err
	}
	if !r.req.DryRun && keys > 0 {
		// Without the names of their author, the frames could not be found by the ID.
		if err := cmp.Or(r.Fits(grow), r.spare(grow), r.dir.AllowAuthors()); err != nil {
			return err
		}
		defer r.Engine.Burst(log.OneShard(r.Engine.Shards()) - 1)()
	}
	author := r.ticket.Author
	defer func() { r.ticket.Author = author }()

	r.begin("writing", keys)
	for _, p := range r.replays {
		w := writer{replay: p, adds: grow > 0, author: r.req.author(r.result.ID), evictor: author}
		r.ticket.Author = w.author
		if err := w.writeShard(); err != nil {
			return err
		}
	}
	return nil
}

// measure returns by about how many bytes the undo makes the keys grow, and the number of claimed
// keys.
func (r *run) measure() (grow, keys int64, err error) {
	now := r.Engine.Now()
	for _, p := range r.replays {
		for _, d := range p.databases {
			if err := cmp.Or(history.Expire(d.deleted, now), r.permit(d)); err != nil {
				return 0, 0, err
			}
			keys += d.left()
			grow += d.growth(now)
		}
	}
	return grow, keys, nil
}

// growth returns by about how many bytes the undo makes the keys of a database grow.
func (d *database) growth(now int64) int64 {
	grow := max(d.deleted.UsedBytes()-d.recreatedBytes, 0)
	for keys := range d.claims.keys() {
		for _, key := range keys {
			k := lookup(d.present, key)
			o := d.claims.get(key).decide(k, now)
			if grow += int64(o.growth()); o.fresh && !k.exists {
				grow += int64(len(key)) + partOverhead
			}
		}
	}
	return grow
}

// permit returns an error if claimed keys are in a database that the caller may not use.
func (r *run) permit(d *database) error {
	if r.req.MayUse != nil && d.left() > 0 && !r.req.MayUse(d.number) {
		return fmt.Errorf("NOPERM a SWAPDB has moved the keys to database %d, which this user may not use", d.number)
	}
	return nil
}

// writer writes the groups of one shard.
type writer struct {
	*replay
	adds            bool
	author, evictor log.Author // of the undo's frames, and of evictions that make room for them

	batch   engine.Batch
	looked  int      // keys that the open group has looked at
	changed int64    // keys that it changes
	number  [20]byte // memory for a TTL as text
	hashes  []uint64 // memory for prefetch
}

var pxat = []byte("PXAT")

// groupKeys is the most keys that one group looks at.
const groupKeys = 256

// full reports whether the open group takes no further key.
func (w *writer) full() bool { return w.looked >= groupKeys || w.batch.Full() }

// writeShard takes back the claimed keys of all databases, and frees the replay.
func (w *writer) writeShard() error {
	defer w.release()
	for _, d := range slices.Collect(maps.Values(w.databases)) {
		if err := w.takeBack(d); err != nil {
			return err
		}
	}
	return nil
}

// takeBack takes back the claimed keys of a database, and frees the former values of its deleted
// keys.
func (w *writer) takeBack(d *database) error {
	for entries := range d.deletedKeys() {
		entries, err := w.largeKeys(d, entries)
		if err != nil {
			return err
		}
		for len(entries) > 0 {
			err := w.group(d, func() error {
				w.prefetch(d, entries)
				for ; len(entries) > 0 && !w.full(); entries = entries[1:] {
					w.deletedKey(d, keyState{d.deleted, entries[0], true})
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
	}
	d.dropDeleted()

	for keys := range d.claims.keys() {
		for len(keys) > 0 {
			err := w.group(d, func() (err error) {
				for ; len(keys) > 0 && !w.full() && err == nil; keys = keys[1:] {
					err = w.claimedKey(d, keys[0])
				}
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// errReplaced ends an undo whose store has become a replica and taken another log.
var errReplaced = errors.New("the log was replaced while the undo ran")

// group calls plan while the replay has all frames of the shard and no other can be added. Then it
// commits what plan has added to the batch.
func (w *writer) group(d *database, plan func() error) error {
	if err := w.admit(); err != nil {
		return err
	}
	w.looked, w.changed = 0, 0
	err := w.Engine.Write(log.OneShard(w.shard), log.ByRestore, w.ticket, &w.batch, func() error {
		if err := w.catchUpLocked(d); err != nil {
			return err
		}
		return plan()
	})
	if err != nil {
		return err
	}
	w.own = w.batch.Len()
	return w.settle()
}

// admit waits until the host allows a group. Then it replays most frames, so that few are left when
// the shard is locked.
func (w *writer) admit() error {
	if !w.req.DryRun {
		w.ticket.Author = w.evictor
		err := w.Admit(w.ctx, w.adds, w.ticket)
		if w.ticket.Author = w.author; err != nil {
			return err
		}
	}
	return cmp.Or(w.catchUp(w.cancelled), w.cancelled())
}

func (w *writer) cancelled() error { return context.Cause(w.ctx) }

// catchUpLocked replays all frames of the shard. REQUIRES: the shard's lock.
func (w *writer) catchUpLocked(d *database) error {
	if w.Engine.Dir() != w.dir {
		return errReplaced
	}
	if err := w.dir.Log(w.shard).Flush(); err != nil {
		return errors.New(engine.Misconf(err))
	}
	return cmp.Or(w.catchUp(w.cancelled), w.permit(d))
}

// settle counts the keys of the group that was just committed, and writes its frames.
func (w *writer) settle() error {
	w.result.Keys += w.changed
	w.advance(int64(w.looked))
	if _, err := w.Engine.Settle(w.ticket); err != nil {
		return errors.New(engine.Misconf(err))
	}
	return nil
}

// live returns a key of the store. A key whose TTL has passed does not exist.
func (w *writer) live(d *database, key []byte) keyState {
	k := lookup(w.batch.Keyspace(w.shard, d.number), key)
	k.exists = k.exists && !passed(k.ttl(), w.batch.Now)
	return k
}

// prefetch prefetches the places of some keys in the store.
func (w *writer) prefetch(d *database, entries []state.Entry) {
	ks := w.batch.Keyspace(w.shard, d.number)
	w.hashes = w.hashes[:0]
	for _, entry := range entries {
		w.hashes = append(w.hashes, ks.Hash(entry.Key()))
	}
	ks.PrefetchIndexes(w.hashes)
	ks.PrefetchRecords(w.hashes)
}

// deletedKey brings back a key that a matching change has deleted.
func (w *writer) deletedKey(d *database, former keyState) {
	w.looked++
	key := former.entry.Key()
	if passed(former.ttl(), w.batch.Now) {
		return
	}

	if _, exists := w.batch.Lookup(d.number, key); exists || d.recreated.has(key) {
		if k := w.live(d, key); !sameKey(k, former) {
			w.result.Conflicts++
			w.result.FirstConflicts.addKey(d.number, key, k, former)
		}
		return
	}

	w.changed++
	w.result.FirstKeys.addKey(d.number, key, keyState{}, former)
	switch {
	case w.req.DryRun:
	case former.typ() == state.TypeString: // without the allocations of Rebuild
		args := [4][]byte{key, former.entry.Value(), pxat, strconv.AppendInt(w.number[:0], former.ttl(), 10)}
		e := effect.Effect{Op: effect.Set, DB: uint16(d.number), Args: args[:]}
		if former.ttl() == state.NoDeadline {
			e.Args = args[:2]
		}
		w.batch.Add(&e)
	default:
		d.deleted.Rebuild(former.entry, func(e effect.Effect) {
			e.DB = uint16(d.number)
			w.batch.Add(&e)
		})
	}
}

// sameKey reports whether two keys have the same value and TTL. REQUIRES: b exists.
func sameKey(a, b keyState) bool {
	return a.typ() == b.typ() && a.ttl() == b.ttl() && a.length() == b.length() && a.entry.Digest() == b.entry.Digest()
}

// claimedKey takes back the claimed parts of a key.
func (w *writer) claimedKey(d *database, key []byte) error {
	w.looked++
	if passed(lookup(d.present, key).ttl(), w.batch.Now) { // the store has yet to delete it
		if err := d.change(deletion(key), expiry); err != nil {
			return err
		}
	}
	c := d.claims.get(key)
	if c == nil {
		return nil
	}
	if err := d.claims.remove(key); err != nil {
		return err
	}

	// An effect that does not fold would end the process, so the replay is not taken on trust.
	k := lookup(d.present, key)
	if live := w.live(d, key); live.typ() != k.typ() || live.length() != k.length() {
		return fmt.Errorf("key %.100q of database %d is not what the log says", key, d.number)
	}

	o := c.decide(k, w.batch.Now)
	w.result.add(d.number, key, k, c, &o)
	if !o.changes(k) {
		return nil
	}
	if w.changed++; !w.req.DryRun {
		o.write(&w.batch, d.number, key, k)
	}
	return nil
}
