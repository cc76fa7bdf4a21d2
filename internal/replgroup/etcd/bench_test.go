package etcd

import (
	"testing"
	"time"
)

// BenchmarkSwapAfterTheLeaderIsGone measures the time from the stop of etcd's leader to the end of
// a swap on another founder.
func BenchmarkSwapAfterTheLeaderIsGone(b *testing.B) {
	for name, stop := range map[string]func(*node){"killed": (*node).kill, "stopped": (*node).stop} {
		b.Run(name, func(b *testing.B) {
			g, x, y, z := startGroup(b)
			var sum, worst time.Duration
			for b.Loop() {
				leader, others := g.byRole(x, y, z)
				began := time.Now()
				stop(leader)
				put(b, others[0].Store, "next")
				took := time.Since(began)
				sum, worst = sum+took, max(worst, took)
				g.awaitVoters(leader.start(), others[0], others[1])
			}
			b.ReportMetric(float64(sum.Nanoseconds())/float64(b.N), "ns/op")
			b.ReportMetric(float64(worst.Milliseconds()), "worst-ms")
		})
	}
}
