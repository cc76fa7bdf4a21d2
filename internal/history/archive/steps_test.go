package archive_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
)

// afterSwap is a store that calls a function after each new manifest.
type afterSwap struct {
	archive.Store
	then func()
}

func (s *afterSwap) Swap(ctx context.Context, name string, b []byte, was string) (string, error) {
	defer s.then()
	return s.Store.Swap(ctx, name, b, was)
}

// TestStepsEndAtStates: each step of a long upload leaves a state that the store has had, although
// many transactions over both shards and a flush share each millisecond.
func TestStepsEndAtStates(t *testing.T) {
	store := &afterSwap{archive.NewFileStore(vfs.NewMem(), place), func() {}}
	l := newLife(t, 1, store)
	l.o.StopTime, l.segmentBytes = func() time.Duration { return 0 }, 1<<20
	l.restart()
	l.fill(0, 10, "first")
	l.pass()

	states := ""
	for i := range 100 {
		if i == 30 {
			l.s.Do("FLUSHALL")
		}
		states += l.s.Digest()
		l.s.Do(fmt.Sprintf("MSET k%d %050000d", i%7, i) + onAllShards(i))
		l.s.Clock.Advance(int64(l.rng.IntN(5) / 4))
	}
	states += l.s.Digest()

	seen := map[string]bool{}
	store.then = func() {
		digest := latestOf(t, l, 0)
		seen[digest] = true
		if !strings.Contains(states, digest) {
			t.Errorf("step %d ends at a state that never was", len(seen))
		}
	}
	must(t, l.a.Finish(t.Context()))
	if len(seen) < 3 {
		t.Errorf("5 MB went up in %d steps", len(seen))
	}
	l.sound()
}
