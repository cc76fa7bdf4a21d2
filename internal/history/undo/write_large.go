package undo

import (
	"errors"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// A key is large from this many elements or bytes on. Folding that much takes a few milliseconds.
const (
	largeElements = 10_000
	largeBytes    = 2 << 20
)

// isLarge reports whether writing a key under the shard's lock would keep other clients waiting.
func (k keyState) isLarge() bool {
	if k.typ() == state.TypeString {
		return k.length() >= largeBytes
	}
	return k.length() >= largeElements || k.ks.Size(k.entry) >= largeBytes
}

// largeKeys brings back the large ones of some deleted keys, each as a large group of the engine.
// It returns the keys that are left to small groups, in the memory of entries.
func (w *writer) largeKeys(d *database, entries []state.Entry) ([]state.Entry, error) {
	left := entries[:0]
	for _, entry := range entries {
		err := errLeft
		if former := (keyState{d.deleted, entry, true}); !w.req.DryRun && former.isLarge() {
			err = w.largeKey(d, former)
		}
		if errors.Is(err, errLeft) {
			left = append(left, entry)
		} else if err != nil {
			return nil, err
		}
	}
	return left, nil
}

// errLeft says that a key has not been written, and that deletedKey has to decide about it.
var errLeft = errors.New("the key is left to a small group")

// largeKey builds a deleted key while other clients continue, and locks the shard only to commit.
// It returns errLeft if the key is a conflict, has expired, or belongs to another database by then.
func (w *writer) largeKey(d *database, former keyState) error {
	key, db := former.entry.Key(), d.number
	wanted := func() error {
		if d.recreated.has(key) || d.number != db || passed(former.ttl(), w.Engine.Now()) {
			return errLeft
		}
		return nil
	}
	if err := wanted(); err != nil {
		return err
	}

	g := w.Engine.NewLargeGroup(log.ByRestore, w.ticket)
	g.Admit = w.admit
	g.Verify = func() error {
		if err := w.catchUpLocked(d); err != nil {
			return err
		}
		return wanted()
	}
	d.deleted.Rebuild(former.entry, func(e effect.Effect) {
		e.DB = uint16(db)
		g.Add(&e)
	})
	if err := g.Commit(); err != nil {
		return err
	}

	// The replay takes the group's frames for those of another client. That does no harm, because the
	// key is done.
	w.looked, w.changed = 1, 1
	w.result.FirstKeys.addKey(db, key, keyState{}, former)
	return w.settle()
}
