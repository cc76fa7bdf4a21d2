package server

import (
	"sync"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/engine"
)

// queueRoom is memory for the first commands of a transaction. Most transactions fit into it, and
// so allocate nothing for their queue.
type queueRoom struct {
	queue [16]engine.Queued
	args  [64][]byte
	bytes [2 << 10]byte

	usedArgs, usedBytes int
}

var queueRooms = sync.Pool{New: func() any { return new(queueRoom) }}

// keep returns a copy of args, which have size bytes together. The copy is valid until release.
func (r *queueRoom) keep(args [][]byte, size int) [][]byte {
	if len(args) > len(r.args)-r.usedArgs || size > len(r.bytes)-r.usedBytes {
		return longcopy.CloneArgs(args)
	}
	end := r.usedArgs + len(args)
	k := longcopy.Kept{Args: r.args[r.usedArgs:end:end], Text: r.bytes[r.usedBytes:]}
	r.usedArgs, r.usedBytes = end, r.usedBytes+size
	return k.Keep(args)
}

// release returns the room to the pool.
func (r *queueRoom) release() {
	clear(r.queue[:]) // may refer to large arguments elsewhere
	r.usedArgs, r.usedBytes = 0, 0
	queueRooms.Put(r)
}
