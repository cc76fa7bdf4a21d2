package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// errLocked says that a removal would take a moment that archive-lock-time protects.
var errLocked = errors.New("archive: that part of the history is locked")

// deferredForget is a PAST.FORGET that waits for the lock. It is never changed in place.
type deferredForget struct {
	Before    []log.Cursor `json:"before"`
	Cancelled bool         `json:"cancelled,omitempty"` // by an operator
}

// loss returns the span of the moments that m can restore and next can't.
func (m *manifest) loss(next *manifest, nowMS int64) removal.Span {
	span := removal.Span{What: "archive"}
	for i := range m.Histories {
		h := &m.Histories[i]
		rest := next.at(h.ID)
		span.Bytes += h.pagedBytes() - rest.pagedBytes()
		if rest == nil {
			span.Add(removal.Span{FromMS: h.fromMS(), ToMS: m.endMS(h, nowMS)})
		} else if rest.fromMS() != h.fromMS() {
			span.Add(removal.Span{FromMS: h.fromMS(), ToMS: rest.fromMS()})
		}
	}
	counted := next.live()
	for _, o := range m.objects() {
		if !counted[o.Name] {
			counted[o.Name] = true
			span.Bytes += o.Size
		}
	}
	return span
}

// pagedBytes returns the size of the sets and segments in pages. h may be nil.
func (h *history) pagedBytes() int64 {
	if h == nil {
		return 0
	}
	return (&page{Pages: h.Pages}).totals().Bytes
}

// lockedUntil returns the time from which the lock allows a loss, or 0 if it does so now.
func (m *manifest) lockedUntil(loss removal.Span, nowMS int64) int64 {
	if until := loss.ToMS + m.LockMS; m.LockMS > 0 && until > nowMS {
		return until
	}
	return 0
}

// shorten is change for an edit that removes history. Retention, PAST.FORGET and history-max-age
// all pass here. If the lock forbids the edit, shorten changes nothing and returns errLocked.
func (a *Archiver) shorten(ctx context.Context, why removal.Reason, edit func(*manifest) *manifest) error {
	now, judged := a.src.Now(), a.man
	next := edit(judged)
	for i := range next.Histories {
		next.Histories[i].Pages = a.pages.recount(next.Histories[i].Pages)
	}
	loss := judged.loss(next, now)
	if judged.lockedUntil(loss, now) != 0 {
		return errLocked
	}
	if loss.ToMS == 0 && (why == removal.Retention || loss.Bytes == 0) {
		why = removal.Duplicate // at most snapshots go, and the log has their states
	}

	// The edit is not repeated on a newer manifest, which may have a longer lock.
	err := a.gate.Remove(why, loss, func() error { return a.swap(ctx, next, a.own) })
	if errors.Is(err, ErrChanged) {
		return errMoved
	}
	return err
}

// storeLock writes this server's lock into the manifest, where it binds the other writers too.
func (a *Archiver) storeLock(ctx context.Context) error {
	if a.man.LockMS >= a.o.LockTime.Milliseconds() {
		return nil
	}
	return a.publish(ctx, a.own.clone(), nil)
}

// deferForget records that a.before waits for the lock, so that an operator can see and cancel it.
func (a *Archiver) deferForget(ctx context.Context) error {
	if d := a.own.Deferred; d != nil && slices.Equal(d.Before, a.before) {
		return nil
	}
	h := a.own.clone()
	h.Deferred = &deferredForget{Before: a.before}
	if err := a.publish(ctx, h, nil); err != nil {
		return err
	}
	a.o.Logger.Warn("a PAST.FORGET waits for the archive's lock; kevy archive cancel-forget URL keeps the history",
		"archive", a.o.Store.String(), "effect", a.man.describeForget(a.pages, a.own, a.before, a.src.Now()))
	return nil
}

// isCancelled reports whether an operator has cancelled a PAST.FORGET of own's store.
func (m *manifest) isCancelled(own *history, before []log.Cursor) bool {
	return slices.ContainsFunc(m.Histories, func(h history) bool {
		d := h.Deferred
		return d != nil && d.Cancelled && h.to(own) != stranger && slices.Equal(d.Before, before)
	})
}

// CancelForget cancels each PAST.FORGET that waits for the lock of an archive.
func CancelForget(ctx context.Context, s Store) error {
	return editManifest(ctx, s, func(m *manifest) error {
		err := fmt.Errorf("no PAST.FORGET waits for the lock of %s", s)
		for i := range m.Histories {
			if h := &m.Histories[i]; h.Deferred != nil {
				h.Deferred, err = &deferredForget{Before: h.Deferred.Before, Cancelled: true}, nil
			}
		}
		return err
	})
}

// Unlock removes the lock of an archive. A server that has archive-lock-time stores it again.
func Unlock(ctx context.Context, s Store) error {
	return editManifest(ctx, s, func(m *manifest) error {
		m.LockMS = 0
		return nil
	})
}

const unknownLoss = "loses its restore points before the point; the server has not read their times yet"

// describeForget says what the archive loses by a PAST.FORGET of own's store, and when.
func (m *manifest) describeForget(p *pager, own *history, before []log.Cursor, nowMS int64) string {
	if m.isCancelled(own, before) {
		return "loses nothing: an operator has cancelled this PAST.FORGET"
	}

	// Without a horizon, the archive will begin with a snapshot that is taken now.
	next := m.withoutPast(p, own, before, nowMS)
	if own.Deferred != nil && own.Sideline != nil && own.Sideline.Succeeded {
		next = m.withoutReplacedPast(p, own, before, nowMS)
	}
	loss := m.loss(next, nowMS)
	if p.horizon(own, before) == nil {
		loss.Add(removal.Span{FromMS: own.fromMS(), ToMS: nowMS})
	}
	if p.err != nil {
		return unknownLoss
	}
	if loss.ToMS == 0 {
		return "loses no restore point"
	}

	text := fmt.Appendf(nil, "loses its restore points from %s to %s", formatMS(loss.FromMS), formatMS(loss.ToMS))
	for i := range m.Histories {
		if id := m.Histories[i].ID; next.at(id) == nil {
			text = fmt.Appendf(text, ", and all of history %d", id)
		}
	}
	if until := m.lockedUntil(loss, nowMS); until != 0 {
		text = fmt.Appendf(text, "; archive-lock-time delays that until %s", formatMS(until))
	}
	return string(text)
}

func formatMS(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04:05.000Z07:00") }
