// Package arena stores blocks of bytes in mapped memory outside of the Go heap.
//
// No other package has mapped memory, and no other package of the keyspace has unsafe code. A block
// is identified by a Ref and not by a pointer. So Go's garbage collector need not look at data
// structures that consist of refs.
//
//	Ref (40 bits)  = chunk (21) | page in the chunk (6) | unit in the page (13); a unit is
//	                 8 bytes
//	chunk          = 4 MiB, mapped as a whole, 64 pages
//	span           = 1 to 16 pages of one chunk, carved into blocks of one size class
//	larger blocks  = mapped on their own, over as many consecutive chunk numbers as they need
//
// # Ownership
//
// Every method that allocates, frees, pins or counts REQUIRES the lock of the arena's owner.
// Reading a block (Tail, Bytes, Words) needs no lock as long as the block cannot be freed.
//
// # Running out of memory
//
// Alloc cannot return an error. If the system refuses memory, Alloc panics, and the owner must end
// the process, because a change may be incomplete. To avoid this, an owner calls Reserve before it
// begins a change. Reserve maps as much memory as the change can need, and returns ErrNoMemory if
// the system refuses. That spare memory takes 8 MiB of addresses for each arena, which count
// against ulimit -d. An arena from NewSmall has none until it holds 2 MiB.
//
// # Pins
//
// Pin freezes the blocks that exist. Until the matching Unpin, a Free of such a block is deferred,
// and Shared reports that the block must not be changed. Blocks allocated after the newest pin are
// not shared. This is all that a frozen view needs. A freed block waits only for the pins that see
// it. After Unpin, each Alloc and Free completes a few of the deferred frees, so that closing a
// view never takes long. Drain completes the rest.
//
// Hold is the short form for the undo of a transaction. There is at most one hold, and it ends
// before the owner releases its lock.
//
// Copying a shared block of megabytes would make a small change slow. So the owner may overwrite
// such a block if no reader of a pin looks at it (Narrow, FrozenFor), and if the hold has the bytes
// that are replaced (Save).
//
// Invariant: only Pin and Hold freeze a block. A block that is not Shared stays writable through
// every Alloc, Free and Unpin. Owners rely on this: a fold makes several blocks writable, and
// allocates others before it writes to them. TestOnlyPinsAndHoldsFreeze checks the invariant.
//
// # Sparse spans
//
// A span returns to the system only when all its blocks are free. The arena can't move a block,
// because only the owner knows the refs to it. Sparse tells the owner which blocks to move.
package arena
