package clusterfeed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/feed/feedclient"
)

// goneAfter is how long the map must lack a group before its changes count as missing. A node hears
// of a new group within a second.
const goneAfter = 5 * time.Second

// Outage is a failed attempt that the follower will repeat.
type Outage struct {
	Group string // empty if no single group is the cause
	Err   error
	// New says that the outage has just begun, or has another cause now. A consumer logs only then.
	New bool
}

// Cause returns the error, with the name of the group.
func (o Outage) Cause() error {
	if o.Group == "" {
		return o.Err
	}
	return fmt.Errorf("group %s: %w", o.Group, o.Err)
}

// report tells the consumer of a failed attempt.
func (f *Follower) report(group string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.causes == nil {
		f.causes = map[string]string{}
	}
	f.Consumer.Waiting(Outage{Group: group, Err: err, New: f.causes[group] != err.Error()})
	f.causes[group] = err.Error()
}

// Answered ends the outage of a group, so that its next failure is new. ReadGroup calls it after
// each reply, and so must a consumer with a loop of its own.
func (f *Follower) Answered(group string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.causes, group)
}

// Persist calls try until it succeeds or fails for good. It reports each other failure as an outage
// without a group.
func (f *Follower) Persist(ctx context.Context, try func(context.Context) error) error {
	defer f.Answered("")
	var backoff retry.Backoff
	for {
		err := try(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !temporary(err):
			return err
		case !errors.Is(err, errMoving): // moving slots are normal, and no outage
			f.report("", err)
		}
		_ = backoff.Wait(ctx) // the next attempt notices the end of ctx
	}
}

// finalError is an error that no second attempt can cure.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

// Final marks an error of Consumer.Read as one that no second attempt can cure. It returns nil for
// nil. Without the mark an unknown error counts as one of the network.
func Final(err error) error {
	if err == nil {
		return nil
	}
	return &finalError{err}
}

// temporary reports whether an error may disappear by itself.
func temporary(err error) bool {
	_, final := errors.AsType[*finalError](err)
	return !final && feedclient.Temporary(err)
}

// failures is the failed attempts in a row to read a group.
type failures struct {
	backoff retry.Backoff
	absent  time.Time // since when the map has lacked the group
}

// gone notes the error of an attempt, and reports whether the group has left the cluster.
func (fs *failures) gone(err error) bool {
	if !errors.Is(err, feedclient.ErrNoGroup) {
		fs.absent = time.Time{}
		return false
	}
	if fs.absent.IsZero() {
		fs.absent = time.Now()
	}
	return time.Since(fs.absent) >= goneAfter
}

// wait pauses after an attempt. A long attempt has worked for a while, or has been a pause itself.
func (fs *failures) wait(ctx context.Context, began time.Time) {
	if time.Since(began) > time.Second {
		fs.backoff.Reset()
	}
	_ = fs.backoff.Wait(ctx) // the caller notices the end of ctx
}
