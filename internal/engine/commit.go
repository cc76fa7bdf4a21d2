package engine

import (
	"errors"
	"fmt"
	"math"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// commit logs the planned effects as one group and folds them. If it returns an error, nothing has
// changed. REQUIRES: the locks of all shards concerned are held (of every shard for
// command.AllShards).
func (e *Engine) commit(planned []command.Planned, now int64, cause log.FrameCause, t *Ticket) error {
	if e.isReplica.Load() && cause != log.ByCopy {
		return ErrReplica
	}
	by := e.originOf(now, cause, t)
	if flush := planned[len(planned)-1].Effect.Op == effect.FlushAll; flush {
		return e.commitFlush(planned, by, t)
	}

	// Of the two effects of an LTRIM, the second one tells how much is left of the list.
	for i := range planned {
		if op := planned[i].Effect.Op; harm.Removes(op) && (op != effect.LTrim || i == len(planned)-1) {
			e.noteHarm(&planned[i], now, cause, i == 0)
		}
	}

	// Ask for all disk space and memory before anything changes.
	mask, size := e.extent(planned)
	if size > state.MaxValue && tooLarge(planned) {
		return errTooLarge
	}
	room := size + len(planned)*by.size()
	if r := e.recorder(cause); r != nil {
		if changesTwice(r, planned) {
			return e.commitInSteps(planned, now, cause, t)
		}
		room += e.recordAll(r, planned)
		defer dropOld(planned)
	}
	memory := func() error { return e.memory(planned, mask, size) }
	if err := e.admit(admissionOf(planned, mask, room), memory); err != nil {
		return err
	}

	n := e.notesIfHeard(t.Client)
	e.appendGroup(planned, mask, by, true, n)
	n.deliver(mask)
	e.noteWrite(mask, t)
	return nil
}

// noteWrite makes the reply wait for the group that was just appended.
func (e *Engine) noteWrite(mask log.ShardSet, t *Ticket) {
	t.count.Writes++
	for m := mask; m != 0; m = m.Rest() {
		t.note(e.shards[m.First()])
	}
	e.wakeExpirer(mask)
}

// extent returns the shards of the planned effects and an upper bound for the bytes of their
// frames, without what their origin adds.
func (e *Engine) extent(planned []command.Planned) (mask log.ShardSet, size int) {
	var bytes int64
	for i := range planned {
		p := &planned[i]
		if p.Shard == command.AllShards {
			mask = e.all()
		} else {
			mask.Add(p.Shard)
		}
		bytes += int64(log.Overhead + log.AttachmentSize(p.Undo, p.Old))
		for _, a := range p.Effect.Args {
			bytes += int64(len(a)) + 24
		}
	}
	return mask, int(min(bytes, math.MaxInt))
}

// errTooLarge refuses a command whose effect is too large.
var errTooLarge = errors.New(command.MsgTooLong)

// This compiles only if a frame has room for the largest effect that a rebuild makes.
const _ = uint(log.MaxPayload - 3*state.MaxValue - 1<<20)

// tooLarge reports whether a planned effect has an argument that is longer than any value may be,
// or does not fit a frame. The requests of clients are limited, but those of embedding programs are
// not, and neither is what scripts build.
func tooLarge(planned []command.Planned) bool {
	for i := range planned {
		var size int64
		for _, a := range planned[i].Effect.Args {
			if size += int64(len(a)) + 24; len(a) > state.MaxValue || size > log.MaxPayload-2*log.MaxUndo {
				return true
			}
		}
	}
	return false
}

// room asks the logs of mask for room, before anything changes. If one log has failed, writes to
// all shards are refused: a store that has lost part of its log takes no more writes.
func (e *Engine) room(mask log.ShardSet, size int) error {
	if err := e.Err(); err != nil {
		return err
	}
	for m := mask; m != 0; m = m.Rest() {
		if err := e.reserve(e.shards[m.First()].log(), size); err != nil {
			return err
		}
	}
	return nil
}

// reserve asks one log for room. The caller holds locks that readers need, so it waits for a slow
// disk only if that is nearly full. Most writes have waited before they took the locks: see Demand.
func (e *Engine) reserve(l *log.Log, size int) error {
	if e.disk.Scarce() {
		return l.Reserve(size)
	}
	return l.TryReserve(size)
}

// appendGroup writes the planned effects to the logs as one group. With fold it also folds them.
// Transactions and scripts have folded their effects already and pass false. n notes what the
// effects do; it may be nil. REQUIRES: room has succeeded for mask, the shards of the effects, and
// their locks are held.
func (e *Engine) appendGroup(planned []command.Planned, mask log.ShardSet, by origin, fold bool, n *notes) {
	defer endIfPanicked()

	// Most groups are one effect on one shard, and nobody listens.
	if len(planned) == 1 && n == nil && !mask.Several() && planned[0].Marks == nil {
		sh := e.shards[mask.First()]
		sh.beginGroup(&by, 0, mask)
		sh.apply(&planned[0], &by, fold)
		sh.log().End()
		e.measure(mask)
		return
	}

	// A group on several shards gets an id. No reader sees a part of it before all parts are safe:
	// see txns.
	var id uint64
	if mask.Several() {
		id = e.txns.begin(0, mask)
	}

	// Open the group on every shard.
	for m := mask; m != 0; m = m.Rest() {
		e.shards[m.First()].beginGroup(&by, id, mask)
	}
	if len(planned) > threshold.ManyEffects {
		expectBytes(e.shards, planned, mask, &by)
	}

	// Log each effect, then fold it.
	for i := range planned {
		p := &planned[i]
		to := mask
		if p.Shard != command.AllShards {
			to = log.OneShard(p.Shard)
		}
		for m := to; m != 0; m = m.Rest() {
			sh := e.shards[m.First()]
			if n == nil {
				sh.apply(p, &by, fold)
			} else {
				n.observe(sh, p, causeOf(p, by.cause), func() { sh.apply(p, &by, fold) })
			}
			if fold {
				sh.setMarks(p.Marks, &p.Effect)
			}
		}
	}

	for m := mask; m != 0; m = m.Rest() {
		e.shards[m.First()].log().End()
	}
	if id != 0 {
		e.txns.finish(id)
	}
	e.measure(mask)
}

// expectBytes tells the logs of mask about how many bytes their open groups will get.
func expectBytes(shards []*shard, planned []command.Planned, mask log.ShardSet, by *origin) {
	const perArgument = len("$1000\r\n\r\n")
	var sizes [MaxShards]int
	for i := range planned {
		p := &planned[i]
		size := log.Overhead + by.size() + log.AttachmentSize(p.Undo, p.Old)
		for _, a := range p.Effect.Args {
			size += len(a) + perArgument
		}
		sizes[max(p.Shard, 0)] += size // an effect on all shards is small
	}
	for i := range mask.Each() {
		shards[i].log().Expect(sizes[i])
	}
}

// beginGroup opens a group in the shard's log. id and mask are as for log.Log.Begin. REQUIRES:
// sh.mu held.
func (sh *shard) beginGroup(by *origin, id uint64, mask log.ShardSet) {
	sh.dbs.SetClock(by.now)
	l := sh.log()
	l.Begin(max(by.now, sh.markedMS), by.cause, id, uint64(mask))
	l.SetAuthor(by.author)
	l.SetLink(by.link)
}

// setMarks applies the marks of an effect that has been folded: see command.Mark. REQUIRES: sh.mu
// held.
func (sh *shard) setMarks(marks []command.Mark, ef *effect.Effect) {
	for _, m := range marks {
		m.Set(sh.dbs.In(int(ef.DB)), ef)
	}
}

// apply appends one frame to the open group and, with fold, folds it. If an effect does not fold,
// its planner has a bug. Then the process ends before the group can reach the file.
func (sh *shard) apply(p *command.Planned, by *origin, fold bool) {
	ef, l := &p.Effect, sh.log()
	sh.noteChange(ef)
	l.SetCause(causeOf(p, by.cause))
	l.SetCommand(by.commandOf(p))
	l.SetCondition(by.conditionOf(p))
	if p.Undo != nil || p.Old != nil {
		l.Attach(by.attachmentOf(p), p.Old)
	}
	l.Append(ef)
	if harm.Counts(ef.Op) {
		sh.harm.Add(ef, p.Undo, causeOf(p, by.cause), by.author)
	}
	if !fold {
		return
	}
	if err := sh.fold(ef); err != nil {
		crash(fmt.Errorf("engine: a planned effect does not fold: %s: %w", ef.Op, err))
	}
}

// PrepareFlush does the syncs that a FLUSHALL needs, without a shard's lock. So a FLUSHALL right
// after PrepareFlush stops other clients for a shorter time.
func (e *Engine) PrepareFlush() { e.Dir().PrepareFlush() }

// commitFlush logs a FLUSHALL, and what the same command planned before it, as the last group of
// every shard's generation. Then it begins a new generation. REQUIRES: all shard locks are held.
func (e *Engine) commitFlush(planned []command.Planned, by origin, t *Ticket) error {
	n := e.newNotes(t.Client)
	if err := e.appendFlush(planned, nil, by, true, n); err != nil {
		return err
	}
	n.deliver(e.all())
	e.noteWrite(e.all(), t)
	return nil
}

// appendFlush appends head, which ends with a FLUSHALL, as the last group of every shard's
// generation. It begins a new generation and appends rest there. After a crash either all of this
// is there or nothing. fold and n are for head, as in appendGroup; rest is folded already.
// REQUIRES: all shard locks are held.
func (e *Engine) appendFlush(head, rest []command.Planned, by origin, fold bool, n *notes) error {
	_, size := e.extent(head)
	mask, more := e.extent(rest)
	if err := e.disk.AdmitFlush(len(head)+len(rest), size+more); err != nil {
		return err
	}
	if err := e.room(e.all(), size+more+(len(head)+len(rest))*by.size()); err != nil {
		return err
	}
	if fold {
		if err := e.memory(head, e.all(), size); err != nil {
			return err
		}
	}

	// The first files of the new generation hold rest before the log switches to them.
	b, first := &log.Bridge{}, by
	if len(rest) > 0 {
		if by.named {
			first.link, by.link = log.Continues, log.Continued
		}
		b.After = func(shard int, enc *log.Encoder) {
			if mask.Has(shard) {
				e.encode(enc, rest, shard, mask, by)
			}
		}
	}

	err := e.beginGeneration(func(d *log.Dir, appended func()) error {
		b.Before = func() {
			e.appendGroup(head, e.all(), first, fold, n)
			appended()
		}
		if e.disk.Tight() { // a deferred fsync could fail, and would stop the log
			return d.BridgeGeneration(log.CauseFlush, b)
		}
		return d.BeginAfterFlush(b)
	})
	if err == nil && len(rest) > 0 {
		e.appendGroup(rest, mask, by, false, nil)
	}
	return err
}

// encode encodes the frames that the next call of appendGroup for these effects will add to a
// shard's log.
func (e *Engine) encode(enc *log.Encoder, planned []command.Planned, shard int, mask log.ShardSet, by origin) {
	var id uint64
	if mask.Several() {
		id = e.txns.last.Load() + 1
	}
	enc.Begin(max(by.now, e.shards[shard].markedMS), by.cause, id, uint64(mask))
	enc.SetAuthor(by.author)
	enc.SetLink(by.link)
	for i := range planned {
		if p := &planned[i]; p.Shard == shard || p.Shard == command.AllShards {
			enc.SetCause(causeOf(p, by.cause))
			enc.SetCommand(by.commandOf(p))
			enc.SetCondition(by.conditionOf(p))
			enc.Attach(by.attachmentOf(p), p.Old)
			enc.Append(&p.Effect)
		}
	}
	enc.End()
}

// beginGeneration calls begin, which begins a new generation on every shard. begin calls appended
// after it has appended to the old generations. If beginGeneration returns an error but no log has
// failed, for instance on a full disk, nothing has changed. REQUIRES: all shard locks are held.
func (e *Engine) beginGeneration(begin func(d *log.Dir, appended func()) error) error {
	// The new generation does not change how much the log has grown since the last snapshot.
	grown := make([]int64, len(e.shards))
	note := func() {
		for i, sh := range e.shards {
			grown[i] = sh.grown()
		}
	}
	note()
	e.changeAll(e.all())
	e.disk.ReleaseBallastIfFull() // the disk may have filled since the last poll
	if err := begin(e.Dir(), note); err != nil {
		_ = e.brokenErr() // notices a log that has failed
		return err
	}

	for i, sh := range e.shards {
		sh.setGrown(grown[i])
	}
	e.txns.settle()
	return nil
}
