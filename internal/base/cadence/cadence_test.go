package cadence

import (
	"testing"
	"time"
)

func TestUntil(t *testing.T) {
	const ms = time.Millisecond
	second := time.Unix(1_800_000_000, 0)
	for _, c := range []struct{ past, period, want time.Duration }{
		{0, 100 * ms, 100 * ms},
		{30 * ms, 100 * ms, 70 * ms},
		{130 * ms, 500 * ms, 370 * ms},
		{99 * ms, 100 * ms, 101 * ms}, // woken a little early for the multiple at 100 ms
		{30 * ms, 0, 0},
	} {
		if got := until(second.Add(c.past), c.period); got != c.want {
			t.Errorf("%v into a second, with a period of %v: got %v, want %v", c.past, c.period, got, c.want)
		}
	}
}
