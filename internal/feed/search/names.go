package search

import (
	"bytes"
	"math"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	namesBytes  = 4 << 20 // in each of two generations
	nameCost    = 320     // besides its key
	longestName = namesBytes / 4
)

// names has frames without their values. A cache wants only the keys of changes, and a hundred
// caches must not read each value a hundred times for that.
type names struct {
	mu         sync.Mutex
	young, old map[frameID]*log.Frame
	youngBytes int64

	// These are stored under mu. While all values are small, readers only load them.

	bytes atomic.Int64 // about how much memory the frames take
	// A small frame is as quickly read from the log. But between large ones, that would need a seek
	// for each. So frames are kept for as long as the values that were left out pay for them.
	credit atomic.Int64
}

type frameID struct {
	shard int
	at    log.Cursor
}

// get returns a frame, which the caller must not change, or nil.
func (n *names) get(shard int, at log.Cursor) *log.Frame {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.young[frameID{shard, at}]; f != nil {
		return f
	}
	return n.old[frameID{shard, at}]
}

// add keeps a frame that was read from the log, if that pays. room is the size of a generation.
func (n *names) add(shard int, f *log.Frame, e *effect.Effect, room int) {
	payload := payloadWithoutValues(f, e)
	cost := int64(nameCost + len(f.Key) + len(payload))
	gain := int64(len(f.Payload)+len(f.Old)) - 2*cost
	if cost > longestName || n.credit.Load()+gain <= 0 {
		return
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	n.credit.Store(max(0, min(n.credit.Load()+gain, namesBytes)))
	if n.youngBytes+cost > int64(room) {
		n.age()
	}
	if n.young == nil {
		n.young = map[frameID]*log.Frame{}
	}
	n.youngBytes += cost
	n.bytes.Add(cost)

	// A copy of the whole struct would keep the reader's buffer alive, through its author.
	n.young[frameID{shard, f.Cursor}] = &log.Frame{
		Cursor: f.Cursor, Key: bytes.Clone(f.Key), Payload: bytes.Clone(payload), TimeMS: f.TimeMS, Sum: f.Sum,
		Txn: f.Txn, Mask: f.Mask, Group: f.Group, Op: f.Op, Cause: f.Cause, DB: f.DB, Single: f.Single,
		GroupFirst: f.GroupFirst, GroupLast: f.GroupLast, Continues: f.Continues, Continued: f.Continued,
		Command: f.Command,
	}
}

// age drops the old generation. REQUIRES: mu held.
func (n *names) age() {
	n.bytes.Store(n.youngBytes)
	n.old, n.young = n.young, nil
	n.youngBytes = 0
}

// payloadWithoutValues returns what a frame needs of its payload to name its keys: nothing for one
// key, and an MSET with empty values. Other frames, such as a DEL or a marker, need all of it.
func payloadWithoutValues(f *log.Frame, e *effect.Effect) []byte {
	if f.Single {
		return nil
	}
	if f.Op.Keys() != effect.PairKeys || f.Effect(e) != nil {
		return f.Payload
	}
	defer clear(e.Args)
	for i := 1; i < len(e.Args); i += 2 {
		e.Args[i] = nil
	}
	payload, _ := effect.AppendPayload(nil, e)
	return payload
}

// AgeNames drops the frames that were kept before its previous call. So the name of an erased key
// leaves the memory too.
func (x *Index) AgeNames() {
	x.names.mu.Lock()
	defer x.names.mu.Unlock()
	x.names.age()
}

// nextName returns the next frame if another reader has left it in the index, or else nil.
func (r *Reader) nextName() *log.Frame {
	x := r.q.x
	if x.names.bytes.Load() == 0 {
		return nil
	}
	shard, at := r.log.Shard(), r.Cursor()
	if !r.inGroup && r.strangers >= fewStrangers {
		at.Offset, _ = r.q.Skip(shard, at, math.MaxUint64) // only visible frames are recorded
	}
	f := x.names.get(shard, at)
	if f == nil {
		return nil
	}

	r.Close()
	at.Offset++
	r.at, r.gap = at, at
	r.inGroup = r.options.Groups && !f.GroupLast

	// By a sealed segment's order, a reader that opens inside a group would leave out the rest of it.
	r.sorted = r.sorted && !r.inGroup
	return f
}
