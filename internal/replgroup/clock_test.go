package replgroup

import (
	"testing"
	"time"
)

func TestPassedAgreesWithTheAwakeClock(t *testing.T) {
	const step = 5 * time.Millisecond
	for _, failoverTime := range []time.Duration{300 * time.Millisecond, time.Second, 5 * time.Second} {
		n := New(Options{FailoverTime: failoverTime})
		n.clock = awakeClock{ticked: time.Hour, elapsed: time.Minute}

		// The next tick is late by up to a second, as in a paused process.
		for sinceTick := time.Duration(0); sinceTick <= time.Second; sinceTick += step {
			n.now = func() time.Duration { return n.clock.ticked + sinceTick }
			for ago := time.Duration(0); ago <= 2*failoverTime; ago += step {
				if got, want := n.passed(silenceTime, n.awake()-ago), ago >= failoverTime; got != want {
					t.Fatalf("%v after a tick: passed(%v, %v ago) = %v, want %v", sinceTick, failoverTime, ago, got, want)
				}
			}
		}
	}
}

func TestPassedReadsTheTimeOnlyNearTheEnd(t *testing.T) {
	n := New(Options{FailoverTime: time.Second})
	n.clock.elapsed = time.Minute
	for ago, want := range map[time.Duration]int{heartbeatTime: 0, silenceTime - tickTime: 1, 2 * silenceTime: 0} {
		reads := 0
		n.now = func() time.Duration {
			reads++
			return 0
		}
		n.passed(silenceTime, n.clock.elapsed-ago)
		if reads != want {
			t.Errorf("a silence of %v: %d reads of the time, want %d", ago, reads, want)
		}
	}
}
