package etcd

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

// slowSource counts its requests, and answers each after a delay.
type slowSource struct {
	remote
	delay time.Duration
	asked *atomic.Int32
}

func (s slowSource) do(ctx context.Context, _ request) (reply, error) {
	s.asked.Add(1)
	return reply{Swapped: true}, retry.Sleep(ctx, s.delay)
}

func TestLargeWritesAreRepeatedLater(t *testing.T) {
	const slow, dead = 700 * time.Millisecond, time.Hour
	for name, c := range map[string]struct {
		size     int
		delays   []time.Duration
		attempts int32
	}{
		"large, and a busy etcd":    {850 << 10, []time.Duration{slow, slow, slow}, 1},
		"large, and a dead founder": {850 << 10, []time.Duration{dead, 0, 0}, 2},
		"small, and a busy founder": {2 << 10, []time.Duration{2 * headStart, 0, 0}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var asked atomic.Int32
				s := &Store{ctx: t.Context()}
				for _, delay := range c.delays {
					s.sources = append(s.sources, slowSource{delay: delay, asked: &asked})
				}
				_, _, err := s.Swap(t.Context(), "key", 0, make([]byte, c.size))
				if err != nil || asked.Load() != c.attempts {
					t.Errorf("%d attempts, want %d; error: %v", asked.Load(), c.attempts, err)
				}
			})
		})
	}
}
