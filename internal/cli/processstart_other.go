//go:build !linux

package cli

import "time"

// processAge returns how long ago the process was created. Here it can only estimate the time that
// the system and the Go runtime need to start a program.
func processAge() time.Duration { return 50 * time.Millisecond }
