package archive_test

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
)

// hurried is the part of a storm in which a backlog meets a stop, or a throttled bucket.
type hurried struct {
	rate      putRate
	throttled atomic.Bool
	timeOut   atomic.Pointer[context.CancelFunc] // of the stop under way
	uploads   atomic.Int32                       // that fit into the time of that stop
}

// apply is a quirk for provider.
func (h *hurried) apply(w http.ResponseWriter, r *http.Request) (answered bool) {
	if timeOut := h.timeOut.Load(); timeOut != nil && r.Method == http.MethodPut && h.uploads.Add(-1) < 0 {
		(*timeOut)()
		panic(http.ErrAbortHandler)
	}
	return h.throttled.Load() && h.rate.apply(w, r)
}

// TestStormWithStops adds a throttled bucket, stops that time out, and a client whose writes depend
// on each other across shards.
func TestStormWithStops(t *testing.T) {
	tier.Full(t)
	for _, name := range []string{"plain", "encrypted"} {
		t.Run(name, func(t *testing.T) {
			s := &storm{hurried: &hurried{rate: putRate{second: 20 * time.Millisecond}}}
			archive.ShortenS3Second(t, s.hurried.rate.second)
			runStorm(t, max(*stormSteps, 300), s, name == "encrypted")
			if s.seen["partial uploads"] == 0 || s.hurried.rate.refused == 0 {
				t.Errorf("no stop has ended after a step, or none of the uploads was refused: %v", s.seen)
			}
		})
	}
}

// prepareForStops gives a server the smallest steps. Like a new process, it knows nothing of the
// bucket's limits.
func (s *storm) prepareForStops(x *stormServer) {
	x.o.StopTime = func() time.Duration { return 0 }
	var err error
	x.store, err = archive.Open(s.ctx, s.url)
	must(s.t, err)
}

// enqueueJobs is a client that stores jobs, and names each in a queue on the other shard. The only
// states that the judge accepts have its writes up to some point, and no later one.
func (s *storm) enqueueJobs(x *stormServer) {
	first := s.rng.IntN(shards)
	job, queue := x.keyOn(first, "job"), x.keyOn(1-first, "queue")
	for i := range 32 {
		if s.rng.IntN(3) == 0 {
			s.clock.Advance(1)
		}
		id := fmt.Sprint(s.clock.Now(), "-", i)
		for _, line := range []string{fmt.Sprintf("SET %s %s-%0100000d", job, id, 0), "RPUSH " + queue + " " + id} {
			x.s.Do(line)
			s.states[digestOf(x.life)] = x.writes
		}
	}
	s.clock.Advance(1)
}

// hurry lets a backlog go up while the bucket is throttled, during a stop that times out, or both.
func (s *storm) hurry(x *stormServer) string {
	h := s.hurried
	s.write(x)
	x.pass()
	before := digestOf(x.life)
	s.enqueueJobs(x)
	kind := s.rng.IntN(4)
	h.throttled.Store(kind < 2)
	defer h.throttled.Store(false)

	if kind == 0 {
		if x.a.Pass(s.t.Context()) != nil { // the first pass may fail, as it finds the limit
			x.pass()
		}
		return "uploads to a throttled bucket"
	}

	ctx, timeOut := context.WithCancel(s.t.Context())
	defer timeOut()
	h.uploads.Store(s.rng.Int32N(20))
	h.timeOut.Store(&timeOut)
	_ = x.a.Finish(ctx) // may run out of time
	h.timeOut.Store(nil)
	after, id := digestOf(x.life), x.a.Status().History
	x.s.Close()
	x.running = false

	r, err := restoreTo(s.ctx, s.clock, vfs.NewMem(), fmt.Sprint(s.url, "&history=", id), history.Latest())
	must(s.t, err)
	if _, known := s.states[r.Digest]; !known {
		s.t.Fatalf("the stop has left a state that never was: %+v", r.Plan)
	}
	if r.Digest != before && r.Digest != after {
		s.seen["partial uploads"]++
	}
	return "stops with a backlog"
}
