package upkeep

import (
	"errors"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/storetest"
	"github.com/kevydb/kevy/snapshot"
)

// TestViewsCloseBeforeTheCommit: a snapshot that waits for a commit holds no views, and publishes
// its set only if the commit comes.
func TestViewsCloseBeforeTheCommit(t *testing.T) {
	for result, want := range map[error]int{nil: 1, ErrUncommitted: 0} {
		k, s := start(t, Policy{}, 0)
		s.Set("a", "1")
		s.commit, s.closed = make(chan error, 1), make(chan int, 2*s.Log.Shards())
		published := func() int {
			ids, err := snapshot.List(s.FS, storetest.Path)
			s.Must(err)
			return len(ids)
		}

		saved := make(chan error)
		go func() { saved <- k.Snapshots.SaveAfter() }()
		for range s.Log.Shards() {
			select {
			case <-s.closed:
			case <-time.After(time.Minute):
				t.Error("a view stays open")
			}
		}
		early := published()
		s.commit <- result
		if err := <-saved; !errors.Is(err, result) || early != 0 || published() != want {
			t.Errorf("after %v: %v, %d sets before that and %d now", result, err, early, published())
		}
	}
}
