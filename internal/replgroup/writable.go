package replgroup

import (
	"context"
	"errors"
	"math"
	"strings"
)

// An etcd that is out of space answers reads, and a group at rest writes nothing. So the first
// write that fails would be the claim of a failover.

// writability is what a node knows of etcd's answers to writes.
type writability struct {
	err      error // of the last write
	failures int   // in a row
	reads    int   // since the last trial
}

// readsPerTrial is how many routine reads come before a trial write to an external etcd.
const readsPerTrial = 5

// full reports whether etcd has refused the last write for lack of space.
func (w *writability) full() bool { return lacksSpace(w.err) }

// lacksSpace reports whether an error of etcd is about its quota. An external etcd words that error
// for gRPC, and the built-in one does not.
func lacksSpace(err error) bool {
	text := errorText(err)
	return strings.Contains(text, "database space exceeded") || strings.Contains(text, "etcdserver: no space")
}

// refused reports whether etcd takes no writes. One failure says little, as during an election.
func (w *writability) refused() bool { return w.full() || w.failures > 2 }

func (w *writability) note(err error) {
	switch {
	case err == nil:
		*w = writability{}
	case !errors.Is(err, context.Canceled):
		w.err = err
		w.failures++
	}
}

// tryWrite sends etcd a write whose condition is never true. etcd checks its space and the user's
// permissions first, and then changes nothing. The founders look after the built-in etcd, so it is
// tried only when a node has trouble with it.
func (n *Node) tryWrite(ctx context.Context) {
	var value []byte
	n.locked(func() {
		w, doubt := &n.writable, n.opts.ExternalStore
		for _, p := range n.peers {
			doubt = doubt || n.reachable(p) && p.report.NoStore
		}
		if w.reads++; w.err != nil || doubt && w.reads >= readsPerTrial {
			w.reads, value = 0, n.encoded
		}
	})
	if value == nil {
		return
	}

	ctx, cancel := n.request(ctx, 0)
	defer cancel()
	_, _, err := n.opts.Store.Swap(ctx, RecordKey(n.opts.Name), math.MaxInt64, value)
	n.locked(func() {
		if n.writable.note(err); n.writable.refused() {
			n.stepBack()
		}
	})
}

// stepBack lets another founder lead the built-in etcd, because this node's packets may be lost.
func (n *Node) stepBack() {
	if member, ok := n.opts.Store.(interface{ StepBack() }); ok {
		member.StepBack()
	}
}
