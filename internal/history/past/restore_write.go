package past

import (
	"cmp"
	"context"
	"iter"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// A restore deletes each key and builds it again. A smaller change could be wrong, because a client
// may have changed the key since the comparison.

// writeWhole restores the keys as one group, which is prepared while other clients continue.
func (r *restore) writeWhole(ctx context.Context) error {
	keys := 0
	g := r.Engine.NewLargeGroup(log.ByRestore, r.ticket)
	r.room.Open(ctx, g)
	g.Admit = func() error {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		return r.Admit(ctx, r.bytes > 0, r.ticket)
	}
	if r.Missing {
		g.Spare = func(int, []byte) bool { keys--; return true }
	}

	g.ExpectedKeys = r.count
	rebuild := history.Rebuilder(g.Add)
	del := effect.Effect{Op: effect.Del, Args: make([][]byte, 1)}
	for d := range r.keys {
		if keys++; d.Old > 0 {
			del.DB, del.Args[0] = uint16(d.DB), d.Key
			g.Add(&del)
		}
		rebuild(d)
	}

	// The frames have all that is needed, and the values take their memory only now.
	r.release()
	if err := g.Commit(); err != nil {
		return err
	}
	r.done.Keys = keys
	return nil
}

// partKeys is the most keys that one part of a restore looks at.
const partKeys = 1024

// writeInParts restores the keys in small groups.
func (r *restore) writeInParts(ctx context.Context) (err error) {
	defer r.Engine.Burst(log.OneShard(r.Engine.Shards()) - 1)()
	next, stop := iter.Pull(r.keys)
	defer stop()
	var b engine.Batch
	var waiting []history.Difference

	for {
		// Compare without the locks.
		for len(waiting) < partKeys {
			d, ok := next()
			if !ok {
				break
			}
			waiting = append(waiting, d)
		}
		if len(waiting) == 0 {
			return nil
		}

		var n int
		if n, waiting, err = r.writePart(ctx, &b, waiting); err != nil {
			return err
		}
		r.done.Keys += n
	}
}

// writePart restores as many of the keys as fit a small group. It returns how many it has changed,
// and the keys that it has not come to.
func (r *restore) writePart(
	ctx context.Context, b *engine.Batch, keys []history.Difference,
) (n int, rest []history.Difference, err error) {
	// The part before this one is written first, so that the frames do not pile up.
	if _, err = r.Engine.Settle(r.ticket); err == nil {
		err = cmp.Or(context.Cause(ctx), r.room.Make(ctx), spare.Of(ctx).Check())
	}
	if err == nil {
		err = r.Admit(ctx, r.bytes > 0, r.ticket)
	}
	if err != nil {
		return 0, keys, err
	}

	err = r.Engine.Write(log.OneShard(r.Engine.Shards())-1, log.ByRestore, r.ticket, b, func() error {
		rebuild := history.Rebuilder(b.Add)
		for ; len(keys) > 0 && !b.Full(); keys = keys[1:] {
			if d := keys[0]; !r.Missing || !exists(b, d) {
				b.Delete(d.DB, d.Key)
				rebuild(d)
				n++
			}
		}
		return nil
	})
	return n, keys, err
}

// exists reports whether the store has a key whose TTL has not passed.
func exists(b *engine.Batch, d history.Difference) bool {
	entry, ok := b.Lookup(d.DB, d.Key)
	if !ok {
		return false
	}
	ms, has := entry.Deadline()
	return !has || ms > b.Now
}
