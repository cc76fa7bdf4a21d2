package spare

import (
	"math"
	"strconv"

	"github.com/kevydb/kevy/internal/base/cgroup"
)

// lastMargin is what a load leaves below the ceiling, for the growth between two readings.
const lastMargin = 8 << 20

// Ceiling measures how far the process is from being killed. Unlike Read it counts swap as spare,
// and ignores memory.high, above which the kernel only slows a process down.
func (s *System) Ceiling() Reading { return s.belowCeiling(func(int64) int64 { return lastMargin }) }

// Shared is Ceiling with the usual reserve. It is for a job that can't be divided, beside a server
// that has to go on working.
func (s *System) Shared() Reading { return s.belowCeiling(reserve) }

// belowCeiling returns the reading of the hard limit that leaves the least, less a margin.
func (s *System) belowCeiling(margin func(limit int64) int64) Reading {
	r := Reading{Spare: math.MaxInt64 / 2}
	within := func(limit, used int64) {
		if left := limit - used - margin(limit); limit > 0 && left < r.Spare {
			r = Reading{limit, left}
		}
	}

	// MemAvailable leaves out caches that the kernel can still shrink, such as that of ZFS. It is the
	// better figure only in an LXC container, which sees the page tables and huge pages of its host.
	own, machine := s.anonymous(), s.table("proc", "meminfo")
	taken := machine["AnonPages:"] + machine["Shmem:"] + machine["PageTables:"] + machine["Hugetlb:"]
	taken = min(taken, machine["MemTotal:"]-machine["MemAvailable:"])
	within(machine["MemTotal:"]<<10, (taken-machine["SwapFree:"])<<10)

	// In version 2 each group may limit its swap, and 0 allows none.
	swap := machine["SwapFree:"] << 10
	for _, dir := range s.groups {
		if most, err := strconv.ParseInt(cgroup.File(s.files, dir, "memory.swap.max"), 10, 64); err == nil {
			swap = min(swap, max(most-cgroup.Bytes(cgroup.File(s.files, dir, "memory.swap.current")), 0))
		}
	}

	// A process that lives above its named limit shows that the kernel does not enforce that one.
	if named := s.named(); own <= named {
		within(named, own-swap)
	}

	// Version 1 has a second limit instead, for memory and swap together.
	for _, dir := range s.groups {
		limit, stat := cgroup.Limit(s.files, dir, "memory.max", "memory.limit_in_bytes"), s.table(dir, "memory.stat")
		used := max(own, unreclaimable(stat))
		within(cgroup.Lower(limit, stat["hierarchical_memory_limit"]), used-swap)
		within(stat["hierarchical_memsw_limit"], used+stat["total_swap"])
	}
	return r
}
