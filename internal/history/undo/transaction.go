package undo

import (
	"slices"

	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log"
)

// transaction is a matching command, MULTI or script that is undone whole or not at all.
type transaction struct {
	number int       // its index in run.transactions, plus 1
	order  [3]uint64 // sorts transactions as each of their keys has them; see share
	keys   []keyRef
}

// batch is the transactions and their keys that one group takes back.
type batch struct {
	rules.Batch
	plans  []*keyPlan // those of Batch
	byName map[keyName]*keyPlan
}

// bundleKeys is the number of keys from which a bundle is divided among several groups.
const bundleKeys = 2048

// batches yields the transactions in batches, in the order in which they must be taken back. With
// divide, a large bundle takes several batches. Each then learns from the records in the log what
// the ones before it have done.
func (r *run) batches(divide bool) func(yield func(*batch) bool) {
	return func(yield func(*batch) bool) {
		b := r.newBatch()
		flush := func() bool {
			full := b
			b = r.newBatch()
			return len(full.Numbers) == 0 || yield(full)
		}
		for i, bundle := range bundlesOf(r.transactions) {
			for _, tx := range bundle {
				if divide && len(b.plans) >= bundleKeys && !flush() {
					return
				}
				b.add(tx, uint64(i)+1)
			}
			if len(b.plans) >= groupKeys && !flush() {
				return
			}
		}
		flush()
	}
}

// newBatch returns an empty batch.
func (r *run) newBatch() *batch {
	if r.decisions == nil {
		r.decisions = make([]rules.Transaction, len(r.transactions)+1)
	}
	return &batch{All: r.decisions, byName: map[keyName]*keyPlan{}}
}

// bundlesOf sorts transactions into bundles, so that those with a common key are in the same one.
// The newest transaction of a bundle is first.
func bundlesOf(transactions []*transaction) (bundles [][]*transaction) {
	// Each transaction points towards the one that stands for its bundle (union-find).
	parent := make([]int, len(transactions))
	root := func(i int) int {
		for parent[i] != i {
			parent[i], i = parent[parent[i]], parent[i]
		}
		return i
	}
	first := map[keyName]int{}
	for i, tx := range transactions {
		parent[i] = i
		for _, k := range tx.keys {
			if j, known := first[k.name()]; known {
				parent[root(i)] = root(j)
			} else {
				first[k.name()] = i
			}
		}
	}

	numbers := map[int]int{}
	for i, tx := range transactions {
		n, known := numbers[root(i)]
		if !known {
			n, numbers[root(i)], bundles = len(bundles), len(bundles), append(bundles, nil)
		}
		bundles[n] = append(bundles[n], tx)
	}
	for _, bundle := range bundles {
		slices.SortFunc(bundle, func(a, b *transaction) int { return slices.Compare(b.order[:], a.order[:]) })
	}
	return bundles
}

// add adds a transaction, unless earlier undos have left nothing of it.
func (b *batch) add(tx *transaction, bundle uint64) {
	if len(tx.keys) == 0 {
		return
	}
	b.Numbers = append(b.Numbers, tx.number)
	for _, k := range tx.keys {
		if name := k.name(); b.byName[name] == nil {
			plan := k.d.continued[name.key]
			if plan == nil {
				plan = k.newPlan()
			}
			plan.Bundle, b.byName[name] = bundle, plan
			b.plans, b.Plans = append(b.plans, plan), append(b.Plans, &plan.Plan)
		}
	}
}

// places returns the shards and the replays of the batch's keys.
func (b *batch) places() (shards log.ShardSet, replays []*replay) {
	for _, k := range b.plans {
		shards.Add(k.p.shard)
		if !slices.Contains(replays, k.p) {
			replays = append(replays, k.p)
		}
	}
	return shards, replays
}
