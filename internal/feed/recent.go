package feed

import (
	"io"
	"sync/atomic"

	"github.com/kevydb/kevy/log"
)

// The memory for recent frames.
const (
	recentBytes   = 4 << 20   // of all shards together
	largestRecent = 128 << 10 // a larger frame is not kept: its consumers read it from the log
	frameCost     = 256       // what a decoded frame takes besides its bytes
)

// recent has the newest frames of all shards, decoded. It never changes, so any number of requests
// read it without a lock. Its ends split no transaction.
type recent struct {
	dir    *log.Dir
	shards []run
	text   atomic.Pointer[string] // of the position at the ends; nil until it is needed
	noted  atomic.Bool            // lastSums has got the checksums at the ends
}

// run is a sequence of one shard's frames without a gap. Frames are added at its end and dropped
// from its beginning, so a copy of a run stays valid.
type run struct {
	first  log.Cursor
	sum    uint32 // plain checksum of the frame before first; 0 if not known
	frames []keptFrame
	cost   int64      // of all frames that were ever added
	freed  int64      // cost of the frames that the array of frames no longer refers to
	end    checkpoint // after the last frame; valid only in a recent
}

type keptFrame struct {
	*log.Frame

	costBefore int64
	head       keyHead
	alone      bool   // see standsAlone
	maskedSum  uint32 // 0 unless a recent has ended after this frame
}

func (r *run) next() log.Cursor {
	return log.Cursor{Generation: r.first.Generation, Offset: r.first.Offset + uint64(len(r.frames))}
}

// add appends a frame of size bytes, and drops the oldest ones until the run costs at most limit.
func (r *run) add(f *log.Frame, size int, limit int64) {
	r.frames = append(r.frames, keptFrame{Frame: f, costBefore: r.cost, head: headOf(f.Key), alone: standsAlone(f)})
	r.cost += int64(size) + frameCost
	for r.bytes() > limit {
		*r = r.from(r.first.Offset + 1)
	}

	// Copies share the array, so dropped frames can't be cleared in it. After many small frames it has
	// room to keep thousands of large ones alive.
	if dropped := r.cost - r.bytes(); dropped-r.freed > limit/2 {
		r.frames, r.freed = append(make([]keptFrame, 0, 2*len(r.frames)), r.frames...), dropped
	}
}

// restartAfter drops all frames, and continues after f.
func (r *run) restartAfter(f *log.Frame) {
	r.first.Offset, r.sum = f.Cursor.Offset+1, f.Sum
	r.frames = nil
}

// bytes returns about how much memory the frames take.
func (r *run) bytes() int64 {
	if len(r.frames) == 0 {
		return 0
	}
	return r.cost - r.frames[0].costBefore
}

// has reports whether c is the cursor of one of the frames, or of the next one.
func (r *run) has(c log.Cursor) bool { return !c.Less(r.first) && !r.next().Less(c) }

// noteEnd sets end. No copy has a frame that was added since the last call, so it may still change.
func (r *run) noteEnd(dir *log.Dir) {
	if r.end.Cursor == r.next() {
		return
	}
	r.end = checkpoint{r.next(), masked(dir.HashSeed(), r.from(r.next().Offset).sum)}
	if n := len(r.frames); n > 0 {
		r.frames[n-1].maskedSum = r.end.sum
	}
}

// hasEndedAt reports whether a checkpoint is known to be an earlier end, as most positions are.
// That spares a request the hash of checkpoint.fits. REQUIRES: the run has that cursor.
func (r *run) hasEndedAt(c checkpoint) bool {
	return c.Offset > r.first.Offset && r.frames[c.Offset-r.first.Offset-1].maskedSum == c.sum
}

// from returns the run without the frames before an offset. REQUIRES: the run has that cursor.
func (r *run) from(offset uint64) run {
	rest := *r
	if n := offset - r.first.Offset; n > 0 {
		rest.first.Offset, rest.sum = offset, r.frames[n-1].Sum
		rest.frames = r.frames[n:]
	}
	return rest
}

// frameReader is a search.Reader, or a copy of a run.
type frameReader interface {
	Next() (*log.Frame, error)
	Cursor() log.Cursor
}

// Next implements frameReader. The caller must not change the frame.
func (r *run) Next() (*log.Frame, error) {
	if len(r.frames) == 0 {
		return nil, io.EOF
	}
	f := r.frames[0].Frame
	r.first.Offset++
	r.sum, r.frames = f.Sum, r.frames[1:]
	return f, nil
}

// Cursor implements frameReader.
func (r *run) Cursor() log.Cursor { return r.first }

// after returns the frames of a shard from c on. ok is false if the log has to answer, because
// frames are missing here or the cursor may be an error.
func (v *recent) after(shard int, c log.Cursor) (rest run, ok bool) {
	r := &v.shards[shard]
	if !r.has(c) {
		return rest, false
	}
	rest = r.from(c.Offset)

	// PAST.FORGET or a small window may have taken the frames from the feed. And for a consumer inside
	// a group, the log holds its window.
	return rest, len(rest.frames) == 0 || (rest.frames[0].GroupFirst && c.Offset >= v.dir.Log(shard).Base())
}

// current reports whether v ends where the visible frames end.
func (v *recent) current() bool {
	for i := range v.shards {
		if v.shards[i].end.Cursor != v.dir.Log(i).VisibleTail() {
			return false
		}
	}
	return v.dir.Err() == nil
}

// textOf returns the text of a position. Most replies end where v does, and share it.
func (v *recent) textOf(p *position) string {
	for i := range v.shards {
		if p.shards[i].next != v.shards[i].end {
			return p.String()
		}
	}
	p.first = 0 // no shard has frames that wait for their turn
	if v.text.Load() == nil {
		v.text.Store(new(p.String()))
	}
	return *v.text.Load()
}
