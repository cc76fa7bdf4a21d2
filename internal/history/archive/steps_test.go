package archive_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/state"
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

// TestStepsKeepTheOrderOfAClient: a client stores a job, and then adds its id to a queue on another
// shard. No step has the id without the job, also if the clock is set back on the way.
func TestStepsKeepTheOrderOfAClient(t *testing.T) {
	for _, setBack := range []int64{0, 30} {
		store := &afterSwap{archive.NewFileStore(vfs.NewMem(), place), func() {}}
		l := newLife(t, 2, store)
		l.o.StopTime, l.segmentBytes = func() time.Duration { return 0 }, 8<<20
		l.restart()
		l.fill(0, 10, "first")
		l.pass()

		// The shard of the jobs keeps the time from which the clock is set back, and the other doesn't.
		queue, job := l.keyOn(0, "queue"), l.keyOn(1, "job")
		l.s.Clock.Advance(50)
		l.s.Do("SET " + job + " none")
		l.s.Clock.Advance(-setBack)

		states := l.s.Digest()
		for i := range 100 {
			l.s.Do(fmt.Sprintf("SET %s %d", job, i))
			states += l.s.Digest()
			l.s.Do(fmt.Sprintf("RPUSH %s %050000d", queue, i))
			states += l.s.Digest()
			if i%2 == 1 {
				l.s.Clock.Advance(1)
			}
		}

		seen := map[string]bool{}
		store.then = func() {
			digest := latestOf(t, l, 0)
			seen[digest] = true
			if !strings.Contains(states, digest) {
				t.Errorf("set back by %d ms: step %d ends at a state that never was", setBack, len(seen))
			}
		}
		must(t, l.a.Finish(t.Context()))
		if len(seen) < 2 {
			t.Errorf("set back by %d ms: 5 MB went up at once", setBack)
		}
	}
}

// keyOn returns a key with a prefix that belongs to a shard.
func (l *life) keyOn(shard int, prefix string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, i); command.ShardOfHash(state.Hash(l.s.E.Seed(), []byte(key)), shards) == shard {
			return key
		}
	}
}

// TestStepsCatchUp: on a link where each step takes too long, whatever its size, the steps of a
// running server grow.
func TestStepsCatchUp(t *testing.T) {
	store := &afterSwap{archive.NewFileStore(vfs.NewMem(), place), func() {}}
	l := newLife(t, 3, store)
	l.o.StopTime, l.segmentBytes = func() time.Duration { return 0 }, 32<<20
	l.restart()
	l.pass()
	for i := range 160 {
		l.s.Clock.Advance(1)
		l.s.Do(fmt.Sprintf("SET k %0100000d", i))
	}

	steps := 0
	store.then = func() { steps++ }
	l.pass()
	if steps < 2 || steps > 6 {
		t.Errorf("16 MB went up in %d steps", steps)
	}
}
