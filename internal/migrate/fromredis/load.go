package fromredis

import (
	"context"
	"errors"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
)

// LoadRDB replaces the keys of an open store by those of an RDB file. The file is logged as a full
// copy is, so the state before stays in the history. After an error the keys are as they were.
// REQUIRES: the store is a primary, and has no clients yet.
func LoadRDB(ctx context.Context, eng *engine.Engine, file string, meter *history.Meter) (err error) {
	if err := eng.BecomeReplica(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, eng.Promote()) }() // which abandons an unfinished copy

	next, err := newNextState(ctx, eng)
	if err != nil {
		return err
	}
	o := &Options{Now: eng.Now, Meter: meter}
	in := reading{ctx: ctx, o: o, r: newResult(), dbs: &databases{count: eng.Databases()}, to: next}
	switch err = in.all([]part{{path: file}}, "loading"); {
	case err != nil:
		// Nothing has changed yet.
	case next.l.CanLogDifferences():
		_, err = next.l.LogDifferences(ctx, true)
		return err
	case eng.KeyStats().Keys == 0:
		return next.l.Finish(foreign)
	default:
		err = errors.New("the present keys can't stay in the history, because the disk lacks room or data-format is too old")
	}
	next.l.Abandon()
	return err
}
