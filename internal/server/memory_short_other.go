//go:build !linux

package server

import (
	"math"
	"time"
)

// socketStalled returns the longest duration, because only Linux tells when a socket has last sent.
func socketStalled(int) time.Duration { return math.MaxInt64 }
