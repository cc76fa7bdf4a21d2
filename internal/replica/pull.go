package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// part is a sequence of raw frames of one generation.
type part struct {
	shard  int
	gen    log.Lineage
	offset uint64 // of the first frame
	next   uint64 // offset after the last frame
	raw    []byte
}

// Pull answers REPL.PULL. args are the greatest number of bytes, the longest time to wait in ms,
// and a cursor for each shard. Pull waits until there is something to send, the time is over or ctx
// ends.
func (k *Link) Pull(ctx context.Context, args [][]byte, w *resp.Writer) {
	if err := k.pull(ctx, args, w); err != nil {
		k.closeReaders()
		w.Error(err.Error())
	}
}

func (k *Link) pull(ctx context.Context, args [][]byte, w *resp.Writer) error {
	n, err := uints(args)
	if err != nil {
		return err
	}

	eng := k.primary.eng
	if len(n) != 2+2*eng.Shards() {
		return fmt.Errorf("ERR REPL.PULL with %d numbers for %d shards", len(n), eng.Shards())
	}

	at := make([]log.Cursor, eng.Shards())
	for i := range at {
		at[i] = log.Cursor{Generation: n[2+2*i], Offset: n[3+2*i]}
	}

	dir := eng.Dir()
	if err := k.place(dir, at); err != nil {
		return err
	}

	if !k.begun && !k.full {
		k.primary.resumed.Add(1)
	}
	k.begun = true

	limit := time.NewTimer(time.Duration(min(n[1], 60_000)) * time.Millisecond) // bounded
	defer limit.Stop()

	for {
		// Take the point before collecting frames, so that the reply contains everything before it,
		// unless the reply is full.
		point, moved := k.primary.point()
		size, err := k.collect(int(min(n[0], maxReply)), at)
		if err != nil {
			return err
		}
		if size > 0 || len(k.parts) > 0 || k.isNews(point, at) || !k.wait(ctx, limit.C, at, moved) {
			k.told = point
			break
		}
	}

	// Ask after the frames were collected: the replica may not be able to read one of them.
	if err := k.mayCopy(); err != nil {
		return err
	}
	k.write(w, dir)
	return nil
}

// point returns a consistent point: a cursor for each shard. Everything before the cursors is
// visible. Of two points, one is before the other on every shard.
//
// A replica does not take points of its own. It returns the newest of its primary's points that it
// has reached, and moved, which is closed when there is a newer one. The caller must not change the
// slice.
func (s *Primary) point() (at []log.Cursor, moved <-chan struct{}) {
	if s.eng.Shards() > 1 {
		if at, moved = s.eng.PrimaryPoint(); at != nil {
			return at, moved
		}
	}

	s.pointMu.Lock()
	defer s.pointMu.Unlock()
	dir := s.eng.Dir()
	at = make([]log.Cursor, dir.Shards())
	for i := range at {
		at[i] = dir.Log(i).VisibleTail()
	}
	return at, moved
}

// isNews reports whether a point is worth a reply without frames. That is true if it differs from
// the last one sent. A replica that leaves out some shards is far from reaching any point, so it
// gets none.
func (k *Link) isNews(point, at []log.Cursor) bool {
	return !slices.Equal(point, k.told) && !slices.ContainsFunc(at, func(c log.Cursor) bool { return c.Generation == 0 })
}

// errReplaced is returned to a replica that continues after this server's log was replaced by
// another one.
var errReplaced = errors.New("ERR the log of this server is another one now: connect again")

// errRenamed is returned when the replication id has changed since the replica connected. The id
// changes with the server's role.
var errRenamed = errors.New("ERR this server has another replication id now: connect again")

// place opens a reader at each cursor, except those of generation 0.
func (k *Link) place(dir *log.Dir, at []log.Cursor) error {
	if k.dir != dir { // what REPL.HELLO returned is no longer true
		return errReplaced
	}
	if k.primary.id() != k.history {
		return errRenamed
	}

	if k.readers == nil {
		k.readers = make([]*log.Reader, len(at))
	}
	for i, c := range at {
		r := k.readers[i]
		if c.Generation == 0 || r != nil && r.Cursor() == c {
			continue
		}
		if r != nil {
			r.Close()
			k.readers[i] = nil
		}

		r, err := dir.Log(i).NewReader(c, log.ReaderOptions{Follow: true})
		if err != nil {
			return fmt.Errorf("%w: shard %d at %s: %w", errNoFrames, i, c, err)
		}
		k.readers[i] = r
	}
	return nil
}

// collect gathers the parts of a reply. It returns how many bytes of frames they have.
func (k *Link) collect(most int, at []log.Cursor) (size int, err error) {
	k.parts = k.parts[:0]
	each := max(most/len(k.readers), 16<<10)
	for i := range k.readers {
		if at[i].Generation == 0 {
			continue
		}
		n, err := k.gather(i, at[i].Generation, each)
		if err != nil {
			return 0, err
		}
		size += n
	}
	return size, nil
}

// gather collects frames of one shard. It takes whole groups until there are about most bytes. at
// is the generation that the replica is in.
func (k *Link) gather(i int, at uint64, most int) (size int, err error) {
	r, first := k.readers[i], len(k.parts)
	for {
		raw, c, whole, err := r.NextRaw(most - size)
		if errors.Is(err, io.EOF) {
			break
		}
		if errors.Is(err, log.ErrClosed) {
			return size, errReplaced
		}
		if err != nil {
			return size, fmt.Errorf("%w: shard %d at %s: %w", errNoFrames, i, r.Cursor(), err)
		}

		if len(k.parts) == first || at != c.Generation {
			k.begin(i, at, c)
			at = c.Generation
		}

		p := &k.parts[len(k.parts)-1]
		p.raw = append(p.raw, raw...)
		p.next = r.Cursor().Offset
		size += len(raw)
		if whole && size >= most || size >= maxReply {
			return size, nil
		}
	}

	if c := r.Cursor(); c.Generation != at && !k.begins(i, c) {
		k.begin(i, at, c) // a new generation without frames yet
	}
	return size, nil
}

// begins reports whether there are frames at a cursor that are not visible yet.
//
// At the start of a generation these may belong to the transaction whose FLUSHALL ended the
// generation before. The replica must not learn of the new generation without them. Such a
// transaction holds the shards' locks, so asking the engine for the tails waits for its end.
func (k *Link) begins(i int, c log.Cursor) bool {
	_, tails := k.primary.eng.Tails()
	return tails[i].Generation == c.Generation && tails[i].Offset > c.Offset
}

// begin adds an empty part that starts at c. If there are generations between after and that of c,
// it first adds an empty part for each of them: they have no frames.
func (k *Link) begin(shard int, after uint64, c log.Cursor) {
	for _, g := range k.dir.Lineage(shard) {
		switch {
		case g.Generation == c.Generation:
			k.add(part{shard: shard, gen: g, offset: c.Offset, next: c.Offset})
		case after < g.Generation && g.Generation < c.Generation:
			k.add(part{shard: shard, gen: g})
		}
	}
}

func (k *Link) add(p part) {
	if n := len(k.parts); n < cap(k.parts) {
		p.raw = k.parts[:n+1][n].raw[:0] // reuse the memory of an earlier reply
	}
	k.parts = append(k.parts, p)
}

// wait waits until there may be more to send. It returns false if there is no reason to look again.
func (k *Link) wait(ctx context.Context, limit <-chan time.Time, at []log.Cursor, moved <-chan struct{}) bool {
	ready := make(chan struct{}, 1)
	for i, r := range k.readers {
		if at[i].Generation == 0 {
			continue
		}
		defer r.OnAdvance(func() {
			select {
			case ready <- struct{}{}:
			default:
			}
		})()
	}
	select {
	case <-ready:
		k.linger(ctx)
		return k.primary.eng.Err() == nil
	case <-moved:
		return true
	case <-limit:
	case <-ctx.Done():
	}
	return false
}

// lingerTime is how long a reply is delayed after the first new frame, so that it contains more
// frames. A busy writer appends the next frames within microseconds. One reply for each of its
// turns would cost it a tenth more CPU (docs/benchmarks.md).
const lingerTime = time.Millisecond

// linger waits for more frames, unless somebody waits for replicas to have the first ones.
func (k *Link) linger(ctx context.Context) {
	k.primary.mu.Lock()
	awaited, urged := k.primary.awaited, k.primary.urged
	k.primary.mu.Unlock()
	if awaited > 0 {
		return
	}
	t := time.NewTimer(k.primary.linger)
	defer t.Stop()
	select {
	case <-t.C:
	case <-urged:
	case <-ctx.Done():
	}
}

// partOverhead is more than the size of a part in the reply without its frames.
const partOverhead = 256

// write writes the reply into a buffer of the right size.
func (k *Link) write(w *resp.Writer, dir *log.Dir) {
	size := partOverhead * (1 + dir.Shards())
	for i := range k.parts {
		size += partOverhead + len(k.parts[i].raw)
	}
	w.Buf = append(resp.TakeBuffer(size), w.Buf...)

	w.Array(2)
	w.Array(1 + 4*dir.Shards())
	w.Int(k.primary.eng.Now())
	for i := range dir.Shards() {
		l := dir.Log(i)
		c := l.Tail()
		w.Uint(c.Generation)
		w.Uint(c.Offset)
	}
	for _, c := range k.told {
		w.Uint(c.Generation)
		w.Uint(c.Offset)
	}

	w.Array(len(k.parts))
	for i := range k.parts {
		p := &k.parts[i]
		w.Array(9)
		w.Int(int64(p.shard))
		w.Uint(p.gen.Generation)
		w.Uint(uint64(p.gen.Cause))
		w.Uint(p.gen.Parent)
		w.Uint(p.gen.ParentOffset)
		w.Int(p.gen.TimeMS)
		w.Uint(p.offset)
		w.Uint(p.next)
		w.Bulk(p.raw)
		if cap(p.raw) > maxPiece {
			p.raw = nil
		}
	}
}
