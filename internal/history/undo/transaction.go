package undo

import (
	"slices"

	"github.com/kevydb/kevy/log"
)

// transaction is a matching command, MULTI or script that is undone whole or not at all.
type transaction struct {
	number int       // its index in run.transactions, plus 1
	order  [3]uint64 // sorts transactions as each of their keys has them; see share
	keys   []keyRef

	waiting bool                 // no group has begun to decide about it
	stays   [policies]*hindrance // nil: the policy takes it back
}

// hindrance is why a transaction stays.
type hindrance struct {
	key []byte // where it can't be taken back
	why string // what has happened to that key
}

// transactionOf returns the transaction of a change that is still to be undone, or nil.
func (r *run) transactionOf(c *change) *transaction {
	if c.transaction == 0 || !c.isOpen() {
		return nil
	}
	return r.transactions[c.transaction-1]
}

// batch is the transactions and their keys that one group takes back.
type batch struct {
	*run
	transactions []*transaction // newest first within each bundle
	plans        []*keyPlan
	byName       map[keyName]*keyPlan

	// barriers has for each part the last change of a staying transaction. Earlier matching changes
	// of the part count as overtaken by somebody else.
	barriers [policies]map[*trace]int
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
			return len(full.transactions) == 0 || yield(full)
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

func (r *run) newBatch() *batch { return &batch{run: r, byName: map[keyName]*keyPlan{}} }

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
	tx.waiting, b.transactions = false, append(b.transactions, tx)
	for _, k := range tx.keys {
		if name := k.name(); b.byName[name] == nil {
			b.byName[name] = &keyPlan{keyRef: k, bundle: bundle}
			b.plans = append(b.plans, b.byName[name])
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

// decide decides about the transactions, and sets the final verdict of each key.
// REQUIRES: the plans are up to date.
func (b *batch) decide(policy Policy) error {
	// Repeating a staying transaction may fail, as with an overflow. Then further ones have to stay.
	late := map[*transaction]*hindrance{}
	for {
		b.findStaying(policy, late)
		known := len(late)
		for _, k := range b.plans {
			if err := b.conclude(k, policy, late); err != nil {
				return err
			}
		}
		if len(late) == known {
			return nil
		}
	}
}

// claimRef is the claim of one change on one part.
type claimRef struct {
	k     *keyPlan
	tr    *trace
	index int
}

// claims yields the claims on a key.
func (k *keyPlan) claims(yield func(claimRef) bool) {
	if k.all == nil {
		return
	}
	for _, tr := range k.all.traces {
		for _, index := range tr.claims {
			if !yield(claimRef{k, tr, index}) {
				return
			}
		}
	}
}

// findStaying finds the transactions that stay under a policy, newest first. late has some that are
// known to.
func (b *batch) findStaying(policy Policy, late map[*transaction]*hindrance) {
	barriers := map[*trace]int{}
	b.barriers[policy] = barriers
	for _, tx := range b.transactions {
		tx.stays[policy] = late[tx]
	}

	// A merge can repeat an increment or a push on top of whatever is taken back before it.
	raise := func(c claimRef) {
		if !c.k.verdict(policy).merges || c.k.changes[c.index].replaces() {
			barriers[c.tr] = max(barriers[c.tr], c.index)
		}
	}
	claims := map[*transaction][]claimRef{}
	for _, k := range b.plans {
		for c := range k.claims {
			switch tx := b.transactionOf(&k.changes[c.index]); {
			case tx == nil || tx.waiting:
				// It is not this batch's to decide.
			case tx.stays[policy] != nil:
				raise(c)
			default:
				claims[tx] = append(claims[tx], c)
			}
		}
	}

	for _, tx := range b.transactions {
		for _, c := range claims[tx] {
			if tx.stays[policy] == nil && policy != Overwrite {
				tx.stays[policy] = hindranceAt(c, c.k.verdict(policy), barriers)
			}
		}
		if tx.stays[policy] != nil {
			for _, c := range claims[tx] {
				raise(c)
			}
		}
	}
}

// hindranceAt returns why a claim can't be taken back under a verdict, or nil.
func hindranceAt(c claimRef, v *verdict, barriers map[*trace]int) *hindrance {
	switch {
	case v.standings[c.tr.number] == inTheWay:
		return &hindrance{c.k.key, "somebody else has changed since"}
	case v.blocks(c.tr, c.index):
		return &hindrance{c.k.key, "somebody else has overwritten"}
	case c.index < barriers[c.tr]:
		return &hindrance{c.k.key, "a later transaction that stays has changed too"}
	}
	return nil
}

// holdOn returns the hindrance that keeps a claim in force under a policy, or nil.
func (b *batch) holdOn(c claimRef, policy Policy) *hindrance {
	if tx := b.transactionOf(&c.k.changes[c.index]); tx != nil {
		return tx.stays[policy]
	}

	// With a merge, a single command that a staying transaction has replaced is simply overwritten.
	if c.index < b.barriers[policy][c.tr] && !c.k.verdict(policy).merges {
		return &hindrance{why: "a later transaction that stays has changed it too"}
	}
	return nil
}

// lastWaiting returns the index of the key's last change whose transaction a later batch decides,
// or -1.
func (b *batch) lastWaiting(k *keyPlan) int {
	for i := range slices.Backward(k.changes) {
		if tx := b.transactionOf(&k.changes[i]); tx != nil && tx.waiting {
			return i
		}
	}
	return -1
}

// conclude sets the final verdict of a key. It adds the transactions to late that turn out not to
// fit the changes that stay.
func (b *batch) conclude(k *keyPlan, policy Policy, late map[*transaction]*hindrance) (err error) {
	k.final = nil
	if k.all == nil {
		return nil
	}
	held, asJudged, someLeft := b.held(k, policy)
	if asJudged {
		k.final = k.verdict(policy)
		return nil
	}
	if !someLeft {
		return nil
	}

	if k.final, err = k.judgeRest(policy, held); err != nil || policy == Overwrite {
		return err
	}
	for _, tr := range k.final.traces {
		for _, index := range tr.claims {
			tx := b.transactionOf(&k.changes[index])
			if tx != nil && late[tx] == nil && k.final.blocks(tr, index) && slices.Contains(b.transactions, tx) {
				late[tx] = &hindrance{k.key, "a later transaction that stays has changed too"}
			}
		}
	}
	return nil
}

// held returns the matching changes of a key that stay in force in this batch. asJudged reports
// that no transaction is the reason for any. someLeft reports that others are taken back.
func (b *batch) held(k *keyPlan, policy Policy) (held map[int]partSet, asJudged, someLeft bool) {
	held = map[int]partSet{}
	v, waiting := k.verdict(policy), b.lastWaiting(k)
	for i := range k.changes {
		c := &k.changes[i]
		if tx := b.transactionOf(c); i <= waiting && c.isOpen() || tx != nil && tx.stays[policy] != nil {
			held[i] = partSet{all: true}
		}
	}

	asJudged = len(held) == 0
	var reopened *trace
	for c := range k.claims {
		switch {
		case held[c.index].all:
			// A part that has its former value is no conflict. But after a transaction that stays, the
			// former value is what that transaction has left. The second trial judges the later claims.
			if reopened != c.tr && c.index > waiting && v.standings[c.tr.number] != takenBack && !v.wholeKey &&
				v.hasFormer(c.tr) {
				reopened = c.tr
			}
		case b.holdOn(c, policy) != nil:
			held[c.index], asJudged = held[c.index].with(c.tr.partID), false
		case v.standings[c.tr.number] != takenBack && reopened != c.tr:
			held[c.index] = held[c.index].with(c.tr.partID)
		default:
			someLeft = true
		}
	}
	return held, asJudged, someLeft
}
