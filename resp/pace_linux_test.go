package resp

import (
	"testing"
	"time"
)

const millisecond = int64(time.Millisecond)

func TestPaceOfOneLoop(t *testing.T) {
	p := pace{all: new(sharedPace), spareP: true}
	for _, step := range []struct {
		name           string
		turns, pauseMS int64
		quiet          bool
	}{
		{"idle", 1, 1000, true},
		{"steady", 30, 5, false},
		{"one late request", 1, 9, false},
		{"light", 5, 12, true},
		{"the second request of a pair", 1, 0, true},
		{"the clock is set back", 1, -500, true},
		{"busy", 30, 1, false},
	} {
		for range step.turns {
			p.beginTurn(p.now + step.pauseMS*millisecond)
		}
		if p.quiet() != step.quiet || p.anchor {
			t.Errorf("%s: quiet is %t, and anchor %t", step.name, p.quiet(), p.anchor)
		}
	}
}

func TestAnchorLastsAsLongAsTheTraffic(t *testing.T) {
	all := new(sharedPace)
	var loops [8]pace
	for i := range loops {
		loops[i] = pace{all: all, spareP: true}
	}
	keeping := func() (n int) {
		for i := range loops {
			if !loops[i].quiet() {
				n++
			}
		}
		return n
	}

	// The loops take turns with a request every 2 ms, and then the requests end.
	const start, stop = 1000, 1200
	for ms := int64(start); ms < stop+30; ms += 2 {
		for i := range loops {
			p, now := &loops[i], ms*millisecond
			request := ms < stop && int(ms/2)%len(loops) == i
			timeout := p.anchor && now-p.now >= anchorWaitMS*millisecond
			if request || timeout {
				p.beginTurn(now)
			}
		}
		if ms > start+20 && ms < stop && keeping() != 1 {
			t.Fatalf("at %d ms, %d loops keep their P", ms, keeping())
		}
	}
	if keeping() != 0 || all.anchored.Load() {
		t.Error("an idle server keeps waking up")
	}
}
