package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/kevydb/kevy/log"
)

// errNeedsLease says that only a primary could bring the archive up to date.
var errNeedsLease = errors.New("archive: this node can continue no history, and only a primary begins one")

// uploadCommitted sends what a stopping node has committed as the primary of a replica group. There
// may be no successor to send these frames. h is the history that the directory follows, or nil.
//
// The node needs no lease for this, because every successor has the same frames. It only appends to
// the current history: it begins no other one, and applies no retention.
func (a *Archiver) uploadCommitted(ctx context.Context, h *history) error {
	if a.src.CommittedPoint == nil {
		return nil
	}
	point, ms := a.src.CommittedPoint()
	switch {
	case point == nil:
		return nil
	case len(a.man.Histories) == 0:
		return errNeedsLease
	case h == nil || !a.man.isCurrent(h) || !a.liesAhead(h, point):
		return nil // the archive has the frames, or has gone on with another directory
	}

	clear(a.shifts) // another node may have written the newest segments
	if goesOn, err := a.canContinue(ctx, h); err != nil || !goesOn {
		return cmp.Or(err, errNeedsLease)
	}

	// The archive must not get ahead of what this disk has after a power failure.
	for i := range point {
		if err := a.dir.Log(i).Sync(); err != nil {
			return err
		}
	}
	a.own = h
	return a.uploadInSteps(ctx, point, max(ms, h.CutMS))
}

// liesAhead reports whether a point is in the directory's log, and comes after the end of h.
func (a *Archiver) liesAhead(h *history, point []log.Cursor) bool {
	dir, ends := lineOf(a.dir), h.ends()
	return dir.passes(point) && dir.passes(ends) && log.AtOrAfter(point, ends) && !slices.Equal(point, ends)
}
