package undo

import (
	"errors"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// restoreDeleted brings back those former keys that a matching change has deleted, and that nobody
// has touched since. They need neither a trial nor a record. The others have a timeline afterwards.
func (w *writer) restoreDeleted(p *replay, d *database, entries []state.Entry) error {
	done := 0
	for i, entry := range entries {
		former := rules.KeyOf(d.Former, entry)
		if w.req.DryRun || !isLarge(former) {
			continue
		}

		// The keys are written in their order, so the small ones before a large key come first.
		if err := w.restoreSmall(p, d, entries[done:i]); err != nil {
			return err
		}
		switch err := w.restoreLarge(p, d, former); {
		case err == nil:
			done = i + 1
		case errors.Is(err, errLeft):
			done = i
		default:
			return err
		}
	}
	return w.restoreSmall(p, d, entries[done:])
}

// restoreSmall brings back deleted keys in small groups.
func (w *writer) restoreSmall(p *replay, d *database, entries []state.Entry) error {
	// Keys that need a trial are no reason to lock the shard.
	for slices.ContainsFunc(entries, func(e state.Entry) bool { return d.onlyDeleted(e.Key()) }) {
		done := 0
		w.restored = w.restored[:0]
		err := w.groupIn(p, nil, func(now int64) error {
			w.hashes = w.hashes[:0]
			for _, entry := range entries {
				w.hashes = append(w.hashes, d.Former.Hash(entry.Key()))
			}
			w.prefetch(d.timelines.short)
			w.prefetchLive(p, d)

			for ; done < len(entries) && !w.batch.Full(); done++ {
				written, err := w.restoreKey(p, d, entries[done], w.hashes[done], now)
				if err != nil {
					return err
				}
				if written {
					w.restored = append(w.restored, entries[done])
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		for _, entry := range w.restored {
			w.report.addRestored(d.number, rules.KeyOf(d.Former, entry))
		}
		entries = entries[done:]
	}
	return nil
}

var pxat = []byte("PXAT")

// restoreKey adds a deleted key to the group, unless the key has expired or needs a trial. entry is
// the former key, and hash is the hash of its name.
func (w *writer) restoreKey(p *replay, d *database, entry state.Entry, hash uint64, now int64) (written bool, _ error) {
	former, key := rules.KeyOf(d.Former, entry), entry.Key()
	if !d.onlyDeleted(key) {
		return false, nil
	}
	if hasExpiredFields(former, now) {
		return false, d.openTimeline(key)
	}
	w.countKeys(1)
	w.report.selected.add(key) // also if it has expired since
	if err := d.markRestored(former); err != nil || rules.Passed(former.TTL(), now) {
		return false, err
	}
	if w.req.DryRun {
		return true, nil
	}
	if _, exists := w.batch.Keyspace(p.shard, d.number).LookupHash(hash, key); exists {
		return false, errNotAsLogged(d, key)
	}

	if former.Type() != state.TypeString {
		d.Former.Rebuild(former.Entry, func(e effect.Effect) { w.add(d, e) })
		return true, nil
	}

	// A string is written without the allocations of Rebuild.
	args := [4][]byte{key, former.Entry.Value(), pxat, strconv.AppendInt(w.number[:0], former.TTL(), 10)}
	e := effect.Effect{Op: effect.Set, Args: args[:]}
	if former.TTL() == state.NoDeadline {
		e.Args = args[:2]
	}
	w.add(d, e)
	return true, nil
}

// hasExpiredFields reports whether the TTL of a field of a hash has passed.
func hasExpiredFields(k rules.Key, now int64) bool {
	ms, has := k.Entry.FieldDeadline()
	return has && ms <= now
}

// isLarge reports whether writing a key under the shard's lock would keep other clients waiting.
func isLarge(k rules.Key) bool {
	if k.Type() == state.TypeString {
		return k.Len() >= threshold.LargeBytes
	}
	return k.Len() >= threshold.LargeElements || k.Keyspace.Size(k.Entry) >= threshold.LargeBytes
}

// errLeft says that a key has not been written, and that a small group has to decide about it.
var errLeft = errors.New("the key is left to a small group")

// restoreLarge builds a deleted key while other clients continue, and locks the shard only to
// commit. It returns errLeft if the key has been touched, has expired, or belongs to another
// database by then.
func (w *writer) restoreLarge(p *replay, d *database, former rules.Key) error {
	key, db := former.Entry.Key(), d.number
	replays := []*replay{p}
	wanted := func() error {
		now := w.Engine.Now()
		if !d.onlyDeleted(key) || d.number != db || rules.Passed(former.TTL(), now) || hasExpiredFields(former, now) {
			return errLeft
		}
		return nil
	}
	if err := wanted(); err != nil {
		return err
	}

	g := w.Engine.NewLargeGroup(log.ByRestore, w.ticket)
	w.room.Open(w.ctx, g)
	g.Admit = func() error { return w.admit(replays) }
	g.Verify = func() error {
		if err := w.catchUpLocked(replays); err != nil {
			return err
		}
		return wanted()
	}
	d.Former.Rebuild(former.Entry, func(e effect.Effect) {
		e.DB = uint16(db)
		g.Add(&e)
	})
	if err := g.Commit(); err != nil {
		return err
	}
	w.report.addRestored(db, former)
	w.countKeys(1)
	return errors.Join(d.markRestored(former), w.settle())
}
