package arena

import "math/bits"

// These are the sizes of the arena's parts. Refs count in units.
const (
	unitShift  = 3
	pageShift  = 16
	chunkShift = 22

	unitBytes  = 1 << unitShift
	minBlock   = 2 * unitBytes
	pageUnits  = 1 << (pageShift - unitShift)
	chunkUnits = 1 << (chunkShift - unitShift)
	chunkPages = 1 << (chunkShift - pageShift)

	maxSmall  = 256                                     // up to here, class sizes grow in steps of a unit
	maxFine   = 4 << 10                                 // up to here, there are 8 sizes from one power of two on
	maxClass  = 1 << 20                                 // up to here, there are 4; larger blocks have their own mapping
	nFine     = (maxSmall-minBlock)/unitBytes + 1 + 8*4 // classes up to maxFine
	nClasses  = nFine + 4*8
	maxSpan   = 16                                      // pages
	maxChunks = 1 << (RefBits - chunkShift + unitShift) // 8 TiB of address space
	minSlots  = 64
)

// LargeFrom is the size beyond which a block has its own mapping.
const LargeFrom = maxClass

// Class is the size class of a block.
type Class uint8

// Large is the class of blocks that are larger than the largest size class. Each has its own
// mapping.
const Large Class = 255

var (
	classSize  [nClasses]uint32 // bytes of a block
	classPages [nClasses]uint8  // pages of a span
	spanBlocks [nClasses]uint32 // blocks of a span
	listScale  [nClasses]uint32 // see listOf
	fineClass  [maxFine/unitBytes + 1]Class
	_          = initClasses()
)

func initClasses() bool {
	c := 0
	for s := minBlock; s <= maxSmall; s += unitBytes {
		classSize[c] = uint32(s)
		c++
	}
	for base := maxSmall; base < maxClass; base *= 2 {
		steps := 8
		if base >= maxFine {
			steps = 4
		}
		for i := 1; i <= steps; i++ {
			classSize[c] = uint32(base + base/steps*i)
			c++
		}
	}
	for c, s := range classSize {
		classPages[c] = spanPages(int(s))
		spanBlocks[c] = uint32(classPages[c]) << pageShift / s
		listScale[c] = nLists<<listShift/spanBlocks[c] + 1
	}
	for i, c := 0, 0; i < len(fineClass); i++ {
		if i*unitBytes > int(classSize[c]) {
			c++
		}
		fineClass[i] = Class(c)
	}
	return true
}

// spanPages returns the smallest number of pages of which blocks of size s waste at most a
// sixteenth.
func spanPages(s int) uint8 {
	for n := 1; n < maxSpan; n++ {
		if b := n << pageShift; b >= s && b%s <= b/16 {
			return uint8(n)
		}
	}
	return maxSpan
}

// ClassOf returns the smallest class whose blocks hold n bytes.
func ClassOf(n int) Class {
	if n <= maxFine {
		return fineClass[(n+unitBytes-1)>>unitShift]
	}
	if n > maxClass {
		return Large
	}
	top := bits.Len(uint(n-1)) - 1 // 2^top < n <= 2^(top+1)
	step := (n - 1) >> (top - 2) & 3
	return Class(nFine + 4*(top-12) + step)
}

// Size returns the size of the class's blocks in bytes, or 0 for Large.
func (c Class) Size() int {
	if int(c) < nClasses {
		return int(classSize[c])
	}
	return 0
}
