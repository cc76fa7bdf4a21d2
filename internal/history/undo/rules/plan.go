package rules

import (
	"cmp"
	"errors"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/internal/base/slab"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Plan is the undo of one key. The caller fills in the exported fields, and calls Update and then
// Decide or Batch.Decide. When further changes arrive, it appends them and calls both again, which
// runs only the new changes. So most of the work can be done before a lock is taken.
type Plan struct {
	Key     []byte
	Keys    *Keys
	Memory  *Memory
	Changes []Change // oldest first, as Keys.Observe has made them, or as Expand returns them
	Bundle  uint64   // for the record: see record.bundle
	ByField bool     // a save changes only the fields and JSON members that differ; for the policy Merge
	// Only limits the undo to some paths, none of which lies below another. It needs ByField, and
	// changes without transactions.
	Only []*OnlyPath

	paths  []*pathHistory  // with Only, in place of trials
	loaded *state.Keyspace // without trials: has the logged key after the seen changes

	seen  int    // how many of the changes Update has seen
	now   int64  // when Update last saw a new one
	batch *Batch // that has decided about the key; nil for a key without transactions

	// If the plan continues after a batch, the changes from this index on are decided; else it is 0.
	decidedFrom     int
	lastBatchTo     int       // the last batch has decided those before this index
	composer        *composer // for the records of those batches
	notUndonePrefix int       // so many of the oldest changes are not undone on any part
	lacksLoaded     bool      // see expandAll

	first    *trial             // leaves out all matching changes; nil if none is open
	verdicts [Policies]*verdict // of the first trial; each is nil until it is needed
	second   *trial             // repeats the kept changes; nil until it is needed
	final    *verdict           // what is written; nil if nothing is taken back
}

// Update runs the first trial over the changes that are new since the last call. now is the time by
// which TTLs are judged.
//
// k.seen counts the changes of earlier calls. k.composer applies the records of this undo's own
// batches, the last of which has decided k.Changes[k.decidedFrom:k.lastBatchTo].
func (k *Plan) Update(now int64) (err error) {
	if k.lacksLoaded {
		if err := k.reload(); err != nil {
			return err
		}
	}
	seen := k.seen
	if len(k.Changes) == seen {
		return nil
	}
	k.seen, k.now = len(k.Changes), now
	clear(k.verdicts[:])
	changeList(k.Changes).number(seen)
	if k.Only != nil {
		return k.updateOnly(k.Changes[seen:])
	}

	// Only one undo runs at a time, so later changes bring no records but those of its own batches.
	// The composer exists once a batch is written. That batch's changes are undone now, or kept.
	if k.composer != nil {
		k.composer.applyRecords(k.Changes, seen)

		// The second trial of each later batch passes these changes again. The marks let that trial
		// jump over the INCRs that are undone.
		markSkips(k.Changes, k.decidedFrom, k.lastBatchTo)
	}

	// The first call applies the records of earlier undos. Without an open change, no trial is needed.
	if seen == 0 {
		if open, _ := Compose(k.Changes, k.ByField); open {
			k.first, err = k.newTrial(0) // trials count from 0
		}
	}
	if k.first == nil || err != nil {
		return err
	}
	return k.first.run(k.Changes)
}

// newTrial begins the key's first trial (n is 0) or its second one (n is 1). Its merged key begins
// as a copy of the former key, in a keyspace that all keys share. Keys.InPlace
// says that no later trial needs the former key, so the trial changes that key and saves the copy.
func (k *Plan) newTrial(n int) (_ *trial, err error) {
	t, keys := k.Memory.trials.One(), k.Keys
	*t = trial{key: k.Key, plan: k, merged: keys.Former, memory: k.Memory, byField: k.ByField}

	// The first trial leaves with each save what that has loaded. The saves of a series keep nothing,
	// so a second trial has to follow the logged key again.
	if k.ByField && (n == 0 || changeList(k.Changes).hasSeries()) {
		t.loaded = keys.scratch(loadedKeys + n)
		err = k.copyTexts(t.loaded)
	}
	if keys.InPlace {
		return t, err
	}
	t.merged = keys.scratch(n)

	// An earlier trial may have left its key there.
	return t, errors.Join(err, t.fold(effect.Del), Lookup(keys.Former, k.Key).CopyTo(t.merged))
}

// Decide sets the final verdict of a key that no open transaction has changed. A key without
// open changes has no trial, and gets no verdict.
func (k *Plan) Decide(policy Policy) {
	if k.Only != nil {
		k.decideOnly()
	} else if k.first != nil {
		k.final = k.verdict(policy)
	}
}

// Found returns the logged key of now. The result is valid until a change of any key is observed.
func (k *Plan) Found() Key { return Lookup(k.Keys.Logged, k.Key) }

// verdict returns what a policy makes of the key if no transaction stays. The result is cached
// until the key has new changes. REQUIRES: k.first is set.
func (k *Plan) verdict(policy Policy) *verdict {
	found := k.Found()
	if k.verdicts[policy] == nil {
		k.verdicts[policy] = k.first.judge(policy, found, k.now)
	}
	k.verdicts[policy].found = found // changes of other keys may have moved the key in memory
	return k.verdicts[policy]
}

// verdictKeeping returns what a policy makes of the key if some matching changes are kept. It runs
// the second trial, or continues that trial if it has kept the same changes.
func (k *Plan) verdictKeeping(policy Policy, kept keptChanges) (_ *verdict, err error) {
	if k.second == nil || !k.second.kept.equal(kept) {
		// Begin again from the former key. Trials count from 0, so 1 is the second trial.
		if k.second, err = k.newTrial(1); err != nil {
			return nil, err
		}
		k.second.kept = kept
		// To save time, the trial may jump to the last waiting change if that is logged as a SET.
		k.second.running = k.secondTrialStart(kept.waiting)
	}
	if err := k.second.run(k.Changes); err != nil {
		return nil, err
	}

	// A key with an obstacle is treated as with Keep in both trials. The second one does not notice an
	// obstacle, such as a RENAME, if all matching changes before it are kept.
	if first := k.verdict(policy); policy == Merge && !first.merges {
		return k.second.judgeObstructed(first.cause, k.Found(), k.now), nil
	}
	return k.second.judge(policy, k.Found(), k.now), nil
}

// secondTrialStart returns the index at which a second trial can begin, if so many of the key's
// oldest changes are waiting. 0 is always right, and a higher index saves time.
//
// The trial would apply the waiting changes as they were logged, if they are among the first
// k.notUndonePrefix changes, of which none is undone. If the last one is logged as a SET, as INCR
// is, it alone gives the key its value and TTL. So of 1,000 waiting INCRs, the trial runs one.
func (k *Plan) secondTrialStart(waiting int) int {
	if last := waiting - 1; last > 0 && last < k.notUndonePrefix && k.Changes[last].Effect.Op == effect.Set {
		return last
	}
	return 0
}

// Continue keeps the plan for the key's next batch, after its present batch is written and closed.
// A new plan would do as well, but would run all changes again. A counter that each of 100,000
// transactions has changed is in every batch. REQUIRES: k.Waiting() > 0.
func (k *Plan) Continue() {
	k.expandAll()

	// Each later batch repeats others' increments among this batch's changes, so they are summed.
	// Only a merge treats them all alike: of "INCR n, bad INCR n, INCR n", Overwrite keeps the first
	// and discards the last. And with a claimed TTL, the merged key may expire between two of them.
	if k.final.merges && k.first.claimedPart(TTLPart) == nil {
		sumIncrements(k.Changes[k.Waiting():k.undecided()])
	}

	// The stretch of this batch now counts as decided. Update will mark the undone INCRs in that
	// stretch, so that later trials can jump over them.
	k.decidedFrom, k.lastBatchTo = k.Waiting(), k.undecided()

	// The next batch must respect the barriers of this one, and will meet its record.
	for _, p := range k.first.parts {
		for policy := range Policy(Policies) {
			p.barriers[policy] = k.batch.barrier(p, policy)
		}
	}
	if k.composer == nil {
		// This was the key's first batch. Update needs the composer to apply each batch's record.
		k.composer = &composer{byField: k.ByField}
		// Count the oldest changes that are not undone, once. A second trial applies those as they
		// were logged while they wait. So if the last waiting one is a SET, the trial begins there.
		for k.notUndonePrefix < k.decidedFrom && k.Changes[k.notUndonePrefix].undone.empty() {
			k.notUndonePrefix++
		}
	}
}

// expandAll takes all saves out of their series, because the records of the plan's own batches may
// concern any of them. No index changes. The next Update tells the saves what they have loaded.
func (k *Plan) expandAll() {
	if !changeList(k.Changes).hasSeries() {
		return
	}
	k.Changes = takeOutOfSeries(k.Changes, func(int, *Change) bool { return true })
	changeList(k.Changes).number(0)
	k.seen, k.first.changes = len(k.Changes), k.Changes
	k.lacksLoaded = k.ByField
}

// reload tells the changes that the first trial has run what they have loaded.
func (k *Plan) reload() error {
	k.lacksLoaded = false
	err := k.copyTexts(k.first.loaded)
	for i := 0; i < k.first.running && err == nil; i++ {
		err = k.noteLoaded(k.first.loaded, &k.Changes[i])
	}
	return err
}

// undecided returns how many of the key's oldest changes no earlier batch has decided.
//
// Those are the waiting changes and the present batch's own. k.decidedFrom is 0 in the first batch.
func (k *Plan) undecided() int { return cmp.Or(k.decidedFrom, changeList(k.Changes).len()) }

// ChangesKey reports whether the final verdict changes the key's value or TTL.
func (k *Plan) ChangesKey() bool {
	if k.final == nil {
		return false
	}
	k.final.found = k.Found() // changes of other keys may have moved the key in memory
	return k.final.changesKey()
}

// Growth returns by about how many bytes the final verdict makes the key grow.
func (k *Plan) Growth() (bytes int) {
	if !k.ChangesKey() {
		return 0
	}
	for _, e := range k.final.edits {
		bytes += e.to.size(e.Part) - e.from.size(e.Part)
	}
	if !k.final.found.Exists {
		bytes += len(k.Key) + partOverhead // a key that comes back needs room for its name too
	}
	return bytes
}

// Release frees the merged keys of the plan's trials, by deleting them from the keyspaces that all
// plans share. A trial that has worked on the former key itself has made no copy, and its key is
// left to Keys.Release.
func (k *Plan) Release() (err error) {
	if k.loaded != nil {
		err = k.fold(k.loaded, effect.Del)
	}
	for _, t := range []*trial{k.first, k.second} {
		if t != nil && t.merged != k.Keys.Former {
			err = errors.Join(err, t.fold(effect.Del))
		}
		if t != nil && t.loaded != nil {
			err = errors.Join(err, k.fold(t.loaded, effect.Del))
		}
	}
	return err
}

// Memory is memory for plans, which later plans use again. An undo may have millions of keys, and
// their garbage would make the Go heap several times as large. The zero value is ready for use.
type Memory struct {
	Changes slab.Of[Change]
	Args    slab.Of[[]byte]
	Bytes   slab.Of[byte]

	trials    slab.Of[trial]
	histories slab.Of[partHistory]
	verdicts  slab.Of[verdict]
	edits     slab.Of[edit]
	tallies   slab.Of[tally]
	parts     slab.Of[Part]
	entries   slab.Of[recordEntry]
	effects   slab.Of[effect.Effect]
	values    slab.Of[Value]
	folding   [][]byte // see argsOn
	json      jsonfield.Parser
	saves     saveParser
	text      []byte // the result of the last rebase
}

// argsOn returns a key and further arguments for an effect. They are valid until the next call.
func (m *Memory) argsOn(key []byte, args [][]byte) [][]byte {
	m.folding = append(append(m.folding[:0], key), args...)
	return m.folding
}

// Reset makes all memory free for new plans. REQUIRES: no plan that has it is used afterwards.
func (m *Memory) Reset() {
	for _, s := range []interface{ Reset() }{
		&m.Changes, &m.Args, &m.Bytes, &m.trials, &m.histories, &m.verdicts, &m.edits,
		&m.tallies, &m.parts, &m.entries, &m.effects, &m.values,
	} {
		s.Reset()
	}
}
