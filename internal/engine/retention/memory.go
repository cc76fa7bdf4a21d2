package retention

import (
	"cmp"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

const (
	// RecentBytes is how much of the newest log a store in memory can always undo.
	RecentBytes = 2 << 20
	// GenerationBytes is the least memory that a generation takes in a shard. Tests that run FLUSHALL
	// again and again log almost nothing else.
	GenerationBytes = 64 << 10
	// mostUnasked is the size of the keys above which no set is kept without History. A set and the
	// log after it can take twice as much memory as the keys.
	mostUnasked = 64 << 20
	// memoryHistory is the default of InMemory.MaxBytes.
	memoryHistory = 512 << 20
)

// InMemory is the policy of a store in memory. Such a store never starts again, so it needs sets
// only as the base of its earlier states. It keeps the set before its recent changes, and more only
// for History.
type InMemory struct {
	History  time.Duration
	MaxBytes int64 // 0: memoryHistory
}

// most returns the bytes that the history may take.
func (m InMemory) most() int64 {
	if m.History <= 0 {
		return 0
	}
	return cmp.Or(m.MaxBytes, memoryHistory)
}

// KeepsSets reports whether a store whose keys take so many bytes has any set.
func (m InMemory) KeepsSets(keyBytes int64) bool { return m.History > 0 || keyBytes <= mostUnasked }

// DueBytes returns after how much log the next set is needed. That is at least as much as the last
// set had frames, so sets cost no more than the writes between them.
func (m InMemory) DueBytes(setBytes int64) int64 { return max(RecentBytes, setBytes, m.most()/periods) }

// Start returns the index of the oldest set that stays, or -1, and why the older ones go.
func (m InMemory) Start(sets Sets, nowMS int64) (start int, why removal.Reason) {
	start, why = sets.After(-1), removal.Retention
	for next := sets.After(start); next >= 0; start, next = next, sets.After(next) {
		asked := m.History > 0 && nowMS-sets[next].TimeMS < m.History.Milliseconds()
		if memoryAfter(&sets[next]) < RecentBytes || (asked && memoryFrom(sets, start) <= m.most()) {
			break
		}
		if asked {
			why = removal.Size
		}
	}
	return start, why
}

// memoryAfter returns the memory of the log after a set.
func memoryAfter(s *Set) int64 {
	return s.AllBytes + int64(s.Generations)*GenerationBytes*int64(len(s.Shards))
}

// memoryFrom returns the memory of a history that begins with a set. As on a disk, the newest set
// and the log after it don't count.
func memoryFrom(sets Sets, start int) int64 {
	bytes, i := memoryAfter(&sets[start]), start
	for ; sets.After(i) >= 0; i = sets.After(i) {
		bytes += sets[i].Bytes()
	}
	return bytes - memoryAfter(&sets[i])
}
