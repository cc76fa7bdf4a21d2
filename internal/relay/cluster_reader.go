package relay

import (
	"context"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/clusterfeed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/log"
)

// member is what the reader of a cluster's group has beyond that of a single server.
type member struct {
	groups *groups // nil for a single server

	// These are copies of what the readers share; see look.
	slots    slot.Set // whose changes this reader takes
	uncopied slot.Set
	epoch    int64

	passEnd []log.Cursor // the feed must come so far before the pass can end; nil if not asked yet
}

// look renews the reader's copy of what the readers share. Other readers only add to its slots.
func (r *reader) look() {
	_ = r.groups.follower.Locked(func(l *clusterfeed.Ledger) error {
		r.slots, r.uncopied, r.epoch = l.Groups[r.batch.group].Slots, r.groups.shared.Uncopied, r.groups.shared.Epoch
		return nil
	})
}

// takes reports whether the changes of a key are the reader's. In a cluster those of a slot are
// not, from a gap until its repair.
func (r *reader) takes(key []byte) bool { return r.groups == nil || r.slots.HasKey(key) }

// someSlots returns the slots that a flush concerns, or nil if it concerns all.
func (r *reader) someSlots() *slot.Set {
	if r.groups == nil || r.slots == slot.All() {
		return nil
	}
	return new(r.slots)
}

// publish passes on the reader's state together with a change of what the readers share. The
// reader's batch must have no events. REQUIRES: the follower's lock is held.
func (r *reader) publish(b *batch, next clusterState) error {
	err := r.groups.publish(b, next, map[string]state{r.batch.group: r.state.clone()})
	if err == nil {
		r.batch.begin(&r.state)
	}
	return err
}

// passMarker handles a reply that is a marker.
func (r *reader) passMarker(ctx context.Context, e *feedclient.Event) error {
	// The marker lets another group's reader continue, so the writer first needs the earlier events.
	if err := r.flush(ctx); err != nil {
		return err
	}
	return r.groups.follower.Pass(ctx, r.batch.group, e, func(l *clusterfeed.Ledger) error {
		r.state.advance(r.reply.Position, id{})

		// Slots that leave during a pass stay uncopied. The group that gets them scans them again.
		if pass := r.state.Pass; pass != nil {
			r.narrowPass(pass.Intersect(l.Groups[r.batch.group].Slots))
		}
		next := *r.groups.shared
		next.Ledger = l
		return r.publish(new(batch), next)
	})
}

// narrowPass limits the pass that is under way to some of its slots.
func (r *reader) narrowPass(slots slot.Set) {
	if slots == *r.state.Pass {
		return
	}
	r.state.Pass, r.chunk = &slots, nil
	switch p := *r.state.Copy; {
	case slots.Empty():
		r.dropPass()
	case !slots.HasKey(p.Key):
		// A key that was sent in part has left with its slot, so the next chunk must not delete it.
		p.Begun, r.state.Copy = 0, &p
	}
}

func (r *reader) dropPass() { r.state.Copy, r.state.Pass, r.chunk, r.passEnd = nil, nil, nil, nil }

// beginPass begins to copy the group's uncopied slots, unless a pass is under way.
func (r *reader) beginPass(ctx context.Context) error {
	// A new epoch means that all documents are copied again, so a pass of the old epoch is useless.
	r.look()
	renewed := r.cfg.Emit == sink.Documents && r.state.Epoch != r.epoch
	if renewed {
		r.dropPass()
		r.state.Epoch = r.epoch
	}

	// A pass of changes begins with a reset, and has an epoch of its own for the ids of its events.
	if slots := r.slots.Intersect(r.uncopied); r.state.Copy == nil && !slots.Empty() {
		r.state.Pass, r.state.Copy = &slots, &progress{Reset: r.cfg.Emit != sink.Documents}
		renewed = true
		if r.cfg.Emit != sink.Documents {
			r.state.Epoch = max(time.Now().UnixMilli(), r.state.Epoch+1)
		}
	}

	// The new state gets a commit of its own, before the first key of the pass.
	if renewed {
		return r.flush(ctx)
	}
	return nil
}

// endPass records that the slots of the pass are copied. The last pass of documents adds the sweep.
//
// A scan misses the keys of slots that have left the group. So the pass ends only when the feed has
// come as far as the scans, and has shown the markers of such moves.
func (r *reader) endPass(ctx context.Context) error {
	// The feed's end is asked for once, after the last scan. Until the reader is there, each round
	// calls endPass again.
	if r.passEnd == nil {
		now, err := r.probe(ctx, feed.Now)
		if err != nil {
			return err
		}
		r.passEnd = feed.Cursors([]byte(now))
	}
	if behind(r.state.cursors(), r.passEnd) {
		return nil
	}
	if err := r.flush(ctx); err != nil {
		return err
	}

	// A pass of documents counts only for the current epoch: another reader may have begun a new copy.
	return r.groups.follower.Locked(func(*clusterfeed.Ledger) error {
		next, b, documents := *r.groups.shared, &batch{group: r.batch.group}, r.cfg.Emit == sink.Documents
		if !documents || next.Epoch == r.state.Epoch {
			next.Uncopied = next.Uncopied.Without(*r.state.Pass)
			r.cfg.Log.Info("the keys are copied", "group", b.group, "keys", r.state.Copy.Keys)
		}
		if documents && next.Uncopied.Empty() {
			b.addSweep(id{Cursor: r.state.cursors()[0]}, next.Epoch)
		}
		r.dropPass()
		return r.publish(b, next)
	})
}

// copyAgain takes the reader past the reset below mark, and has its slots copied again.
func (r *reader) copyAgain(ctx context.Context, mark id) error {
	// publish needs an empty batch.
	if err := r.flush(ctx); err != nil {
		return err
	}
	r.state.mark(mark)
	r.dropPass()
	r.tracker.update(func(s *Status) { s.Copies++ })

	// The uncopied slots are shared. This reader, too, learns of them by look.
	defer r.look()
	return r.groups.follower.Locked(func(*clusterfeed.Ledger) error {
		next := *r.groups.shared
		next.copyAgain(r.slots, r.cfg.Emit)
		return r.publish(new(batch), next)
	})
}
