package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/log"
)

// Nodes tell the primary how much room their disks have, together with their acknowledgements. The
// primary adds what it has written since, and refuses the writes that they could not take.

// Bits in the first word of a report of room. No round has such a number.
const (
	roomBit      = 1 << 63
	exhaustedBit = 1 << 62
)

// compressBit in an acknowledged number asks for compressed chunks.
const compressBit = 1 << 61

// fullPause is the pause between two connections of a node whose disk is full. The primary reads
// and sends the same frames for each one.
const fullPause = time.Second

// freshSet is the argument of REPL.SNAPSHOT that asks for a set of the present keys.
const freshSet = "FRESH"

// room is the part of an diskbudget.Room that a node reports.
type room struct {
	growth, removal int64
	exhausted       bool
}

// ample is the room of a node that has reported none.
var ample = room{growth: diskbudget.AmpleRoom, removal: diskbudget.AmpleRoom}

// acknowledge tells the primary the newest round that the node has applied, after the node's room
// if that has changed. Without news it sends nothing.
func (x *receiver) acknowledge(number uint64) error {
	var buf [24]byte
	b, own := buf[:0], x.r.o.Engine.Disk().Room()
	if now := (room{own.Growth, own.Removal, own.Exhausted}); x.tellsRoom && (now != x.room || x.acked == 0) {
		first := roomBit | uint64(now.growth)
		if now.exhausted {
			first |= exhaustedBit
		}
		b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, first), uint64(now.removal))
		x.room = now
	}
	word := number | bit(x.compress)*compressBit
	if len(b) == 0 && word == x.lastWord {
		return nil
	}
	x.acked, x.lastWord = number, word
	_, err := x.conn.Write(binary.LittleEndian.AppendUint64(b, word))
	return err
}

// readAck reads what acknowledge has sent. The room is nil if it has not changed.
func readAck(r io.Reader) (number uint64, changed *room, err error) {
	var b [24]byte
	if _, err := io.ReadFull(r, b[:8]); err != nil {
		return 0, nil, err
	}
	first := binary.LittleEndian.Uint64(b[:])
	if first&roomBit == 0 {
		return first, nil, nil
	}
	if _, err := io.ReadFull(r, b[8:]); err != nil {
		return 0, nil, err
	}
	return binary.LittleEndian.Uint64(b[16:]), &room{
		growth:    int64(min(first&^(roomBit|exhaustedBit), diskbudget.AmpleRoom)),
		removal:   int64(min(binary.LittleEndian.Uint64(b[8:]), diskbudget.AmpleRoom)),
		exhausted: first&exhaustedBit != 0,
	}, nil
}

// NeedRoom implements replgroup.Rounds.
func (r *Rounds) NeedRoom(members int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.needRoom != members {
		r.needRoom = members
		r.limitLocked()
	}
}

// limitLocked limits writes to what the needed members with the most room can take. REQUIRES: r.mu
// held.
func (r *Rounds) limitLocked() {
	if r.ctx.Err() != nil {
		return
	}
	if !slices.ContainsFunc(r.awaited, func(f *follower) bool { return f.room != ample }) {
		r.eng.Disk().SetLimit(nil)
		return
	}

	// A member without a connection may be gone, so its room counts last.
	best := slices.SortedFunc(slices.Values(r.awaited), func(a, b *follower) int {
		return cmp.Or(falseFirst(a.sender == nil, b.sender == nil), falseFirst(a.room.exhausted, b.room.exhausted),
			cmp.Compare(b.room.growth, a.room.growth), cmp.Compare(b.room.removal, a.room.removal))
	})
	limit := &diskbudget.Limit{Growth: math.MaxInt64, Removal: math.MaxInt64, Flush: true}
	for _, f := range best[:min(len(best), r.needRoom)] {
		// A new key takes its size twice: in the log, and in the reserve for the next snapshot.
		limit.Growth = min(limit.Growth, f.taken+f.room.growth/2)
		limit.Removal = min(limit.Removal, f.taken+f.room.removal)
		limit.Flush = limit.Flush && !f.room.exhausted
	}
	r.eng.Disk().SetLimit(limit)
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// lacksRoom reports whether a connection of a node has ended with err because its disk is full.
func (r *Replica) lacksRoom(err error) bool {
	return r.o.Node != nil && errors.Is(err, log.ErrDiskFull) && r.o.Engine.Disk().Room().Full
}

// copyMakesRoom reports whether a node with a full disk should take a full copy. That is so when
// the primary's data has shrunk: the deletions lie behind frames for which the node has no room.
func (r *Replica) copyMakesRoom(h *Hello) bool {
	if !r.full || h.DataBytes == nil || r.o.Node.isNeeded() {
		return false
	}
	own := r.o.Engine.Disk().Room()
	return own.Full && *h.DataBytes < min(own.Data, own.Removal)/4*3
}

// isNeeded reports whether commits wait for the node.
func (n *Node) isNeeded() bool { return n.InSync != nil && n.InSync() }
