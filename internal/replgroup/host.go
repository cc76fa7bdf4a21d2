package replgroup

import (
	"context"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

// Host is the server that a node runs in: its log and its clients. The node calls Follow, Lead and
// Halt one at a time. These may wait for the disk. All other methods return at once, and take no
// lock of a shard.
type Host interface {
	// Follow replicates from the primary of a term, until the next Follow, Lead or Halt.
	Follow(Following) error
	// Lead makes the server the primary of a term, with its whole log. Commits wait for the given
	// members from the first round on. After an error the server is halted.
	Lead(term Term, awaited []Member) (Rounds, error)
	// Halt ends leading and following. When Halt returns, the server neither acknowledges nor
	// commits anything. A server begins halted.
	Halt()

	// Progress returns how far the log is.
	Progress() Progress
	// Fault returns an error if the log has failed, or if it has been stuck for the given time.
	// It must be called several times within that time.
	Fault(stuck time.Duration) error

	// Hold says which new commands wait. A server begins with HoldAll.
	Hold(Hold)
	// Disconnect ends the connections of all clients, because they may take this server for the
	// primary. planned says that a successor is named and everything is committed.
	Disconnect(planned bool)
}

// Following describes a replica's link to its primary.
type Following struct {
	Term    Term
	Primary Peer
	// Self returns the member that acknowledges. It is called for each new connection.
	Self func() Member
	// BeforeCopy is called before a full copy replaces the log. It makes a new incarnation
	// durable. If it returns an error, the log stays.
	BeforeCopy func() error
	// InSync reports whether the record names this node as a member. It returns at once.
	InSync func() bool
}

// Progress says how far a log is, and what keeps it from growing.
type Progress struct {
	Frames uint64 // in the history of all shards
	Whole  bool   // the log ends with a round; false after a start, until a round has arrived
	Linked bool   // the server gets the rounds of a primary
	Why    string // why a replica is not linked, or empty
	Copied int64  // bytes of a full copy that is under way
	// LinkFailures counts the connections to the present primary that have failed.
	LinkFailures uint64

	Room        Room
	Limits      Limits
	Unannounced bool // replica-announced no
	Refusal     Refusal
	Script      time.Duration // for how long a script has been running, or 0
	ClockMS     int64         // the clock that deadlines are compared with, or 0
	// Problems are those that only the server can see. Each text follows the node's address.
	Problems []health.Problem
}

// Room says how much a node's disk can still take.
type Room struct {
	Known   bool  `json:"known"`
	Bytes   int64 `json:"bytes"`   // that growth may still take
	Full    bool  `json:"full"`    // growth is refused
	Failing bool  `json:"failing"` // even deletions may be refused
}

// Refusal is a reason why a server with a working log would take no write as the primary.
type Refusal int

// The kinds of Refusal.
const (
	RefusesNothing Refusal = iota
	SnapshotsFail          // with stop-writes-on-bgsave-error
	FewReplicas            // for min-replicas-to-write
	Paused                 // by CLIENT PAUSE
	Holding                // commands wait for something of the server's own, such as its shared users
	SlotsClosed            // it may serve none of the slots of its log
	OutOfMemory            // maxmemory is reached, and no key may be evicted
)

// Hold says which commands of clients wait. A command that has waited for too long gets
// CLUSTERDOWN. Keys neither expire nor are evicted while writes wait.
type Hold int

// The kinds of Hold.
const (
	HoldAll    Hold = iota // commands that read or write keys
	HoldWrites             // commands that write
	HoldNothing
)

// Rounds commits the writes of one term, on its primary. All methods return at once, except Drain.
type Rounds interface {
	// Await makes commits wait for exactly these members, besides the primary itself. It returns
	// the number of a round that is taken afterwards, even if nothing is written.
	Await(members []Member) (round uint64)
	// NeedRoom makes the primary refuse a write unless so many of the awaited members have room for
	// it on their disks. Until the first call all of them must.
	NeedRoom(members int)
	// Replicas returns the nodes that get rounds, and the awaited members that do not.
	Replicas() []Replica
	// Begun reports whether the first round of the term is committed.
	Begun() bool
	// Committed returns the newest round that is committed, or 0.
	Committed() uint64
	// Overdue returns the age of the oldest round that is not committed, or 0.
	Overdue() time.Duration
	// Drain returns when everything in the log is committed.
	Drain(ctx context.Context) error
	// Changed gets an element when a replica connects or disconnects, when it acknowledges the
	// round of the last Await, and when the first round is committed.
	Changed() <-chan struct{}
}

// Replica is what a primary knows of a node that follows it.
type Replica struct {
	Member    Member
	Connected bool          // it has caught up with the log, and gets rounds
	Round     uint64        // the newest round that it has acknowledged, or 0
	Behind    time.Duration // the age of the oldest round that it has not acknowledged, or 0
}

// NodeError is an error of Network.Dial from a node that runs. That node has refused this one, is
// still starting, or has not finished the handshake in time.
type NodeError interface {
	error
	// Lasting reports whether a setting is the cause, such as the password or the group's name.
	Lasting() bool
}

// Network connects the nodes of a group. Both ends of each connection have the permissions of an
// administrator. All methods are safe for concurrent use.
type Network interface {
	// Dial connects to a service of the node whose cluster port is at addr. ctx limits only the
	// connecting.
	Dial(ctx context.Context, addr, service string) (net.Conn, error)
	// Handle makes serve handle the connections to a service of this node, each on a goroutine of
	// its own. The connection is closed when serve returns.
	Handle(service string, serve func(net.Conn))
}
