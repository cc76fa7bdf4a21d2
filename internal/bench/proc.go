package bench

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// clockTick is one unit of the times in /proc: USER_HZ is 100 on Linux.
const clockTick = 10 * time.Millisecond

// CPU returns the CPU time that a process and its ended children have used. Redis writes its
// snapshots in children.
func CPU(pid int) (time.Duration, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	children, err := parseStat(b)
	if err != nil {
		return 0, err
	}

	// The ticks in /proc are too coarse for a short run. Linux has a clock in nanoseconds for each
	// process, with the number that clock_getcpuclockid(3) computes.
	var own unix.Timespec
	err = unix.ClockGettime(int32(^pid<<3|2), &own)
	return children + time.Duration(own.Nano()), err
}

var errStat = errors.New("bench: unreadable /proc/PID/stat")

// parseStat returns the CPU time of the children in /proc/PID/stat: cutime and cstime.
func parseStat(b []byte) (time.Duration, error) {
	_, rest, ok := bytes.Cut(b[bytes.LastIndexByte(b, ')')+1:], []byte(" ")) // the name may hold blanks
	fields := bytes.Fields(rest)
	if !ok || len(fields) < 15 {
		return 0, errStat
	}
	user, err := strconv.ParseUint(string(fields[13]), 10, 64)
	if err != nil {
		return 0, errStat
	}
	system, err := strconv.ParseUint(string(fields[14]), 10, 64)
	if err != nil {
		return 0, errStat
	}
	return time.Duration(user+system) * clockTick, nil
}

// RSS returns the resident bytes of the process.
func RSS(pid int) (int64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0, err
	}
	fields := bytes.Fields(b)
	if len(fields) < 2 {
		return 0, errors.New("bench: unreadable /proc/PID/statm")
	}
	pages, err := strconv.ParseInt(string(fields[1]), 10, 64)
	return pages * int64(os.Getpagesize()), err
}

// ResetPeakRSS makes PeakRSS count from now on.
func ResetPeakRSS(pid int) error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)
}

// PeakRSS returns the most bytes that the process has had resident.
func PeakRSS(pid int) (int64, error) {
	kib, err := procNumber(pid, "status", "VmHWM")
	return kib << 10, err
}

// ChildMemory returns the bytes that the children of a process have resident and do not share with
// it. Redis writes its snapshots in a child, which keeps the old copy of each page that changes.
func ChildMemory(pid int) (total int64) {
	children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid)) // unreadable: none
	for text := range bytes.FieldsSeq(children) {
		child, _ := strconv.Atoi(string(text))
		kib, _ := procNumber(child, "smaps_rollup", "Private_Dirty") // a child may end at any time
		total += kib << 10
	}
	return total
}

// Written returns the bytes that a process and its ended children have written to disks.
func Written(pid int) (int64, error) { return procNumber(pid, "io", "write_bytes") }

// procNumber returns the number of a field in a file of /proc/PID.
func procNumber(pid int, file, field string) (n int64, err error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return 0, err
	}
	_, rest, _ := bytes.Cut(append([]byte("\n"), b...), []byte("\n"+field+":"))
	if _, err := fmt.Sscan(string(rest), &n); err != nil {
		return 0, fmt.Errorf("bench: %s in /proc/%d/%s: %w", field, pid, file, err)
	}
	return n, nil
}

// localPID returns the process behind addr when it runs on this machine, else 0.
func localPID(addr string) int {
	host, _, err := net.SplitHostPort(addr)
	if err != nil || host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return 0
	}
	c, err := dial(addr)
	if err != nil {
		return 0
	}
	defer c.close()
	text, err := c.info("server", "process_id")
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	if _, err := CPU(pid); err != nil {
		return 0
	}
	return pid
}

// cpuClock measures the CPU time of a server and of this process over a stretch of work.
type cpuClock struct {
	pid          int
	server, self time.Duration
}

func startCPU(pid int) cpuClock {
	c := cpuClock{pid: pid}
	c.server, c.self = c.read()
	return c
}

func (c cpuClock) read() (server, self time.Duration) {
	if c.pid != 0 {
		server, _ = CPU(c.pid) // a server that is gone shows up as failed commands
	}
	self, _ = CPU(os.Getpid())
	return server, self
}

// Usage is CPU time for each of n units, in microseconds. Server is 0 if it is not known: the
// server is on another machine.
type Usage struct {
	Server float64 `json:"server_cpu_us"`
	Client float64 `json:"client_cpu_us"`
}

// per returns what was used since startCPU, by n units of work.
func (c cpuClock) per(n uint64) Usage {
	server, self := c.read()
	n = max(n, 1)
	return Usage{
		Server: micros(server-c.server) / float64(n),
		Client: micros(self-c.self) / float64(n),
	}
}
