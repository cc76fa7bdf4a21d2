package resp

import (
	"math/bits"
	"sync"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

// Sizes of buffers, in bytes.
const (
	smallBuffer = 2 << 10   // the smallest size; outputs and unfinished requests begin with it
	hugeBuffer  = 128 << 10 // buffers from this size on are shared by all loops
	poolBuffer  = 8 << 20   // larger buffers are left to the garbage collector
	poolBytes   = 1 << 20   // how much is kept of each size, by each loop and by all loops together
	readBuffer  = 64 << 10  // default of Config.ReadBuffer

	// slack is how many bytes a buffer may be smaller than its size. A reply is sometimes built
	// with room for its header in front, and the unused part of this room is then cut off.
	slack = 128
)

// sizes are the sizes of buffers below hugeBuffer. Requests for a buffer are rounded up to one of
// them.
var sizes = [...]int{smallBuffer, 8 << 10, 16 << 10, 32 << 10, 64 << 10}

// huge and shared keep free buffers for all loops, and for goroutines that build replies outside a
// loop. shared keeps the buffers below hugeBuffer. huge keeps the larger ones by size class, until
// the garbage collector takes them. (A sync.Pool for the small ones would keep some of them at
// another processor, where the next reply does not find them.)
//
// Each size has its own pool. With one pool for all sizes, a request would often find only buffers
// that are too small, and would add another one. Pooled buffers survive a garbage collection and
// count as live, so the heap would keep growing.
var (
	huge   [hugeClasses]sync.Pool
	shared = struct {
		mu   sync.Mutex
		free bufPool
	}{free: bufPool{limit: poolBytes}}
)

// fitting returns the index of the smallest size that surely holds n bytes. len(sizes) means huge.
func fitting(n int) int {
	for i, size := range sizes {
		if n <= size-slack {
			return i
		}
	}
	return len(sizes)
}

// filled returns the index of the size that a buffer of capacity n belongs to, or -1 if it is too
// small to keep.
func filled(n int) int {
	if n >= hugeBuffer-slack {
		return len(sizes)
	}
	i := len(sizes) - 1
	for i >= 0 && n < sizes[i]-slack {
		i--
	}
	return i
}

// TakeBuffer returns an empty buffer of at least n bytes, for a reply that is built outside a loop.
// Pass the buffer to Conn.Give or ReturnBuffer afterwards. It may be called by any goroutine.
func TakeBuffer(n int) []byte {
	i := fitting(n)
	if i == len(sizes) {
		return takeHuge(max(hugeBuffer, n+slack))
	}
	shared.mu.Lock()
	b := shared.free.pop(i)
	shared.mu.Unlock()
	if b == nil {
		b = make([]byte, 0, sizes[i])
	}
	return b
}

// mostAhead is by how many bytes a buffer grows at most beyond what it needs.
const mostAhead = 16 << 20

// grown returns a copy of a long reply with room for n more bytes. append would grow the reply by a
// quarter at a time, and to sizes that no later reply takes from the pool. grown uses few sizes.
func grown(b []byte, n int) []byte {
	need := len(b) + n
	for _, size := range [...]int{hugeBuffer, 512 << 10, 2 << 20, 4 << 20, poolBuffer} {
		if need <= size {
			return append(takeHuge(size), b...)
		}
	}
	return longcopy.Append(make([]byte, 0, need+min(len(b), mostAhead)), b)
}

// takeHuge returns an empty buffer for n bytes, from hugeBuffer on.
func takeHuge(n int) []byte {
	size := sizeClass(n)
	if size > poolBuffer {
		return make([]byte, 0, size)
	}
	if p, ok := huge[hugeClass(size)].Get().(*[]byte); ok {
		return (*p)[:0]
	}
	return make([]byte, 0, size)
}

// hugeClasses is the number of size classes from hugeBuffer to poolBuffer.
const hugeClasses = 25

// hugeClass returns the index of a size class.
func hugeClass(size int) int {
	k := bits.Len(uint(size-1)) - 1 // 1<<k < size <= 2<<k
	return 4*(k-17) + size>>(k-2) - 4
}

// sizeClass rounds n up by less than a quarter. There are four size classes between two powers of
// two.
func sizeClass(n int) int {
	step := 1 << max(0, bits.Len(uint(n-1))-3)
	return (n + step - 1) / step * step
}

// ReturnBuffer returns a buffer of TakeBuffer that is no longer used. It may be called by any
// goroutine.
func ReturnBuffer(b []byte) {
	switch i := filled(cap(b)); {
	case i < 0 || cap(b) > poolBuffer:
	case i == len(sizes):
		empty, size := b[:0], sizeClass(cap(b)+slack) // a copy of the slice header, because b must not escape
		i := hugeClass(size)
		if size > cap(b)+slack { // its capacity is between two classes: it serves the smaller one
			i--
		}
		huge[i].Put(&empty)
	default:
		shared.mu.Lock()
		shared.free.push(i, b)
		shared.mu.Unlock()
	}
}

// Give appends b to the replies of the connection. b comes from TakeBuffer, and belongs to the
// connection from then on. If b is large and no replies are waiting, it is not copied.
func (c *Conn) Give(b []byte) {
	switch {
	case len(c.W.Buf) > 0 || len(b) < chunkSize:
		if out := c.W.Buf; cap(out)-len(out) < len(b) && len(out)+len(b) > turnReplies {
			c.W.Buf = grown(out, len(b))
			c.t.sc.pool.put(out)
		}
		c.W.Buf = longcopy.Append(c.W.Buf, b)
		ReturnBuffer(b)
	default:
		c.t.sc.pool.put(c.W.Buf)
		c.W.Buf = b
	}
}

// bufPool keeps free buffers by size. The buffer that was returned last is taken first, because it
// is still in the CPU's cache. Each loop has a bufPool for its connections.
type bufPool struct {
	free  [len(sizes)][][]byte
	limit int // how many bytes of each size to keep
}

// pop returns a buffer of sizes[i], or nil if there is none.
func (p *bufPool) pop(i int) []byte {
	list := p.free[i]
	last := len(list) - 1
	if last < 0 {
		return nil
	}
	b := list[last]
	list[last] = nil
	p.free[i] = list[:last]
	return b
}

// push keeps the buffer b of sizes[i], unless there are enough of them.
func (p *bufPool) push(i int, b []byte) (kept bool) {
	if (len(p.free[i])+1)*sizes[i] > p.limit {
		return false
	}
	p.free[i] = append(p.free[i], b[:0])
	return true
}

// get returns an empty buffer of at least n bytes.
func (p *bufPool) get(n int) []byte {
	if i := fitting(n); i < len(sizes) {
		if b := p.pop(i); b != nil {
			return b
		}
	}
	return TakeBuffer(n)
}

// put returns a buffer that is no longer used.
func (p *bufPool) put(b []byte) {
	if i := filled(cap(b)); i < 0 || i == len(sizes) || !p.push(i, b) {
		ReturnBuffer(b)
	}
}
