package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// write takes the matching changes of a pass back. They make the keys grow by about so many bytes.
// In a dry run it only fills in the result.
func (r *run) write(grow int64) error {
	if !r.req.DryRun && r.tracked() > 0 {
		defer r.Engine.Burst(log.OneShard(r.Engine.Shards()) - 1)()
	}
	caller := r.ticket.Author
	defer func() { r.ticket.Author, r.ticket.As = caller, log.NoCommand }()
	author := log.NewAuthor(r.req.authorNames(r.result.ID)).WithAddress(caller.Address())
	w := writer{run: r, adds: grow > 0, author: author, evictor: caller, counted: map[keyName]bool{}}
	r.ticket.Author, r.ticket.As = w.author, rules.UndoCommand

	// Transactions need the replays of all their shards. After them, each replay is freed when its
	// keys are written.
	if r.remote != nil && !r.req.DryRun {
		return w.writeRemote()
	}
	for b := range r.batches(!r.req.DryRun && r.Engine.RecordsCommands()) {
		if err := w.takeBackTransactions(b); err != nil {
			return err
		}
	}
	return r.writeRounds(&w)
}

// writer writes the groups of an undo.
type writer struct {
	*run
	adds            bool       // the undo makes the keys grow
	author, evictor log.Author // of the undo's frames, and of evictions that make room for them

	batch    engine.Batch
	counted  map[keyName]bool // keys that one group has changed, and a later one may change again
	number   [20]byte         // memory for a TTL as text
	hashes   []uint64         // of the keys for prefetch
	restored []state.Entry    // the deleted keys that the open group brings back

	// With forgetsLater, the keys that are done stay tracked, and collect in done.
	forgetsLater bool
	done         []keyRef
}

// groupKeys is the most keys that one group looks at, unless transactions tie more together.
const groupKeys = 256

// takeBackKeys takes back keys of one database of a shard that no transaction ties together.
func (w *writer) takeBackKeys(p *replay, plans []*keyPlan) error {
	judge := func(k *keyPlan) { k.Decide(w.req.OnConflict) }
	d := plans[0].d
	w.hashes = w.hashes[:0]
	for _, k := range plans {
		w.hashes = append(w.hashes, d.Former.Hash(k.key))
	}
	w.prefetch(d.timelines.short, d.Former, d.Logged)
	prepare := func() error { return w.update(plans, judge) }

	// Large values fill a group before it has all keys.
	for len(plans) > 0 {
		done := 0
		err := w.groupIn(p, prepare, func(now int64) error {
			w.prefetchLive(p, d)
			for ; done < len(plans) && (done == 0 || !w.batch.Full()); done++ {
				k := plans[done]
				if k.hasLongStream() {
					break
				}
				if err := w.updateLocked(k, now); err != nil {
					return err
				}
				judge(k)
				w.writeKey(k)
			}
			return nil
		})
		if err != nil {
			return err
		}

		// A long stream gets a group of its own, when the keys before it are done.
		if done == 0 {
			if err := w.rewriteStream(plans[0]); err == nil {
				done = 1
			} else if !errors.Is(err, errLeft) {
				return err
			}
		}
		if err := w.finish(plans[:done]); err != nil {
			return err
		}
		plans = plans[done:]
	}
	return nil
}

// takeBackTransactions checks and takes back a batch of transactions within one group.
func (w *writer) takeBackTransactions(b *batch) error {
	policy := w.req.OnConflict
	shards, replays := b.places()
	prepare := func() error {
		if err := w.update(b.plans, func(*keyPlan) {}); err != nil {
			return err
		}
		return b.Decide(policy)
	}
	err := w.group(shards, replays, prepare, func(now int64) error {
		for _, k := range b.plans {
			if err := w.updateLocked(k, now); err != nil {
				return err
			}
		}
		if err := b.Decide(policy); err != nil {
			return err
		}
		for _, k := range b.plans {
			w.writeKey(k)
		}
		return nil
	})
	if err != nil {
		return err
	}
	w.report.KeptTransactions += int64(b.Close(policy))
	return w.finish(b.plans)
}

// update brings plans up to date without a lock, and calls then with each.
func (w *writer) update(plans []*keyPlan, then func(*keyPlan)) error {
	now := w.now()
	for _, k := range plans {
		if err := k.update(now); err != nil {
			return err
		}
		then(k)
	}
	return nil
}

// updateLocked brings a plan up to date. REQUIRES: within group.
func (w *writer) updateLocked(k *keyPlan, now int64) error {
	if err := k.expire(now); err != nil {
		return err
	}
	if err := k.update(now); err != nil || w.req.DryRun {
		return err
	}

	// An effect that does not fold would end the process, so the replay is not taken on trust.
	logged, live := k.Found(), rules.Lookup(w.batch.Keyspace(k.p.shard, k.d.number), k.key)
	live.Exists = live.Exists && !rules.Passed(live.TTL(), now)
	if live.Type() != logged.Type() || live.Len() != logged.Len() {
		return errNotAsLogged(k.d, k.key)
	}
	return nil
}

func errNotAsLogged(d *database, key []byte) error {
	return fmt.Errorf("key %.100q of database %d is not what the log says", key, d.number)
}

// writeKey adds the final verdict of a key to the group, with its record.
func (w *writer) writeKey(k *keyPlan) {
	if w.req.DryRun {
		return
	}
	effects, pieces := k.Writes(w.Engine.RecordsCommands())
	if len(effects) > 0 && !k.Found().Exists {
		w.batch.Delete(k.d.number, k.key) // the store may still have it, with a TTL that has passed
	}
	for i := range effects {
		w.add(k.d, effects[i])
		if i < len(pieces) {
			w.batch.Attach(pieces[i])
		}
	}
}

// add adds an effect on a key of a database to the group.
func (w *writer) add(d *database, e effect.Effect) {
	e.DB = uint16(d.number)
	w.batch.Add(&e)
}

// finish reports the keys of a group that is written, and ends their tracking. A key with
// transactions that wait for a later batch is reported after that one.
func (w *writer) finish(plans []*keyPlan) error {
	for _, k := range plans {
		last := k.Waiting() == 0
		if k.ChangesKey() && (len(w.counted) == 0 || !w.counted[k.name()]) {
			w.report.addChanges(k)
			if !last {
				w.counted[k.name()] = true
			}
		}
		if last {
			w.report.addConflicts(k)
			w.noteEvicted(k)
		}

		if !last && len(k.Changes) >= groupKeys {
			k.Continue()
			k.d.continued[string(k.key)] = k
			continue
		}
		delete(k.d.continued, string(k.key))
		err := k.Release()
		if last && err == nil {
			w.countKeys(1)
			err = w.forget(k.keyRef)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// forget ends the tracking of a key that is done.
func (w *writer) forget(k keyRef) error {
	if w.forgetsLater {
		w.done = append(w.done, k)
		return nil
	}
	return k.d.forget(k.key)
}

// stepKeys implements destination.
func (w *writer) stepKeys() int { return groupKeys }

// errReplaced ends an undo whose store has become a replica and taken another log.
var errReplaced = errors.New("the log was replaced while the undo ran")

// group writes one group. It calls prepare, which may be nil, without a lock. It calls plan while
// the replays have all frames of their shards and no other can be added. Then it commits what plan
// has added to the batch. A dry run takes no lock, and plans from the frames that it has.
func (w *writer) group(shards log.ShardSet, replays []*replay, prepare func() error, plan func(now int64) error) error {
	if w.req.DryRun {
		if err := w.checkPlanning(); err != nil {
			return err
		}
		return plan(w.now())
	}
	if err := w.admit(replays); err != nil {
		return err
	}
	if prepare != nil {
		if err := prepare(); err != nil {
			return err
		}
		// Preparing may have taken long, and frames have arrived meanwhile.
		if err := w.catchUp(replays); err != nil {
			return err
		}
	}

	err := w.Engine.Write(shards, log.ByRestore, w.ticket, &w.batch, func() error {
		if err := w.catchUpLocked(replays); err != nil {
			return err
		}
		return plan(w.batch.Now)
	})
	if err != nil {
		return err
	}
	return w.settle()
}

// groupIn is group for keys of one replay that are done afterwards. So the replay skips the frames.
func (w *writer) groupIn(p *replay, prepare func() error, plan func(now int64) error) error {
	err := w.group(log.OneShard(p.shard), []*replay{p}, prepare, plan)
	p.own = w.batch.Len() > 0
	return err
}

// prefetch prefetches the places of the keys with w.hashes in some keyspaces. All have one seed.
func (w *writer) prefetch(keyspaces ...*state.Keyspace) {
	for _, ks := range keyspaces {
		if ks.Len() > 0 {
			ks.PrefetchIndexes(w.hashes)
			ks.PrefetchRecords(w.hashes)
		}
	}
}

// prefetchLive is prefetch for a database of the store. REQUIRES: within group.
func (w *writer) prefetchLive(p *replay, d *database) {
	if !w.req.DryRun {
		w.prefetch(w.batch.Keyspace(p.shard, d.number))
	}
}

// admit waits until the host allows a group. Then it replays most frames, so that few are left when
// the shards are locked.
func (w *writer) admit(replays []*replay) error {
	w.ticket.Author = w.evictor
	err := cmp.Or(w.room.Make(w.ctx), w.claim.Check(), w.Admit(w.ctx, w.adds, w.ticket))
	w.ticket.Author = w.author
	if err != nil {
		return err
	}
	return w.catchUp(replays)
}

// catchUp replays the frames that are in the files of the logs.
func (w *writer) catchUp(replays []*replay) error {
	for _, p := range replays {
		if err := p.catchUp(w.cancelled); err != nil {
			return err
		}
	}
	return w.cancelled()
}

func (w *writer) cancelled() error { return context.Cause(w.ctx) }

// catchUpLocked replays all frames. REQUIRES: the locks of the replays' shards.
func (w *writer) catchUpLocked(replays []*replay) error {
	if w.Engine.Dir() != w.dir {
		return errReplaced
	}
	for _, p := range replays {
		if err := w.dir.Log(p.shard).Flush(); err != nil {
			return errors.New(engine.Misconf(err))
		}
		if err := p.catchUp(w.cancelled); err != nil {
			return err
		}
		if err := p.permit(); err != nil {
			return err
		}
	}
	return nil
}

// settle writes the frames of the group that was just committed.
func (w *writer) settle() error {
	if _, err := w.Engine.Settle(w.ticket); err != nil {
		return errors.New(engine.Misconf(err))
	}
	return nil
}
