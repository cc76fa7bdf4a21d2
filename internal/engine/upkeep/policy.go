package upkeep

import (
	"errors"
	"io/fs"
	"time"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
)

// Policy says when snapshots are taken automatically, and which sets stay. The zero value
// takes none and keeps only the newest set.
type Policy struct {
	// Rules take a snapshot when one of them is met.
	Rules []SaveRule
	// GrowthPercent and GrowthMin take one for the log's growth. It is due when the log since the
	// newest set has grown by GrowthPercent of the set's frames, and both together are more than
	// GrowthMin bytes. It is also due after more than 256 generations, and for each step of the
	// history (package retention). 0 percent means never.
	//
	// After a snapshot, the next one for growth waits four times as long as the snapshot took,
	// unless the log grows by four times as much.
	GrowthPercent, GrowthMin int64
	// GrowthIsDefault says that nobody has chosen GrowthPercent. With History, the log may then grow
	// further: see historyGrowth.
	GrowthIsDefault bool
	// Keep is how many sets stay, the newest included; less than 1 means 1.
	Keep int
	// KeepTime is the age up to which all sets stay.
	KeepTime time.Duration
	// LogKeepTime and LogKeepBytes (per shard) are the window of the log that stays. The sets from
	// which every point in it can be restored stay too.
	LogKeepTime  time.Duration
	LogKeepBytes int64
	// History is a window of time like LogKeepTime, but it takes at most HistoryBytes on disk, over
	// all shards. If HistoryBytes is 0, the limit is that of usualHistory.
	History      time.Duration
	HistoryBytes int64
	// MaxAge, if not 0, is an upper limit that overrides everything above: see Eraser.
	MaxAge time.Duration

	foundMS, foundBytes int64 // see Retention

	// limit, if not nil, returns one more limit: for a disk that runs short, or for an erasure.
	limit func(*retention.Input) retention.Limit
}

// SaveRule is met when at least Changes effects were logged since the newest set and more than
// Seconds have passed since it was taken.
type SaveRule struct{ Seconds, Changes int64 }

// window returns for how long the policy keeps every state.
func (p *Policy) window() time.Duration { return max(p.History, p.LogKeepTime) }

// Retention is how much history a directory keeps. The directory stores it, so that a tool or a
// program that does not know the server's settings removes nothing that the server would keep.
// The fields are those of Policy.
type Retention struct {
	History      time.Duration `json:"history_keep_time_ns"`
	HistoryBytes int64         `json:"history_max_size"`
	LogKeepTime  time.Duration `json:"log_keep_time_ns,omitempty"`
	LogKeepBytes int64         `json:"log_keep_bytes,omitempty"`
	Keep         int           `json:"snapshot_keep,omitempty"`
	KeepTime     time.Duration `json:"snapshot_keep_time_ns,omitempty"`

	// FoundMS is when a program found FoundBytes of history and no stored retention; 0: never.
	FoundMS    int64 `json:"found_ms,omitempty"`
	FoundBytes int64 `json:"found_bytes,omitempty"`

	// Age is the history-max-age that was last in force, so that a restart begins no new grace. It
	// never puts a limit into force.
	retention.Age
}

// Chosen says which parts of its Policy the owner of a store has chosen. They replace the
// stored Retention. The other parts come from the stored Retention.
type Chosen struct {
	Time bool // History, LogKeepTime, LogKeepBytes and KeepTime
	Size bool // HistoryBytes
	Sets bool // Keep
}

// ReadRetention returns the Retention that a directory has stored. ok is false if there is none, or
// if its file is damaged.
func ReadRetention(fsys vfs.FS, dir string) (r Retention, ok bool, err error) {
	r, err = sidefile.Read[Retention](fsys, dir, sidefile.Retention)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, vfs.ErrBadRecord) {
		return Retention{}, false, nil
	}
	return r, err == nil, err
}

// SizeOverDefault returns HistoryBytes if that is more than the directory's least default, else 0.
func (r *Retention) SizeOverDefault(fsys vfs.FS, dir string) int64 {
	if r.HistoryBytes > usualHistory(fsys, dir, 0) {
		return r.HistoryBytes
	}
	return 0
}

// Complete returns p with the stored values for what is not chosen.
func (r *Retention) Complete(p Policy, chosen Chosen) Policy {
	if !chosen.Time {
		p.History, p.KeepTime = max(p.History, r.History), max(p.KeepTime, r.KeepTime)
		p.LogKeepTime, p.LogKeepBytes = max(p.LogKeepTime, r.LogKeepTime), max(p.LogKeepBytes, r.LogKeepBytes)
		p.foundMS, p.foundBytes = r.FoundMS, r.FoundBytes
	}
	if !chosen.Size {
		p.HistoryBytes = max(p.HistoryBytes, r.HistoryBytes)
	}
	if !chosen.Sets {
		p.Keep = max(p.Keep, r.Keep)
	}
	return p
}

// The default limit of history. A state is restored from a snapshot set, so a limit that did not
// grow with the sets would leave a large store no history at all.
const (
	historyShare = 5        // it takes at most one in so many bytes of the disk
	smallHistory = 10 << 30 // for a store with small sets
	historySets  = 50       // with room for so many sets, history shrinks in small steps
)

// usualHistory returns how many bytes kept history may take in a directory if HistoryBytes is not
// set. setBytes is the size of a snapshot set.
func usualHistory(fsys vfs.FS, dir string, setBytes int64) int64 {
	if s, ok := vfs.SpaceOf(fsys, dir); ok {
		return max(1, min(max(smallHistory, historySets*setBytes), s.Total/historyShare))
	}
	return smallHistory
}
