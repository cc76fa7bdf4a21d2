//go:build unix

package process

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// CPU returns the processor time of this process.
func CPU() CPUTime { return usage(unix.RUSAGE_SELF) }

// ChildrenCPU returns the processor time of the child processes that have ended.
func ChildrenCPU() CPUTime { return usage(unix.RUSAGE_CHILDREN) }

func usage(who int) CPUTime {
	var r unix.Rusage
	_ = unix.Getrusage(who, &r) // fails only for invalid arguments
	return CPUTime{time.Duration(r.Utime.Nano()), time.Duration(r.Stime.Nano())}
}

// System returns the name and release of the operating system, and the kind of machine.
func System() string {
	var u unix.Utsname
	if err := unix.Uname(&u); err != nil {
		return runtime.GOOS
	}
	return unix.ByteSliceToString(u.Sysname[:]) + " " + unix.ByteSliceToString(u.Release[:]) + " " +
		unix.ByteSliceToString(u.Machine[:])
}

// KeepOpen lets a socket stay open after its owner has closed it, until hangup is called or the
// process ends.
func KeepOpen(socket int) (hangup func()) {
	fd, err := unix.FcntlInt(uintptr(socket), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return func() {} // there is no such socket, or no descriptor is free
	}
	return func() { _ = unix.Close(fd) }
}
