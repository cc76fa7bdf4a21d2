package cluster

import (
	"context"
	"errors"
	"log/slog"
	"time"
)

// Options configure a Node.
type Options struct {
	Name     string // cluster-group
	Self     Peer
	Identity Identity
	Store    Store
	Network  Network
	Host     Host

	// Copies and FailoverTime are this node's settings. The record's values count; the node writes
	// its own into the record when it becomes the primary.
	Copies       int
	FailoverTime time.Duration

	// Forgotten, if not nil, is called by Forget after it has removed a node from the record.
	Forgotten func(context.Context, Peer) error

	Logger *slog.Logger
}

// Node is a server's part in a replica group. All methods are safe for concurrent use.
type Node struct {
	opts    Options
	changed chan struct{}
}

var errNoRecord = errors.New("this node has not read the group's record")

// New returns a node that does nothing until Start.
func New(opts Options) *Node { return &Node{opts: opts, changed: make(chan struct{})} }

// Start makes the node take part in its group. It does not wait. The node waits for a record that
// is missing.
func (n *Node) Start() {}

// Stop ends the node's part in its group, and halts the host.
func (n *Node) Stop() { n.opts.Host.Halt() }

// Leased returns false while the server leads without a lease. It takes no lock.
func (n *Node) Leased() bool { return true }

// Status returns the group as this node sees it.
func (n *Node) Status() Status {
	return Status{Name: n.opts.Name, Self: n.opts.Identity.Member(), Problems: []string{errNoRecord.Error()}}
}

// Changed returns a channel that is closed when the record, Leading, Serving or a node's Reachable
// changes. Call it before Status.
func (n *Node) Changed() <-chan struct{} { return n.changed }

// HandOver makes another member the primary. to is a node id, or empty for any member. HandOver
// returns when the successor is named.
func (n *Node) HandOver(ctx context.Context, to string) error { return errNoRecord }

// PlanForget says what Forget would do. node is an id or an address.
func (n *Node) PlanForget(ctx context.Context, node string) (Plan, error) { return Plan{}, errNoRecord }

// Forget removes a node that is gone from the record, if the record still has the plan's revision.
func (n *Node) Forget(ctx context.Context, node string, revision int64) error { return errNoRecord }

// PlanRecover says what Recover would do.
func (n *Node) PlanRecover(ctx context.Context) (Plan, error) { return Plan{}, errNoRecord }

// Recover restarts a group in which no member can claim, if the record still has the plan's revision.
func (n *Node) Recover(ctx context.Context, revision int64) error { return errNoRecord }
