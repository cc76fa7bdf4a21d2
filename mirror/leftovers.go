package mirror

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log"
)

// Another store, such as a follower on a new volume, spreads the keys differently over its shards.
// Say the target has the hash h from shard 0 of the old store, and the new store lacks it. If a
// client creates h in shard 1 before shard 0 is copied, its HSET joins the old fields. And h then
// counts as a key of shard 1, so the Reset of shard 0 spares it.
//
// A shard that has passed on such a change therefore copies its keys once more, when no shard has
// leftovers any longer. Holding the changes back instead would let them fall out of the feed.

// leftovers knows which shards may still have keys of another store.
type leftovers struct {
	mu      sync.Mutex
	era     int   // incremented whenever the store may have been replaced
	cleanIn []int // for each shard: the last era in which its copy was known to be complete
}

func (l *leftovers) suspect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.era++
}

// confirm returns the function to call if the next step of a shard leaves its copy complete.
func (l *leftovers) confirm(shard int) func() {
	l.mu.Lock()
	defer l.mu.Unlock()
	era := l.era
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.cleanIn[shard] = era
	}
}

// besides reports whether any other shard may have leftovers.
func (l *leftovers) besides(shard int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for other, era := range l.cleanIn {
		if other != shard && era != l.era {
			return true
		}
	}
	return false
}

// startOver forgets the position. lost is why the feed can't continue. If the feed is in the
// position's generation, the mirror has only fallen behind in the same store.
func (w *worker) startOver(lost error) {
	resync, ok := errors.AsType[*log.ResyncError](lost)
	sameStore := ok && resync.Generation == w.pos.cursor.Generation
	w.pos, w.mixed = position{moved: w.shards > 1 && (w.pos.moved || !sameStore)}, false
	if w.pos.moved {
		w.leftovers.suspect()
	}
}

// noteMixing records whether one of the changes may build on a leftover.
func (w *worker) noteMixing(changes []log.Change) {
	buildsOnKey := func(c log.Change) bool { return !slices.Contains([]string{"SET", "MSET", "DEL"}, string(c.Argv[0])) }
	if w.pos.moved && slices.ContainsFunc(changes, buildsOnKey) && w.leftovers.besides(w.shard) {
		w.mixed = true
	}
}

// settleMove ends the move to another store once all shards are copied, if need be with a new copy.
func (w *worker) settleMove(ctx context.Context) error {
	if !w.pos.moved || w.leftovers.besides(w.shard) {
		return nil
	}
	next := w.pos
	next.moved = false
	if w.mixed {
		next.done, next.edge = false, feed.Place{}
		w.mixed = false
		w.note(func(s *Status) { s.Copies++ })
	}
	return w.apply(ctx, new(Batch), next)
}
