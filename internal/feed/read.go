package feed

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// Sink takes the frames of one read.
type Sink interface {
	// Add is called with the frames from the cursor on: with all that pass the filter, and perhaps
	// with others. With WithMeta, it is called with all frames of a group from the first one that
	// passes. f is valid until Add returns. Add returns true if the sink wants no more.
	Add(f *log.Frame) (full bool)
	// Frames returns how many frames have been taken for delivery.
	Frames() int
}

// shardRead is a read of one shard's frames.
type shardRead struct {
	consumer

	req *Request
}

func (f *Feed) newShardRead(req *Request, by Caller) *shardRead {
	r := &shardRead{req: req}
	r.begin(f, &by, &req.Filter, req.Block)
	r.firstShard, r.at.shards = int(req.Shard), make([]shardPosition, 1)
	r.moveTo(req.Cursor)
	return r
}

func (r *shardRead) cursor() log.Cursor  { return r.at.shards[0].next.Cursor }
func (r *shardRead) moveTo(c log.Cursor) { r.at.shards[0].next.Cursor = c }

// NewRead begins a FEED.READ. The call aliases args. REQUIRES: len(args) >= 4.
func (f *Feed) NewRead(args [][]byte, by Caller) Call {
	req, err := ParseRead(args)
	by.limit(&req.Filter)
	req.seed = f.dir().HashSeed()
	r := f.newShardRead(&req, by)
	if err = cmp.Or(err, f.check(req.Shard)); err == nil {
		by.Client.note(&r.consumer, false)
	}
	return Call{consumer: &r.consumer, command: r, err: err}
}

// Read answers FEED.READ. With BLOCK it waits no longer than until ctx ends. REQUIRES: len(args) >=
// 4.
func (f *Feed) Read(ctx context.Context, args [][]byte, w *resp.Writer, by Caller) {
	call := f.NewRead(args, by)
	call.Run(ctx, w)
}

// Since passes the frames from req.Cursor on to sink, until the sink is full or there are no more
// frames. If the sink has taken none by then, Since waits as long as req.Block allows for a frame
// that passes the filter. It returns the cursor to continue from.
func (f *Feed) Since(ctx context.Context, req *Request, sink Sink) (next log.Cursor, err error) {
	if err := f.check(req.Shard); err != nil {
		return next, err
	}
	r := f.newShardRead(req, Caller{MayBlock: true})
	defer r.end()
	err = r.await(ctx, sink)
	return r.cursor(), err
}

// reply implements command.
func (r *shardRead) reply(ctx context.Context, w *resp.Writer) error {
	start := len(w.Buf)
	return r.f.caughtUp(ctx, &r.by, r.filter, func() error {
		w.Buf = w.Buf[:start]
		b := newBatch(w, r.req)
		if err := r.await(ctx, b); err != nil {
			r.dir = nil // a second attempt begins at the request's cursor
			return err
		}
		b.finish(r.cursor())
		return nil
	})
}

// cost implements command.
func (r *shardRead) cost(v *recent) (int64, bool) {
	rest, ok := v.after(r.firstShard, r.cursor())
	return rest.bytes(), ok && (r.validIn == v.dir || r.req.fits(rest.sum))
}

// fits implements command.
func (r *shardRead) fits(_ *log.Dir, _ int, sum uint32) bool { return r.req.fits(sum) }

// replyFrom implements command.
func (r *shardRead) replyFrom(v *recent, w *resp.Writer) (done bool, err error) {
	b := newBatch(w, r.req)
	if done, err = r.fromMemory(v, b); done {
		b.finish(r.cursor())
	}
	return done, err
}

// await reads again and again, until the sink has frames or the time is over.
func (r *shardRead) await(ctx context.Context, sink Sink) error {
	for dir := r.f.dir(); ; {
		// Another directory may lack the frames of other keys that the request has skipped.
		if r.dir != dir {
			r.dir, r.validIn = dir, nil
			r.req.seed = dir.HashSeed()
			r.moveTo(r.req.Cursor)
		}

		done, err := r.once(ctx, sink)
		if !done && err == nil {
			idle := time.Now()
			err = r.sleep(ctx)
			err = cmp.Or(r.by.waited(idle, r.filter), err)
		}

		// A full copy from the primary or a rewind may have replaced the directory.
		if errors.Is(err, log.ErrClosed) && sink.Frames() == 0 {
			if dir = r.f.dirNow(dir); dir != r.dir {
				continue
			}
		}
		if done || err != nil {
			return err
		}
	}
}

// once passes the visible frames to the sink. done is false if the request has to wait for more.
func (r *shardRead) once(ctx context.Context, sink Sink) (done bool, err error) {
	if v := r.f.newest(r.dir, r.unflushed(r.dir), r.f.flush); v != nil && r.prefersMemory(r, v) {
		return r.fromMemory(v, sink)
	}
	return r.fromLog(ctx, sink)
}

// fromMemory is once for a request whose frames v has.
func (r *shardRead) fromMemory(v *recent, sink Sink) (done bool, err error) {
	r.dir, r.validIn = v.dir, v.dir
	rest := v.shards[r.firstShard].from(r.cursor().Offset)
	if done, err = r.outcome(sink, r.fill(&rest, sink, nil)); done {
		r.answered(sink, rest.sum)
	}
	return done, err
}

// fromLog is once for any request.
func (r *shardRead) fromLog(ctx context.Context, sink Sink) (done bool, err error) {
	if r.block < 0 {
		r.f.flush(r.firstShard)
	}
	l, slot := r.dir.Log(r.firstShard), r.slotFor(ctx)
	defer func() { slot.end(sink.Frames()) }()
	if err = slot.take(); err == nil {
		err = r.readInSlices(l, sink, slot)
	}
	if done, err = r.outcome(sink, err); !done {
		return false, err
	}

	var sum uint32
	if r.req.Sum != nil || r.searched { // skipByIndex needs it for the next poll
		if sum, err = r.f.sums.before(l, r.cursor()); err != nil {
			return false, err
		}
	}
	r.answered(sink, sum)
	return true, nil
}

// readInSlices is fill with a reader of the log.
func (r *shardRead) readInSlices(l *log.Log, sink Sink, slot *laneSlot) error {
	// The window limits where a request begins. A burst that moves it later does not end the request.
	begun := r.validIn == r.dir
	from, err := slot.query.NewReader(r.firstShard, r.cursor(), log.ReaderOptions{
		Feed: !r.req.WholeLog, History: begun, Follow: r.req.Lineage, Groups: r.req.WithMeta,
	})
	if err != nil {
		return err
	}
	defer from.Close()
	if !begun {
		if err := r.f.sums.check(l, r.req); err != nil {
			return err
		}
		r.validIn = r.dir
	}

	from.Pause, slot.mayYield = slot.check, true
	for {
		if err := r.fill(from, sink, slot); !errors.Is(err, errSliceOver) {
			return err
		}
		from.Close()
		if err := slot.yield(); err != nil {
			return err
		}
	}
}

// fill passes frames to the sink, and moves the request. It returns nil when the sink is full, and
// io.EOF when the reader has no more frames. All frames of a reply are of one generation, so fill
// stops before a frame of another one. If a SWAPDB has given the consumer's database other keys,
// the error is a ResyncError.
func (r *shardRead) fill(from frameReader, sink Sink, slot *laneSlot) error {
	end := r.cursor() // after the last frame
	for {
		f, err := from.Next()
		switch {
		case err != nil:
			if sink.Frames() == 0 || from.Cursor().Generation == end.Generation {
				end = from.Cursor()
			}
			r.moveTo(end)
			return err
		case sink.Frames() > 0 && f.Cursor.Generation != end.Generation:
			r.moveTo(end)
			return nil
		case r.req.replaced(f):
			t := r.dir.Log(r.firstShard).Tail()
			return &log.ResyncError{Generation: t.Generation, Tail: t.Offset}
		}

		end = log.Cursor{Generation: f.Cursor.Generation, Offset: f.Cursor.Offset + 1}
		if sink.Add(f) {
			r.moveTo(end)
			return nil
		}
		if f.GroupLast && slot.used() {
			r.moveTo(end)
			return errSliceOver
		}
	}
}

// outcome turns the error of fill into the results of once.
func (r *shardRead) outcome(sink Sink, err error) (done bool, _ error) {
	if errors.Is(err, io.EOF) {
		return sink.Frames() > 0 || !r.waits(), nil
	}
	return err == nil, err
}

// answered ends a read. sum is the checksum of the frame before its cursor.
func (r *shardRead) answered(sink Sink, sum uint32) {
	r.f.frames.Add(uint64(sink.Frames()))
	if r.req.Sum != nil {
		*r.req.Sum = r.req.shownSum(r.req.seed, sum)
	}
}
