package undo

import (
	"bytes"
	"errors"
	"maps"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// keyRef is a key that a replay tracks.
type keyRef struct {
	p   *replay
	d   *database
	key []byte
}

// keyPlan is the undo of one key. Most of the work is done before the key's shard is locked, and is
// only brought up to date under the lock.
type keyPlan struct {
	keyRef
	bundle uint64 // see record

	changes []change
	read    int // how many bytes of the timeline they are

	all      *trial // leaves out all matching changes; nil if earlier undos have left none
	verdicts [policies]*verdict
	now      int64

	// Transactions that stay, or that a later group decides, need a second trial that keeps them.
	rest  *trial
	final *verdict // what is written; nil if nothing is taken back
}

// update runs the changes that have arrived since the last call.
func (k *keyPlan) update(now int64) (err error) {
	first, known := k.read == 0, len(k.changes)
	k.changes, k.read = k.d.timelines.read(k.changes, k.key, k.read, &k.p.memory)
	if len(k.changes) == known {
		return nil
	}
	k.verdicts, k.now = [policies]*verdict{}, now

	// Only one undo runs at a time, so later changes bring no further records.
	if first {
		if start, _ := compose(k.changes); start < len(k.changes) {
			k.all, err = k.newTrial(k.d.mergedKeys(0), nil)
		}
	}
	if k.all == nil || err != nil {
		return err
	}
	return k.all.run(k.changes)
}

// newTrial begins a trial whose merged key is in the keyspace merged, and is the former key at
// first.
func (k *keyPlan) newTrial(merged *state.Keyspace, held map[int]partSet) (*trial, error) {
	t := k.p.memory.trials.one()
	t.key, t.merged, t.held, t.memory = k.key, merged, held, &k.p.memory
	if merged == k.d.former {
		return t, nil
	}

	// An earlier trial may have left its key there.
	former, err := lookup(k.d.former, k.key), t.fold(effect.Del)
	if err != nil || !former.exists {
		return t, err
	}
	return t, copyKey(former, merged)
}

// expire notes the expiry of a key that the store has yet to delete. REQUIRES: the replay has all
// frames up to the time now.
func (k *keyPlan) expire(now int64) error {
	if !passed(lookup(k.d.present, k.key).ttl(), now) {
		return nil
	}
	return k.d.note(change{timeMS: now, role: expiry, effect: *deletion(k.key)}, false)
}

// verdict returns what a policy makes of the key if all transactions can be taken back.
// REQUIRES: k.all is set.
func (k *keyPlan) verdict(policy Policy) *verdict {
	found := lookup(k.d.present, k.key)
	if k.verdicts[policy] == nil {
		k.verdicts[policy] = k.all.judge(policy, found, k.now)
	}
	k.verdicts[policy].found = found // folds on other keys may have moved the entry
	return k.verdicts[policy]
}

// judgeRest returns what a policy makes of the key if some matching changes stay in force.
func (k *keyPlan) judgeRest(policy Policy, held map[int]partSet) (_ *verdict, err error) {
	if k.rest == nil || !maps.EqualFunc(k.rest.held, held, partSet.equal) {
		if k.rest, err = k.newTrial(k.d.mergedKeys(1), held); err != nil {
			return nil, err
		}
	}
	if err := k.rest.run(k.changes); err != nil {
		return nil, err
	}
	return k.rest.judge(policy, lookup(k.d.present, k.key), k.now), nil
}

// release frees the merged keys. Those that have used up their former keys are freed with all
// others.
func (k *keyPlan) release() (err error) {
	for _, t := range []*trial{k.all, k.rest} {
		if t != nil && t.merged != k.d.former {
			err = errors.Join(err, t.fold(effect.Del))
		}
	}
	return err
}

// nextPlans returns plans for the first keys of a database that have a timeline. It ends the life
// of all earlier plans.
func (p *replay) nextPlans(d *database) (plans []*keyPlan) {
	m := &p.memory
	m.reset()
	plans = make([]*keyPlan, 0, min(d.timelines.len(), groupKeys))
	d.timelines.ascend(func(key []byte) bool {
		// Most keys have the matching change, and one of somebody else.
		k := m.plans.one()
		k.keyRef, k.changes = keyRef{p, d, m.bytes.clone(key)}, m.changes.room(2)
		plans = append(plans, k)
		return len(plans) < groupKeys
	})
	return plans
}

// keyName identifies a tracked key in a map. The number of its database may change.
type keyName struct {
	d   *database
	key string
}

func (k keyRef) name() keyName { return keyName{k.d, string(k.key)} }

// survey reads the timelines that have transactions or the records of earlier undos. It gives each
// transaction its keys. It returns the time from which timelines would have all changes that those
// undos took back, or 0 if they have them.
func (r *run) survey() (lacksMS int64) {
	var changes []change
	for _, p := range r.replays {
		for _, d := range p.databases {
			if len(r.transactions) == 0 && !d.hasRecords {
				continue
			}
			_ = d.timelines.eachKey(func(key []byte) error { // nothing fails here
				changes, _ = d.timelines.read(changes[:0], key, 0, &r.memory)
				_, ms := compose(changes)
				lacksMS = earlier(lacksMS, ms)
				r.addToTransactions(keyRef{p, d, key}, changes)
				return nil
			})
		}
	}
	return lacksMS
}

// addToTransactions adds a key to the transactions that have changed it.
func (r *run) addToTransactions(k keyRef, changes []change) {
	for i := range changes {
		tx := r.transactionOf(&changes[i])
		if tx == nil {
			continue
		}
		if n := len(tx.keys); n == 0 || tx.keys[n-1].d != k.d || !bytes.Equal(tx.keys[n-1].key, k.key) {
			tx.keys = append(tx.keys, k)
		}
	}
}
