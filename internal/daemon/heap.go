package daemon

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/kevydb/kevy/internal/config"
)

// heapGrowth is the value for GOGC. Data that grows with the keyspace lies outside of the Go heap.
// So the heap is small, and with the default it would be collected after every few megabytes of
// garbage, which scripts and reads of the feed produce quickly.
const heapGrowth = 300

// spareCollections makes garbage collections rarer, unless memory is limited. GOGC in the
// environment takes precedence.
func spareCollections(cfg *config.Config) {
	if os.Getenv("GOGC") == "" && cfg.MaxMemory == 0 && config.MemoryLimit() == 0 {
		debug.SetGCPercent(heapGrowth)
	}
}

// heapUse is a reading of the Go heap, in bytes.
type heapUse struct {
	allocated uint64 // since the start
	live      uint64 // at the last collection
	resident  uint64 // objects, dead or alive, and free memory that the system has not got back
}

func readHeapUse() heapUse {
	s := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	return heapUse{s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64() + s[3].Value.Uint64()}
}

const (
	heapLook     = 500 * time.Millisecond // time between two readings
	quietHeap    = 128 << 10              // a heap is quiet if less was allocated between two readings
	leastGarbage = 2 << 20                // less garbage is not worth a collection
)

// worthReleasing reports whether the heap has become quiet and may have much garbage. before is the
// reading before u, and released the one after the last release.
func (u heapUse) worthReleasing(before, released heapUse) bool {
	worth := leastGarbage + u.live/4
	return u.allocated-before.allocated < quietHeap && u.allocated-released.allocated > worth &&
		u.resident > min(u.live, released.resident)+worth
}

// releaseGarbage returns the heap's garbage to the system after each burst of allocations, until
// stop is called. Most commands allocate nothing, so the runtime would not collect for minutes.
func releaseGarbage() (stop func()) {
	quit := make(chan struct{})
	go func() {
		var before, released heapUse
		for tick := time.Tick(heapLook); ; {
			select {
			case <-quit:
				return
			case <-tick:
			}
			now := readHeapUse()
			if now.worthReleasing(before, released) {
				// A buffer in a sync.Pool survives one collection.
				runtime.GC()
				debug.FreeOSMemory()
				released = readHeapUse()
			}
			before = now
		}
	}()
	return func() { close(quit) }
}
