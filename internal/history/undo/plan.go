package undo

import (
	"bytes"
	"cmp"
	"context"
	"iter"

	"github.com/kevydb/kevy/internal/history/undo/rules"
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
	rules.Plan
	read         int  // how many bytes of the timeline the plan has
	triedRewrite bool // rewriteStream has been called
}

// newPlan returns a plan for the key that has read nothing yet.
func (k keyRef) newPlan() *keyPlan {
	// Most keys have the matching change, and one of somebody else.
	plan, m := k.p.plans.One(), &k.p.memory
	plan.keyRef = k
	plan.Plan = rules.Plan{Key: k.key, Keys: &k.d.Keys, Memory: m, Changes: m.Changes.Room(2), ByField: k.p.req.ByField}
	plan.Only = k.p.onlyPaths
	return plan
}

// update runs the changes that have arrived since the last call.
func (k *keyPlan) update(now int64) error {
	k.Changes, k.read = k.d.timelines.read(k.Changes, k.key, k.read, k.Memory)
	return k.Update(now)
}

// expire notes the expiry of a key that the store has yet to delete. REQUIRES: the replay has all
// frames up to the time now.
func (k *keyPlan) expire(now int64) error {
	if !rules.Passed(k.Found().TTL(), now) {
		return nil
	}
	return k.d.note(rules.Change{TimeMS: now, Role: rules.Expiry, Effect: *rules.Deletion(k.key)}, false)
}

// checkPlanning has the garbage of plans collected before it takes the reserve, as admit does for
// those that are written. It returns an error if the undo is to end.
func (r *run) checkPlanning() error { return cmp.Or(context.Cause(r.ctx), r.claim.Check()) }

// stepBytes returns the size of former keys and changes from which a step takes no further key. Its
// plans keep copies of their values.
func (r *run) stepBytes() int64 {
	switch {
	case r.remote != nil: // each step costs round trips
		return 8 << 20
	case r.passes != nil:
		return 256 << 10
	}
	return 2 << 20
}

// plansOf yields plans for the keys of a database that have a timeline and are due, in key order
// and up to most at a time. Each step ends the life of all earlier plans.
func (p *replay) plansOf(d *database, most int, due func(key []byte) bool) iter.Seq[[]*keyPlan] {
	return func(yield func([]*keyPlan) bool) {
		var plans []*keyPlan
		for from := []byte(nil); ; plans = plans[:0] {
			p.memory.Reset()
			p.plans.Reset()
			size := int64(0)
			d.timelines.ascend(from, func(key []byte) bool {
				if due(key) {
					plans = append(plans, keyRef{p, d, p.memory.Bytes.Clone(key)}.newPlan())
					size += d.formerAndChanges(key)
				}
				return size < p.stepBytes() && len(plans) < most
			})
			if len(plans) == 0 || !yield(plans) {
				return
			}
			from = successor(from, plans[len(plans)-1].key)
		}
	}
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
func (r *run) survey() (lacksMS int64, err error) {
	if r.req.OnlyFields != nil { // it knows neither transactions nor records
		return 0, nil
	}
	if r.passes != nil && r.passes.stage == writingLate { // the transactions are done
		r.transactions = nil
		return 0, nil
	}
	var changes []rules.Change
	for _, p := range r.replays {
		for _, d := range p.inOrder() {
			if len(r.transactions) == 0 && !d.hasRecords {
				continue
			}
			err := d.timelines.eachKey(func(key []byte) error {
				if err := r.claim.Expect(key, d.timelines.planBytes(key)); err != nil {
					return err
				}
				r.memory.Reset()
				changes, _ = d.timelines.read(changes[:0], key, 0, &r.memory)
				_, ms := rules.Compose(changes, r.req.ByField)
				lacksMS = rules.Earlier(lacksMS, ms)
				return r.addToTransactions(keyRef{p, d, key}, changes)
			})
			if err != nil {
				return 0, err
			}
		}
	}
	return lacksMS, nil
}

// About the memory of a key in a transaction, and that of a plan without its changes and values.
const (
	keyRefBytes = 80
	planBytes   = 1 << 10
)

// addToTransactions adds a key to the transactions that have changed it.
func (r *run) addToTransactions(k keyRef, changes []rules.Change) error {
	var added int64
	for i := range changes {
		c := &changes[i]
		if c.Transaction == 0 || !c.IsOpen() {
			continue
		}
		tx := r.transactions[c.Transaction-1]
		if n := len(tx.keys); n == 0 || tx.keys[n-1].d != k.d || !bytes.Equal(tx.keys[n-1].key, k.key) {
			tx.keys = append(tx.keys, k)
			added++
		}
	}
	if added == 0 {
		return nil
	}

	// The plans of transactions stay until the last one is written.
	r.tiedBytes, r.tiedKey = r.tiedBytes+planBytes+k.d.formerAndChanges(k.key), k.key
	return r.claim.Take(k.key, added*keyRefBytes)
}
