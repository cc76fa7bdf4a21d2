package history_test

import (
	"math"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestWrites: the writes of a short time are counted, and those of a long log are estimated from a
// few of its frames.
func TestWrites(t *testing.T) {
	p := live(t, 1, 0)
	defer p.s.Close()
	const frames, spans = 60_000, 4
	begin := p.s.Clock.Now() + 1
	for i := range frames {
		if i%100 == 0 {
			p.s.Clock.Advance(1)
		}
		p.s.Do("INCR n")
	}
	end := p.s.Clock.Now()

	for _, tc := range []struct {
		from, to int64
		want     float64 // in each span
		exact    bool
		sampled  bool
	}{
		{begin, end, frames / spans, false, true},
		{begin, end, frames / spans, true, false},
		{begin + 100, begin + 499, 10_000, false, false},
	} {
		w, err := p.open().Writes(history.WritesQuery{FromMS: tc.from, ToMS: tc.to, Spans: spans, Exact: tc.exact})
		if err != nil {
			t.Fatal(err)
		}
		if w.Sampled != tc.sampled {
			t.Errorf("%+v: sampled %v", tc, w.Sampled)
		}
		for i, span := range w.Counts {
			if off := math.Abs(span[0] - tc.want); off > 0.05*tc.want || !tc.sampled && off != 0 {
				t.Errorf("%+v: %f in span %d", tc, span[0], i)
			}
		}
	}
}

// TestWritesAroundPause: an estimate puts no writes into a time in which there were none.
func TestWritesAroundPause(t *testing.T) {
	tier.Long(t)
	p := live(t, 1, 0)
	defer p.s.Close()
	p.s.Clock.Advance(1)
	begin := p.s.Clock.Now()
	for range 100 {
		p.s.Do("INCR early")
	}
	p.s.Clock.Advance(999)
	for range 51_000 {
		p.s.Do("INCR late")
	}

	w, err := p.open().Writes(history.WritesQuery{FromMS: begin, ToMS: p.s.Clock.Now(), Spans: 10})
	if err != nil || !w.Sampled {
		t.Fatalf("%+v, %v", w, err)
	}
	for i, span := range w.Counts {
		if want := map[int]float64{0: 100, 9: 51_000}[i]; math.Round(span[0]) != want {
			t.Errorf("span %d has %f writes, want %f", i, span[0], want)
		}
	}
}
