package rebalance

import (
	"context"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/replgroup"
)

// A target with an eviction policy makes room for a move. But it can't evict the keys of that move
// before it owns them. One large move would push out all its other keys, and still not fit. So the
// slots go to such a target in parts.

// partsOfRoom is how many parts fill the target's memory.
const partsOfRoom = 4

// memory is what INFO says about the memory for keys, in bytes.
type memory struct {
	used, limit int64
	evicts      bool
}

// memoryOf asks a node for its memory. Without an answer all is zero, and a move is not divided.
func (r *run) memoryOf(ctx context.Context, p *replgroup.Peer) memory {
	reply, err := r.Do(ctx, r.addr(p), "INFO", "memory")
	if err != nil {
		return memory{}
	}
	info := client.ParseInfo(reply)
	number := func(name string) int64 { n, _ := info.Int(name); return n }
	base, limit := number("used_memory_startup"), number("maxmemory")
	return memory{number("used_memory") - base, limit - base, limit > 0 && info["maxmemory_policy"] != "noeviction"}
}

// nextPart returns the slots of a transfer that the next move takes.
func (r *run) nextPart(ctx context.Context, t *Transfer, from, to *replgroup.Peer) slot.Set {
	target := r.memoryOf(ctx, to)
	if !target.evicts {
		return t.Slots
	}
	slotBytes := max(1, r.memoryOf(ctx, from).used/int64(max(1, r.newest.Topology.Group(t.From).Slots.Len())))
	if target.used+slotBytes*int64(t.Slots.Len()) < target.limit {
		return t.Slots
	}

	// Slots differ in size, so each failure halves the part.
	left := max(1, int(target.limit/partsOfRoom/slotBytes)>>r.failures[[2]string{t.From, t.To}])
	var ranges []slot.Range
	for _, slots := range t.Slots.Ranges() {
		if left > 0 {
			slots.Last = min(slots.Last, slots.First+left-1)
			ranges, left = append(ranges, slots), left-(slots.Last-slots.First+1)
		}
	}
	return slot.SetOf(ranges...)
}
