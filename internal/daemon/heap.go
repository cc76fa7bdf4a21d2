package daemon

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/config"
)

// The value of GOGC for a small heap. Data that grows with the keyspace lies outside of the Go
// heap. With Go's default the heap would be collected after every few megabytes of garbage, which
// scripts and reads of the feed produce quickly.
const (
	heapGrowth        = 300
	limitedHeapGrowth = 100 // with maxmemory, under a memory limit, or while there is little garbage
)

const (
	leastHeap   = 4 << 20 // the runtime treats a smaller heap as one of this size
	leastGrowth = 25      // of GOGC
	growthStep  = 5       // a change of GOGC stops the world, so it moves in steps
)

// growthOf returns the value of GOGC for a small heap, or 0 if the environment sets GOGC.
func growthOf(cfg *config.Config) int {
	switch {
	case os.Getenv("GOGC") != "":
		return 0
	case cfg.MaxMemory != 0 || config.MemoryLimit() != 0:
		return limitedHeapGrowth
	}
	return heapGrowth
}

// percent returns the value of GOGC for this heap. A collection takes time only for memory with
// pointers, so only that memory earns room for garbage. Otherwise each megabyte of buffers and of
// the log's key index would cost up to four.
func (u heapUse) percent(growth int) int {
	share := float64(max(u.scanned, leastHeap)) / float64(max(u.live, leastHeap))
	return max(leastGrowth, int(min(share, 1)*float64(growth))/growthStep*growthStep)
}

// neededGrowth returns how much of growth the allocations since the reading before justify. While
// they cause less than one collection between two readings, more room would save nearly no time.
func (u heapUse) neededGrowth(before heapUse, growth int) int {
	if u.allocated-before.allocated < leastHeap {
		return min(growth, limitedHeapGrowth)
	}
	return growth
}

// heapUse is a reading of the Go heap, in bytes.
type heapUse struct {
	allocated uint64 // since the start
	live      uint64 // at the last collection
	resident  uint64 // objects, dead or alive, and free memory that the system has not got back
	scanned   uint64 // what a collection looks through for pointers
}

func readHeapUse() heapUse {
	s := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/scan/heap:bytes"},
	}
	metrics.Read(s)
	value := func(i int) uint64 { return s[i].Value.Uint64() }
	return heapUse{allocated: value(0), live: value(1), resident: value(2) + value(3), scanned: value(4)}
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

// tendHeap keeps GOGC suited to the heap, until stop is called. It also returns the heap's garbage
// to the system after each burst of allocations. Most commands allocate nothing, so the runtime
// would not collect for minutes.
func tendHeap(cfg *config.Config) (stop func()) {
	growth := growthOf(cfg)
	percent := growth
	if growth > 0 {
		debug.SetGCPercent(percent)
	}

	quit := make(chan struct{})
	go func() {
		var before, released heapUse
		for {
			select {
			case <-quit:
				return
			case <-cadence.After(heapLook):
			}
			now := readHeapUse()
			if next := now.percent(now.neededGrowth(before, growth)); growth > 0 && next != percent {
				percent = next
				debug.SetGCPercent(percent)
			}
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
