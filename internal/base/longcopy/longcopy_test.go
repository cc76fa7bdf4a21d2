package longcopy

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
)

func TestAgainstTheBuiltIns(t *testing.T) {
	random := make([]byte, 3*step+5)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	sizes := []int{0, 7, step, step + 1, 2 * step, len(random)}
	for _, have := range sizes {
		for _, more := range sizes {
			dst, src := bytes.Clone(random[len(random)-have:]), random[:more]
			want := slices.Concat(dst, src)
			if !bytes.Equal(Append(slices.Clip(dst), src), want) || !bytes.Equal(Append(slices.Grow(dst, more), src), want) {
				t.Errorf("%d bytes appended to %d differ", more, have)
			}

			if !bytes.Equal(AppendString(slices.Clip(dst), String(src)), want) {
				t.Errorf("a string of %d bytes appended to %d differs", more, have)
			}
			want = bytes.Clone(dst)
			if n := copy(want, src); Copy(dst, src) != n || !bytes.Equal(dst, want) {
				t.Errorf("%d bytes copied over %d differ", more, have)
			}
		}
	}
}

func TestMoveClearAndGrow(t *testing.T) {
	random := make([]byte, 3*step+5)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	for _, n := range []int{0, 7, step, 2*step + 1} {
		for _, at := range [][2]int{{0, 9}, {9, 0}, {4, 4}, {step + 1, 0}} {
			got, want := bytes.Clone(random), bytes.Clone(random)
			copy(want[at[0]:], want[at[1]:][:n])
			if Move(got[at[0]:], got[at[1]:][:n]) != n || !bytes.Equal(got, want) {
				t.Errorf("%d bytes moved from %d to %d differ", n, at[1], at[0])
			}
		}
		got := Grow(slices.Clip(random[:n]), 5)
		if cap(got) < n+5 || !bytes.Equal(got, random[:n]) {
			t.Errorf("%d bytes differ after Grow", n)
		}
		if Clear(got); !bytes.Equal(got, make([]byte, n)) {
			t.Errorf("%d bytes are not cleared", n)
		}
	}
}

func TestInsert(t *testing.T) {
	random, few := make([]byte, 2*step+5), []byte("head")
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	for _, at := range []int{0, 4, 5, step + 4, step + 5, len(random)} {
		if !bytes.Equal(Insert(bytes.Clone(random), at, few), slices.Concat(random[:at], few, random[at:])) {
			t.Errorf("an insert at %d differs", at)
		}
	}
}

func TestOthersRunDuringACopy(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	dst, src := make([]byte, 8*step), make([]byte, 8*step)
	var ran atomic.Bool
	go ran.Store(true)
	if Copy(dst, src); !ran.Load() {
		t.Error("no other goroutine has run")
	}
}
