package arena

import (
	"testing"
	"unsafe"
)

// TestLargeSystemPages plays a kernel with larger pages. Such a kernel unmaps whole pages, and only
// from the start of a page. So each large block must begin at a page and have its pages to itself.
func TestLargeSystemPages(t *testing.T) {
	defer func(size int) { systemPage = size }(systemPage)
	for _, systemPage = range []int{16 << 10, 64 << 10} {
		a := New()
		if err := a.Reserve(12 << 20); err != nil { // the blocks are neighbours in the spare memory
			t.Fatal(err)
		}
		owner := map[uintptr]int{}
		for i := range 8 {
			r := a.Alloc(LargeFrom + 1 + i*5000)
			start, page := uintptr(unsafe.Pointer(&a.Bytes(r, 1)[0])), uintptr(systemPage)
			if start%page != 0 {
				t.Errorf("pages of %d bytes: block %d can't be unmapped at %#x", page, i, start)
			}
			for p := start / page; p*page < start+uintptr(a.Capacity(r)); p++ {
				if other, taken := owner[p]; taken {
					t.Errorf("pages of %d bytes: freeing block %d unmaps a part of block %d", page, i, other)
				}
				owner[p] = i
			}
		}
		a.Retire()
	}
}

// TestSmallArena checks that an arena from NewSmall maps spare memory only when it has grown.
func TestSmallArena(t *testing.T) {
	a, err := NewSmall()
	if err != nil {
		t.Fatal(err)
	}
	defer a.Retire()
	for a.stats.Mapped == chunkBytes {
		if err := a.Reserve(1000); err != nil {
			t.Fatal(err)
		}
		if used := a.stats.Spans; (used >= chunkBytes/2) != (a.spare.n > 0) { // the first page is in no span
			t.Fatalf("%d bytes in use, %d spare", used, a.spare.n)
		}
		a.Alloc(1000)
	}
}

// TestSuccessor checks that the arena after a flush needs no new memory from the system.
func TestSuccessor(t *testing.T) {
	old := New()
	if err := old.Reserve(1); err != nil {
		t.Fatal(err)
	}
	spare := old.spare.base
	next := old.Successor()
	defer next.Retire()
	old.Retire()
	next.Bytes(next.Alloc(100), 100)[0] = 1
	if unsafe.Pointer(next.chunk(0)) != spare {
		t.Error("the first chunk is not the spare memory of the old arena")
	}
}
