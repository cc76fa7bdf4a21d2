package engine

import (
	"errors"
	"fmt"
	"io"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// This file buffers the primary's frames, and decodes them into groups for the Applier.

// maxSpare is the size of the largest buffer that is kept for the next part.
const maxSpare = 8 << 20

// shardQueue holds what has arrived for a shard and is not applied yet.
type shardQueue struct {
	queue []PrimaryFrames // contiguous runs: neighbours are of different generations
	st    *log.Stream     // reads the first run of queue; nil until it is needed
	read  int64           // bytes of the first run that are decoded
	// The first group of queue, if it is complete, and the groups after it that extend has added.
	head  primaryGroup
	ready bool  // head holds a group that is not applied yet
	bad   error // the error of the frame after head; nil if none is known
}

// primaryGroup is a decoded and checked group, or several successive ones that lie on one shard
// alone.
type primaryGroup struct {
	start     log.Cursor
	raw       []byte
	txn       uint64
	mask      log.ShardSet
	timeMS    int64           // of the first frame
	effects   []effect.Effect // the first n are the group's; they point into raw
	n         int
	features  dataformat.Features // of all frames
	continued bool                // see log.Frame.Continued
	evicts    bool                // some frame is an eviction
	// The number of effects in the first group. Each of the other groups has one.
	first  int
	staged *stagedRun // see large_replica.go; nil for most groups
}

// Successive groups of one frame on one shard are applied together: at most runFrames frames, and
// about runBytes bytes. Then the fixed costs of a group arise once, and the processor waits for
// memory once.
const (
	runFrames = keyspaces.KeysAhead
	runBytes  = 16 << 10
)

// Spare returns a buffer for the frames of the next part, or nil. The buffer belonged to a part
// that has been applied. Any goroutine may call Spare.
func (a *Applier) Spare() []byte {
	select {
	case b := <-a.spare:
		return b
	default:
		return nil
	}
}

// release gives a shard's buffer to Spare if all frames in it are applied.
func (a *Applier) release(in *shardQueue) {
	if len(in.queue) != 1 || in.ready || in.read == 0 || in.read < int64(len(in.queue[0].Raw)) {
		return
	}
	raw := in.queue[0].Raw
	in.dropDecoded()
	in.queue[0].Raw = nil
	if cap(raw) > maxSpare {
		return
	}
	select {
	case a.spare <- raw[:0]:
	default:
	}
}

// enqueue adds a part after those that its shard has. next are the parts that will follow at once.
func (a *Applier) enqueue(p *PrimaryFrames, next []PrimaryFrames) error {
	if p.Shard < 0 || p.Shard >= len(a.shards) {
		return fmt.Errorf("engine: frames of shard %d of %d", p.Shard, len(a.shards))
	}
	in := &a.shards[p.Shard]

	n := len(in.queue)
	if n == 0 || in.queue[n-1].Generation.Generation != p.Generation.Generation {
		in.queue = append(in.queue, *p)
		return nil
	}

	last := &in.queue[n-1]
	if n == 1 {
		in.dropDecoded()
	}
	if len(last.Raw) == 0 {
		last.Offset, last.Raw = p.Offset, p.Raw
		return nil
	}

	// A large round has many parts of a shard. Growing for each would take several times its size.
	if len(p.Raw) > cap(last.Raw)-len(last.Raw) {
		last.Raw = longcopy.Grow(last.Raw, runSize(p, next))
	}
	last.Raw = longcopy.Append(last.Raw, p.Raw)
	return nil
}

// runSize returns the bytes of p and of those parts in next that continue it.
func runSize(p *PrimaryFrames, next []PrimaryFrames) int {
	size := len(p.Raw)
	for i := range next {
		if q := &next[i]; q.Shard == p.Shard && q.Generation.Generation == p.Generation.Generation {
			size += len(q.Raw)
		}
	}
	return size
}

// atFork reports whether the next thing that a shard has is a generation that the log does not have
// yet. It drops runs of the present generation that are finished.
func (a *Applier) atFork(i int) bool {
	in := &a.shards[i]
	gen := a.e.shards[i].log().Generation()
	for len(in.queue) > 1 && in.queue[0].Generation.Generation == gen && in.read == int64(len(in.queue[0].Raw)) {
		in.queue = in.queue[1:]
		in.st, in.read = nil, 0
	}
	return len(in.queue) > 0 && in.queue[0].Generation.Generation != gen
}

// isSingle reports whether the head lies on its shard alone and is not a FLUSHALL.
func (in *shardQueue) isSingle() bool { return in.ready && in.head.txn == 0 && !in.head.flushes() }

// decode makes the first group of a shard's queue its head, if the group is complete and of the
// log's generation.
func (a *Applier) decode(i int) error {
	in := &a.shards[i]
	if in.ready || a.atFreezePoint(i) || a.atFork(i) || len(in.queue) == 0 || in.read == int64(len(in.queue[0].Raw)) {
		return nil
	}
	if in.bad != nil {
		return in.bad
	}

	p, g := &in.queue[0], &in.head
	if in.st == nil {
		at := log.Cursor{Generation: p.Generation.Generation, Offset: p.Offset}
		if tail := a.e.shards[i].log().Tail(); at != tail {
			return fmt.Errorf("engine: shard %d: frames from %s on, the log ends at %s", i, at, tail)
		}
		in.st, in.read = log.NewRawStream(p.Raw, "frames of the store that is followed", i, at), 0
	}

	whole, err := a.group(i, in.st, g)
	if err != nil {
		return err
	}
	// The rest of the group has yet to come. Then it is decoded from its beginning.
	if !whole {
		p.Offset = g.start.Offset
		p.Raw = p.Raw[in.read:]
		in.st, in.read = nil, 0
		return nil
	}

	end := in.st.Position()
	if g.txn == 0 && !g.flushes() {
		end = a.extend(i)
	}
	g.raw = p.Raw[in.read:end]
	in.read, in.ready = end, true
	return nil
}

// extend adds the complete groups of one frame that follow the head to the head, and returns the
// position after them. Most groups have one frame, and applying many at a time takes less CPU. If a
// frame is wrong, extend stops before it. The next decode returns the error, when everything before
// that frame is applied.
func (a *Applier) extend(i int) (end int64) {
	in := &a.shards[i]
	raw, g := in.queue[0].Raw, &in.head
	for end = in.st.Position(); g.n < runFrames && end-in.read < runBytes &&
		!a.stopsAt(i, in.st.Cursor()); end = in.st.Position() {
		if op, alone := log.PeekAlone(raw[end:]); !alone || op == effect.FlushAll {
			break
		}
		f, err := in.st.Next()
		if err == nil {
			err = g.addFrame(f)
		}
		if err != nil {
			in.bad = err
			break
		}
	}
	return end
}

// group reads the next group of a shard's frames into g, except g.raw, and reports whether the
// group is complete.
func (a *Applier) group(shard int, st *log.Stream, g *primaryGroup) (whole bool, err error) {
	g.start, g.n = st.Cursor(), 0
	g.txn, g.mask = 0, 0
	g.features, g.evicts = 0, false
	for {
		f, err := st.Next()
		if errors.Is(err, io.EOF) {
			return false, nil
		}
		if err != nil {
			return false, err
		}

		if f.GroupFirst {
			g.txn, g.mask = f.Txn, log.ShardSet(f.Mask)
			g.timeMS, g.continued = f.TimeMS, f.Continued
			if g.txn != 0 && (g.mask&^a.e.all() != 0 || !g.mask.Has(shard)) {
				return false, fmt.Errorf("engine: frame %s, of group %d, is on shard %d of %d and names shards %b", f.Cursor, g.txn,
					shard, len(a.shards), g.mask)
			}
		}

		if err := g.addFrame(f); err != nil {
			return false, err
		}
		if f.GroupLast {
			g.first = g.n
			return true, nil
		}
	}
}

// addFrame decodes the next frame's effect into the group.
func (g *primaryGroup) addFrame(f *log.Frame) error {
	g.features |= f.Features()
	g.evicts = g.evicts || f.Cause == log.ByEviction
	if g.n == len(g.effects) {
		g.effects = append(g.effects, effect.Effect{})
	}
	ef := &g.effects[g.n]
	if err := f.Effect(ef); err != nil {
		return fmt.Errorf("engine: frame %s, from the store that is followed: %w", f.Cursor, err)
	}
	if ef.Op != f.Op {
		return fmt.Errorf("engine: frame %s, from the store that is followed: a %s is marked as %s", f.Cursor, ef.Op, f.Op)
	}
	if ef.Op == effect.Marker {
		// A marker of a newer version is an error here. In the fold it would end the process.
		m, err := ef.Marker()
		if err != nil {
			return fmt.Errorf("engine: frame %s, from the store that is followed: %w", f.Cursor, err)
		}
		g.features |= dataformat.Commands.If(m.HasIDs())
	}
	g.n++
	return nil
}

// queued returns how many bytes are not decoded yet.
func (in *shardQueue) queued() (n int64) {
	for i := range in.queue {
		n += int64(len(in.queue[i].Raw))
	}
	return n - in.read
}

// dropDecoded removes what is decoded from the first run.
func (in *shardQueue) dropDecoded() {
	if in.st == nil {
		return
	}
	p := &in.queue[0]
	p.Offset, p.Raw = in.st.Cursor().Offset, p.Raw[in.read:]
	in.st, in.read = nil, 0
}
