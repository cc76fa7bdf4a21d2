package spare

import (
	"io/fs"
	"math"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/cgroup"
)

// ProgramBytes is what the sizing rule adds to the keys and their jobs, for the program itself.
const ProgramBytes = 75 << 20

// Reading is a measurement, in bytes.
type Reading struct {
	Limit int64 // the lowest one; 0 if none is known
	Spare int64 // what jobs may still take; negative once the reserve is in use
}

// Low reports whether less than an eighth of the limit is spare. Then it pays to spend CPU time on
// saving memory.
func (r Reading) Low() bool { return r.Spare < r.Limit/8 }

// Critical reports whether half of the reserve is in use too.
func (r Reading) Critical() bool { return r.Spare < -reserve(r.Limit)/2 }

// reserve returns the part of a limit that no job gets. The program's own pages and the log's dirty
// ones need about 35 MB: without them the kernel kills nobody, but the server stands still. The
// rest is for what writers add between two readings.
func reserve(limit int64) int64 { return min(limit/8, 35<<20) + min(limit/32, 256<<20) }

// System measures the memory of this process on Linux. Elsewhere it finds no limit. It is safe for
// concurrent use.
type System struct {
	files  fs.FS
	groups []string
	named  func() int64
	others []string                   // see ForTool: the directories of other processes in proc
	last   atomic.Pointer[timedLimit] // see Limit
}

type timedLimit struct {
	bytes, named int64
	at           time.Time
}

// NewSystem returns the system whose file system has the given root. named returns a limit that the
// process can't see, such as that of its pod, or 0.
func NewSystem(root fs.FS, named func() int64) *System {
	return &System{files: root, groups: cgroup.Dirs(root, "memory"), named: named}
}

// Limit returns the limit of a reading that is at most a second old.
func (s *System) Limit() int64 {
	last, named := s.last.Load(), s.named()
	if last == nil || last.named != named || time.Since(last.at) > time.Second {
		last = &timedLimit{s.Read().Limit, named, time.Now()}
		s.last.Store(last)
	}
	return last.bytes
}

// Read measures. It reads the limits each time, because Kubernetes resizes pods without a restart.
func (s *System) Read() Reading { return s.ReadWith(0) }

// ReadWith is Read for a caller that knows how many bytes wait in the sockets of this process. Only
// control groups of version 2 count them by themselves.
func (s *System) ReadWith(sockets int64) Reading {
	r := Reading{Spare: math.MaxInt64 / 2}
	within := func(limit, used int64) {
		if limit > 0 {
			r.Limit, r.Spare = cgroup.Lower(r.Limit, limit), min(r.Spare, limit-used-reserve(limit))
		}
	}

	own := s.anonymous() + sockets
	if machine := s.table("proc", "meminfo"); machine["MemAvailable:"] > 0 {
		within(machine["MemTotal:"]<<10, (machine["MemTotal:"]-machine["MemAvailable:"])<<10)
	}
	within(s.named(), own)
	for _, dir := range s.groups {
		limit := cgroup.Limit(s.files, dir, "memory.max", "memory.high", "memory.limit_in_bytes")

		// In version 1, a container sees the limits of the groups above it only in memory.stat.
		if limit > 0 || cgroup.File(s.files, dir, "memory.limit_in_bytes") != "" {
			stat := s.table(dir, "memory.stat")
			within(cgroup.Lower(limit, stat["hierarchical_memory_limit"]), max(own, unreclaimable(stat)))
		}
	}
	return r
}

// unreclaimable returns the memory of a control group that the kernel can't take back.
func unreclaimable(stat map[string]int64) int64 {
	if rss, version1 := stat["total_rss"]; version1 {
		return rss + stat["total_shmem"]
	}
	kernel, summed := stat["kernel"]
	if !summed { // before Linux 5.18
		kernel = stat["kernel_stack"] + stat["pagetables"] + stat["slab"]
	}
	return stat["anon"] + stat["sock"] + stat["shmem"] + kernel - stat["slab_reclaimable"]
}

// anonymous returns the resident memory of this process and the others that no file backs.
func (s *System) anonymous() int64 {
	n := s.anonymousOf("proc/self")
	for _, dir := range s.others {
		n += s.anonymousOf(dir)
	}
	return n
}

func (s *System) anonymousOf(dir string) int64 {
	pages := strings.Fields(cgroup.File(s.files, dir, "statm")) // size, resident, shared, ...
	if len(pages) < 3 {
		return 0
	}
	resident, _ := strconv.ParseInt(pages[1], 10, 64)
	shared, _ := strconv.ParseInt(pages[2], 10, 64)
	return (resident - shared) * int64(os.Getpagesize())
}

// table reads a file whose lines begin with a name and a number.
func (s *System) table(dir, name string) map[string]int64 {
	numbers := map[string]int64{}
	for line := range strings.Lines(cgroup.File(s.files, dir, name)) {
		if words := strings.Fields(line); len(words) >= 2 {
			numbers[words[0]] = cgroup.Bytes(words[1])
		}
	}
	return numbers
}
