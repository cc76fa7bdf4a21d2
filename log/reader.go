package log

import (
	"cmp"
	"errors"
	"io"
	"slices"
)

// Limit says how far a reader goes.
type Limit int

// The limits.
const (
	LimitVisible Limit = iota // what consumers may see; advances with the log
	LimitWritten              // everything in the files; advances with the log
	LimitEnd                  // up to ReaderOptions.End, and not beyond what is written
)

// ReaderOptions say what a reader reads. The zero value reads the visible frames of one generation.
type ReaderOptions struct {
	Limit Limit
	End   Cursor // for LimitEnd: the first frame that is not read
	// Follow makes the reader continue in the child generation where one ends. It reads the frames
	// of the parent up to the fork, then those of the child.
	Follow bool
	// Feed makes the reader follow the rules of the feed: a cursor that is no longer served is a
	// ResyncError.
	Feed bool
	// History, used with Feed, also reads the frames before the window if Options.ServeHistory allows
	// that. The reader does not keep them from being dropped.
	History bool
	// Prefixes allow the reader to leave out frames that Frame.Wanted does not want. It may return
	// such frames all the same. Without Groups, the fields Group, Txn and Mask are not valid in
	// frames that follow one that was left out.
	Prefixes [][]byte
	// Groups, used with Prefixes, keeps these fields valid. When a frame is wanted, the reader also
	// returns all frames that follow in its group.
	Groups bool
	// WholeKeys says that the Prefixes are whole keys. The reader may then leave out every frame
	// that has only other keys, and reads much less. It has no effect together with Groups.
	WholeKeys bool
	// Keys allow the reader to leave out runs of frames that have none of these keys. They make no
	// field of a frame invalid.
	Keys [][]byte
	// Once says that nobody else is about to read the same frames, as at a start. The reader then
	// decodes sealed segments in memory of its own, and does not fill the cache.
	Once bool
	// Unpinned lets retention drop the segments that the reader still needs. Next then fails.
	Unpinned bool
	// Background is Once with the memory of sealing. The reader takes turns with sealing and with
	// other such readers, a segment at a time, so it must not pause. It is for kevy's own packages.
	Background bool
}

// Reader reads the frames of one shard in order. It is the only way in which stored frames are
// read. It never returns a frame beyond its limit, and never takes the shard's lock. A Reader is
// not safe for concurrent use, but there may be any number of them.
//
// A reader without ReaderOptions.Feed or Unpinned keeps the segments that it still needs from being
// dropped, until Close.
type Reader struct {
	l       *Log
	o       ReaderOptions
	gen     uint64
	off     uint64      // offset of the next frame while seg is nil; else s.off has it
	limit   uint64      // frames of gen below this offset may be read
	seg     *segment    // the segment being read, nil: none is open
	handle  *handle     // seg's
	matches matchFinder // its view is nil: seg is read in order
	keys    []probe     // for the key index; nil: the index is not used
	s       Stream
	chunks  *chunkMemory // for Once and Background; nil until a sealed segment is read
	kept    slabs
	closed  bool
}

// NewReader returns a reader that begins with the frame at c.
//
// A cursor beyond the end of its generation is refused with ErrAhead. With o.Feed, a cursor below
// Base is refused with a *ResyncError, and so is one of an older generation unless o.Follow is set.
// Without o.Feed, all generations of the lineage can be read as long as their frames are on disk;
// after that the error is ErrGone.
func (l *Log) NewReader(c Cursor, o ReaderOptions) (*Reader, error) {
	if e := l.Err(); errors.Is(e, ErrClosed) {
		return nil, e
	}
	r := &Reader{l: l, o: o, gen: c.Generation, off: c.Offset}
	if !anyEmpty(o.Prefixes) {
		r.matches.prefixes, r.matches.cached = o.Prefixes, o.Feed
	}
	if o.WholeKeys && !o.Groups {
		o.Keys = o.Prefixes
	}
	for _, key := range o.Keys {
		r.keys = append(r.keys, probeOf(key))
	}

	if o.Feed {
		if err := l.checkFeed(c, &o); err != nil {
			return nil, err
		}
		if c.Generation == l.Generation() {
			return r, nil
		}
	}

	end, _, ok := l.endOf(c.Generation)
	switch {
	case !ok:
		return nil, r.gone()
	case c.Offset > end && o.Feed: // the log forked off before c
		return nil, r.gone()
	case c.Offset > end:
		return nil, ErrAhead
	case !l.pin(r) && !r.pinChild():
		return nil, r.gone()
	}

	if o.Limit == LimitEnd {
		if end, _, ok = l.endOf(o.End.Generation); !ok {
			r.Close()
			return nil, ErrGone
		}
		if o.End.Offset > end {
			r.Close()
			return nil, ErrAhead
		}
	}
	return r, nil
}

func anyEmpty(prefixes [][]byte) bool {
	for _, p := range prefixes {
		if len(p) == 0 {
			return true
		}
	}
	return false
}

// checkFeed applies the feed's rules to a cursor.
func (l *Log) checkFeed(c Cursor, o *ReaderOptions) error {
	tail := l.Tail()
	if c.Generation != tail.Generation {
		if o.Follow {
			return nil
		}
		return &ResyncError{tail.Generation, tail.Offset}
	}
	if c.Offset > tail.Offset {
		return ErrAhead
	}
	if c.Offset >= l.Base() {
		l.noteConsumer(c.Offset)
		return nil
	}
	if o.History && l.serveHistory && c.Offset >= l.oldestOfCurrent() {
		return nil
	}
	return &ResyncError{tail.Generation, tail.Offset}
}

// gone returns the error for frames that are not on disk any more.
func (r *Reader) gone() error {
	if r.o.Feed {
		t := r.l.Tail()
		return &ResyncError{t.Generation, t.Offset}
	}
	return ErrGone
}

// MoveEnd lets a reader with LimitEnd continue up to a later end. It is for kevy's own engine.
func (r *Reader) MoveEnd(end Cursor) { r.o.End = end }

// Cursor returns the cursor of the next frame.
func (r *Reader) Cursor() Cursor {
	if r.seg != nil {
		return r.s.Cursor()
	}
	return Cursor{r.gen, r.off}
}

// Close ends the reader. Its last frame is not valid afterwards.
func (r *Reader) Close() {
	if r.closed {
		return
	}
	r.closed = true
	r.closeSegment()
	r.s.Close()
	r.l.unpin(r)
}

// OnAdvance is Log.OnAdvanceFrom at the reader's cursor. Call it after Next returned io.EOF.
func (r *Reader) OnAdvance(fn func()) (cancel func()) { return r.l.OnAdvanceFrom(r.Cursor(), fn) }

// Next returns the next frame, valid until the next call. At the limit it returns io.EOF; call it
// again when the limit has advanced. Damage is a *CorruptError and is never skipped.
func (r *Reader) Next() (*Frame, error) {
	for {
		if err := r.ready(); err != nil {
			return nil, err
		}
		if f, err := r.try(); f != nil || err != nil {
			return f, err
		}
	}
}

// try returns the next frame, or nil if the caller shall try again.
func (r *Reader) try() (*Frame, error) {
	f, err := r.step()
	if f == nil {
		return nil, r.stopped(err)
	}
	if r.o.Feed {
		f.TimeMS = r.seg.shownMS(f)
	}
	return f, nil
}

// NextRaw returns the next frames as they are stored, and the cursor of the first. It returns at
// least one frame. It adds those that are already in memory until there are most bytes and a group
// ends, so the result may be longer than most. All frames are of one generation. whole reports
// whether the last frame ends its group, as it does at the limits LimitVisible and LimitWritten.
//
// Checksums and the order of groups are checked as by Next. After a result that ends within a
// group, call NextRaw again and not Next.
//
// REQUIRES: a reader without prefixes.
func (r *Reader) NextRaw(most int) (raw []byte, first Cursor, whole bool, err error) {
	for {
		if err := r.ready(); err != nil {
			return nil, Cursor{}, false, err
		}
		first = r.s.Cursor()
		raw, err = r.s.run(r.limit, most)
		if raw != nil {
			return raw, first, !r.s.inGroup, nil
		}
		if err := r.stopped(err); err != nil {
			return nil, Cursor{}, false, err
		}
	}
}

// ready places the reader on a frame that it may read, or returns io.EOF.
func (r *Reader) ready() error {
	if r.seg != nil && r.s.off < r.limit {
		return nil
	}
	return r.proceed()
}

// stopped handles the case that a step returned no frame. It returns nil if the caller shall try
// another step.
func (r *Reader) stopped(err error) error {
	if err == io.EOF { //nolint:errorlint // the stream's own, never wrapped
		return r.extend()
	}
	if err != nil {
		return r.seg.noteDamage(err)
	}
	return nil
}

// Raw returns all stored bytes of the frame that Next has returned, valid until the next call.
func (r *Reader) Raw() []byte { return r.s.Raw() }

// Ahead returns the bytes after the frame that Next has returned, as far as they are already in
// memory: whole frames, and perhaps a part of one. PeekKey reads them. They are valid until the
// next call. The result is empty while the reader leaves out frames by their prefixes.
func (r *Reader) Ahead() []byte {
	if r.seg == nil || r.matches.view != nil {
		return nil
	}
	return r.s.Ahead()
}

// step returns the next frame of the segment. It returns io.EOF at the end of the part of the
// segment that the reader knows, and nil if it came to the limit without finding a wanted frame.
func (r *Reader) step() (*Frame, error) {
	if r.filtered() {
		return r.nextMatch()
	}
	return r.s.Next()
}

// proceed places the reader on a frame below r.limit. At the limit it returns io.EOF.
func (r *Reader) proceed() error {
	limit, err := r.Limit()
	if err != nil {
		return err
	}
	r.limit = limit
	return r.place(r.Cursor())
}

// Limit returns the offset up to which the reader may go now. It first enters the next generation
// if this one is read to its end. At the limit it returns io.EOF. It is for kevy's own feed.
func (r *Reader) Limit() (uint64, error) {
	if r.closed {
		return 0, ErrClosed
	}
	r.l.noteRead()
	for {
		limit, child, err := r.bounds()
		if err != nil {
			return 0, err
		}

		if r.keys != nil && r.Cursor().Offset < limit {
			limit = r.skipOthers(limit)
		}
		if r.Cursor().Offset < limit {
			return limit, nil
		}

		if child == 0 {
			if err := r.l.Err(); errors.Is(err, ErrClosed) {
				return 0, err
			}
			return 0, io.EOF
		}

		// The generation is read to its end. Continue in its child if the segments are linked.
		if crossed, err := r.toFork(child); err != nil || !crossed {
			if err != nil {
				return 0, err
			}
			continue
		}
		r.closeSegment()
		r.gen, r.off, r.limit = child, 0, 0
	}
}

// toFork checks that the segment after the current one is the child's first. A segment without
// frames may lie between: toFork then enters that segment and returns false.
func (r *Reader) toFork(child uint64) (crossed bool, err error) {
	if r.seg == nil {
		return true, nil
	}
	next := r.l.after(r.seg)
	if next == nil {
		return false, r.s.located(corruptf("generation %d does not follow", child))
	}
	if err := r.checkLink(next); err != nil {
		return false, err
	}
	if next.generation == r.gen {
		return false, r.enter(next, r.s.Cursor())
	}
	return true, nil
}

// bounds returns how far the reader may go in its generation, and the generation to read after it.
// child is 0 if there is none, or if this reader does not continue there.
func (r *Reader) bounds() (limit, child uint64, err error) {
	g := r.l.gen.Load()
	if r.gen == g.id {
		limit = g.written.Load()
		if r.o.Limit == LimitVisible {
			limit = g.visible.Load()
		}
	} else {
		if r.o.Feed && !r.o.Follow {
			return 0, 0, r.gone()
		}
		var ok bool
		if limit, child, ok = r.l.endOf(r.gen); !ok {
			return 0, 0, r.gone()
		}
	}
	if r.o.Limit == LimitEnd && r.gen == r.o.End.Generation {
		limit, child = min(limit, r.o.End.Offset), 0
	}
	if !r.o.Follow {
		child = 0
	}
	return limit, child, nil
}

// place opens the segment that holds the frame at c, unless a segment is open already.
func (r *Reader) place(c Cursor) error {
	if r.seg != nil {
		return nil
	}
	seg := r.l.find(c)
	if seg == nil {
		return r.gone()
	}
	return r.enter(seg, c)
}

// enter opens seg and places the reader on the frame at c.
func (r *Reader) enter(seg *segment, c Cursor) error {
	h, err := seg.acquire()
	if errors.Is(err, ErrGone) {
		return r.gone()
	}
	if err != nil {
		return seg.noteDamage(err)
	}
	r.closeSegment()
	src, end := r.source(h), seg.end.Load()
	if h.view != nil && len(r.matches.prefixes) > 0 && r.matches.open(h.view, c.Offset) {
		r.matches.prefetch(c.Offset, r.limit)
		r.s.open(src, h.name, seg.shard, c, end, end)
	} else if err := seg.seekIn(src, &r.s, h, c.Offset, end, indexEntry{}); err != nil {
		r.returnMemory()
		h.release()
		return seg.noteDamage(endIsDamage(&r.s, err))
	}
	r.seg, r.handle, r.gen = seg, h, c.Generation
	r.l.repin(r)
	return nil
}

// source returns the raw bytes of a segment. Call returnMemory when they are no longer read.
func (r *Reader) source(h *handle) io.ReaderAt {
	switch {
	case h.view != nil && r.o.Background:
		r.l.dir.sealMemoryMu.Lock()
		r.chunks = &r.l.dir.sealMemory().chunkMemory
	case h.view != nil && r.o.Once:
		r.chunks = cmp.Or(r.chunks, new(chunkMemory))
	default:
		return h.src
	}
	return &chunkReader{view: h.view, memory: r.chunks}
}

// returnMemory ends the turn of a Background reader.
func (r *Reader) returnMemory() {
	if r.o.Background && r.chunks != nil {
		r.chunks = nil
		r.l.dir.sealMemoryMu.Unlock()
	}
}

// closeSegment closes the segment and keeps the cursor.
func (r *Reader) closeSegment() {
	if r.seg != nil {
		r.off = r.s.off
		if r.o.Feed && r.matches.view == nil {
			r.seg.notePlace(&r.s)
		}
		r.returnMemory()
		r.handle.release()
		r.seg, r.handle, r.matches.view = nil, nil, nil
	}
}

// extend continues after the stream has come to the end of the bytes it knows while there are
// frames to read. Either the segment has grown since, or the frames are in the next segment.
func (r *Reader) extend() error {
	r.l.noteRead()
	// The segment's end was stored before the watermark that r.limit comes from. So if the frame is
	// in this segment, it lies before the end loaded here.
	if end := r.seg.end.Load(); end > r.s.end {
		r.s.end = end

		// A consumer that keeps up needs no system call. The stream's buffer is empty here.
		r.s.takeBuffer()
		if n := end - r.s.pos; r.o.Feed && n <= firstReadSize && r.l.copyWritten(r.s.buf[:n], r.seg, r.s.pos) {
			r.s.r, r.s.w = 0, int(n)
		}
		return nil
	}
	next, c := r.l.after(r.seg), r.s.Cursor()
	if next == nil {
		return r.s.located(corruptf("the log ends before frame %v", c))
	}
	if err := r.checkLink(next); err != nil {
		return err
	}
	return r.enter(next, c)
}

// checkLink checks that next continues the segment that was just read to its end.
func (r *Reader) checkLink(next *segment) error {
	switch {
	case next.prev != r.seg.number || next.parent != r.seg.generation || next.parentOff != r.s.off:
	case next.prevSize != r.s.pos:
	case !next.mayFollow(r.s.lastCRC):
	default:
		return nil
	}
	if !slices.Contains(r.l.segments(), r.seg) {
		return r.gone() // the segment was dropped, and others after it
	}
	return next.noteDamage(&CorruptError{File: next.path(), Position: 0, Cursor: r.s.Cursor(), Err: corruptf(
		"segment %d of %v after segment %d with %d bytes does not continue segment %d, which ends at byte %d",
		next.number, next.start(), next.prev, next.prevSize, r.seg.number, r.s.pos)})
}

// pin keeps the segments from r's cursor on from being dropped. It reports whether they are on
// disk.
func (l *Log) pin(r *Reader) bool {
	l.segMu.Lock()
	defer l.segMu.Unlock()
	s := l.findLocked(Cursor{r.gen, r.off})
	if s != nil && !r.o.Feed && !r.o.Unpinned {
		l.pins[r] = s.number
	}
	return s != nil
}

// repin moves the pin of r to the segment that r reads now.
func (l *Log) repin(r *Reader) {
	l.segMu.Lock()
	defer l.segMu.Unlock()
	if _, ok := l.pins[r]; ok {
		l.pins[r] = r.seg.number
	}
}

func (l *Log) unpin(r *Reader) {
	l.segMu.Lock()
	defer l.segMu.Unlock()
	delete(l.pins, r)
}
