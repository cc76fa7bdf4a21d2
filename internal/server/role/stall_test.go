package role

import (
	"testing"
	"time"

	"github.com/kevydb/kevy/log"
)

func TestStall(t *testing.T) {
	const patience, tick = 5 * time.Second, 500 * time.Millisecond
	for _, c := range []struct {
		name    string
		backlog func(waited time.Duration) int64
		stuck   time.Duration
	}{
		{"small writes", func(time.Duration) int64 { return 1000 }, 6*time.Second + tick},
		{"a large value", func(time.Duration) int64 { return 512 << 20 }, 38*time.Second + tick},
		{"writes that continue", func(d time.Duration) int64 { return int64(d/tick) * 8 << 20 }, 8*time.Second + tick},
	} {
		var s stall
		start, waited := time.Unix(1, 0), time.Duration(0)
		for waited < time.Minute && !s.exceeds(patience, start.Add(waited), log.Cursor{Offset: 1}, c.backlog(waited)) {
			waited += tick
		}
		if waited != c.stuck {
			t.Errorf("%s: stuck after %v, want %v", c.name, waited, c.stuck)
		}
		if s.exceeds(patience, start.Add(waited), log.Cursor{Offset: 2}, 0) {
			t.Errorf("%s: still stuck after progress", c.name)
		}
	}
}
