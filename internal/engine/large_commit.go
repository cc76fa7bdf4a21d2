package engine

import (
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Commit builds the values in steps. Then it takes the locks, logs the group and makes the values
// visible. If it returns an error, nothing has changed. The error is that of Admit or Verify, or
// its text is a reply. REQUIRES: the caller holds no shard's lock.
func (g *LargeGroup) Commit() error {
	err := g.stageAndCommit()
	if refused, ok := errors.AsType[replyError](err); ok {
		return refused.error
	}
	return misconf(err)
}

// stageAndCommit is Commit with the errors as they are.
func (g *LargeGroup) stageAndCommit() (err error) {
	defer g.drop()
	if err := g.build(); err != nil {
		return err
	}
	mask, size := g.needs, int64(0)
	for _, p := range g.parts {
		mask.Add(p.sh.id)
		size += p.frames.Size()
		g.e.warmUp(p.sh, p.frames.Size())
	}

	if err := g.admit(); err != nil {
		return err
	}
	long := size >= int64(threshold.LongCommitBytes) || g.keys >= threshold.LongCommitKeys
	g.e.lockedFor(mask, long, func() { err = g.commit() })
	return err
}

// admit calls MakeRoom and Admit, if they are set.
func (g *LargeGroup) admit() error {
	if g.MakeRoom != nil {
		if err := g.MakeRoom(g.staged() - g.funds.freed); err != nil {
			return replyError{err}
		}
	}
	if g.Admit != nil {
		if err := g.Admit(); err != nil {
			return replyError{err}
		}
	}
	return nil
}

// replyError is an error whose text is a reply, such as one of Admit.
type replyError struct{ error }

// build stages the values of the group.
func (g *LargeGroup) build() error {
	if g.err != nil {
		return g.err
	}
	g.estimateFreed()
	g.funds.limited = g.funds.limited && g.MakeRoom == nil
	for _, p := range g.parts {
		if err := g.stage(p); err != nil {
			return err
		}
	}
	return nil
}

// lockedFor calls f with the locks of mask held, then serves the waiters. long says that f, or
// writing its frames, takes more than a few milliseconds.
func (e *Engine) lockedFor(mask log.ShardSet, long bool, f func()) {
	defer e.hold(mask, long)()
	locked := e.lockWide(mask)
	defer func() { e.finish(locked, e.now()) }()

	// An event loop that ends its turn now must find nothing to write. It would wait for the log.
	_ = e.flush(locked) // Reserve meets the same error
	f()
}

// hold calls Host.Hold if long is set. release then first writes the logs of mask, because a loop
// would wait for that too.
func (e *Engine) hold(mask log.ShardSet, long bool) (release func()) {
	if !long || e.large.host.Hold == nil {
		return func() {}
	}
	end := e.large.host.Hold()
	return func() {
		defer end()
		_ = e.flush(mask) // whoever waits for the frames meets the same error
	}
}

// warmUp makes the write of size bytes of frames quicker, if they are many. It takes disk space
// that nothing has admitted, so it does nothing while space is counted.
func (e *Engine) warmUp(sh *shard, size int64) {
	if size >= int64(threshold.WarmUpBytes) && !e.disk.Counting() {
		sh.log().WarmUp(size)
	}
}

// commit is the part of Commit that needs the locks.
func (g *LargeGroup) commit() error {
	e, now := g.e, g.e.now()
	if e.isReplica.Load() {
		return ErrReplica
	}
	if !g.served() {
		return ErrSlotGone
	}
	if g.overtaken() || g.read != nil && g.read.dirtyAt(now) {
		return errOvertaken
	}
	if g.Verify != nil {
		if err := g.Verify(); err != nil {
			return replyError{err}
		}
	}

	// Decide what is logged, and ask for all disk space and memory, before anything changes.
	var mask log.ShardSet
	g.funds.freed = 0
	for _, p := range g.parts {
		if err := g.resolve(p, now); err != nil {
			return err
		}
		if p.frames.Len() > 0 {
			mask.Add(p.sh.id)
		}
	}
	if mask == 0 {
		e.noteRead(g.needs, g.ticket)
		return nil
	}
	if err := g.reserve(mask); err != nil {
		return err
	}

	n := e.newNotes(g.ticket.Client)
	g.apply(mask, now, n)
	n.deliver(mask)
	e.noteWrite(mask, g.ticket)
	return nil
}

// resolve compares the runs of a part with the keys as they are now, and omits the frames that are
// not needed. The frames get their old values.
func (g *LargeGroup) resolve(p *largePart, now int64) error {
	if err := p.finishStaging(); err != nil {
		return err
	}
	_, limited := g.funds.limit()
	frame := 0
	for i := range p.runs {
		r := &p.runs[i]
		entry, there, err := g.liveEntry(p.sh, r, now)
		switch {
		case err != nil:
			return err
		case there && g.Spare != nil && g.Spare(int(r.db), r.key) || !there && r.creates == 0:
			r.flags |= runSkipped
			p.frames.Omit(frame, r.deletes()+int(r.creates))
			p.dropValue(r)
		case !there && r.deletes() > 0:
			r.flags |= runAbsent
			p.frames.Omit(frame, 1)
		case there && limited:
			g.funds.freed += p.sh.dbs.In(int(r.db)).UsedBy(entry)
		}
		if there && r.flags&runSkipped == 0 && p.recorder != nil {
			if err := g.recordReplaced(p, r, frame); err != nil {
				return err
			}
		}
		frame += r.deletes() + int(r.creates)
	}
	p.measure()
	if err := g.attachOld(p); err != nil {
		return err
	}
	return p.encodeAmendments()
}

// finishStaging folds what the steps have left, or what a flush has removed since.
func (p *largePart) finishStaging() (err error) {
	defer endIfPanicked()
	p.restartIfStale()
	for more := true; more && err == nil; {
		more, err = p.foldSome(time.Now().Add(time.Hour))
	}
	return err
}

// dropValue frees the staged value of a run that is left out.
func (p *largePart) dropValue(r *keyRun) {
	defer endIfPanicked()
	if st := p.stages[r.db]; st != nil {
		st.Drop(r.value)
		r.value = state.Staged{}
	}
}

// liveEntry looks up the key of a run. A key that is due is deleted first, as for any write.
func (g *LargeGroup) liveEntry(sh *shard, r *keyRun, now int64) (entry state.Entry, ok bool, err error) {
	if entry, ok = sh.dbs.In(int(r.db)).Lookup(r.key); ok {
		if ms, has := entry.Deadline(); has && ms <= now {
			return entry, false, g.e.expireKey(int(r.db), r.key, now, g.ticket)
		}
	}
	return entry, ok, nil
}

// reserve asks for the disk space and the memory that apply takes on the shards of mask.
func (g *LargeGroup) reserve(mask log.ShardSet) error {
	e := g.e
	if err := g.funds.fits(g.staged()); err != nil {
		return err
	}
	a := admission{shards: mask, sizes: make([]int, len(e.shards)), removes: true}
	for _, p := range g.parts {
		a.sizes[p.sh.id] = int(p.frames.Size())
		a.size += a.sizes[p.sh.id]
		a.removes = a.removes && !p.adds
		a.features |= dataformat.Databases.If(p.later)
	}
	return e.admit(&a, func() (err error) {
		for _, p := range g.parts {
			if err == nil && mask.Has(p.sh.id) {
				err = p.reserveMemory()
			}
		}
		return err
	})
}

// reserveMemory asks for the memory that the places of the part's keys take in the indexes of their
// keyspaces.
func (p *largePart) reserveMemory() error {
	const perKey = 64
	needs := map[uint16]*state.Need{}
	var need *state.Need
	var args [1][]byte
	for i := range p.runs {
		r := &p.runs[i]
		if i == 0 || r.db != p.runs[i-1].db {
			if need = needs[r.db]; need == nil {
				need = &state.Need{}
				needs[r.db] = need
			}
		}
		ef := r.effect(effect.Del, &args)
		if r.creates > 0 {
			ef.Op, need.Bytes = effect.Set, need.Bytes+perKey
		}
		need.Add(nil, &ef)
	}

	for db, need := range needs {
		if err := p.sh.dbs.ReserveIn(int(db), need); err != nil {
			return err
		}
	}
	return nil
}

// apply changes the keys and appends the frames, on the shards of mask. Nobody can see that the
// keys change first, because the locks are held and neither step can fail.
func (g *LargeGroup) apply(mask log.ShardSet, now int64, n *notes) {
	defer endIfPanicked()
	e := g.e
	for _, p := range g.parts {
		if mask.Has(p.sh.id) {
			g.publish(p, now, n)
		}
	}

	var id uint64
	if mask.Several() {
		id = e.txns.begin(0, mask)
	}
	for _, p := range g.parts {
		if mask.Has(p.sh.id) {
			p.sh.log().AppendPrepared(p.frames, max(now, p.sh.markedMS), id, uint64(mask))
		}
	}
	if id != 0 {
		e.txns.finish(id)
	}
	e.measure(mask)
}

// publish does to the keys of a shard what folding the part's frames would do.
func (g *LargeGroup) publish(p *largePart, now int64, n *notes) {
	sh := p.sh
	sh.dbs.SetClock(now)
	sh.dirty += uint64(p.frames.Len())

	// To a listener, each frame of a group without a command is a command of its own.
	next := func(*effect.Effect) error { return nil }
	eachFrame := n != nil && g.cmd == nil
	if eachFrame {
		next = p.frames.Effects()
	}

	var args [1][]byte
	var ef, frame effect.Effect
	for i := range p.runs {
		r := &p.runs[i]
		frames := r.deletes() + int(r.creates)
		if !eachFrame {
			frames = min(frames, r.deletes()+1)
		}
		for k := range frames {
			if err := next(&frame); err != nil {
				crash(fmt.Errorf("engine: a prepared frame does not decode: %w", err))
			}
			if r.flags&runSkipped != 0 || k < r.deletes() && r.flags&runAbsent != 0 {
				continue
			}
			if ef = r.effect(r.op, &args); k < r.deletes() {
				ef.Op = effect.Del
			}
			change := func() {
				if k <= r.deletes() {
					g.change(p, r, &ef)
				}
			}
			switch {
			case n == nil:
				change()
			case eachFrame:
				planned := command.Planned{Shard: sh.id, Effect: frame, Cmd: commandOfEffect()[frame.Op]}
				n.observe(sh, &planned, g.by.cause, change)
				n.commandEnds()
			default:
				n.observe(sh, &command.Planned{Shard: sh.id, Effect: ef, Cmd: g.cmd}, g.by.cause, change)
			}
		}
	}
	p.closeStages()
	p.foldAmendments()
}

// change removes the key of a run if ef is a DEL, and else publishes the run's value.
func (g *LargeGroup) change(p *largePart, r *keyRun, ef *effect.Effect) {
	sh := p.sh
	sh.announce(ef)
	sh.noteChangeOf(r.key)
	if ef.Op == effect.Del {
		if err := sh.dbs.Fold(ef); err != nil {
			crash(fmt.Errorf("engine: a planned effect does not fold: %s: %w", ef.Op, err))
		}
		return
	}
	st := p.stages[r.db]
	st.Keyspace().SetAccessClock(sh.dbs.Clock())
	st.Publish(r.value)
	sh.setMarks(g.marks, ef)
}

// announce tells watches and waiters of an effect that is about to be folded, as shard.fold does.
// REQUIRES: sh.mu held.
func (sh *shard) announce(ef *effect.Effect) {
	if len(sh.watched) > 0 {
		sh.touchWatched(ef)
	}
	if len(sh.waits.queues) > 0 {
		sh.noteReady(ef)
	}
}
