package resp

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
)

// TestBuffersComeBack cuts the unused part of a header off a buffer, as code that builds replies
// does. The buffer must still be reused for its size.
func TestBuffersComeBack(t *testing.T) {
	for _, n := range []int{1, smallBuffer - slack, smallBuffer, 5000, 16 << 10, 60 << 10} {
		b := TakeBuffer(n)
		if cap(b) < n {
			t.Fatalf("%d bytes for %d", cap(b), n)
		}
		b = b[:1]
		ReturnBuffer(b[:cap(b)][slack:])
		again := TakeBuffer(n)
		if cap(again) != cap(b)-slack {
			t.Errorf("size %d: a buffer of %d bytes did not come back, one of %d did", n, cap(b), cap(again))
		}
	}
	for _, size := range sizes {
		if i := filled(size); sizes[i] != size || fitting(size-slack) != i {
			t.Errorf("size %d counts for class %d", size, i)
		}
	}
	if filled(smallBuffer-slack-1) != -1 || filled(hugeBuffer) != len(sizes) || fitting(hugeBuffer) != len(sizes) {
		t.Error("bounds of the classes")
	}
}

func TestSizeClass(t *testing.T) {
	for n := 1; n < 1<<20; n += 1 + n/100 {
		got := sizeClass(n)
		if got < n || 4*(got-n) >= n+3 {
			t.Errorf("%d is rounded to %d", n, got)
		}
		if again := sizeClass(got); again != got {
			t.Errorf("%d is rounded to %d, that to %d", n, got, again)
		}
	}
}

// TestHugeBuffers takes and returns buffers of growing sizes. Each size must be allocated only
// once. Otherwise kept buffers would count as live, and the heap would grow with each garbage
// collection.
func TestHugeBuffers(t *testing.T) {
	steps := []int{hugeBuffer - slack, hugeBuffer, 200 << 10, 400 << 10, 1<<20 + 40, 3 << 20, poolBuffer - slack}
	made := func(rounds int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range rounds {
			for _, n := range steps {
				b := TakeBuffer(n)
				if cap(b) < n || len(b) != 0 {
					t.Fatalf("%d of %d bytes for %d", len(b), cap(b), n)
				}
				ReturnBuffer(b[:1][:cap(b)])
			}
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	sum := 0
	for _, n := range steps {
		sum += n
	}
	made(1)
	if more := made(200); more > uint64(100*sum) { // with the race detector a sync.Pool drops a quarter
		t.Errorf("%d bytes were made for 200 times %d", more, sum)
	}
	for i, n := 0, hugeBuffer; n <= poolBuffer; i, n = i+1, sizeClass(n+1) {
		if hugeClass(n) != i || i >= hugeClasses {
			t.Errorf("size %d has class %d, want %d", n, hugeClass(n), i)
		}
	}
}

// TestLongReplyGrows: a long reply keeps its content while it grows, is copied only a few times,
// and ends in a buffer of a size that the next long reply takes.
func TestLongReplyGrows(t *testing.T) {
	var w Writer
	var want []byte
	copies := 0
	for i := 0; len(want) < 3<<20; i++ {
		before, text := cap(w.Buf), fmt.Sprint("element:", i)
		w.Array(1)
		w.Bulk([]byte(text))
		want = fmt.Appendf(want, "*1\r\n$%d\r\n%s\r\n", len(text), text)
		if cap(w.Buf) != before && before >= hugeBuffer-slack {
			copies++
		}
	}
	if !bytes.Equal(w.Buf, want) || copies > 3 || cap(w.Buf) < 4<<20-slack || cap(w.Buf) >= 5<<20 {
		t.Errorf("%d of %d bytes in a buffer of %d, after %d copies", len(w.Buf), len(want), cap(w.Buf), copies)
	}
}
