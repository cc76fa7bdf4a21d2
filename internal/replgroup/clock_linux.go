package replgroup

import (
	"time"

	"golang.org/x/sys/unix"
)

// steadyNow reads a clock that nobody sets, and that runs while the machine is suspended.
func steadyNow() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		panic("cluster: reading CLOCK_BOOTTIME: " + err.Error()) // every kernel that Go runs on has it
	}
	// failpoint: steady-clock
	return time.Duration(ts.Nano())
}
