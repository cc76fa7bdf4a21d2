package diskbudget

import (
	"log/slog"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

const (
	// AmpleRoom is more than writers can take between two regular polls. Writes are not counted
	// against so much, and it is the greatest size in a Room.
	AmpleRoom = 4 << 30
	// FastPoll is how often the disk should be polled while little space is left.
	FastPoll = 20 * time.Millisecond
	// maxDelay bounds the delay of one turn of writers.
	maxDelay = 100 * time.Millisecond
	// pollTimeout bounds a writer's wait for the next poll.
	pollTimeout = time.Second
)

// Options are all that a Budget needs of its store. Every field is required.
type Options struct {
	FS     vfs.FS
	Dir    string // the data directory
	Logger *slog.Logger
	// Now is the store's clock in unix ms.
	Now func() int64
	// Ahead returns how many bytes the logs preallocate in one step: see log.Dir.Ahead.
	Ahead func() int64
	// Poll asks for a call of Update soon. It must not block.
	Poll func()
}

// Budget delays or refuses writes while the log's room is small. Before the first Update it does
// neither. Its methods are safe for concurrent use unless they say otherwise.
type Budget struct {
	o Options

	counted atomic.Bool  // writes are counted against the room
	tight   atomic.Bool  // writes that find no room are refused
	standby atomic.Bool  // see SetStandby
	left    atomic.Int64 // bytes that writes may still take
	stale   atomic.Int64 // when left is below this, the disk must be polled again
	rate    atomic.Int64 // bytes a second that writes may take; 0 means no limit
	debt    atomic.Int64 // nanoseconds that writers still have to wait
	refused atomic.Uint64

	late lateSpace

	// The rest is for a node of a replica group.
	room      atomic.Pointer[Room]  // as of the last poll; nil before the first
	members   atomic.Pointer[Limit] // nil if they all have ample room
	taken     atomic.Int64
	need      atomic.Int64 // see SetNeed
	overdraft atomic.Int64 // how far left may fall below zero outside the in-sync set
	ballast   ballast
}

// New returns a Budget. It calls none of the functions in o.
func New(o Options) *Budget { return &Budget{o: o} }

// Update applies a new plan: it begins or ends the time in which writes are counted.
func (b *Budget) Update(f *Facts, p *Plan) {
	b.left.Store(p.Room)
	b.stale.Store(p.Room - max(0, p.Room/4))
	rate := int64(0)
	if relief := f.Relief; p.Tight() && f.relieved(p) && p.Room > 0 {
		// Several loops wait at the same time, each for its own turn. So each gets a part of the
		// rate.
		relief = max(relief, 100*time.Millisecond)
		rate = max(1<<10, int64(float64(p.Room)/relief.Seconds())/int64(runtime.GOMAXPROCS(0)))
	}
	b.rate.Store(rate)
	b.tight.Store(p.Tight())
	b.counted.Store(p.Room < AmpleRoom)
}

// Limited reports whether writes must call Admit.
func (b *Budget) Limited() bool { return b.counted.Load() || b.members.Load() != nil }

// Counting reports whether the store's own disk has less than AmpleRoom.
func (b *Budget) Counting() bool { return b.counted.Load() }

// Scarce reports whether the frames that wait for a slow disk could fill it.
func (b *Budget) Scarce() bool { return b.counted.Load() && b.left.Load() < 128<<20 }

// Tight is Plan.Tight as of the last Update.
func (b *Budget) Tight() bool { return b.tight.Load() }

// Refused returns how many writes have found no room.
func (b *Budget) Refused() uint64 { return b.refused.Load() }

// SetStandby records whether the logs are in standby: the disk was too full to open them for
// writing.
func (b *Budget) SetStandby(on bool) { b.standby.Store(on) }

// Standby returns what SetStandby has recorded.
func (b *Budget) Standby() bool { return b.standby.Load() }

// Admit takes room for a write of size bytes, for which so many logs reserve space. A write that
// only removes keys or elements may use the reserve. An error matches log.ErrDiskFull.
func (b *Budget) Admit(size, logs int, removes bool) error {
	if err := b.admitInGroup(int64(size), removes); err != nil || removes {
		return err
	}
	err := b.admitDownTo(0, size*logs)
	if err != nil {
		b.taken.Add(int64(-size))
	}
	return err
}

// admitDownTo takes size bytes. While space is tight, it refuses to leave less room than floor.
func (b *Budget) admitDownTo(floor int64, size int) error {
	if b.left.Add(int64(-size)) < floor && b.tight.Load() {
		b.left.Add(int64(size))
		b.refused.Add(1)
		return log.ErrDiskFull
	}
	if rate := b.rate.Load(); rate > 0 {
		b.debt.Add(int64(size) * int64(time.Second) / rate)
	}
	return nil
}

// Throttle delays a writer while the disk has little space left. REQUIRES: the caller holds no
// locks.
func (b *Budget) Throttle() {
	if b.counted.Load() {
		b.awaitPoll()
		b.pause()
	}
}

// awaitPoll keeps writers from outrunning the poller. Once they have taken a quarter of the room,
// they wait for a new plan.
func (b *Budget) awaitPoll() {
	for waited := time.Duration(0); b.left.Load() < b.stale.Load(); waited += time.Millisecond {
		if waited >= pollTimeout {
			b.stale.Store(math.MinInt64) // nobody waits again for a poller that is stuck
			return
		}
		b.o.Poll()
		time.Sleep(time.Millisecond)
	}
}

// pause makes the caller wait for the bytes that writers have taken, but not longer than
// maxDelay. REQUIRES: the caller holds no locks.
func (b *Budget) pause() {
	if debt := b.debt.Load(); debt > int64(time.Millisecond) && b.debt.CompareAndSwap(debt, 0) {
		time.Sleep(min(time.Duration(debt), maxDelay))
	}
}
