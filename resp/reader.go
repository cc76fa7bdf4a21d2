package resp

import "github.com/kevydb/kevy/internal/base/longcopy"

// How a Reader keeps bytes between reads.
const (
	// carry is the greatest length of an unfinished request that is copied in front of the next
	// read. Longer ones stay where they are, and the next read appends to them.
	carry = 2 << 10
	// growStep is how much free space a kept request gets in addition to the bytes that have
	// arrived.
	growStep = 16 << 10
	// readLimit is the greatest number of bytes taken in one read.
	readLimit = 256 << 10
	// argsKept is the greatest length of the argument slice that is reused for later requests.
	argsKept = 4 << 10
)

// scratch is memory that all readers of a loop share, one after the other: the buffer for input,
// the slice of arguments, and the requests that were parsed ahead. It is owned by one loop.
type scratch struct {
	in   []byte
	args [][]byte
	// Requests parsed ahead by the current Reader; ahead[next:] are not returned yet. They are also
	// still in the input, so they can be forgotten at any time.
	ahead [][][]byte
	ends  []int // where each of these requests ends in Reader.buf
	next  int
	pool  bufPool
}

// forget drops the requests that were parsed ahead. They are parsed again from the input.
func (sc *scratch) forget() { sc.ahead, sc.ends, sc.next = sc.ahead[:0], sc.ends[:0], 0 }

// add adds a request that was parsed ahead.
func (sc *scratch) add(args [][]byte, end int) {
	sc.ahead, sc.ends = append(sc.ahead, args), append(sc.ends, end)
}

func newScratch(size int) *scratch {
	if size < 4<<10 {
		size = readBuffer
	}
	return &scratch{
		in:   make([]byte, size),
		args: make([][]byte, 0, 64),
		pool: bufPool{limit: poolBytes},
	}
}

// Reader splits a stream of bytes into requests, which are RESP arrays or inline requests. It never
// examines a byte twice, however the bytes arrive.
//
// Each turn uses a Reader in this order: Space, a read into that space, Advance, then Next until
// ErrIncomplete, then EndTurn. Feed replaces Space and Advance for bytes that were read elsewhere.
// Arguments point into the input. They are valid until the next call of a method.
//
// After EndTurn a Reader without an unfinished request holds no memory. With an unfinished request
// it holds at most twice the bytes that have arrived, plus a constant, whatever length the client
// has announced.
//
// A Reader is not safe for concurrent use.
type Reader struct {
	lim *Limits
	sc  *scratch
	// buf[pos:] is the input that Next has not returned yet. If own is true, buf is memory from the
	// pool. Otherwise it is the scratch buffer, or memory of the caller of Feed.
	buf []byte
	pos int
	own bool

	unauth bool
	err    error // permanent
	req    request
}

// NewReader returns a Reader with memory of its own. lim may be changed while the Reader is in use.
func NewReader(lim *Limits) *Reader {
	return &Reader{lim: lim, sc: newScratch(readBuffer)}
}

// SetAuthenticated sets whether the client may send requests of full size. A new Reader allows
// them.
func (r *Reader) SetAuthenticated(ok bool) {
	r.unauth = !ok
	r.sc.forget() // they were parsed with other limits
}

// Buffered returns the number of bytes that have arrived and were not returned as requests.
func (r *Reader) Buffered() int { return len(r.buf) - r.pos }

// Held returns how many bytes of memory the Reader keeps for itself.
func (r *Reader) Held() int {
	if !r.own {
		return 0
	}
	return cap(r.buf)
}

// usage divides the held memory: the complete arguments of an unfinished request, the bytes after
// them, and the free rest.
func (r *Reader) usage() (args, used, free int) {
	used = r.Buffered()
	q := &r.req
	if q.kind == kindArray {
		seen := q.line
		if q.bulk >= 0 {
			seen = q.scan
		}
		used -= seen
		if len(q.args) > 0 {
			args = seen
		}
	}
	return args, used, max(r.Held()-used-args, 0)
}

// Space returns the memory into which the next bytes must be read. Advance then turns them into
// input.
func (r *Reader) Space() []byte {
	r.sc.forget()
	n := r.Buffered()

	// Little or no input is left: read into the shared buffer, with that input in front.
	if n <= carry {
		old, own := r.buf, r.own
		copy(r.sc.in, old[r.pos:])
		r.buf, r.pos, r.own = r.sc.in[:n], 0, false
		if own {
			r.sc.pool.put(old)
		}
		return r.sc.in[n:]
	}

	r.reserve(1)
	free := r.buf[len(r.buf):cap(r.buf)]
	return free[:min(len(free), readLimit)]
}

// Advance takes the first n bytes of the last Space as input.
func (r *Reader) Advance(n int) {
	r.buf = r.buf[:len(r.buf)+n]
	r.checkHeld()
}

// Feed takes p as input. If nothing is buffered, p itself is used until EndTurn, without a copy.
func (r *Reader) Feed(p []byte) {
	r.sc.forget()
	if r.Buffered() == 0 && !r.own {
		r.buf, r.pos = p, 0
	} else {
		r.reserve(len(p))
		r.buf = append(r.buf, p...)
	}
	r.checkHeld()
}

// checkHeld sets the permanent error ErrQueryBuffer if there are too many bytes of unfinished
// requests.
func (r *Reader) checkHeld() {
	if r.own && r.err == nil && int64(r.Buffered()) > r.lim.queryBuffer() {
		r.err = ErrQueryBuffer
	}
}

// halfFull reports whether the input takes more than half of what it may take.
func (r *Reader) halfFull() bool { return int64(r.Buffered()) > r.lim.queryBuffer()/2 }

// EndTurn ends a turn. It moves the remaining input to memory of the Reader's own, and returns
// memory that has no input.
func (r *Reader) EndTurn() {
	r.sc.forget()
	n := r.Buffered()
	switch {
	case n == 0:
		r.release()
	case !r.own || cap(r.buf) > 4*n+2*growStep:
		b := append(r.sc.pool.get(n), r.buf[r.pos:]...)
		r.release()
		r.buf, r.own = b, true
	}
	if cap(r.sc.args) > argsKept {
		r.sc.args, r.sc.ahead = make([][]byte, 0, 64), nil
	}
}

// Close returns all memory. After Close the Reader returns no requests.
func (r *Reader) Close() {
	r.sc.forget()
	r.release()
	r.req = request{}
	if r.err == nil {
		r.err = ErrIncomplete
	}
}

// release returns the Reader's own memory and forgets the input.
func (r *Reader) release() {
	if r.own {
		r.sc.pool.put(r.buf)
	}
	r.buf, r.pos, r.own = nil, 0, false
}

// reserve makes room for at least n more bytes in memory of the Reader's own. The buffer doubles
// its size, but does not grow beyond the end of the current argument. So a large argument is copied
// only a few times, and then fills its buffer exactly.
func (r *Reader) reserve(n int) {
	have := r.Buffered()
	want, size := max(n, growStep/4), have+max(n, growStep, have)

	if end := r.req.end(); end >= have+n {
		want = min(want, end-have)
		if size+growStep >= end { // don't grow again for the last few bytes
			size = end
		}
	}

	// Enough room after the input.
	if r.own && cap(r.buf)-len(r.buf) >= want {
		return
	}

	// Enough room if the input moves to the front.
	if r.own && r.pos >= have && cap(r.buf) >= size {
		copy(r.buf[:have], r.buf[r.pos:])
		r.buf, r.pos = r.buf[:have], 0
		return
	}

	b := longcopy.Append(r.sc.pool.get(size), r.buf[r.pos:])
	r.release()
	r.buf, r.own = b, true
}
