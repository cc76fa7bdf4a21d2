// Package process asks the operating system about this process, on Unix and on Windows.
package process

import "time"

// CPUTime is the processor time that a process has used.
type CPUTime struct{ User, System time.Duration }
