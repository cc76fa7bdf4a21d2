package engine

import (
	"bytes"
	"errors"
	"slices"

	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Host is what large groups need from the program around the engine. Each field may be nil.
type Host struct {
	// Admit is called right before a large command commits, without locks. The command may have
	// arrived seconds ago. Admit may wait, and its error refuses the command.
	Admit func() error
	// Hold is called before a large group takes shard locks for more than a few milliseconds, and
	// release when its frames are written. Event loops should not wait for locks meanwhile.
	Hold func() (release func())
	// Claims is called when the first key is claimed, and when the last claim has ended. See Claim.
	Claims func(some bool)
	// KeyLimit returns the memory limit for keys, as UsedNow counts them. ok is false without one.
	KeyLimit func() (bytes int64, ok bool)
	// FreeMemory returns how much more memory the process can use. ok is false if that is unknown.
	FreeMemory func() (bytes int64, ok bool)
}

// SetHost sets the host. REQUIRES: no other method runs yet.
func (e *Engine) SetHost(h Host) { e.large.host = h }

// largeGroups is what the large groups of an engine share.
type largeGroups struct {
	host   Host
	claims claims
	slots  chan struct{} // has an element for each large command that is at work
	// turn is held for one step of a group and the pause after it. So all large groups together
	// leave the shards to the other clients for a part of the time. It is taken before a shard lock.
	turn lockorder.Mutex[lockorder.LargeGroup]
}

// LargeGroup is a group that replaces or removes whole keys, and is prepared while other clients
// continue. See "Large groups" in the package comment. Call Add for each effect, then Commit once.
// A LargeGroup belongs to one goroutine.
type LargeGroup struct {
	// Spare, if set, is called during the commit for each of the group's keys that exists then. If it
	// returns true, the key stays as it is. Shard locks are held, and key is valid until it returns.
	Spare func(db int, key []byte) bool
	// ExpectedKeys, if set, is about how many keys will be added. The group then makes less garbage.
	ExpectedKeys int
	// Admit, if set, does for this group what Host.Admit does for a command.
	Admit func() error
	// MakeRoom, if set, is called before Admit with the bytes that the group adds to the keys.
	// Host.KeyLimit then does not refuse the group. Set it before Commit.
	MakeRoom func(adds int64) error
	// Verify, if set, is called at the start of the commit, while the shard locks are held. Its error
	// refuses the group.
	Verify func() error

	e      *Engine
	dir    *log.Dir // that the group was begun for
	ticket *Ticket
	by     origin // without the time, which the commit gives

	parts []*largePart // in the order of their first effects
	last  *largePart   // has the newest run
	keys  int
	funds funds
	err   error // of Add

	// These are set for the group of a command.
	cmd    *command.Command
	marks  []command.Mark // for the key that the command creates
	read   *Watch         // the keys that the command has read
	needs  log.ShardSet   // the shards of these keys
	locked bool           // the command holds the locks of needs all the time
}

// largePart is what a large group does on one shard.
type largePart struct {
	sh     *shard
	frames *log.Prepared
	// effects begins to read the effects of all runs. A replica has them decoded, and no frames.
	effects func() (next func(*effect.Effect) error)
	runs    []keyRun
	adds    bool // at least one run creates a key
	later   bool // an effect needs more than the first version of data directories
	// recorder is nil if the frames get no old values. Those of a replica have them already.
	recorder   *oldvalue.Recorder
	amendments []command.Planned // see LargeGroup.Amend
	staging
}

// keyRun is the frames of one key: a DEL, the effects that create the key, or both in that order.
type keyRun struct {
	key     []byte       // in the frames
	value   state.Staged // what the effects have built
	creates int32        // number of the frames that create the key
	db      uint16
	op      effect.Op // of the first of these frames
	flags   runFlags
}

type runFlags uint8

const (
	runDeletes runFlags = 1 << iota // the run begins with a DEL
	runAbsent                       // the key does not exist at the commit, so the DEL is left out
	runSkipped                      // the whole run is left out
)

// deletes returns the number of DEL frames that the run has: 0 or 1.
func (r *keyRun) deletes() int { return int(r.flags & runDeletes) }

// effect returns an effect of the run with no other argument than the key.
func (r *keyRun) effect(op effect.Op, args *[1][]byte) effect.Effect {
	args[0] = r.key
	return effect.Effect{Op: op, DB: r.db, Args: args[:]}
}

// errOvertaken says that what a large group was prepared from has changed. Nothing was written.
var errOvertaken = errors.New("the data was replaced while the write was being prepared: nothing was changed")

// NewLargeGroup returns an empty group whose frames have the given cause. Its commit adds to t what
// must be safe before a reply may leave.
func (e *Engine) NewLargeGroup(cause log.FrameCause, t *Ticket) *LargeGroup {
	return &LargeGroup{
		e: e, dir: e.Dir(), ticket: t, by: e.originOf(0, cause, t),
		funds: funds{e: e, limited: true},
	}
}

// Add encodes an effect, without a lock. The effect is a DEL of one key, or one of those that
// rebuild a key. The effects of a key must follow each other, and a DEL must be the first of them.
// A key that is rebuilt loses what it has at the commit, also if no DEL was added. A DEL of a key
// that does not exist then is not logged. If Add fails, Commit returns the error.
func (g *LargeGroup) Add(ef *effect.Effect) {
	if g.err == nil {
		g.err = g.check(ef)
	}
	if g.err != nil {
		return
	}

	key := ef.Args[ef.Op.KeyAt()]
	if !g.continues(ef.DB, key) {
		g.beginRun(ef, key)
	}
	p := g.last
	if p.later = p.later || ef.IsLater(); ef.Op == effect.Del {
		return
	}

	r := &p.runs[len(p.runs)-1]
	stored := p.frames.Append(ef)
	if r.creates == 0 {
		r.key, r.op, p.adds = stored, ef.Op, true
	}
	r.creates++
}

// check returns an error if the group can't take an effect, or is of no use any more.
func (g *LargeGroup) check(ef *effect.Effect) error {
	planned := [1]command.Planned{{Effect: *ef}}
	_, size := g.e.extent(planned[:])
	switch {
	case size > state.MaxValue && tooLarge(planned[:]):
		return errTooLarge
	case g.overtaken():
		return errOvertaken
	}
	return g.funds.encode(size + g.by.size())
}

// continues reports whether the newest run is that of a key.
func (g *LargeGroup) continues(db uint16, key []byte) bool {
	if g.last == nil {
		return false
	}
	r := &g.last.runs[len(g.last.runs)-1]
	return r.db == db && bytes.Equal(r.key, key)
}

// beginRun begins the run of a key whose first effect is ef.
func (g *LargeGroup) beginRun(ef *effect.Effect, key []byte) {
	p := g.partOn(g.e.shards[g.e.shardOf(key)])
	r := keyRun{db: ef.DB}
	if ef.Op != effect.Set { // SET replaces any value by itself
		r.key, r.flags = p.frames.Append(&effect.Effect{Op: effect.Del, DB: ef.DB, Args: [][]byte{key}}), runDeletes
	}
	if len(p.runs) == cap(p.runs) { // append grows a long slice by a quarter, which leaves much garbage
		p.runs = slices.Grow(p.runs, len(p.runs))
	}
	p.runs, g.last = append(p.runs, r), p
	g.keys++
}

// partOn returns the group's part on a shard. It makes the part if there is none.
func (g *LargeGroup) partOn(sh *shard) *largePart {
	for _, p := range g.parts {
		if p.sh == sh {
			return p
		}
	}
	p := &largePart{sh: sh, frames: log.NewPrepared(g.by.cause, g.by.author), recorder: g.e.recorder(g.by.cause)}
	name, _ := g.by.commandOf(&command.Planned{Cmd: g.cmd})
	p.frames.SetCommand(name)
	share := g.ExpectedKeys / len(g.e.shards)
	p.runs = make([]keyRun, 0, share+share/16)
	g.parts, p.effects = append(g.parts, p), p.frames.Effects
	return p
}
