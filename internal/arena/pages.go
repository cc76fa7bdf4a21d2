package arena

import (
	"math/bits"
	"sync/atomic"
	"time"
	"unsafe"
)

const (
	// keepDirty is how many free pages may stay resident. In a large arena, one page in
	// keepDirtyShare of the spans' pages may stay in addition.
	keepDirty      = chunkPages / 2
	keepDirtyShare = 32
	// hugeFrom is the first chunk number for which huge pages are requested. The first chunk has
	// none, because a small keyspace must not take 2 MiB for its first key.
	hugeFrom = 1
	// thinPages is how many pages a chunk may have returned to the system and still get huge pages.
	thinPages = chunkPages / 4
)

// takePages returns the id of the first of n free pages in a row. It maps a new chunk if necessary.
func (a *Arena) takePages(n int) uint32 {
	for i := a.hint[n]; i < len(a.info); i++ {
		in := &a.info[i]
		m := runMask(in.freeMask, n)
		if m == 0 {
			continue
		}
		a.hint[n] = i
		at := bits.TrailingZeros64(m)
		run := (uint64(1)<<n - 1) << at
		in.freeMask &^= run
		a.dirty -= bits.OnesCount64(in.dirty & run)
		in.dirty &^= run
		if in.thin && in.absent() <= thinPages/2 {
			a.setThin(i, false)
		}
		return uint32(i*chunkPages + at)
	}
	a.hint[n] = len(a.info)
	a.lowerHints(a.addChunk())
	return a.takePages(n)
}

// lowerHints records that chunk i has free pages again.
func (a *Arena) lowerHints(i int) {
	for k := range a.hint {
		a.hint[k] = min(a.hint[k], i)
	}
}

// givePages makes n pages free. If too many free pages are resident, it returns their memory to the
// system.
func (a *Arena) givePages(id uint32, n int) {
	i, at := int(id/chunkPages), id%chunkPages
	in := &a.info[i]
	run := (uint64(1)<<n - 1) << at
	in.freeMask |= run
	a.lowerHints(i)
	if a.dirty+n > keepDirty+int(a.stats.Spans>>pageShift)/keepDirtyShare {
		lo := int(at) << pageShift
		clearResident(a.chunk(i)[lo : lo+n<<pageShift])
		if i >= hugeFrom && !in.thin && in.absent() > thinPages {
			a.setThin(i, true)
		}
		return
	}
	in.dirty |= run
	a.dirty += n
}

// absent returns how many pages of a chunk are free and not resident.
func (in *chunkInfo) absent() int { return bits.OnesCount64(in.freeMask &^ in.dirty) }

// setThin turns the huge pages of a chunk off or on. Linux makes a huge page of any 2 MiB with one
// resident page, in the background. That would undo the return of the other pages.
func (a *Arena) setThin(i int, thin bool) {
	a.info[i].thin = thin
	if thin {
		adviseSmall(unsafe.Pointer(a.chunk(i)), chunkBytes)
	} else {
		adviseHuge(unsafe.Pointer(a.chunk(i)), chunkBytes)
	}
}

// addChunk maps a chunk and returns its number.
func (a *Arena) addChunk() int {
	i := a.takeNumbers(1)
	p := a.takeSpare(1<<chunkShift, false)
	if p == nil {
		p = must(mapBytes(1 << chunkShift))
	}
	if i >= hugeFrom {
		adviseHuge(p, 1<<chunkShift)
	}
	a.setChunk(i, (*chunk)(p))
	a.info[i] = chunkInfo{pages: new([chunkPages]page), freeMask: ^uint64(0)}
	if i == 0 {
		a.info[0].freeMask &^= 1 // page id 0 and Ref 0 mean "none", so this page is never used
	}
	a.stats.Mapped += 1 << chunkShift
	return i
}

// takeNumbers returns the first of n consecutive unused chunk numbers.
func (a *Arena) takeNumbers(n int) int {
	if n == 1 && len(a.free) > 0 {
		i := a.free[len(a.free)-1]
		a.free = a.free[:len(a.free)-1]
		return int(i)
	}
	if n > 1 {
		if i := a.findRun(n); i >= 0 {
			return i
		}
	}
	i := len(a.info)
	if i+n > maxChunks {
		panic(errFull)
	}
	a.info = append(a.info, make([]chunkInfo, n)...)
	return i
}

// findRun returns the first of n consecutive unused chunk numbers, or -1. It is slow, but is needed
// only for blocks beyond 4 MiB.
func (a *Arena) findRun(n int) int {
	if len(a.free) < n {
		return -1
	}
	unused := make([]bool, len(a.info))
	for _, i := range a.free {
		unused[i] = true
	}
	for i, run := 0, 0; i < len(unused); i++ {
		if run++; !unused[i] {
			run = 0
		}
		if run == n {
			a.dropNumbers(i-n+1, n)
			return i - n + 1
		}
	}
	return -1
}

// dropNumbers removes n numbers from the unused ones.
func (a *Arena) dropNumbers(first, n int) {
	keep := a.free[:0]
	for _, i := range a.free {
		if int(i) < first || int(i) >= first+n {
			keep = append(keep, i)
		}
	}
	a.free = keep
}

// allocLarge returns a block with its own mapping.
func (a *Arena) allocLarge(size int) Ref {
	if len(a.info) == 0 {
		a.addChunk() // block 0 would have Ref 0
	}
	mapped := roundMapped(size)
	n := (mapped + 1<<chunkShift - 1) >> chunkShift
	i := a.takeNumbers(n)
	base := a.takeSpare(mapped, true)
	if base == nil {
		base = must(mapAnywhere(mapped))
	}

	for k := range n {
		a.setChunk(i+k, (*chunk)(unsafe.Add(base, k<<chunkShift)))
	}
	in := chunkInfo{pages: new([chunkPages]page), large: mapped, size: size}
	in.pages[0], in.classes[0] = page{class: Large, span: true}, Large
	a.info[i] = in

	a.stats.Mapped += int64(mapped)
	a.stats.Spans += int64(mapped)
	a.stats.Allocated += int64(mapped)
	a.stats.Blocks++
	return Ref(i) << (chunkShift - unitShift)
}

// freeLarge frees a large block. It unmaps the memory in the background, because that takes long
// for hundreds of megabytes.
func (a *Arena) freeLarge(r Ref) {
	i := int(r >> (chunkShift - unitShift))
	mapped := a.info[i].large
	base := unsafe.Pointer(a.chunk(i))
	n := (mapped + 1<<chunkShift - 1) >> chunkShift
	for k := range n {
		a.setChunk(i+k, nil)
		a.info[i+k] = chunkInfo{}
		a.free = append(a.free, uint32(i+k))
	}
	a.stats.Mapped -= int64(mapped)
	a.stats.Spans -= int64(mapped)
	a.stats.Allocated -= int64(mapped)
	a.stats.Blocks--
	go unmapBytes(base, mapped)
}

// Retire frees all memory in the background, as soon as no pin or hold is open. Nothing may be
// allocated afterwards. Only the owner of a pin or hold may still read blocks.
func (a *Arena) Retire() {
	a.retired = true
	a.unmapIfUnused()
}

// unmapIfUnused unmaps a retired arena, unless a pin or a hold is open.
func (a *Arena) unmapIfUnused() {
	if !a.Pinned() {
		a.unmapAll()
	}
}

func (a *Arena) unmapAll() {
	type mapping struct {
		base unsafe.Pointer
		n    int
	}
	var all []mapping
	for i, in := range a.info {
		switch {
		case in.large > 0:
			all = append(all, mapping{unsafe.Pointer(a.chunk(i)), in.large})
		case in.pages != nil:
			all = append(all, mapping{unsafe.Pointer(a.chunk(i)), 1 << chunkShift})
		}
	}
	if a.spare.n > 0 {
		all = append(all, mapping{a.spare.base, a.spare.n})
	}

	a.chunks.Store(nil)
	a.slots, a.spare = 0, spare{}
	a.info, a.free = nil, nil
	a.pins.ended, a.stats = nil, Stats{}

	unmap := func() {
		for _, m := range all {
			unmapBytes(m.base, m.n)
		}
	}
	if a.small && !a.probed && len(all) == 1 {
		unmap() // its first change may have been refused, and a series of refusals must not pile up chunks
		return
	}
	unmapping.Add(1)
	go func() {
		defer unmapping.Add(-1)
		unmap()
	}()
}

// unmapping counts the retired arenas whose memory is on its way back to the system.
var unmapping atomic.Int64

// AwaitRetired returns when the system has got back the memory of retired arenas, except of those
// that are pinned. It waits for about a second at most, because others may keep retiring arenas.
func AwaitRetired() {
	for i := 0; i < 1000 && unmapping.Load() > 0; i++ {
		time.Sleep(time.Millisecond)
	}
}
