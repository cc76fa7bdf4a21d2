package role

import (
	"time"

	"github.com/kevydb/kevy/log"
)

const (
	// syncBegins is the time within which a sync begins under everysec.
	syncBegins = time.Second
	// slowDisk is the lowest rate of a disk that works, in bytes a second. A sync shows no progress
	// before its end, so a large value gets the time that such a disk needs.
	slowDisk = 16 << 20
)

// stall says since when the frames of a log have been waiting for the disk without progress.
type stall struct {
	at      log.Cursor
	since   time.Time // zero if no frame waits
	backlog int64     // bytes of the write or sync that is under way, at most
}

// exceeds records that backlog bytes wait after the cursor at. It reports whether they have waited
// longer than patience, in addition to the time that a slow disk needs.
func (s *stall) exceeds(patience time.Duration, now time.Time, at log.Cursor, backlog int64) bool {
	if at != s.at || s.since.IsZero() {
		*s = stall{at: at, since: now}
	}

	// Frames that come after the sync has begun are not its work.
	waited := now.Sub(s.since)
	if waited <= 2*syncBegins {
		s.backlog = backlog
	}
	return waited > syncBegins+patience+time.Duration(s.backlog/slowDisk)*time.Second
}
