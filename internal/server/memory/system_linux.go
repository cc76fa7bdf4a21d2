package memory

import (
	"bufio"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Resident returns the process's resident memory, 0 if unknown.
func Resident() int64 {
	// INFO comes here. os.ReadFile would make three times as many system calls.
	fd, err := unix.Open("/proc/self/statm", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(fd) //nolint:errcheck // opened for reading
	var data [64]byte    // enough for the first two numbers
	n, err := unix.Read(fd, data[:])
	if err != nil {
		return 0
	}

	fields := strings.Fields(string(data[:n]))
	if len(fields) < 2 {
		return 0
	}
	pages, err := strconv.ParseInt(fields[1], 10, 64)
	if err != nil {
		return 0
	}
	return pages * int64(os.Getpagesize())
}

// systemMemory returns the machine's memory, 0 if unknown.
func systemMemory() int64 { return memoryInfo("MemTotal:") }

// availableMemory returns how much memory the machine can give without swapping, 0 if unknown.
func availableMemory() int64 { return memoryInfo("MemAvailable:") }

// memoryInfo returns the bytes of a line of /proc/meminfo, 0 if unknown.
func memoryInfo(name string) int64 {
	f, err := os.Open("/proc/meminfo")
	if err != nil {
		return 0
	}
	defer f.Close() //nolint:errcheck // opened for reading
	for sc := bufio.NewScanner(f); sc.Scan(); {
		fields := strings.Fields(sc.Text())
		if len(fields) >= 2 && fields[0] == name {
			kb, err := strconv.ParseInt(fields[1], 10, 64)
			if err != nil {
				return 0
			}
			return kb << 10
		}
	}
	return 0
}
