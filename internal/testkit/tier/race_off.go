//go:build !race

package tier

// Race reports whether the test runs under the race detector.
const Race = false
