package daemon

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/kevydb/kevy/internal/spare"
)

// GOGC lets garbage grow with the heap, whatever memory is left, and the runtime returns free pages
// slowly. On a primary with slow replicas and consumers, the two can add 50 MB within a second. So
// near the memory limit, the runtime gets a soft limit.

// minGarbage keeps the collector from running all the time when the live heap alone is too large.
const minGarbage = 8 << 20

// runtimeMemory is what the Go runtime has of the process's memory, in bytes.
type runtimeMemory struct {
	resident int64 // as the soft limit counts it
	needed   int64 // without garbage and free pages
	scanned  int64 // see heapUse
}

func readRuntimeMemory() runtimeMemory {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	resident, heap := int64(s[0].Value.Uint64()-s[1].Value.Uint64()), readHeapUse()
	return runtimeMemory{resident, resident - int64(heap.resident) + int64(heap.live), int64(heap.scanned)}
}

// softLimit lets the runtime take half of the spare memory, because snapshots count on it too.
// Far from the limit there is none.
func (r runtimeMemory) softLimit(m spare.Reading) int64 {
	if m.Spare > m.Limit/4 {
		return math.MaxInt64
	}
	return max(r.resident+min(m.Spare/2, m.Spare), r.leastLimit())
}

// leastLimit leaves more room for garbage the longer a collection takes.
func (r runtimeMemory) leastLimit() int64 {
	return r.needed + max(r.needed/8, r.scanned/2, minGarbage)
}

// heapLimit orders the changes of the soft limit.
var heapLimit struct {
	sync.Mutex
	watched bool // raiseHeapLimit will run after the next collection
}

// limitHeap follows a reading of the memory, unless the environment sets GOMEMLIMIT.
func limitHeap(m spare.Reading) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	heapLimit.Lock()
	defer heapLimit.Unlock()
	limit := readRuntimeMemory().softLimit(m)
	debug.SetMemoryLimit(limit)
	if limit != math.MaxInt64 && !heapLimit.watched {
		heapLimit.watched = true
		afterCollection(raiseHeapLimit)
	}
}

// raiseHeapLimit keeps the soft limit above the live heap, for as long as there is a limit. The
// next reading can be far off: none comes while a script holds a shard, or after a stop.
func raiseHeapLimit() {
	heapLimit.Lock()
	defer heapLimit.Unlock()
	limit := debug.SetMemoryLimit(-1)
	if heapLimit.watched = limit != math.MaxInt64; !heapLimit.watched {
		return
	}
	afterCollection(raiseHeapLimit)
	if least := readRuntimeMemory().leastLimit(); least > limit {
		debug.SetMemoryLimit(least)
	}
}

// afterCollection calls f once, after one of the next collections.
func afterCollection(f func()) {
	runtime.AddCleanup(new(*byte), func(f func()) { f() }, f)
}
