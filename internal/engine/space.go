package engine

import (
	"math"
	"path"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// The disk's free space has two parts: a reserve for the next snapshot set, and the rest, which is
// the log's room. Only a snapshot makes the log shorter. So as long as the reserve is there, kevy
// can free a full disk by itself. See Disk space in doc.go.

// If HistoryBytes is not set, kept history takes at most one part in historyShare of the disk, and
// never more than mostHistory.
const (
	historyShare = 5
	mostHistory  = 10 << 30
)

// usualHistory returns how many bytes kept history may take in a directory if HistoryBytes is not
// set.
func usualHistory(fsys vfs.FS, dir string) int64 {
	if s, ok := vfs.SpaceOf(fsys, dir); ok {
		return max(1, min(mostHistory, s.Total/historyShare))
	}
	return mostHistory
}

const (
	// The log's room should be as large as the next snapshot set, within leastHeadroom and
	// mostHeadroom. But it need not be more than one part in headroomShare of the disk.
	headroomShare = 8
	leastHeadroom = 64 << 20
	mostHeadroom  = 1 << 30
	// perKey is the most that a key takes in a snapshot in addition to its own bytes.
	perKey = 64
	// closeLook is how often the space is measured while little is left.
	closeLook = 20 * time.Millisecond
	// retryLogs is how long after a vain try the logs that lack space are made to try again.
	retryLogs = 100 * time.Millisecond
	// soonAgain is how long after a snapshot another one may be taken for space although the log
	// has hardly grown.
	soonAgain = 10 * time.Second
	// longestPause is how long a turn of writers is delayed at most.
	longestPause = 100 * time.Millisecond
	// ampleRoom is more than writers can take between two regular looks.
	ampleRoom = 4 << 30
	// longestLook is how long writers wait at most for the space to be measured again.
	longestLook = time.Second
)

// spaceFacts is everything that decides what is done about the disk's space. Sizes are in bytes.
type spaceFacts struct {
	disk   vfs.Space
	raw    int64         // frames that rebuild all keys, at most
	base   int64         // newest set on disk
	grown  int64         // frames in the log since that set
	ahead  int64         // what the logs may reserve ahead of their tails
	held   int64         // of a node's ballast, which disk.Free lacks
	owed   int64         // the rest of that ballast
	spare  int64         // log and older sets that the state does not need
	saving bool          // a set is being written
	left   int64         // what that set still needs
	relief time.Duration // how long that set will still take
	rested bool          // the newest set is older than soonAgain
}

// spacePlan is what is done about the disk's space.
type spacePlan struct {
	next    int64 // size of the next set, at most
	reserve int64 // held back from the log
	room    int64 // what the log may take; can be below zero
	wanted  int64 // what room should be
	save    bool  // a snapshot must be taken now
}

// plan decides from the facts alone what is done.
func (f *spaceFacts) plan() spacePlan {
	// The next set has a key as it is in the last set, or as its frames since then say. So the next
	// set is not larger than both together.
	p := spacePlan{next: min(f.base+f.grown, f.raw)}
	p.next += p.next / 64
	p.reserve = p.next
	if f.saving {
		p.reserve = f.left
	}
	p.reserve += f.ahead + f.owed
	p.room = f.disk.Free - p.reserve

	p.wanted = min(f.disk.Total/headroomShare, max(leastHeadroom, min(p.next, mostHeadroom)))
	// The log may take half of its space. The other half is for what is written during the next
	// snapshot.
	p.save = !f.saving && f.grown > max(0, p.room+f.spare) && (f.grown > p.next/32 || f.rested && f.grown > p.next/256)
	return p
}

// tight reports whether writes that exceed the log's room are refused.
func (p *spacePlan) tight() bool { return p.room < p.wanted/2 }

// relieved reports whether a snapshot or a removal is about to make room.
func (f *spaceFacts) relieved(p *spacePlan) bool { return f.saving || p.save || f.spare > 0 }

// space delays or refuses writes while the log's room is small. The zero value does neither.
type space struct {
	counted atomic.Bool  // writes are counted against the room
	tight   atomic.Bool  // writes that find no room are refused
	left    atomic.Int64 // bytes that writes may still take
	stale   atomic.Int64 // when left is below this, the space must be measured again
	rate    atomic.Int64 // bytes a second that writes may take; 0 means no limit
	debt    atomic.Int64 // nanoseconds that writers still have to wait
	// refused counts the writes that found no room.
	refused atomic.Uint64

	late lateSpace

	// The rest is for a node of a replica group: see space_group.go.
	room      atomic.Pointer[Room]  // as of the last look; nil before the first
	members   atomic.Pointer[Limit] // nil if they all have ample room
	taken     atomic.Int64
	need      atomic.Int64 // size of the primary's frames that have just found no room
	overdraft atomic.Int64 // how far left may fall below zero outside the in-sync set
	ballast   ballast
}

// set applies a new plan: it begins or ends the time in which writes are counted.
func (s *space) set(f *spaceFacts, p *spacePlan) {
	s.left.Store(p.room)
	s.stale.Store(p.room - max(0, p.room/4))
	rate := int64(0)
	if relief := f.relief; p.tight() && f.relieved(p) && p.room > 0 {
		// Several loops wait at the same time, each for its own turn. So each gets a part of the
		// rate.
		relief = max(relief, 100*time.Millisecond)
		rate = max(1<<10, int64(float64(p.room)/relief.Seconds())/int64(runtime.GOMAXPROCS(0)))
	}
	s.rate.Store(rate)
	s.tight.Store(p.tight())
	s.counted.Store(p.room < ampleRoom)
}

// admit takes room for a write of size bytes. It returns log.ErrDiskFull if space is tight and the
// write does not fit.
func (s *space) admit(size int) error { return s.admitDownTo(0, size) }

// admitDownTo is admit for a write that may leave as little room as floor.
func (s *space) admitDownTo(floor int64, size int) error {
	if s.left.Add(int64(-size)) < floor && s.tight.Load() {
		s.left.Add(int64(size))
		s.refused.Add(1)
		return log.ErrDiskFull
	}
	if rate := s.rate.Load(); rate > 0 {
		s.debt.Add(int64(size) * int64(time.Second) / rate)
	}
	return nil
}

// limited reports whether writes must call take.
func (s *space) limited() bool { return s.counted.Load() || s.members.Load() != nil }

// take takes room for a write of size bytes, for which so many logs reserve space.
func (s *space) take(size, logs int, removes bool) error {
	if err := s.admitInGroup(int64(size), removes); err != nil || removes {
		return err
	}
	err := s.admit(size * logs)
	if err != nil {
		s.taken.Add(int64(-size))
	}
	return err
}

// removes reports whether planned effects only remove keys or elements.
func removes(planned []command.Planned) bool {
	for i := range planned {
		if !planned[i].Effect.Op.OnlyRemoves() {
			return false
		}
	}
	return len(planned) > 0
}

// SlowForSpace delays a writer while the disk has little space left. REQUIRES: the caller holds no
// locks.
func (e *Engine) SlowForSpace() {
	if e.space.counted.Load() {
		e.space.awaitLook(e.checkpoint.trigger)
		e.space.pause()
	}
}

// awaitLook keeps writers from outrunning the watcher of the disk's space. Once they have taken a
// quarter of the room, awaitLook calls wake and waits for a new plan, but not longer than
// longestLook. REQUIRES: the caller holds no locks.
func (s *space) awaitLook(wake func()) {
	for waited := time.Duration(0); s.left.Load() < s.stale.Load(); waited += time.Millisecond {
		if waited >= longestLook {
			s.stale.Store(math.MinInt64) // nobody waits again for a watcher that is held up
			return
		}
		wake()
		time.Sleep(time.Millisecond)
	}
}

// pause makes the caller wait for the bytes that writers have taken, but not longer than
// longestPause. REQUIRES: the caller holds no locks.
func (s *space) pause() {
	if debt := s.debt.Load(); debt > int64(time.Millisecond) && s.debt.CompareAndSwap(debt, 0) {
		time.Sleep(min(time.Duration(debt), longestPause))
	}
}

// segmentBytes returns how long segments get. On a small disk they are shorter than asked for. The
// reason is that a snapshot frees only whole segments, and that the log reserves space in steps of
// their size.
func segmentBytes(o *log.Options) int64 {
	const asked, least = 64 << 20, 1 << 20

	// The directory may not exist yet. Then look at the disk of its nearest parent.
	dir := path.Clean(o.Dir)
	for dir != path.Dir(dir) {
		if _, err := o.FS.Stat(dir); err == nil {
			break
		}
		dir = path.Dir(dir)
	}

	s, ok := vfs.SpaceOf(o.FS, dir)
	most := max(least, s.Total/int64(32*max(1, o.Shards)))
	if !ok || most >= asked || o.SegmentBytes != 0 && o.SegmentBytes <= most {
		return o.SegmentBytes
	}
	return most
}
