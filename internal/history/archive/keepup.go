package archive

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/kevydb/kevy/log"
)

// renewalsPerLease is the number of renewals in one lease period, while a writer can't publish.
const renewalsPerLease = 6

// keepingUp runs work that may take long, such as an upload, on another goroutine. Until the work
// ends, the log is uploaded in each interval. If the next manifest depends on the work, no newer
// log can be published, so only the lease is renewed.
//
// REQUIRES: work uses no field of the Archiver that a pass changes.
func (a *Archiver) keepingUp(ctx context.Context, work func(context.Context) error) error {
	if a.stopping {
		return work(ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- work(ctx) }()

	duty, last := a.uploadLogs, &a.logsAt
	every, backlog := a.interval(), a.backlog
	if a.drafting || !a.isPublished() {
		duty, last = a.renewLease, &a.renewedAt
		backlog = nil
		every = time.Duration(leaseMS(every)) * time.Millisecond / renewalsPerLease
	}
	for {
		select {
		case err := <-done:
			return err
		case <-backlog:
			// The log can't wait for the interval.
		case <-time.After(time.Until(last.Add(every))):
		}

		// After a failed request the upload resumes. It only starts over for a new role or writer.
		err := errMoved
		if a.src.Dir(nil) == a.dir && (a.src.Leads == nil || a.src.Leads()) {
			err = duty(ctx)
		}
		switch {
		case errors.Is(err, errMoved) || errors.Is(err, log.ErrClosed) || ctx.Err() != nil:
			cancel()
			return cmp.Or(err, <-done)
		case err != nil:
			backlog = nil // or a store that refuses the log would be asked each second
			a.o.Logger.Error("the archive can't be updated during a long upload", "archive", a.o.Store.String(),
				"error", err)
		}
	}
}

// draft notes that the caller is changing a copy of a.own, which it will publish. Call done then.
func (a *Archiver) draft() (done func()) {
	a.drafting = true
	return func() { a.drafting = false }
}

// isPublished reports whether the manifest has the history of this directory.
func (a *Archiver) isPublished() bool { return a.own != nil && a.man.at(a.own.ID) != nil }

// renewLease tells replicas that the writer is alive, although its history does not advance.
func (a *Archiver) renewLease(ctx context.Context) error {
	defer func() { a.renewedAt = time.Now() }()
	now := a.src.Now()
	if a.isPublished() {
		h := *a.own
		h.OwnedUntilMS = now + leaseMS(a.interval())
		return a.change(ctx, func(m *manifest) *manifest { return m.with(&h) }, &h)
	}

	// During its first upload a history has no entry that could hold a lease.
	return editManifest(ctx, a.o.Store, func(m *manifest) error {
		m.Retired = append(deleteRetired(m.Retired, isHeartbeat), retired{Name: fullName(manifestName, 0, now), AtMS: now})
		return nil
	})
}

// isHeartbeat reports whether a retired name only says that a first upload was running at its time.
// No such object exists. Older versions need not know that: to them, any change of the manifest is
// a sign of life.
func isHeartbeat(name string) bool { return strings.HasPrefix(name, manifestName+".") }
