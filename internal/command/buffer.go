package command

import (
	"math/bits"
	"sync"
)

// buffers has unused buffers, by the number of bits in their capacity. The garbage collector frees
// those that no command asks for.
var buffers [bits.UintSize]sync.Pool

// buffer returns n bytes that stay valid as long as the planned effects. Their content is
// undefined. A planner builds a long value there, which then costs no allocation.
func (c *Ctx) buffer(n int) []byte {
	b, _ := buffers[bits.Len(uint(n))].Get().(*[]byte)
	if b == nil || cap(*b) < n {
		b = new(make([]byte, n))
	}
	c.buffers = append(c.buffers, b)
	return (*b)[:n:n]
}

// releaseBuffers lets other commands use the results of buffer.
func (c *Ctx) releaseBuffers() {
	for _, b := range c.buffers {
		buffers[bits.Len(uint(cap(*b)))].Put(b)
	}
	clear(c.buffers)
	c.buffers = c.buffers[:0]
}
