package procage

import (
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Of returns how long ago a process was created, up to 10 ms too much. It returns 0 if
// that is not known.
func Of(pid int) time.Duration {
	const (
		tick       = 10 * time.Millisecond // the unit of times in /proc
		startField = 19                    // "starttime", counted from 0 after the program's name
	)
	data, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	fields := strings.Fields(string(data[strings.LastIndexByte(string(data), ')')+1:]))
	var now unix.Timespec
	if err != nil || len(fields) <= startField || unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) != nil {
		return 0
	}
	ticks, err := strconv.ParseInt(fields[startField], 10, 64)
	if err != nil {
		return 0
	}
	return time.Duration(now.Nano()) - time.Duration(ticks)*tick
}
