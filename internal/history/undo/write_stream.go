package undo

import (
	"cmp"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/log"
)

// hasLongStream reports whether the plan's final verdict writes a stream that rewriteStream should
// build.
func (k *keyPlan) hasLongStream() bool {
	return !k.triedRewrite && k.StreamLen() >= threshold.LargeElements
}

// rewriteStream takes back a long stream. It builds the new stream while other clients continue,
// and locks the shard only to add their latest changes and to commit. It returns errLeft if these
// changes need a new verdict.
func (w *writer) rewriteStream(k *keyPlan) error {
	k.triedRewrite = true
	db, replays := k.d.number, []*replay{k.p}
	rewrite := k.BeginRewrite()
	g := w.Engine.NewLargeGroup(log.ByRestore, w.ticket)
	w.room.Open(w.ctx, g)
	for _, e := range rewrite.Effects {
		e.DB = uint16(db)
		g.Add(&e)
	}

	g.Admit = func() error { return cmp.Or(w.admit(replays), k.update(w.Engine.Now())) }
	g.Verify = func() error {
		now := w.Engine.Now()
		if err := cmp.Or(w.catchUpLocked(replays), k.expire(now), k.update(now)); err != nil {
			return err
		}
		effects, pieces, ok := rewrite.Finish(now)
		if !ok || k.d.number != db { // a SWAPDB has moved the key
			return errLeft
		}
		g.Amend(effects, pieces)
		return nil
	}
	if err := g.Commit(); err != nil {
		return err
	}
	return w.settle()
}
