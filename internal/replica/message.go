package replica

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
)

// This file has both sides of what pushed messages and rounds consist of. doc.go has the layout.

// shardState is what both sides know of a shard from its earlier parts, so that the next part need
// not repeat it. It is zero before the first part.
type shardState struct {
	gen  log.Lineage
	next uint64
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// writeShortParts writes the gathered parts, and updates s.known. REQUIRES: s.writing held.
func (s *sender) writeShortParts(w Output) error {
	l, known := &s.frames, s.known
	w.Buf = appendNumbers(w.Buf, uint64(len(l.parts)))
	for i := range l.parts {
		p := &l.parts[i]
		fresh := known[p.shard].gen.Generation != p.gen.Generation || known[p.shard].next != p.offset
		known[p.shard] = shardState{p.gen, p.next}

		w.Buf = appendNumbers(w.Buf, uint64(p.shard)<<1|bit(fresh))
		if g := &p.gen; fresh {
			w.Buf = appendNumbers(w.Buf, g.Generation, uint64(g.Cause), g.Parent, g.ParentOffset, uint64(g.TimeMS), p.offset)
		}
		w.Buf = appendNumbers(w.Buf, p.next-p.offset, uint64(p.size()))

		// Frames that fill chunks of their own, as while a replica catches up, skip the copy into w.
		var err error
		if p.long != nil || len(p.raw) < chunkBytes {
			err = p.writeFrames(w)
		} else if err = s.flush(0); err == nil {
			err = s.writeChunks(p.raw, 0)
			p.release()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// messageReader reads the messages of one connection.
type messageReader struct {
	chunkReader

	known []shardState
}

// parts does what readParts does. spare returns memory for frames, or nil.
func (r *messageReader) parts(at []log.Cursor, spare func() []byte, to []engine.PrimaryFrames) []engine.PrimaryFrames {
	if r.known == nil {
		r.known = make([]shardState, len(at))
	}
	for n := r.uint(); n > 0 && r.err == nil; n-- {
		head := r.below(2 * len(at))
		shard, known := head>>1, &r.known[head>>1]
		if head&1 != 0 {
			known.gen = readLineage(r.uint)
			known.next = r.uint()
		}

		p := engine.PrimaryFrames{Shard: shard, Generation: known.gen, Offset: known.next}
		known.next += r.uint()
		size := r.below(min(maxReply+log.MaxPayload+partOverhead, math.MaxInt))
		p.Raw = longcopy.Grow(spare(), size)[:size]
		r.read(p.Raw)

		at[shard] = log.Cursor{Generation: known.gen.Generation, Offset: known.next}
		to = append(to, p)
	}
	return to
}

// readLineage reads the lineage of a part. The Applier checks it against the log.
func readLineage(next func() uint64) log.Lineage {
	return log.Lineage{
		Generation: next(), Cause: log.Cause(next()), Parent: next(), ParentOffset: next(), TimeMS: int64(next()),
	}
}

// appendCursors appends the cursors that differ from those in base.
func appendCursors(b []byte, cursors, base []log.Cursor) []byte {
	for i, c := range cursors {
		if c != base[i] {
			b = appendNumbers(b, uint64(i)+1)
			b = binary.AppendVarint(b, int64(c.Generation-base[i].Generation))
			b = binary.AppendVarint(b, int64(c.Offset-base[i].Offset))
		}
	}
	return append(b, 0)
}

// cursors reads what appendCursors has written.
func (r *messageReader) cursors(base []log.Cursor) []log.Cursor {
	cursors := slices.Clone(base)
	for {
		i := r.below(len(base)+1) - 1
		if i < 0 {
			return cursors
		}
		cursors[i] = log.Cursor{Generation: r.step(base[i].Generation), Offset: r.step(base[i].Offset)}
	}
}
