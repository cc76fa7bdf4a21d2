package rules

import (
	"fmt"
	"maps"
	"slices"
)

// Transaction is a matching command, MULTI or script that is undone whole or not at all. The zero
// value is one that waits for its batch.
type Transaction struct {
	// MustStay, if the caller sets it, makes the transaction stay under every policy.
	MustStay *Reason

	stage stage
	stays [Policies]*Reason // nil: the policy takes it back
}

// stage says how far the undo is with a transaction.
type stage uint8

const (
	awaitsBatch stage = iota
	inOpenBatch
	inClosedBatch
)

// Reason says why a transaction stays, or a change that such a transaction has overtaken.
type Reason struct {
	Key []byte // on which the transaction can't be taken back; nil if Why is a whole sentence
	Why string // what has happened to that key
}

// String returns the reason as a sentence about a part that stays.
func (r *Reason) String() string {
	if r.Key == nil {
		return r.Why
	}
	return fmt.Sprintf("its transaction also changed the key %.100q, which %s", r.Key, r.Why)
}

// overtaken is the Why of a transaction that stays because a later one does.
const overtaken = "a later transaction that stays has changed too"

// Batch is transactions that are decided and written together. Of the transactions that share a
// key, the newer ones must be in the same batch or in one that is written earlier.
type Batch struct {
	All     []Transaction // of the undo, at their numbers: see Change.Transaction
	Numbers []int         // of this batch's transactions; newest first, where they share a key
	Plans   []*Plan       // of all keys that these have changed

	// barriers has for each part the index of its last claim by a transaction that stays. Earlier
	// claims of the part can't be taken back, as if somebody else had made that change.
	barriers [Policies]map[*partHistory]int
	// keyBarriers has for each key the index of its last RENAME or MOVE that stays. All earlier
	// changes of the key stay too.
	keyBarriers [Policies]map[*Plan]int

	// What the second trials of the running Decide have found.
	mustStay    map[*Transaction]*Reason
	unmergeable map[*Plan]bool // keys on which a transaction that stays can't be repeated
	unsettled   bool           // they have found something new, so all is decided again
}

// keptChanges are the matching changes of a key that stay in force.
type keptChanges struct {
	waiting     int             // all that have a lower index: a later batch decides about them
	decidedFrom int             // if not 0, all from this index on: an earlier batch has left them
	parts       map[int]partSet // by index: the parts on which those in between stay
}

// partsAt returns the parts on which the change with an index is kept, if it is a matching change.
// Changes of other batches count as kept on all parts. A trial still skips those that an earlier
// batch took back, because fateOn first checks whether a change is undone.
func (k *keptChanges) partsAt(index int) partSet {
	if index < k.waiting || (k.decidedFrom > 0 && index >= k.decidedFrom) {
		return allParts
	}
	return k.parts[index]
}

// equal reports whether both keep the same changes on the same parts.
func (k *keptChanges) equal(other keptChanges) bool {
	return k.waiting == other.waiting && k.decidedFrom == other.decidedFrom &&
		maps.EqualFunc(k.parts, other.parts, partSet.equal)
}

// claim is the claim of one matching change on one part, in the first trial of a key.
type claim struct {
	plan  *Plan
	part  *partHistory
	index int // of the change
}

// change returns the change that makes the claim, or the one that stands for its series.
func (c claim) change() *Change { return changeList(c.plan.Changes).at(c.index) }

// claims yields the claims of the key's first trial that its batch decides, part by part and oldest
// first. It leaves out the claims of the waiting changes and of the decided ones.
func (k *Plan) claims(yield func(claim) bool) {
	if k.first == nil {
		return
	}
	waiting := k.Waiting()
	for _, p := range k.first.parts {
		from, _ := slices.BinarySearch(p.claims, waiting)
		to, _ := slices.BinarySearch(p.claims, k.undecided())
		for _, index := range p.claims[from:to] {
			if !yield(claim{k, p, index}) {
				return
			}
		}
	}
}

// transactionAt returns the transaction of the key's change with an index. It returns nil if the
// change is a single command, or is not open.
func (k *Plan) transactionAt(index int) *Transaction {
	c := changeList(k.Changes).at(index)
	if c.Transaction == 0 || !c.IsOpen() {
		return nil
	}
	return &k.batch.All[c.Transaction]
}

// Waiting returns how many of the key's oldest changes are left to later batches: all up to the
// last one whose transaction waits. With 0, the key is done after its present verdict.
func (k *Plan) Waiting() int {
	if k.batch == nil {
		return 0 // the key has no transactions
	}
	for i := k.undecided() - 1; i >= 0; i-- {
		if tx := k.transactionAt(i); tx != nil && tx.stage == awaitsBatch {
			return i + 1
		}
	}
	return 0
}

// Decide finds the transactions that stay under a policy, and sets the final verdict of each key.
// REQUIRES: the plans are up to date.
func (b *Batch) Decide(policy Policy) error {
	b.mustStay, b.unmergeable = map[*Transaction]*Reason{}, map[*Plan]bool{}
	for _, n := range b.Numbers {
		tx := &b.All[n]
		tx.stage = inOpenBatch
		if tx.MustStay != nil {
			b.mustStay[tx] = tx.MustStay
		}
	}
	for _, k := range b.Plans {
		k.batch = b
	}

	// A transaction that stays is repeated on the merged key, where it may fail, as with an overflow.
	// Then further changes have to stay, and all is decided again.
	for b.unsettled = true; b.unsettled; {
		b.unsettled = false
		b.findStaying(policy, b.mustStay)
		for _, k := range b.Plans {
			if err := k.decideInBatch(policy); err != nil {
				return err
			}
		}
	}
	return nil
}

// findStaying sets for each transaction of the batch whether it stays under a policy. It
// goes by the first trials of the keys. Those in mustStay stay in any case.
//
// tx.stays gets the reason, or nil. One blocked claim makes a transaction stay, except with
// Overwrite. After "bad MSET a 1 b 1, bad MSET b 2 c 2, SET c 3", the second MSET stays because of
// c. That puts a barrier on b, so the first MSET stays too.
func (b *Batch) findStaying(policy Policy, mustStay map[*Transaction]*Reason) {
	b.barriers[policy], b.keyBarriers[policy] = map[*partHistory]int{}, map[*Plan]int{}
	for _, n := range b.Numbers {
		b.All[n].stays[policy] = mustStay[&b.All[n]]
	}

	// Collect the claims of each undecided transaction, over all keys.
	claims := map[*Transaction][]claim{}
	for _, k := range b.Plans {
		for c := range k.claims {
			switch tx := k.transactionAt(c.index); {
			case tx == nil:
				// It is a single command.
			case tx.stays[policy] != nil:
				b.raiseBarrier(c, policy)
			default:
				claims[tx] = append(claims[tx], c)
			}
		}
	}

	// The newest comes first, because one that stays is a barrier for the older ones.
	for _, n := range b.Numbers {
		tx := &b.All[n]
		for _, c := range claims[tx] {
			if tx.stays[policy] == nil && policy != Overwrite {
				tx.stays[policy] = b.whyBlocked(c, policy)
			}
		}
		if tx.stays[policy] != nil {
			for _, c := range claims[tx] {
				b.raiseBarrier(c, policy)
			}
		}
	}
}

// raiseBarrier notes that the claim c stays with its transaction. As a rule, the part's barrier
// rises to c, so that older claims are kept too: below a staying "bad SET n 2", "bad SET n 1" can't
// be taken back.
//
// A merge has two exceptions. If somebody has overwritten c, the barrier rises to that write. And a
// staying INCR or push is no barrier, unless repeating one has failed on this key (b.unmergeable).
func (b *Batch) raiseBarrier(c claim, policy Policy) {
	v, barrier := c.plan.verdict(policy), c.index

	// A RENAME fits only the whole key that it has found. After "ZADD z 1 a, bad DEL z", a staying
	// "bad RENAME text z" can't be repeated without the DEL, although the two claim different parts.
	if c.change().movesKey() && b.keyBarriers[policy][c.plan] < c.index {
		b.keyBarriers[policy][c.plan] = c.index
		for p := range v.claimedParts {
			b.barriers[policy][p] = max(b.barriers[policy][p], c.index)
		}
	}

	switch wipedAt := v.wipedAt(c.part); {
	case v.merges && c.index < wipedAt && v.blocks(c.part, c.index):
		// A wipe is somebody else's SET or DEL after the claim, as in "bad MSET a 1 b 1, SET b 7".
		// Taking back anything before the wipe would change no value. It would only make the next
		// undo see another former value, and judge the transaction differently.
		// v.blocks rules out a wipe that is a repair, such as a SET of b to its former value.
		barrier = wipedAt
	case v.merges && !b.unmergeable[c.plan] && !c.change().replaces():
		return // an increment or a push can be repeated on any value
	case v.merges && !b.unmergeable[c.plan] && c.part.members.knows(c.index):
		return // so can a save of some members. The second trial finds the claims that it overwrites
	}
	b.barriers[policy][c.part] = max(b.barriers[policy][c.part], barrier)
}

// barrier returns the index below which a policy keeps the claims of a part, because a later
// transaction stays, or 0. b.barriers is of this batch, and p.barriers of the earlier ones.
func (b *Batch) barrier(p *partHistory, policy Policy) int {
	return max(b.barriers[policy][p], p.barriers[policy])
}

// whyBlocked returns why a policy can't take back a claim of a transaction, or nil if it can.
//
// The reason completes the sentence "its transaction also changed the key b, which ...". After "bad
// MSET a 1 b 1", "INCR b" blocks Keep, and "SET b 7" blocks both Keep and Merge.
func (b *Batch) whyBlocked(c claim, policy Policy) *Reason {
	switch v := c.plan.verdict(policy); {
	case v.outcomes[c.part.number] == blocking:
		return &Reason{c.plan.Key, "somebody else has changed since"}
	case c.plan.verdict(Merge).blocks(c.part, c.index):
		// This holds for Keep too, which must take back nothing that a merge would leave.
		return &Reason{c.plan.Key, "somebody else has overwritten"}
	case c.index < b.barrier(c.part, policy):
		return &Reason{c.plan.Key, overtaken}
	}
	return nil
}

// whyKept returns why a transaction that stays keeps a claim in force under a policy, or nil. That
// is the claim's own transaction, or for a single command a later one on the same part.
func (b *Batch) whyKept(c claim, policy Policy) *Reason {
	if tx := c.plan.transactionAt(c.index); tx != nil {
		return tx.stays[policy]
	}

	// A single command below a barrier is kept, even where taking it back would change no value. Take
	// "bad SET a 1" before a staying "bad MULTI, DEL a, SET b 1, EXEC". Without the first SET, the
	// next undo would see a DEL that has deleted nothing, and would take back "SET b 1" after all.
	if c.index < b.barrier(c.part, policy) {
		return &Reason{Why: "a later transaction that stays has changed it too"}
	}
	return nil
}

// decideInBatch sets the final verdict of a key, after findStaying. If transactions keep some of
// its matching changes in force, the verdict is that of a second trial. A transaction that turns
// out to be blocked in that trial is added to mustStay.
func (k *Plan) decideInBatch(policy Policy) (err error) {
	k.final = nil
	if k.first == nil {
		return nil
	}
	kept := k.keptWithTransactions(policy)
	// If no change waits, is decided or stays with its transaction, the first trial is enough.
	if kept.waiting == 0 && kept.decidedFrom == 0 && len(kept.parts) == 0 {
		k.Decide(policy)
		return nil
	}
	// Add the claims that stay on single parts, and run the second trial. With Overwrite no claim
	// blocks a transaction, so the checks below are not needed.
	k.keepParts(&kept, policy)
	if k.final, err = k.verdictKeeping(policy, kept); err != nil || policy == Overwrite {
		return err
	}

	// The first trial merges and the second does not, so a kept change can't be repeated: a staying
	// LMOVE has taken the job of an older "bad RPUSH q job". That push has to stay too. The mark
	// makes the batch decide again, with every staying change of this key as a barrier.
	if k.verdict(policy).merges && !k.final.merges {
		// If that has not helped, the key has an obstacle after all. A staying "bad RENAME text z" makes
		// z a string, on which no later ZADD can be repeated.
		if k.batch.unmergeable[k] {
			k.verdicts[Merge] = k.first.judgeObstructed(k.final.cause, k.Found(), k.now)
		}
		k.batch.unmergeable[k], k.batch.unsettled = true, true
		return nil
	}

	k.keepBlockedTransactions()
	return nil
}

// keepBlockedTransactions adds to the batch's mustStay each of its transactions that has a claim
// which the key's final verdict can't take back. The batch is then decided again.
//
// Only a second trial shows these. In "bad DEL h, bad HSET h a 1", let each be in a transaction,
// and let the second one stay. Its HSET has now created h again, so Keep can't take back the DEL.
func (k *Plan) keepBlockedTransactions() {
	keepTransactionAt := func(index int) {
		tx := k.transactionAt(index)
		if tx != nil && tx.stage == inOpenBatch && k.batch.mustStay[tx] == nil {
			k.batch.mustStay[tx], k.batch.unsettled = &Reason{k.Key, overtaken}, true
		}
	}
	for _, p := range k.final.parts {
		for _, index := range p.claims {
			if k.final.blocks(p, index) {
				keepTransactionAt(index)
			}
		}
	}

	// A conflict of the whole key also blocks the first trial's claims that seemed harmless. The
	// loop above misses those, because the second trial has kept them on single parts. Here, only
	// a change whose transaction stays is kept with .all set.
	//
	// In "bad SADD s a, bad SADD s b, bad DEL s, SET s 1", no member seems lost. But if the first
	// SADD stays, the DEL has lost the member a. So s is a conflict, and the second SADD stays too.
	if k.final.keyIsConflict {
		for c := range k.claims {
			if !k.final.kept.partsAt(c.index).all { // else its transaction stays already
				keepTransactionAt(c.index)
			}
		}
	}
}

// keptWithTransactions returns the changes of the key that are kept on all their parts: those that
// belong to other batches, and those whose transaction stays under a policy.
func (k *Plan) keptWithTransactions(policy Policy) keptChanges {
	kept := keptChanges{waiting: k.Waiting(), decidedFrom: k.decidedFrom, parts: map[int]partSet{}}
	for i := kept.waiting; i < k.undecided(); i++ {
		if tx := k.transactionAt(i); (tx != nil && tx.stays[policy] != nil) || i < k.batch.keyBarriers[policy][k] {
			kept.parts[i] = allParts
		}
	}
	return kept
}

// keepParts prepares the second trial. kept comes with the changes that stay as a whole, and
// keepParts adds those that stay on single parts. A claim stays if it is below its part's barrier,
// or if the first verdict leaves the part alone because somebody else has changed it. With Keep,
// "bad HSET h a 1 b 1, HSET h b 2" keeps the first HSET on b.
func (k *Plan) keepParts(kept *keptChanges, policy Policy) {
	v := k.verdict(policy)

	// Claims come part by part, oldest first. For the remaining claims of judgeAgain, the first
	// verdict does not count: the second trial decides about them.
	var judgeAgain *partHistory
	for c := range k.claims {
		leftAlone := v.leavesToOthers(c.part) && c.part != judgeAgain
		switch {
		case kept.partsAt(c.index).all:
			// The first verdict leaves a touched part alone if the part has its former value. But after
			// a transaction that stays, the former value is what that transaction has left. Take
			// "bad SMOVE y x n, SMOVE x y n, bad SMOVE y x n, bad DEL x": x lacks n before and after.
			// The bad SMOVEs stay, so the DEL has lost n all the same.
			// If the whole key is one conflict, all its parts stay, whatever their values are.
			if leftAlone && !v.keyIsConflict && v.hasFormer(c.part) {
				judgeAgain = c.part
			}
		case leftAlone || k.batch.whyKept(c, policy) != nil:
			kept.parts[c.index] = kept.parts[c.index].with(c.part.Part)
		}
	}
}
