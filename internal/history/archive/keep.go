package archive

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// retains reports whether retention is on.
func (a *Archiver) retains() bool { return a.o.KeepTime != 0 || a.o.KeepSets != 0 }

// retain removes sets and segments that are no longer to be kept from the manifest. Sets are chosen
// by the same rules as in a directory (package retention). The log is kept from the oldest kept set
// on, so every kept set leads to all later points.
func (a *Archiver) retain(ctx context.Context) error {
	if !a.retains() || len(a.own.Sets) == 0 {
		return nil
	}

	now := a.src.Now()
	keepTime := max(a.o.KeepTime, time.Duration(a.man.LockMS)*time.Millisecond)
	in := retention.Input{
		NowMS: now, Sets: a.own.retained(),
		Count: a.o.KeepSets, LogTime: keepTime, MaxAge: a.age.Limit,
	}
	if d := a.own.Deferred; d != nil {
		in.Holds = []retention.Hold{{
			Set:    slices.IndexFunc(a.own.Sets, func(s setPart) bool { return a.own.isHorizon(&s, d.Before) }),
			Extent: retention.Step, Firmness: retention.Firm,
			Why: "a PAST.FORGET will let history begin with it",
		}}
	}

	h := a.own.clone()
	h.Sets = nil
	for i, d := range retention.Decide(in).Decisions {
		if d.Keep {
			h.Sets = append(h.Sets, a.own.Sets[i])
		}
	}

	if first := a.oldestKept(h, keepTime, now); first != nil {
		h = h.from(first)
	}
	if h.isShorter(a.own) {
		err := a.shorten(ctx, removal.Retention, func(m *manifest) *manifest { return m.withRest(a.own, h, now) })
		if err != nil {
			return err
		}
	}
	return a.retainOthers(ctx, keepTime, now)
}

// oldestKept returns the set with which a history that is thinned out must begin. It returns nil if
// even the oldest set is younger than keepTime, because the oldest points need the log before it.
func (a *Archiver) oldestKept(h *history, keepTime time.Duration, nowMS int64) *setPart {
	first, paged := &h.Sets[0], h.content().totals().Sets-len(h.Sets)
	if keepTime > 0 && nowMS-first.TimeMS < keepTime.Milliseconds() {
		first = a.pages.setAt(h, min(nowMS-keepTime.Milliseconds(), int64(setNumber(first.ID))), 0)
	}
	if first == nil || paged == 0 || a.o.KeepSets <= len(h.Sets) {
		return first
	}

	// KeepSets reaches into the pages. Count there only if something may go.
	if len(h.Sets)+paged <= a.o.KeepSets || !h.from(first).isShorter(h) {
		return nil
	}
	if counted := a.pages.setAt(h, math.MaxInt64, a.o.KeepSets-1); counted == nil || counted.ID < first.ID {
		return counted
	}
	return first
}

// retained describes the sets in the head for package retention. The archived log has no gap, so
// it leads on from every set. The newest set always stays.
func (h *history) retained() retention.Sets {
	sets := make(retention.Sets, len(h.Sets))
	for i, part := range h.Sets {
		s := &sets[i]
		s.ID, s.TimeMS = part.ID, part.TimeMS
		s.InUse, s.Reachable = i == len(sets)-1, true
		s.OldestMS = h.logOf(&part).OldestMS
	}
	return sets
}

// retainOthers removes other histories of this store that are older than everything that is to be
// kept. A rival stays until a person has chosen. The history of another store always stays: it may
// be the only copy of a server that has lost its disk.
func (a *Archiver) retainOthers(ctx context.Context, keepTime time.Duration, now int64) error {
	if !a.man.isCurrent(a.own) {
		return nil
	}
	for _, h := range a.man.Histories {
		if h.to(a.own) == stranger || a.man.isRival(&h) ||
			now-a.man.endMS(&h, now) <= max(keepTime, silence).Milliseconds() {
			continue
		}

		// This history alone must satisfy KeepSets.
		if set := a.pages.setAt(a.own, math.MaxInt64, max(1, a.o.KeepSets)-1); set == nil || set.TimeMS <= h.CutMS {
			continue
		}
		if err := a.shorten(ctx, removal.Retention, func(m *manifest) *manifest { return m.without(&h, now) }); err != nil {
			return err
		}
	}
	return nil
}
