package process

import (
	"runtime"
	"time"

	"golang.org/x/sys/windows"
)

// CPU returns the processor time of this process.
func CPU() CPUTime {
	var created, ended, system, user windows.Filetime
	_ = windows.GetProcessTimes(windows.CurrentProcess(), &created, &ended, &system, &user) // the handle is valid
	return CPUTime{durationOf(user), durationOf(system)}
}

// durationOf converts a number of 100 nanoseconds.
func durationOf(t windows.Filetime) time.Duration {
	return 100 * (time.Duration(t.HighDateTime)<<32 | time.Duration(t.LowDateTime))
}

// ChildrenCPU returns zero: Windows does not add up the time of child processes.
func ChildrenCPU() CPUTime { return CPUTime{} }

// System returns the name of the operating system, and the kind of machine.
func System() string { return "Windows " + runtime.GOARCH }

// KeepOpen does nothing: the socket ends when its owner closes it.
func KeepOpen(int) (hangup func()) { return func() {} }
