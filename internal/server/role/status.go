package role

import (
	"context"
	"crypto/rand"
	"encoding/hex"

	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/migrate/writeback"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/log"
)

// history has the replication ids of a server. It is replaced as a whole.
type history struct {
	id          string // shown while the server is a primary
	previousID  string // of the history before the last promotion, or ""
	previousEnd uint64 // the offset at that promotion
}

// Status is the role at one moment, as ROLE and INFO replication show it.
type Status struct {
	Link  *replica.Status // of the link to the primary, nil on a primary
	Phase Phase

	ID     string // of the history; a replica has that of its primary
	Offset uint64 // see Machine.Offset

	PreviousID  string // of the history before the last promotion, "" if there was none
	PreviousEnd uint64 // the offset at that promotion
}

// Status returns the current state.
func (m *Machine) Status() Status {
	h := m.history.Load()
	st := Status{
		Phase: m.Phase(), ID: m.historyID(), Offset: m.Offset(), PreviousID: h.previousID, PreviousEnd: h.previousEnd,
	}
	if link := m.link.Load(); link != nil {
		st.Link = new(link.Status())
	} else if m.eng.InGroup() && m.eng.IsReplica() {
		st.Link = &replica.Status{Host: "?", Port: "0", Err: "the replica group has no primary", DownSince: m.started}
	}
	return st
}

// Primary returns the server that this one follows or is configured to follow. It is zero on a
// primary.
func (m *Machine) Primary() Addr { return *m.primary.Load() }

// Link returns the link to the primary, or nil on a primary. The caller must not stop the link.
func (m *Machine) Link() *replica.Replica { return m.link.Load() }

// LinkDown reports whether the server is a replica without a working link to its primary.
func (m *Machine) LinkDown() bool {
	link := m.link.Load()
	if link == nil {
		return m.eng.InGroup() && m.eng.IsReplica()
	}
	return link.Stopped() || !link.Status().Up
}

// LeavesOut reports whether the server is a replica that may lack data of a Redis primary. Before
// the first connection, any primary may be one.
func (m *Machine) LeavesOut() bool {
	link := m.link.Load()
	if link == nil || m.eng.InGroup() || m.opt.LeaveOut == nil || !m.opt.LeaveOut() {
		return false
	}
	st := link.Status()
	return st.FromRedis || st.Connects == 0 && m.Phase() == NoFailover
}

// ConnectForUndo opens the Redis that the server follows, for an undo by the given author.
func (m *Machine) ConnectForUndo(ctx context.Context, to undo.WriteTo, user, client string) (undo.Remote, error) {
	return writeback.Connect(ctx, writeback.Options{
		WriteTo: to, Engine: m.eng, Link: m.link.Load(), Follower: m.fromRedis, Dial: m.opt.Dial,
		ByUser: user, ByClient: client,
	})
}

// RedisAheadMS returns how far the clock of a Redis primary is ahead, or 0 if it is not.
func (m *Machine) RedisAheadMS() int64 {
	if link := m.link.Load(); link != nil {
		return max(link.Status().ClockAheadMS, 0)
	}
	return 0
}

// Replicas returns the side that serves the server's own replicas. A replica can have some too.
func (m *Machine) Replicas() *replica.Primary { return m.replicas }

// RunID returns the id of this process. Sentinel recognizes a restart by it.
func (m *Machine) RunID() string { return m.runID }

// historyID returns the replication id. A replica has its primary's, once it has learned that one.
func (m *Machine) historyID() string {
	if link := m.link.Load(); link != nil {
		if id := link.Status().PrimaryID; id != "" {
			return id
		}
	}
	return m.history.Load().id
}

// ChangeID gives the server's history a new id (DEBUG CHANGE-REPL-ID).
func (m *Machine) ChangeID() {
	for {
		old := m.history.Load()
		if m.history.CompareAndSwap(old, &history{NewID(), old.previousID, old.previousEnd}) {
			return
		}
	}
}

// NewID returns a random id of 40 hex digits, the form of Redis's run ids and replication ids.
func NewID() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// Offset returns the replication offset, by which Sentinel chooses the best replica.
//
//   - On a primary, it is the number of frames in the histories of all shards.
//   - On a replica of a kevy server, it is that number at the primary's newest consistent point
//     that the replica's logs contain.
//   - On a replica of a Redis server, it is the offset in that server's stream.
func (m *Machine) Offset() uint64 {
	link := m.link.Load()
	if link == nil {
		return m.Frames()
	}
	held, _ := m.eng.PrimaryPoint()
	at := m.offsetAt(held)
	if at == 0 && !link.Status().Up {
		return 1 // as in Redis: the primary's own offset may be 0, and this server has nothing of the primary yet
	}
	return at
}

// offsetAt returns Offset at the given cursors.
func (m *Machine) offsetAt(at []log.Cursor) uint64 {
	if link := m.link.Load(); link != nil {
		if st := link.Status(); st.FromRedis {
			return uint64(st.PrimaryOffset) //nolint:gosec // not negative
		}
	}
	return m.framesBefore(at)
}

// Frames returns the number of frames in the histories of all shards.
func (m *Machine) Frames() uint64 { return m.framesBefore(m.replicas.Tails()) }

// Acknowledged returns the replication offset that one of the server's replicas has acknowledged.
func (m *Machine) Acknowledged(r *replica.Info) uint64 {
	at := make([]log.Cursor, len(r.Acks))
	for i := range at {
		at[i] = r.Acks[i].Point
	}
	return m.framesBefore(at)
}

// framesBefore returns the number of frames before the cursors. at has one cursor for each shard,
// or none.
func (m *Machine) framesBefore(at []log.Cursor) (n uint64) {
	dir := m.eng.Dir()
	for i, c := range at {
		n += replica.Position(dir.Lineage(i), c)
	}
	return n
}
