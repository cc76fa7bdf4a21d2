package replica

import (
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/pace"
)

// Without acknowledgements, min-replicas-to-write would refuse the primary's writes.
func TestPausedReplicaAcknowledges(t *testing.T) {
	e, _ := sourceOf(t, 1)
	r, kick := &Replica{o: Options{Engine: e}}, make(chan struct{}, 1)
	if r.pauseInReply(t.Context(), kick); len(kick) != 0 {
		t.Error("a replica without a snapshot sends more acknowledgements")
	}
	defer e.Pacer().Begin(pace.Job{What: "snapshot", Keys: 1}).End()
	if r.pauseInReply(t.Context(), kick); len(kick) == 0 {
		t.Error("the primary hears nothing during the pauses")
	}
}

// A member that is 5 seconds behind is removed.
func TestPausesOfALargeRound(t *testing.T) {
	var taken time.Duration
	for range (16 << 20) / (64 << 10) {
		taken += roundPause(taken)
	}
	if taken > 3*time.Second {
		t.Errorf("a round of 16 MB pauses for %v", taken)
	}
}
