package undo

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// liveHeap returns the bytes of the Go heap that are in use.
func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// TestTimelinesCountTheirHeap: keys that are saved in turns outgrow their buffers in the same
// round. The claim measures only after reported growth, so it must hear of that in this round. The
// old buffers must be garbage at once.
func TestTimelinesCountTheirHeap(t *testing.T) {
	tier.Long(t)
	const keys, rounds = 500, 100
	d := newDatabase(0, state.New(1), 1)
	defer d.release()
	d.timelines.byField = true

	before := liveHeap()
	for round := range rounds {
		for n := range keys {
			value := fmt.Appendf(nil, `{"stock":%d,"text":"%.80s"}`, 999-round, sessionText)
			c := rules.Change{
				ID: log.Cursor{Offset: uint64(round*keys + n)}, TimeMS: int64(round), Command: log.CommandNamed("SET"),
				Effect: effect.Effect{Op: effect.Set, Args: [][]byte{fmt.Append(nil, "item:", n), value}},
			}
			if err := d.note(c, true); err != nil {
				t.Fatal(err)
			}
		}
		held, counted := liveHeap()-before, d.timelines.longBytes
		if held > counted+counted/10+64<<10 {
			t.Fatalf("after round %d the timelines hold %d bytes, and count %d", round, held, counted)
		}
	}
}
