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

			want = bytes.Clone(dst)
			if n := copy(want, src); Copy(dst, src) != n || !bytes.Equal(dst, want) {
				t.Errorf("%d bytes copied over %d differ", more, have)
			}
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
