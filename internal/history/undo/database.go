package undo

import (
	"bytes"
	"errors"
	"iter"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// role is what a change is to the undo.
type role uint8

const (
	other    role = iota // it stays
	matching             // it is undone
	expiry               // it is undone if its TTL is
)

// database has what a replay knows about one database of a shard. A claimed key is in deleted or in
// claims, never in both.
type database struct {
	number int // a SWAPDB changes it
	seed   uint64

	// present has the followed keys as the log has them at the replay's cursor, except for those in
	// deleted.
	present *state.Keyspace
	// deleted has the former values of the keys whose first matching change has deleted them. Such a
	// key takes no more memory than it took in the store.
	deleted *state.Keyspace
	// recreated has the keys in deleted that other changes have created after the last matching
	// frame. They stay as they are, so their changes need no replay.
	recreated      keySet
	recreatedBytes int64 // their size in deleted
	claims         claimSet
}

func newDatabase(number int, present *state.Keyspace, seed uint64) *database {
	return &database{number: number, seed: seed, present: present, deleted: state.New(seed), claims: newClaimSet(seed)}
}

func (d *database) release() {
	d.present.Release()
	d.deleted.Release()
	d.recreated.release()
	d.claims.release()
}

// left returns the number of claimed keys.
func (d *database) left() int64 { return int64(d.deleted.Len() + d.claims.len()) }

// deletedKeys yields the keys in deleted in key order, up to groupKeys at a time. REQUIRES: the
// replay has passed the last matching frame, so that no frame changes deleted.
func (d *database) deletedKeys() iter.Seq[[]state.Entry] {
	return func(yield func([]state.Entry) bool) {
		var entries []state.Entry
		more := true
		d.deleted.AscendFrom(nil, func(entry state.Entry) bool {
			if entries = append(entries, entry); len(entries) == groupKeys {
				more, entries = yield(entries), entries[:0]
			}
			return more
		})
		if len(entries) > 0 {
			yield(entries)
		}
	}
}

// dropDeleted ends the claims on the keys in deleted.
func (d *database) dropDeleted() {
	d.deleted.Release()
	d.recreated.release()
	d.deleted, d.recreatedBytes = state.New(d.seed), 0
}

// isClaimed reports whether a matching change has touched a key.
func (d *database) isClaimed(key []byte) bool {
	return lookup(d.deleted, key).exists || d.claims.has(key)
}

// noteRecreated notes that another change has created a key, if the key is in deleted.
func (d *database) noteRecreated(key []byte) bool {
	entry, ok := d.deleted.Lookup(key)
	if ok && d.recreated.add(key) {
		d.recreatedBytes += int64(d.deleted.Size(entry))
	}
	return ok
}

// change replays an effect on one key.
func (d *database) change(e *effect.Effect, by role) error {
	key := e.Args[e.Op.KeyAt()]
	c, err := d.claimOf(key)
	if err == nil && by == expiry {
		c, by, err = d.expire(c, e)
	}
	if err != nil {
		return err
	}
	if c == nil && by == other {
		return fold(d.present, e)
	}

	before := lookup(d.present, key)
	switch {
	case e.Op == effect.Del && !before.exists:
		return nil
	case e.Op == effect.Del && c == nil:
		return move(before, d.deleted)
	case e.Op == effect.Set && before.exists && before.entry.Type() != state.TypeString:
		if err := d.change(deletion(key), by); err != nil {
			return err
		}
		return d.change(e, by)
	case c == nil:
		c = &claim{}
	}

	ttl := before.ttl()
	c.noteParts(e, by, before)
	if err := fold(d.present, e); err != nil {
		return err
	}
	c.noteKey(e, by, ttl, lookup(d.present, key))
	return d.claims.put(key, c)
}

// claimOf returns the claim on a key, or nil. A key in deleted moves into a claim.
func (d *database) claimOf(key []byte) (*claim, error) {
	former := lookup(d.deleted, key)
	if !former.exists {
		return d.claims.get(key), nil
	}
	c, del := &claim{}, deletion(key)
	c.noteParts(del, matching, former)
	c.noteKey(del, matching, former.ttl(), keyState{})
	return c, errors.Join(d.claims.put(key, c), fold(d.deleted, del))
}

// expire returns the role of an expiry, and the claim that is left. c may be nil.
func (d *database) expire(c *claim, e *effect.Effect) (*claim, role, error) {
	switch {
	case c == nil:
		return nil, other, nil
	case e.Op != effect.Del: // fields of a hash
		return c, expiry, nil
	case c.ttl.claimed && !c.ttl.touched:
		return c, matching, nil
	}
	return nil, other, d.claims.remove(e.Args[0])
}

// flush replays the deletion of all keys.
func (d *database) flush(by role) error {
	for keys := range d.claims.keys() {
		for _, key := range keys {
			if err := d.change(deletion(key), by); err != nil {
				return err
			}
		}
	}

	// The other keys join the deleted ones. Only the smaller keyspace is copied.
	var err error
	if by == matching {
		if d.present.Len() > d.deleted.Len() {
			d.present, d.deleted = d.deleted, d.present
		}
		d.present.AscendFrom(nil, func(entry state.Entry) bool {
			err = copyKey(keyState{d.present, entry, true}, d.deleted)
			return err == nil
		})
	}
	d.present.Release()
	d.present = state.New(d.seed)
	return err
}

// replace replays the deletion of all keys, and then effects that create keys.
func (d *database) replace(effects []effect.Effect, by role) error {
	err := d.flush(by)
	for i := 0; i < len(effects) && err == nil; i++ {
		err = d.change(&effects[i], by)
	}
	return err
}

func fold(ks *state.Keyspace, e *effect.Effect) error {
	_, err := ks.Fold(e)
	return err
}

// deletion returns the effect that deletes a key.
func deletion(key []byte) *effect.Effect { return &effect.Effect{Op: effect.Del, Args: [][]byte{key}} }

// copyKey creates a key in another keyspace.
func copyKey(k keyState, to *state.Keyspace) (err error) {
	k.ks.Rebuild(k.entry, func(e effect.Effect) {
		if err == nil {
			err = fold(to, &e)
		}
	})
	return err
}

// move moves a key to another keyspace.
func move(k keyState, to *state.Keyspace) error {
	if err := copyKey(k, to); err != nil {
		return err
	}
	return fold(k.ks, deletion(bytes.Clone(k.entry.Key())))
}

// cloneEffect returns a copy of e that shares no memory with it.
func cloneEffect(e *effect.Effect) effect.Effect {
	return effect.Effect{Op: e.Op, Args: longcopy.CloneArgs(e.Args)}
}
