package engine

import (
	"errors"
	"fmt"
	"math"
	"path"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// A replica group stops if its primary logs a write that a member can't take. So each node measures
// its Room, and the primary admits writes only within the Limit that follows from the rooms of its
// members. See Disk space in a replica group in doc.go.

// AmpleRoom is the greatest size in a Room. Writes need not be counted against so much.
const AmpleRoom = ampleRoom

// Room says how much more the disk of a node takes. Sizes are in bytes of frames.
type Room struct {
	Growth    int64 // for any writes; 0 while Full
	Removal   int64 // for deletions, which may use the reserves
	Data      int64 // size of the next snapshot set, at most
	Full      bool  // writes that add something are refused
	Exhausted bool  // no generation can begin: FLUSHALL and a change of the primary fail too
}

// Room returns the room of a node of a replica group. It takes no lock.
func (e *Engine) Room() Room {
	measured := e.space.room.Load()
	switch {
	case e.standby.Load():
		return Room{Full: true, Exhausted: true}
	case measured == nil:
		return Room{Growth: AmpleRoom, Removal: AmpleRoom}
	}
	r := *measured
	r.Growth = max(0, min(r.Growth, e.space.left.Load()))
	return r
}

// Limit says up to which value of Taken the members of a replica group have room.
type Limit struct {
	Growth  int64 // a write that adds something must begin before this value
	Removal int64 // every write must end before this value, except a FLUSHALL
	Flush   bool  // a FLUSHALL is possible
}

// SetLimit makes the primary refuse writes beyond l. nil means no limit.
func (e *Engine) SetLimit(l *Limit) { e.space.members.Store(l) }

// Taken returns a counter of the bytes that writes have taken while space was limited. A round that
// ends after the call has all these writes.
func (e *Engine) Taken() int64 { return e.space.taken.Load() }

// errMemberFull refuses a write for which another node has no room.
var errMemberFull = fmt.Errorf("%w on a replica that the group can't do without", log.ErrDiskFull)

// admitInGroup counts a write of size bytes, or refuses it if this node or the members lack room.
func (s *space) admitInGroup(size int64, removes bool) (err error) {
	own, members := s.room.Load(), s.members.Load()
	end := s.taken.Add(size)
	switch {
	case own != nil && (own.Full && !removes || size > own.Removal):
		err = log.ErrDiskFull
	case members != nil && (end-size >= members.Growth && !removes || end > members.Removal):
		err = errMemberFull
	default:
		return nil
	}
	s.taken.Add(-size)
	s.refused.Add(1)
	return err
}

// roomForFlush refuses a FLUSHALL if a member can't begin a generation, or has no room for the
// rest of the same transaction. head and rest are as for appendFlush, and have size bytes.
func (e *Engine) roomForFlush(head, rest []command.Planned, size int) error {
	members := e.space.members.Load()
	if members != nil && (!members.Flush || len(head)+len(rest) > 1 && e.Taken()+int64(size) > members.Removal) {
		e.space.refused.Add(1)
		return errMemberFull
	}
	return nil
}

// roomAfter returns the room after a look at the disk. was is the room before, or nil. need is the
// size of the primary's frames that the node has just failed to take, or 0.
func (f *spaceFacts) roomAfter(p *spacePlan, was *Room, need int64) *Room {
	// The two thresholds keep a node from leaving and joining the in-sync set in turns. While a
	// snapshot or a removal is about to make room, writers are only slowed down.
	least := p.wanted / 32
	if was != nil && was.Full {
		least = p.wanted / 8
	} else if f.relieved(p) {
		least = 0
	}

	// Deletions leave enough for the logs' next steps, and for one generation after these.
	usable := f.disk.Free + f.held - fileSlack
	r := &Room{
		Removal: max(0, min(usable-2*f.ahead, AmpleRoom)), Data: p.next,
		Full: p.room <= max(least, need), Exhausted: usable < f.ahead,
	}
	if !r.Full {
		r.Growth = min(p.room, AmpleRoom)
	}
	return r
}

// measureRoom publishes the room of a node, and logs when its disk becomes full or has room again.
func (e *Engine) measureRoom(f *spaceFacts, p *spacePlan) {
	s := &e.space
	if !e.IsReplica() {
		s.need.Store(0)
	}
	was := s.room.Load()
	r := f.roomAfter(p, was, s.need.Load())
	s.room.Store(r)
	s.overdraft.Store(f.ahead)

	switch wasFull := was != nil && was.Full; {
	case r.Full && !wasFull:
		e.logger.Warn("the disk is full: this node has room only for deletions", "free", f.disk.Free, "reserved", p.reserve)
	case wasFull && !r.Full:
		e.logger.Info("the disk has room again", "free", f.disk.Free)
	}
}

// takeRoom counts a group of the primary against the log's room.
func (a *Applier) takeRoom(size int, removes bool) error {
	s := &a.e.space
	if !s.counted.Load() {
		return nil
	}

	// A node outside the in-sync set may overdraw a little, so that it reaches the deletions which
	// follow when the whole group has become full.
	floor := -s.overdraft.Load()
	if a.needed || removes {
		floor = math.MinInt64
	}
	return s.admitDownTo(floor, size)
}

// removes reports whether the group only removes keys or elements.
func (g *primaryGroup) removes() bool {
	for i := range g.n {
		if !g.effects[i].Op.OnlyRemoves() {
			return false
		}
	}
	return true
}

// noteNeed records whether a node has found no room for parts. err is the result of applying them.
func (e *Engine) noteNeed(parts []PrimaryFrames, err error) {
	if !e.InGroup() || len(parts) == 0 {
		return
	}
	var need int64
	if errors.Is(err, log.ErrDiskFull) {
		for i := range parts {
			need += int64(len(parts[i].Raw))
		}
		defer e.checkpoint.trigger()
	}
	e.space.need.Store(need)
}

const (
	// ballastName is the file in the data directory that holds a node's reserve. It has no content.
	ballastName = sidefile.Reserve
	// fileSlack is disk space for small files, such as the manifest and the node's identity.
	fileSlack = 256 << 10
	// ballastPause is how long a node does without its reserve after the disk has refused it.
	ballastPause = time.Second
)

// ballast is disk space that a node holds in a file, so that other files can't take it. The node
// gives it up when the disk is full. That makes room for rounds under way, for deletions and for a
// new generation.
type ballast struct {
	mu      sync.Mutex
	held    int64
	retryAt time.Time
}

// ballastBytes returns the size of the reserve. ahead is what the logs take in one step. A new
// generation takes that much for a moment, the logs' next step does, and deletions get twice as
// much.
func ballastBytes(ahead int64) int64 { return 4*ahead + 4*fileSlack }

// adjustBallast gives up the reserve if the disk is full, and takes it if there is space. lacks
// says that a log needs space now. saving says that a snapshot is being written, which must not get
// the reserve. adjustBallast returns how much the node holds now.
func (e *Engine) adjustBallast(lacks, saving bool) (held int64) {
	b, dir := &e.space.ballast, e.Dir()
	b.mu.Lock()
	defer b.mu.Unlock()
	disk, ok := vfs.SpaceOf(e.fs, dir.Path())
	if !ok {
		return 0
	}

	// A file that an earlier process has left counts as not held, so its removal does not depend on
	// b.held.
	name, ahead := path.Join(dir.Path(), ballastName), dir.Ahead()
	size := ballastBytes(ahead)
	switch {
	case lacks || disk.Free < ahead+fileSlack && !saving:
		b.held = 0
	case b.held > 0:
		return b.held
	case disk.Free >= size+2*ahead+fileSlack && time.Now().After(b.retryAt):
		if allocate(e.fs, name, size) == nil {
			b.held = size
			return size
		}
		b.retryAt = time.Now().Add(ballastPause)
	}
	_ = vfs.RemoveIfThere(e.fs, name) // the next look tries again
	return 0
}

// ReleaseReserve frees the disk space that a node holds in reserve, for a file that has found none.
// The node takes the reserve again when the disk has room.
func (e *Engine) ReleaseReserve() { e.adjustBallast(true, false) }

// releaseBallastIfFull gives up the reserve if the disk has no space for a new generation.
func (e *Engine) releaseBallastIfFull() {
	dir := e.Dir()
	if disk, ok := vfs.SpaceOf(e.fs, dir.Path()); ok && disk.Free < dir.Ahead()+fileSlack {
		e.ReleaseReserve()
	}
}

// allocate makes an empty file that takes size bytes of the disk.
func allocate(fsys vfs.FS, name string, size int64) error {
	if err := vfs.RemoveIfThere(fsys, name); err != nil {
		return err
	}
	f, err := fsys.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Preallocate(0, size), f.Close())
}
