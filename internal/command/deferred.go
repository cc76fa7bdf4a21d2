package command

import (
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/resp"
)

// Deferred is a long reply that a planner has left unwritten, so that other clients need not wait
// for it. The engine freezes the key that the reply is about. Then Write runs without a lock.
//
// A Deferred without Write stands for a large write that is not planned yet: see defersWrite.
type Deferred struct {
	Shard    int
	Elements int // about as many as the reply has
	// Write appends the whole reply. It uses neither the Ctx nor the request.
	Write func(w *resp.Writer)

	TargetDB int // the database that a large write creates its key in
}

// TakeDeferred returns the reply that the planner has deferred, or nil.
func (c *Ctx) TakeDeferred() (d *Deferred) {
	d, c.deferred = c.deferred, nil
	return d
}

// defers reports whether the planner should call deferReply for a reply of n elements.
func (c *Ctx) defers(n int) bool { return n >= threshold.LongReply && c.CanDefer }

// deferReply defers a reply of n elements. The command must only read the value of its first key.
//
// write may walk through the value, but must not look up elements by name: such a lookup is
// recorded in the keyspace. The planner should capture copies of its variables, or these would be
// allocated for short replies too.
func (c *Ctx) deferReply(n int, write func(w *resp.Writer)) {
	c.deferred = &Deferred{Shard: c.ShardOf(c.Args[1]), Elements: n, Write: write}
}
