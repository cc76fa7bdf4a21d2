package daemon

import (
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"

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
}

func readRuntimeMemory() runtimeMemory {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	resident, heap := int64(s[0].Value.Uint64()-s[1].Value.Uint64()), readHeapUse()
	return runtimeMemory{resident, resident - int64(heap.resident) + int64(heap.live)}
}

// softLimit lets the runtime take half of the spare memory, because snapshots count on it too.
// Far from the limit there is none.
func (r runtimeMemory) softLimit(m spare.Reading) int64 {
	if m.Spare > m.Limit/4 {
		return math.MaxInt64
	}
	return max(r.resident+min(m.Spare/2, m.Spare), r.needed+max(r.needed/8, minGarbage))
}

// limitHeap follows a reading of the memory, unless the environment sets GOMEMLIMIT.
func limitHeap(m spare.Reading) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(readRuntimeMemory().softLimit(m))
	}
}
