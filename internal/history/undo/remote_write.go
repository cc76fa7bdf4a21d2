package undo

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

const (
	// remoteGroupBytes is the size from which a group for a Remote takes no further key.
	remoteGroupBytes = 256 << 10

	// A key counts as busy after leastAttempts, once busyPatience has passed. Each busy key shortens
	// that time for the next one, so that thousands of them don't take hours.
	leastAttempts = 5
	busyPatience  = 3 * time.Second
)

// remoteWriter writes the groups of an undo into a Remote, in the same order as writer. A *unit* is
// what is written as a whole: one key, or some transactions that share keys.
type remoteWriter struct {
	*writer
	mostUnits int           // in the next group; it falls while groups fail, and rises again
	patience  time.Duration // with the next unit that fails alone
	writes    []RemoteWrite // of the open group
	whyBusy   string        // for the report, about the unit that is given up

	watchAttempts int // of a unit, before its counters are left unwatched
	counters      []counter
	back          []rules.Key // the deleted keys that the present step has restored
}

// remoteGroup is some units that are tried together.
type remoteGroup struct {
	units int
	keys  []keyRef
	plans []*keyPlan   // of the keys, unless they were only deleted
	plan  func() error // fills remoteWriter.writes; it is called for each attempt

	// One of these ends the group.
	written func() error
	busy    func() error // only for a group of one unit
	divided func() error // its units go into smaller groups; may be nil
}

// writeRemote takes the matching changes back in the Remote.
func (w *writer) writeRemote() error {
	rw := &remoteWriter{writer: w, mostUnits: groupKeys, patience: busyPatience, watchAttempts: leastAttempts}
	defer func() { w.result.Evicted = w.remote.Evicted() }()
	if err := writeUnits(rw, segmentsOf(w.transactions), rw.transactionGroup); err != nil {
		return err
	}
	if err := rw.forgetDone(); err != nil {
		return err
	}
	w.forgetsLater = true // waves end their keys out of order
	if err := w.writeRounds(rw); err != nil {
		return err
	}
	return w.remote.Watch(nil) // the log has the last group when the undo reports its end
}

// restoreDeleted implements destination.
func (w *remoteWriter) restoreDeleted(p *replay, d *database, entries []state.Entry) error {
	w.back = w.back[:0]
	err := writeWaves(w, entries, func(rest []state.Entry) (*remoteGroup, error) {
		return w.deletedGroup(p, d, rest), nil
	})
	slices.SortFunc(w.back, func(a, b rules.Key) int { return bytes.Compare(a.Entry.Key(), b.Entry.Key()) })
	for _, former := range w.back {
		err = cmp.Or(err, d.markRestored(former))
	}
	return err
}

// takeBackKeys implements destination.
func (w *remoteWriter) takeBackKeys(_ *replay, plans []*keyPlan) error {
	return cmp.Or(writeWaves(w, plans, w.keyGroup), w.forgetDone())
}

// forgetDone ends the tracking of the keys that are done, in their order.
func (w *remoteWriter) forgetDone() (err error) {
	slices.SortFunc(w.done, func(a, b keyRef) int { return bytes.Compare(a.key, b.key) })
	for _, k := range w.done {
		err = cmp.Or(err, k.d.forget(k.key))
	}
	w.done = w.done[:0]
	return err
}

// writeUnits writes units in their order. open makes a group of the first ones that it gets, at
// most w.mostUnits. A group that fails is halved, until the busy unit is alone.
func writeUnits[U any](w *remoteWriter, units []U, open func([]U) (*remoteGroup, error)) error {
	for len(units) > 0 {
		g, err := open(units)
		if err != nil {
			return err
		}
		switch err = w.try(g); {
		case err == nil:
			units = units[g.units:]
			w.mostUnits = min(2*w.mostUnits, groupKeys)
			err = w.written(g)
		case !isBusy(err):
			return err
		case g.units == 1:
			units = units[1:]
			w.patience -= w.patience / 8
			w.whyBusy = "other clients keep changing this key, or a key of the same transaction"
			if !errors.Is(err, ErrChanged) {
				w.whyBusy = err.Error()
			}
			err = g.busy()
		default:
			w.mostUnits, err = g.units/2, nil
			if g.divided != nil {
				err = g.divided()
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// try makes one attempt to write a group, or several if the group can't be divided.
func (w *remoteWriter) try(g *remoteGroup) error {
	var uncounted error // the attempts go on with WATCH, which may still find a quiet moment
	for attempts, began := 1, time.Now(); ; attempts++ {
		if attempts > w.watchAttempts && uncounted == nil {
			w.findCounters(g)
		}
		err := w.attempt(g)
		if err == nil {
			return nil
		}
		w.counters = nil

		if errors.Is(err, ErrUncounted) {
			uncounted = err
		} else if !errors.Is(err, ErrChanged) || g.units > 1 {
			return err
		}
		if attempts >= leastAttempts+w.watchAttempts && time.Since(began) > w.patience {
			return cmp.Or(uncounted, err)
		}
	}
}

func (g *remoteGroup) remoteKeys() []RemoteKey {
	keys := make([]RemoteKey, len(g.keys))
	for i, k := range g.keys {
		keys[i] = RemoteKey{k.d.number, k.key}
	}
	return keys
}

func (g *remoteGroup) replays() (replays []*replay) {
	for _, k := range g.keys {
		if !slices.Contains(replays, k.p) {
			replays = append(replays, k.p)
		}
	}
	return replays
}

// attempt watches the keys of a group, brings its plans up to date, and commits them.
func (w *remoteWriter) attempt(g *remoteGroup) error {
	if len(g.keys) == 0 {
		return nil
	}
	if err := w.claim.Check(); err != nil {
		return err
	}
	keys, replays := g.remoteKeys(), g.replays()
	var watched []RemoteKey
	for i, k := range g.keys {
		if w.counterOf(k) == nil {
			watched = append(watched, keys[i])
		}
	}
	if err := w.remote.Watch(watched); err != nil {
		return err
	}
	if err := w.catchUp(replays); err != nil {
		return err
	}
	unwatched := w.watchStreams(g.keys, replays)
	if unwatched != nil && !isBusy(unwatched) {
		return unwatched
	}

	if err := w.planWatched(g, keys); err != nil || len(w.writes) == 0 {
		return err
	}
	if unwatched != nil {
		return unwatched // only now: a stream that is not written may be as busy as it likes
	}
	return w.remote.Commit(w.writes)
}

// planWatched fills w.writes for a group whose keys were watched under the given names.
func (w *remoteWriter) planWatched(g *remoteGroup, watched []RemoteKey) error {
	for _, p := range g.replays() {
		if err := p.permit(); err != nil {
			return err
		}
	}

	// After a SWAPDB the keys were watched in the wrong database.
	for i, k := range g.keys {
		if k.d.number != watched[i].DB {
			return ErrChanged
		}
	}
	w.writes = w.writes[:0]
	return g.plan()
}

// isBusy reports whether an error concerns only some keys of a group, so that the undo can go on.
func isBusy(err error) bool {
	return errors.Is(err, ErrChanged) || errors.Is(err, ErrUnwatched) || errors.Is(err, ErrUncounted)
}

func (k keyRef) isStream() bool { return rules.Lookup(k.d.Logged, k.key).Type() == state.TypeStream }

// watchStreams watches the consumer groups of those keys that are streams. It returns ErrChanged if
// one has changed meanwhile, because the plan may then see another state than the Remote has noted.
func (w *remoteWriter) watchStreams(keys []keyRef, replays []*replay) error {
	var streams []RemoteKey
	for _, k := range keys {
		if k.isStream() {
			streams = append(streams, RemoteKey{k.d.number, k.key})
		}
	}
	if len(streams) == 0 {
		return nil
	}

	changes := func() (bytes int) {
		for _, k := range keys {
			bytes += len(k.d.timelines.packed(k.key))
		}
		return bytes
	}
	before := changes()
	if err := w.remote.WatchStreams(streams); err != nil {
		return err
	}
	if err := w.catchUp(replays); err != nil {
		return err
	}
	if changes() != before {
		return ErrChanged
	}
	return nil
}

// deletedGroup opens a group of former keys. It brings back those that nobody has touched since
// their deletion. The others have a timeline afterwards.
func (w *remoteWriter) deletedGroup(p *replay, d *database, entries []state.Entry) *remoteGroup {
	g := new(remoteGroup)
	for size := 0; g.units < min(len(entries), w.mostUnits) && size < remoteGroupBytes; g.units++ {
		if entry := entries[g.units]; d.onlyDeleted(entry.Key()) {
			g.keys = append(g.keys, keyRef{p, d, entry.Key()})
			size += d.Former.Size(entry)
		}
	}

	var done []rules.Key // written, or past their TTL
	g.plan = func() (err error) {
		done = done[:0]
		for _, entry := range entries[:g.units] {
			former := rules.KeyOf(d.Former, entry)
			if !d.onlyDeleted(entry.Key()) || hasExpiredFields(former, w.now()) {
				err = cmp.Or(err, d.openTimeline(entry.Key()))
				continue
			}
			done = append(done, former)
			if !rules.Passed(former.TTL(), w.now()) {
				w.writes = append(w.writes, RemoteWrite{RemoteKey: RemoteKey{d.number, entry.Key()}, Effects: EffectsOf(former)})
			}
		}
		return err
	}
	g.written = func() error {
		for _, former := range done {
			w.report.selected.add(former.Entry.Key())
			if !rules.Passed(former.TTL(), w.now()) {
				w.report.addRestored(d.number, former)
			}
		}
		w.back = append(w.back, done...)
		w.countKeys(int64(len(done)))
		return nil
	}
	g.busy = func() error { return d.openTimeline(entries[0].Key()) }
	return g
}

// EffectsOf returns the effects that create a key as it is, or none if the key does not exist.
func EffectsOf(k rules.Key) (effects []effect.Effect) {
	if k.Exists {
		k.Keyspace.Rebuild(k.Entry, func(e effect.Effect) { effects = append(effects, rules.CloneEffect(&e)) })
	}
	return effects
}

// keyGroup opens a group of keys that no transaction ties together. It runs their trials now, so
// that little is left to do while the keys are watched.
func (w *remoteWriter) keyGroup(plans []*keyPlan) (*remoteGroup, error) {
	g := new(remoteGroup)
	for size := 0; g.units < min(len(plans), w.mostUnits) && size < remoteGroupBytes; g.units++ {
		k := plans[g.units]
		if err := k.update(w.now()); err != nil {
			return nil, err
		}
		k.Decide(w.req.OnConflict)
		g.keys = append(g.keys, k.keyRef)
		size += max(k.Growth(), 0)
	}
	plans = plans[:g.units]
	g.plans = plans

	g.plan = func() error {
		return w.planKeys(plans, func() error {
			for _, k := range plans {
				k.Decide(w.req.OnConflict)
			}
			return nil
		})
	}
	g.written = func() error { return w.finish(plans) }
	g.busy = func() error { return errors.Join(plans[0].Release(), w.giveUp(plans[0].keyRef)) }
	return g, nil
}

// planKeys brings plans up to date, calls decide, and adds the final verdicts to the open group.
func (w *remoteWriter) planKeys(plans []*keyPlan, decide func() error) error {
	for _, k := range plans {
		if err := cmp.Or(k.expire(w.now()), k.update(w.now())); err != nil {
			return err
		}
	}
	if err := decide(); err != nil {
		return err
	}
	for _, k := range plans {
		var delta *rules.Delta
		if c := w.counterOf(k.keyRef); c != nil {
			if delta = k.Delta(); delta == nil {
				return ErrChanged // it is no counter any more, so it has to be watched
			}
			c.delta = delta
		}
		if effects, record := k.Writes(true); len(effects) > 0 {
			w.writes = append(w.writes, RemoteWrite{RemoteKey{k.d.number, k.key}, k.Found(), effects, record, delta})
		}
	}
	return nil
}

// giveUp reports a key as busy, and ends its tracking. A later undo finds its changes still open.
func (w *remoteWriter) giveUp(k keyRef) error {
	w.addConflict(k, CauseBusy, w.whyBusy)
	w.countKeys(1)
	return w.forget(k)
}

func (w *remoteWriter) addConflict(k keyRef, cause Cause, detail string) {
	w.report.Conflicts++
	w.report.prefixOf(k.key).Conflicts++
	w.report.conflicts.add(k.d.number, k.key, func() Part {
		return Part{Kind: "key", Found: describeKey(rules.Lookup(k.d.Logged, k.key)), Cause: cause, Detail: detail}
	})
}

// segment is a bundle, or a stretch of one that has too many keys for a group.
type segment struct {
	bundle       uint64
	transactions []*transaction // newest first
}

// segmentsOf returns transactions as segments, in the order in which they must be taken back.
func segmentsOf(transactions []*transaction) (segments []segment) {
	for i, bundle := range bundlesOf(transactions) {
		first, keys := 0, map[keyName]bool{}
		for n, tx := range bundle {
			for _, k := range tx.keys {
				keys[k.name()] = true
			}
			if len(keys) >= bundleKeys || n == len(bundle)-1 {
				segments = append(segments, segment{uint64(i) + 1, bundle[first : n+1]})
				first = n + 1
				clear(keys)
			}
		}
	}
	return segments
}

// transactionGroup opens a group of segments. Their plans are made while the keys are watched,
// because only then does the log have the records of the bundle's earlier segments.
func (w *remoteWriter) transactionGroup(segments []segment) (*remoteGroup, error) {
	g, b := new(remoteGroup), w.newBatch()
	for ; g.units < min(len(segments), w.mostUnits) && len(b.plans) < groupKeys; g.units++ {
		for _, tx := range segments[g.units].transactions {
			b.add(tx, segments[g.units].bundle)
		}
	}
	g.plans = b.plans
	for _, k := range b.plans {
		g.keys = append(g.keys, k.keyRef)
	}

	g.plan = func() error { return w.planKeys(b.plans, func() error { return b.Decide(w.req.OnConflict) }) }
	g.written = func() error {
		w.report.KeptTransactions += int64(b.Close(w.req.OnConflict))
		return w.finish(b.plans)
	}
	g.divided = func() (err error) {
		for _, n := range b.Numbers {
			b.All[n] = rules.Transaction{} // it waits for a batch again
		}
		for _, k := range b.plans {
			delete(k.d.continued, string(k.key))
			err = cmp.Or(err, k.Release())
		}
		return err
	}
	g.busy = func() error { return errors.Join(g.divided(), w.giveUpBundle(segments)) }
	return g, nil
}

// giveUpBundle gives up the first segment, and empties the others of its bundle. Their transactions
// are older, and can't be taken back beneath those that stay.
func (w *remoteWriter) giveUpBundle(segments []segment) (err error) {
	for i := 0; i < len(segments) && segments[i].bundle == segments[0].bundle; i++ {
		for _, tx := range segments[i].transactions {
			w.report.KeptTransactions++
			for _, k := range tx.keys {
				if k.d.timelines.has(k.key) {
					err = cmp.Or(err, w.giveUp(k))
				}
			}
		}
		segments[i].transactions = nil
	}
	return err
}
