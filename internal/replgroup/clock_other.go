//go:build !linux

package replgroup

import "time"

var processStart = time.Now()

// steadyNow reads a clock that nobody sets. On some systems it stands still while the machine is
// suspended. A primary may then answer reads with old values for the rest of its lease.
func steadyNow() time.Duration { return time.Since(processStart) }
