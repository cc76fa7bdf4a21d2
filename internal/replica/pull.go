package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// part is a sequence of raw frames of one generation.
type part struct {
	shard  int
	gen    log.Lineage
	offset uint64            // of the first frame
	next   uint64            // offset after the last frame
	raw    []byte            // from resp.TakeBuffer
	long   *io.SectionReader // further frames, which stay in the log's file until they are sent, or nil
}

// A frame or a part of longPart bytes is sent in pieces of streamPiece. So a long value does not
// take its size in memory for each replica.
const (
	longPart    = 4 << 20
	streamPiece = 1 << 20
)

// Output takes the reply to REPL.PULL.
type Output struct {
	*resp.Writer
	// Flush sends what the Writer has so far, and empties it. If Flush is nil, the Writer gets the
	// whole reply.
	Flush func() error
}

// Pull answers REPL.PULL. args are the greatest number of bytes, the longest time to wait in ms,
// and a cursor for each shard. Pull waits until there is something to send, the time is over or ctx
// ends.
func (l *Link) Pull(ctx context.Context, args [][]byte, w Output) {
	if err := l.pull(ctx, args); err != nil {
		l.closeReaders()
		w.Error(err.Error())
		return
	}
	if l.write(w, l.dir) != nil {
		l.closeConn() // half a reply can't be followed by an error
	}
}

// pull gathers the parts of a reply.
func (l *Link) pull(ctx context.Context, args [][]byte) error {
	most, wait, at, err := l.parsePull(args)
	if err == nil {
		err = l.awaitParts(ctx, most, wait, at)
	}
	if err != nil {
		return err
	}

	// Ask after the frames were collected: the replica may not be able to read one of them.
	return l.mayCopy()
}

// parsePull reads the arguments of REPL.PULL, and bounds them.
func (l *Link) parsePull(args [][]byte) (most int, wait time.Duration, at []log.Cursor, err error) {
	n, err := uints(args)
	if err != nil {
		return 0, 0, nil, err
	}
	at = make([]log.Cursor, l.primary.eng.Shards())
	if len(n) != 2+2*len(at) {
		return 0, 0, nil, fmt.Errorf("ERR REPL.PULL with %d numbers for %d shards", len(n), len(at))
	}
	for i := range at {
		at[i] = log.Cursor{Generation: n[2+2*i], Offset: n[3+2*i]}
	}
	return int(min(n[0], maxReply)), time.Duration(min(n[1], 60_000)) * time.Millisecond, at, nil
}

// awaitParts gathers about most bytes of the frames after the cursors. Without news it waits.
func (l *Link) awaitParts(ctx context.Context, most int, wait time.Duration, at []log.Cursor) error {
	// Readers stay open between requests. Usually they already stand where the replica continues.
	if err := l.place(l.primary.eng.Dir(), at); err != nil {
		return err
	}

	// INFO counts a link that gets frames without a full copy as a partial resync.
	if !l.begun && !l.full {
		l.primary.resumed.Add(1)
	}
	l.begun = true

	limit := time.NewTimer(wait)
	defer limit.Stop()

	for {
		// Take the point before collecting frames, so that the reply contains everything before it,
		// unless the reply is full.
		point, moved := l.primary.point()
		size, err := l.collect(most, at)
		if err != nil {
			return err
		}
		if size > 0 || len(l.parts) > 0 || l.isNews(point, at) || !l.wait(ctx, limit.C, at, moved) {
			l.lastPoint = point
			return nil
		}
	}
}

// point returns a consistent point: a cursor for each shard. Everything before the cursors is
// visible. Of two points, one is before the other on every shard.
//
// A replica does not take points of its own. It returns the newest of its primary's points that it
// has reached, and moved, which is closed when there is a newer one. The caller must not change the
// slice.
func (p *Primary) point() (at []log.Cursor, moved <-chan struct{}) {
	if p.eng.Shards() > 1 {
		if at, moved = p.eng.PrimaryPoint(); at != nil {
			return at, moved
		}
	}

	// Under the mutex each point is read completely before the next one, which gives the points their
	// order.
	p.pointMu.Lock()
	defer p.pointMu.Unlock()
	dir := p.eng.Dir()
	at = make([]log.Cursor, dir.Shards())
	for i := range at {
		at[i] = dir.Log(i).VisibleTail()
	}
	return at, moved
}

// isNews reports whether a point is worth a reply without frames. That is true if it differs from
// the last one sent. A replica that leaves out some shards is far from reaching any point, so it
// gets none.
func (l *Link) isNews(point, at []log.Cursor) bool {
	leftOut := slices.ContainsFunc(at, func(c log.Cursor) bool { return c.Generation == 0 })
	return !leftOut && !slices.Equal(point, l.lastPoint)
}

// errReplaced is returned to a replica that continues after this server's log was replaced by
// another one.
var errReplaced = errors.New("ERR the log of this server is another one now: connect again")

// errRenamed is returned when the replication id has changed since the replica connected. The id
// changes with the server's role.
var errRenamed = errors.New("ERR this server has another replication id now: connect again")

// place opens a reader at each cursor, except those of generation 0.
func (l *Link) place(dir *log.Dir, at []log.Cursor) error {
	// A rewind, a full copy or a change of role has outdated the reply to REPL.HELLO. The replica must
	// compare the histories again.
	if l.dir != dir {
		return errReplaced
	}
	if l.primary.id() != l.history {
		return errRenamed
	}

	// A reader also keeps the log after its cursor from being deleted. So the reader of a shard that
	// is left out stays open.
	if l.readers == nil {
		l.readers = make([]*log.Reader, len(at))
	}
	for i, c := range at {
		r := l.readers[i]
		if c.Generation == 0 || r != nil && r.Cursor() == c {
			continue
		}
		if r != nil {
			r.Close()
			l.readers[i] = nil
		}

		r, err := dir.Log(i).NewReader(c, log.ReaderOptions{Follow: true})
		if err != nil {
			return fmt.Errorf("%w: shard %d at %s: %w", errNoFrames, i, c, err)
		}
		l.readers[i] = r
	}
	return nil
}

// collect gathers the parts of a reply. It returns how many bytes of frames they have.
func (l *Link) collect(most int, at []log.Cursor) (size int, err error) {
	l.parts = l.parts[:0]

	var busy log.ShardSet
	for i := range l.readers {
		if at[i].Generation != 0 {
			busy.Add(i)
		}
	}

	// Every shard gets a share, so that a busy one cannot starve the others. Those that have used it
	// up then divide what the others have left.
	for first := true; busy != 0 && (first || size < most*3/4); first = false {
		each := max((most-size)/busy.Len(), 16<<10)
		for i := range busy.Each() {
			generation := at[i].Generation
			for k := 0; !first && k < len(l.parts); k++ {
				if l.parts[k].shard == i {
					generation = l.parts[k].gen.Generation
				}
			}
			n, err := l.gather(i, generation, each)
			if err != nil {
				return 0, err
			}
			size += n
			if n < each || l.parts[len(l.parts)-1].long != nil {
				busy &^= log.OneShard(i)
			}
		}
	}
	return size, nil
}

// gather collects frames of shard i and returns their size. It takes whole groups until there are
// about most bytes. at is the generation that the replica is in.
func (l *Link) gather(i int, at uint64, most int) (size int, err error) {
	r, first := l.readers[i], len(l.parts)
	for {
		var raw []byte
		var whole bool
		long, c, err := r.NextLong(longPart, maxReply-size)
		if long == nil && err == nil {
			raw, c, whole, err = r.NextRaw(most - size)
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if errors.Is(err, log.ErrClosed) {
			return size, errReplaced
		}
		if err != nil {
			return size, fmt.Errorf("%w: shard %d at %s: %w", errNoFrames, i, r.Cursor(), err)
		}

		// A part has frames of one shard and one generation.
		if len(l.parts) == first || at != c.Generation {
			l.beginPart(i, at, c)
			at = c.Generation
		}

		p := &l.parts[len(l.parts)-1]
		p.addFrames(raw, most-size)
		p.next = r.Cursor().Offset
		size += len(raw)
		if long != nil { // the reader must stay where it is until they are sent
			p.long = long
			return size + int(long.Size()), nil
		}

		// The replica can apply only whole groups. A group above maxReply is split all the same, to
		// bound the memory of a reply.
		if whole && size >= most || size >= maxReply {
			return size, nil
		}
	}

	// The replica must also learn of a new generation that has no frames yet, such as after FLUSHALL.
	if c := r.Cursor(); c.Generation != at && (l.inRounds || !l.hasHiddenFrames(i, c)) {
		l.beginPart(i, at, c)
	}
	return size, nil
}

// hasHiddenFrames reports whether there are frames at a cursor that are not visible yet.
//
// At the start of a generation these may belong to the transaction whose FLUSHALL ended the
// generation before. The replica must not learn of the new generation without them. Such a
// transaction holds the shards' locks, so asking the engine for the tails waits for its end.
func (l *Link) hasHiddenFrames(i int, c log.Cursor) bool {
	_, tails := l.primary.eng.Tails()
	return tails[i].Generation == c.Generation && tails[i].Offset > c.Offset
}

// beginPart adds an empty part that starts at c. Generations between after and that of c have no
// frames, but the replica's lineage needs them. So each of them first gets an empty part.
func (l *Link) beginPart(shard int, after uint64, c log.Cursor) {
	for _, g := range l.dir.Lineage(shard) {
		switch {
		case g.Generation == c.Generation:
			l.parts = append(l.parts, part{shard: shard, gen: g, offset: c.Offset, next: c.Offset})
		case after < g.Generation && g.Generation < c.Generation:
			l.parts = append(l.parts, part{shard: shard, gen: g})
		}
	}
}

// addFrames copies frames into a part, which will grow by about left bytes at most.
func (p *part) addFrames(raw []byte, left int) {
	if need := len(p.raw) + len(raw); need > cap(p.raw) {
		ahead := min(4*len(p.raw), len(p.raw)+left+left/8)
		larger := longcopy.Append(resp.TakeBuffer(max(need, ahead)), p.raw)
		resp.ReturnBuffer(p.raw)
		p.raw = larger
	}
	p.raw = longcopy.Append(p.raw, raw)
}

// release returns the memory of a part that has been written. A link that kept it would in time
// have room for a whole message in each of its parts.
func (p *part) release() {
	resp.ReturnBuffer(p.raw)
	p.raw = nil
}

// wait waits until a shard has new frames, or moved says that there is a newer consistent point. It
// returns false if limit or l.wake fires, ctx ends or the log has failed.
func (l *Link) wait(ctx context.Context, limit <-chan time.Time, at []log.Cursor, moved <-chan struct{}) bool {
	ready := make(chan struct{}, 1)
	for i, r := range l.readers {
		if at[i].Generation == 0 {
			continue
		}
		defer r.OnAdvance(func() {
			signal(ready)
		})()
	}
	select {
	case <-ready:
		l.linger(ctx)
		return l.primary.eng.Err() == nil
	case <-moved:
		return true
	case <-l.wake:
	case <-limit:
	case <-ctx.Done():
	}
	return false
}

// lingerTime is how long a reply is delayed after the first new frame, so that it contains more
// frames. A busy writer appends the next frames within microseconds. One reply for each of its
// turns would cost it a tenth more CPU.
const lingerTime = time.Millisecond

// linger waits for more frames, unless somebody waits for replicas to have the first ones.
func (l *Link) linger(ctx context.Context) {
	l.primary.mu.Lock()
	awaited, urged := l.primary.awaited.Load(), l.primary.urged
	l.primary.mu.Unlock()
	if awaited {
		return
	}
	t := time.NewTimer(l.primary.linger)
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
func (l *Link) write(w Output, dir *log.Dir) error {
	size := partOverhead * (1 + dir.Shards())
	for i := range l.parts {
		size += partOverhead + min(len(l.parts[i].raw), longPart)
	}
	w.Buf = append(resp.TakeBuffer(size), w.Buf...)

	// The header: this server's clock, its tails, from which the replica computes its lag, and the
	// consistent point.
	w.Array(2)
	w.Array(1 + 4*dir.Shards())
	w.Int(l.primary.eng.Now())
	for i := range dir.Shards() {
		shardLog := dir.Log(i)
		c := shardLog.Tail()
		w.Uint(c.Generation)
		w.Uint(c.Offset)
	}
	for _, c := range l.lastPoint {
		w.Uint(c.Generation)
		w.Uint(c.Offset)
	}

	return l.writeParts(w)
}

// writeParts writes the gathered parts. Each part repeats its generation's lineage, so that the
// replica can begin the generation from any part.
func (l *Link) writeParts(w Output) error {
	w.Array(len(l.parts))
	for i := range l.parts {
		p := &l.parts[i]
		w.Array(9)
		w.Int(int64(p.shard))
		w.Uint(p.gen.Generation)
		w.Uint(uint64(p.gen.Cause))
		w.Uint(p.gen.Parent)
		w.Uint(p.gen.ParentOffset)
		w.Int(p.gen.TimeMS)
		w.Uint(p.offset)
		w.Uint(p.next)
		w.Buf = append(strconv.AppendInt(append(w.Buf, '$'), int64(p.size()), 10), "\r\n"...)
		if err := p.writeFrames(w); err != nil {
			return err
		}
		w.Buf = append(w.Buf, "\r\n"...)
	}
	return nil
}

// size returns the bytes of a part's frames.
func (p *part) size() int {
	if p.long == nil {
		return len(p.raw)
	}
	return len(p.raw) + int(p.long.Size())
}

// writeFrames writes the frames of a part, once.
func (p *part) writeFrames(w Output) error {
	defer p.release()
	raw, left := p.raw, p.size()
	if p.long == nil && left < longPart {
		w.Buf = longcopy.Append(w.Buf, raw)
		return nil
	}

	frames := io.Reader(bytes.NewReader(raw))
	if p.long != nil {
		frames = io.MultiReader(frames, p.long)
	}
	for ; left > 0; left -= streamPiece {
		if w.Flush != nil {
			if err := w.Flush(); err != nil {
				return err
			}
		}
		at, n := len(w.Buf), min(left, streamPiece)
		w.Buf = longcopy.Grow(w.Buf, n)[:at+n]
		if _, err := io.ReadFull(frames, w.Buf[at:]); err != nil {
			return err
		}
	}
	return nil
}
