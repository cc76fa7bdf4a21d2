package config

import (
	"io/fs"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/base/cgroup"
)

// CPUs returns how many CPUs the process may use. This is the machine's number, unless the
// process's control group allows fewer.
func CPUs() int { return cpus() }

var cpus = sync.OnceValue(func() int { return allowedCPUs(runtime.NumCPU(), systemFiles()) })

// MemoryLimit returns how many bytes of memory the control group of the process allows, or 0 if
// there is no limit.
func MemoryLimit() int64 { return memoryLimit(systemFiles()) }

// systemFiles returns the file system of the machine.
func systemFiles() fs.FS { return os.DirFS("/") }

// allowedCPUs returns the smallest limit of all control groups, rounded up.
func allowedCPUs(machine int, files fs.FS) int {
	least := float64(machine)
	for _, dir := range cgroup.Dirs(files, "cpu") {
		quota, period := cgroup.File(files, dir, "cpu.cfs_quota_us"), cgroup.File(files, dir, "cpu.cfs_period_us")
		if words := strings.Fields(cgroup.File(files, dir, "cpu.max")); len(words) == 2 {
			quota, period = words[0], words[1]
		}
		q, err1 := strconv.ParseFloat(quota, 64)
		p, err2 := strconv.ParseFloat(period, 64)
		if err1 == nil && err2 == nil && q > 0 && p > 0 {
			least = min(least, q/p)
		}
	}
	return max(1, int(math.Ceil(least)))
}

// memoryLimit returns the smallest limit of all control groups, or 0 if there is none.
func memoryLimit(files fs.FS) (least int64) {
	for _, dir := range cgroup.Dirs(files, "memory") {
		least = cgroup.Lower(least, cgroup.Limit(files, dir, "memory.max", "memory.limit_in_bytes"))
	}
	return least
}
