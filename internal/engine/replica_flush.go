package engine

import (
	"fmt"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// A FLUSHALL ends a generation, and what the same transaction does after it begins the next one.
// Readers must not see one without the other. So a replica applies a FLUSHALL only when the next
// generation is there on all shards. The primary shows that generation only together with what
// belongs to the FLUSHALL (replica.Link.begins).
//
// The frames that belong to the FLUSHALL's transaction say so (log.Frame.Continued). Those of older
// formats don't. There a replica takes the first group of the new generation if it has the
// FLUSHALL's time. That may be an independent command of the same millisecond. Readers then see
// both at once, which is still a state that the primary had. A generation with another cause, such
// as a crash, begins with nothing that belongs to the previous one.

// follows reports whether the group belongs to the transaction of a FLUSHALL.
func (g *primaryGroup) follows(flush *primaryGroup) bool {
	return g.continued || (!flush.features.Has(dataformat.Commands) && g.timeMS == flush.timeMS)
}

// flushes reports whether the group ends with a FLUSHALL.
func (g *primaryGroup) flushes() bool { return g.effects[g.n-1].Op == effect.FlushAll }

// flush applies the FLUSHALLs at the heads of all shards, begins the next generations and applies
// the groups in them that belong to the FLUSHALL, under one hold of all locks. After a crash either
// all of this is there or nothing. flush returns false if not everything has arrived yet.
func (a *Applier) flush() (done bool, err error) {
	for i := range a.shards {
		if in := &a.shards[i]; len(in.queue) < 2 || in.read < int64(len(in.queue[0].Raw)) {
			return false, nil
		}
	}

	rest, whole, err := a.framesAfterFlush()
	if err != nil || !whole {
		return false, err
	}

	e := a.e
	locked := a.lockWide(e.all())
	now := e.now()
	defer func() { e.finish(locked, now) }()
	if err := a.bridge(&rest); err != nil {
		return false, err
	}

	// The FLUSHALLs are in the logs and the new generations have begun.
	for i := range a.shards {
		in := &a.shards[i]
		a.fold(e.shards[i], &in.head, now)
		in.queue, in.st, in.read, in.ready = in.queue[1:], nil, 0, false
	}

	// Add what belongs to the FLUSHALL.
	if rest.txn != 0 {
		e.txns.begin(rest.txn, rest.wide)
		defer e.txns.finish(rest.txn)
	}
	for i := range rest.mask.Each() {
		g, p := &rest.parts[i], &a.shards[i].queue[0]
		if err := a.appendGroup(e.shards[i], g, now); err != nil {
			return true, err
		}
		p.Offset, p.Raw = p.Offset+uint64(g.n), p.Raw[len(g.raw):]
	}
	return true, nil
}

// bridge appends the heads of all shards, which are one group, to the logs. It begins the next
// generations, with rest in their segments. The caller then appends rest. REQUIRES: all shard locks
// are held.
func (a *Applier) bridge(rest *afterFlush) error {
	e, txn := a.e, a.shards[0].head.txn
	lineage := make([]log.Lineage, len(a.shards))

	// Check everything and ask for room before anything changes.
	for i := range a.shards {
		in := &a.shards[i]
		end := in.head.start
		if tail := e.shards[i].log().Tail(); tail != end {
			return fmt.Errorf("engine: shard %d: a FLUSHALL at %s, the log ends at %s", i, end, tail)
		}
		end.Offset += uint64(in.head.n)
		if err := forksAt(i, &in.queue[1].Generation, end); err != nil {
			return err
		}
		lineage[i] = in.queue[1].Generation
		if err := e.room(log.OneShard(i), len(in.head.raw)+len(rest.parts[i].raw)+2*log.Overhead); err != nil {
			return err
		}
		if err := e.allow(in.head.features | rest.parts[i].features); err != nil {
			return err
		}
	}

	b := &log.Bridge{}
	if rest.mask != 0 {
		b.After = func(shard int, enc *log.Encoder) {
			if rest.mask.Has(shard) {
				if err := enc.AppendRaw(rest.parts[shard].raw); err != nil {
					// The frames were decoded before, so this is a bug.
					crash(fmt.Errorf("engine: shard %d: what belongs to a FLUSHALL: %w", shard, err))
				}
			}
		}
	}

	return e.beginGeneration(func(d *log.Dir, appended func()) error {
		b.Before = func() {
			if txn != 0 {
				e.txns.begin(txn, e.all())
				defer e.txns.finish(txn)
			}
			for i := range a.shards {
				g := &a.shards[i].head
				if _, err := e.shards[i].log().AppendRaw(g.start, g.raw); err != nil {
					// The place and the frames were checked before, so this is a bug.
					crash(fmt.Errorf("engine: a FLUSHALL of the store that is followed: %w", err))
				}
			}
			appended()
		}
		return d.FollowGenerations(lineage, b)
	})
}

// afterFlush holds the groups at the beginning of the next generations that belong to a FLUSHALL.
type afterFlush struct {
	parts []primaryGroup // by shard
	mask  log.ShardSet   // shards that have such a group
	txn   uint64         // id of the group over several shards; 0 if there is none
	wide  log.ShardSet   // shards of that group
}

// framesAfterFlush returns what belongs to the FLUSHALL at the heads. whole is false if some of it
// may not have arrived yet.
func (a *Applier) framesAfterFlush() (b afterFlush, whole bool, err error) {
	b.parts = make([]primaryGroup, len(a.shards))
	for i := range a.shards {
		p, g := &a.shards[i].queue[1], &b.parts[i]
		begin := log.Cursor{Generation: p.Generation.Generation}
		if p.Generation.Cause != log.CauseFlush || len(p.Raw) == 0 || p.Offset != 0 ||
			len(a.freezePoints) > 0 && a.freezePoints[0].at[i] == begin {
			continue
		}

		st := log.NewRawStream(p.Raw, "frames of the store that is followed", i, begin)
		whole, err := a.group(i, st, g)
		switch {
		case err != nil:
			return b, false, err
		case !g.follows(&a.shards[i].head):
			continue
		case !whole:
			return b, false, nil
		case g.flushes():
			continue
		}

		g.raw = p.Raw[:st.Position()]
		b.mask.Add(i)
		if g.txn != 0 && (b.txn == 0 || g.txn < b.txn) {
			b.txn, b.wide = g.txn, g.mask
		}
	}

	// If parts of the transaction are missing here, it is a later one and does not belong to the
	// FLUSHALL.
	for i := range b.wide.Each() {
		if !b.mask.Has(i) || b.parts[i].txn != b.txn {
			b.wide, b.txn = 0, 0
			break
		}
	}

	// Neither does any other transaction.
	for i := range (b.mask &^ b.wide).Each() {
		if b.parts[i].txn != 0 {
			b.mask.Remove(i)
		}
	}
	return b, true, nil
}
