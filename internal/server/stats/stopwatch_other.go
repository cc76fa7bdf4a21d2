//go:build !amd64

package stats

// ticks returns 0, so a stopwatch always reads the system's clock.
func ticks() int64 { return 0 }
