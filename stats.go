package kevy

import (
	"errors"
	"time"

	"github.com/kevydb/kevy/internal/engine"
)

// Stats describes a store, for its program's metrics and health check.
type Stats struct {
	Keys    int64 // in all databases
	Expires int64 // how many of them have a deadline
	Expired int64 // keys that were deleted at their deadline since Open
	Evicted int64 // keys that were deleted for Config.MaxMemory since Open

	// MemoryBytes is what the keys take, and what Config.MaxMemory limits. This memory is outside the
	// Go heap, so GOMEMLIMIT and heap profiles don't see it.
	MemoryBytes int64
	// ViewBytes is further memory of that kind: replaced values that an open View, Range or snapshot
	// still shows.
	ViewBytes int64

	// LogBytes and SnapshotBytes are the sizes of the log and of all snapshots. They are on the disk,
	// or on the Go heap for a store in memory.
	LogBytes, SnapshotBytes int64
	// LastSnapshot is the time of the newest snapshot on the disk, or the zero time.
	LastSnapshot time.Time

	// WriteErr says why the log takes no writes, such as ErrDiskFull. It is nil in a healthy store.
	WriteErr error
	// BackgroundErr says why the last snapshot, or the removal of old files, has failed, or where
	// damage was found in old log. Writes still work. It is nil in a healthy store.
	BackgroundErr error
}

// Stats returns the store's sizes and its health. Its cost does not grow with the number of keys.
func (s *Store) Stats() (Stats, error) {
	if err := s.begin(); err != nil {
		return Stats{}, err
	}
	defer s.mu.RUnlock()

	e := s.e.Stats()
	stats := Stats{
		Keys: int64(e.Keys), Expires: int64(e.Expires), Expired: int64(e.Expired), Evicted: int64(s.e.Evicted()),
		MemoryBytes: e.UsedBytes, ViewBytes: e.ViewBytes, LogBytes: e.Disk.Bytes, SnapshotBytes: e.Save.SetBytes,
	}
	if e.Save.LastID != "" && s.cfg.Dir != "" {
		stats.LastSnapshot = time.UnixMilli(e.Save.LastMS)
	}
	if err := e.WriteErr(); err != nil {
		stats.WriteErr = Error(engine.Misconf(err))
	}
	if err := errors.Join(e.Save.LastErr(), e.Save.PruneError, e.Disk.LastDamage); err != nil {
		stats.BackgroundErr = failed("in the background", err)
	}
	return stats, nil
}
