package archive

import (
	"context"
	"errors"

	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// waitingForgets returns the histories of own's store with a PAST.FORGET that waits for the lock.
func (m *manifest) waitingForgets(own *history) (waiting []*history) {
	for i := range m.Histories {
		if h := &m.Histories[i]; h.Deferred != nil && !h.Deferred.Cancelled && h.to(own) != stranger {
			waiting = append(waiting, h)
		}
	}
	return waiting
}

// forgetInherited carries out a PAST.FORGET that waits in a replaced history. A restored
// directory has no record of such a request. In an ambiguous archive the request goes on waiting.
func (a *Archiver) forgetInherited(ctx context.Context) error {
	if !a.man.isCurrent(a.own) || a.man.rivals() != nil {
		return nil
	}
	for _, h := range a.man.waitingForgets(a.own) {
		if h.ID == a.own.ID {
			continue
		}
		err := a.shorten(ctx, removal.Forget, func(m *manifest) *manifest {
			return m.withoutReplacedPast(a.pages, h, h.Deferred.Before, a.src.Now())
		})
		if !errors.Is(err, errLocked) {
			return err // the list is outdated now, so the next pass continues
		}
	}
	return nil
}

// withoutReplacedPast is withoutPast for a history that has been replaced. The current history
// stays whole, and so do those that were restored since.
func (m *manifest) withoutReplacedPast(p *pager, replaced *history, before []log.Cursor, nowMS int64) *manifest {
	next, erased := m, m.withoutPast(p, replaced, before, nowMS)
	for i := range m.Histories {
		h := &m.Histories[i]
		by, _ := h.line().chosenOver(replaced.line())
		if m.isCurrent(h) || (h.ID > replaced.ID && by.Cause == log.CauseRestore) {
			continue
		}
		if rest := erased.at(h.ID); rest == nil {
			next = next.without(h, nowMS)
		} else {
			next = next.withRest(h, rest, nowMS)
		}
	}
	return next
}
