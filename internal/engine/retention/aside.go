package retention

import (
	"cmp"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/engine/aside"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

const (
	// seriesPause is how long a generation must last, so that its end begins a new series of flushes.
	seriesPause = 10 * time.Second
	// mostSeries limits the aside directories of such series. Each has hundreds of files a shard.
	mostSeries = 32
)

// AsideLimit forbids whole aside directories.
type AsideLimit struct {
	Reason  removal.Reason
	Forbids func(*aside.Dir) bool
}

// only returns the limit that forbids one directory.
func only(d *aside.Dir, why removal.Reason) AsideLimit {
	return AsideLimit{why, func(other *aside.Dir) bool { return other.Path == d.Path }}
}

// AsideExpiry forbids the directories that were set aside a keep time ago, or earlier.
func AsideExpiry(keep time.Duration, nowMS int64) AsideLimit {
	return AsideLimit{removal.Retention, func(d *aside.Dir) bool { return nowMS-d.AtMS >= keep.Milliseconds() }}
}

// AsideErasure forbids the directories with states before a point of the store with a hash seed.
// The cursors of another store say nothing about that point, so there the time horizonMS decides.
// A request from before a full copy was not meant for the store that the copy has replaced.
func AsideErasure(seed uint64, before []log.Cursor, horizonMS int64, beforeCopy bool) AsideLimit {
	return AsideLimit{removal.Forget, func(d *aside.Dir) bool {
		if d.Seed == seed {
			return !log.AtOrAfter(d.Starts, before)
		}
		return !beforeCopy && d.FromMS <= horizonMS
	}}
}

// AsideDisk returns the limits for a disk that runs short, of which the first that works is enough.
// The newest directory goes first: after several wrong REPLICAOFs, the oldest has the server's own
// data.
func AsideDisk(dirs []aside.Dir) (limits []AsideLimit) {
	for i := range slices.Backward(dirs) {
		limits = append(limits, only(&dirs[i], removal.Disk))
	}
	return limits
}

// Series are the directories that precede a store's series of flushes, oldest first.
type Series []aside.Dir

// SeriesOf picks the Series of the store with a hash seed.
func SeriesOf(dirs []aside.Dir, seed uint64) Series {
	return slices.DeleteFunc(slices.Clone(dirs), func(d aside.Dir) bool {
		return d.Reason != removal.Flushes || d.Seed != seed
	})
}

// BeginsIn reports whether a new series begins in generations that are about to go, so that these
// must be set aside. oldest is the first generation that the log still has.
func (s Series) BeginsIn(lineage []log.Lineage, oldest uint64) bool {
	if len(s) == 0 {
		return len(lineage) > 0
	}
	first := max(oldest, s[len(s)-1].Ends[0].Generation)
	for i := 1; i < len(lineage); i++ {
		if g := lineage[i-1]; g.Generation >= first && lineage[i].TimeMS-g.TimeMS >= seriesPause.Milliseconds() {
			return true
		}
	}
	return false
}

// Surplus returns the limit that makes room for one more directory, if that is needed. The oldest
// directory has the state before all flushes. Of the others, the smallest one has least to lose.
func (s Series) Surplus() (limit AsideLimit, needed bool) {
	if len(s) < mostSeries {
		return AsideLimit{}, false
	}
	least := slices.MinFunc(s[1:], func(a, b aside.Dir) int { return cmp.Compare(a.Bytes, b.Bytes) })
	return only(&least, removal.Flushes), true
}

// MaxAges are the values of history-max-age that a store knows. 0 means unlimited.
type MaxAges struct {
	Own, Primary time.Duration
	Seed         uint64 // the store's hash seed
	IsReplica    bool
}

// Shorter returns the shorter of two limits on age. 0 means unlimited.
func Shorter(a, b time.Duration) time.Duration { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// For returns the limit on the age of a directory. The limit of a wrong primary must not erase this
// server's own data, so another store's directory keeps the limit under which it was set aside.
func (m MaxAges) For(d *aside.Dir) removal.AgeLimit {
	var other time.Duration
	if d.Seed == m.Seed {
		other = m.Primary
	} else if m.IsReplica {
		other = time.Duration(d.MaxAgeMS) * time.Millisecond
	}
	return removal.AgeLimit(Shorter(m.Own, other))
}
