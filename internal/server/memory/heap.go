package memory

import (
	"runtime/metrics"
	"time"
)

// Heap is the Go heap in bytes, in the terms that INFO has for Redis's allocator. Keys are not in
// this heap.
type Heap struct {
	Allocated int64 // objects, also dead ones that are not swept yet
	Active    int64 // Allocated, and the free slots between objects
	Resident  int64 // Active, and free pages that have not been returned to the system
}

// processMaxAge is how long Process returns the same values. Redis refreshes its own as often.
const processMaxAge = 100 * time.Millisecond

// processSample is the memory of the process at one time.
type processSample struct {
	at       time.Time
	heap     Heap
	resident int64
}

// Process returns what ReadHeap and Resident returned at most 100 ms before now. Reading these
// takes longer than all the rest of INFO memory.
func (m *Meter) Process(now time.Time) (heap Heap, resident int64) {
	s := m.process.Load()
	if s == nil || now.Sub(s.at) >= processMaxAge {
		s = &processSample{now, ReadHeap(), Resident()}
		m.process.Store(s)
	}
	return s.heap, s.resident
}

// ReadHeap returns the current size of the Go heap.
func ReadHeap() (h Heap) {
	// One call reads all three at the same instant, and takes as long as for one.
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(samples)
	h.Allocated = bytesOf(samples[0])
	h.Active = h.Allocated + bytesOf(samples[1])
	h.Resident = h.Active + bytesOf(samples[2])
	return h
}

// bytesOf returns a metric of the Go runtime, or 0 if this version of Go lacks it.
func bytesOf(s metrics.Sample) int64 {
	if s.Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return int64(s.Value.Uint64())
}
