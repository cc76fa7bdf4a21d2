//go:build !linux

package procage

import (
	"os"
	"time"
)

// Of returns how long ago a process was created, or 0 if that is not known. For the calling process
// it estimates the time that the system and the Go runtime need to start a program.
func Of(pid int) time.Duration {
	if pid != os.Getpid() {
		return 0
	}
	return 50 * time.Millisecond
}
