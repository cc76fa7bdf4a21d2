package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
)

// passes is the state of an undo that does not fit the memory at once. Each key is undone or
// untouched at any time, so the undo can take one range of keys after the other.
//
// The methods of a nil passes are those of one pass over all keys.
type passes struct {
	divider *pass.Divider
	keys    *pass.Range // of the present pass
	stage   stage

	// The first search finds these.
	tiesAll bool // a transaction has a flush or a swap
	crosses bool // a group over several shards may match

	rewindMS int64 // the earliest that a pass has needed
	inspection
}

// inspection is what the passes find before they write.
type inspection struct {
	outdated    bool // a pass has had to begin earlier than those before it
	tracked     int64
	grow, gross int64 // the latter leaves out the passes whose keys shrink
	former      int64 // the size of the former keys
	early, late bool  // there are such keys; see isLate
}

// stage says what the passes are for.
type stage int

const (
	searching  stage = iota // one pass without keys finds the transactions, and counts the writers
	inspecting              // nothing is written; a dry run ends here
	writingEarly
	writingLate
)

func (p *passes) has(key []byte) bool { return p == nil || p.keys.Has(key) }

func (p *passes) touches(shard int, h *history.History) bool {
	return p == nil || p.keys.Touches(shard, h.Shards(), h.Seed())
}

func (p *passes) isWriting() bool { return p != nil && p.stage >= writingEarly }

// rewound returns the time before which the replays of a pass begin, or 0. Once keys are written it
// is final: the former state of a key decides when it is written, so it must not change.
func (p *passes) rewound() (ms int64, final bool) {
	if p == nil {
		return 0, false
	}
	return p.rewindMS, p.isWriting()
}

// undo takes the changes back, at once if the memory allows.
func (r *run) undo(ctx context.Context) error {
	r.claim = spare.Of(ctx)
	for request, blank := r.req, r.result; ; {
		r.req, r.passes = request, nil
		r.forgetFindings(blank)

		err := r.claim.Try(ctx, func(ctx context.Context) error { return r.inPass(ctx, r.atOnce) })
		short, isShort := errors.AsType[*spare.ShortError](err)
		if !isShort || r.result.Until == "" { // or memory did not even suffice to find the points
			return adviseOnMemory(err)
		}
		since, err := r.fixPoints(ctx)
		if err == nil {
			err = r.inPasses(ctx, short)
		}
		if err != nil || r.passes.tracked > 0 {
			return err
		}

		// Nothing matches. If the newest command was a flush without keys, an earlier one is meant.
		switch {
		case request.ID != "":
			return errNoID(request.ID)
		case request.Since != nil:
			return r.checkPrefixes()
		}
		request.Until = since
	}
}

// forgetFindings goes back to an earlier result, from before any key was inspected.
func (r *run) forgetFindings(earlier Result) {
	r.result, r.report = earlier, newReport(&r.result, &r.req)
	r.examined = examination{counts: pathCounts{byName: map[string]*pathCount{}}}
	r.choosePaths()
}

// inPass calls f as one pass, and frees what it has built.
func (r *run) inPass(ctx context.Context, f func() error) error {
	r.ctx = ctx
	defer r.closeArchive()
	defer r.release()
	return f()
}

// fixPoints gives the request the points that the first try has found, as if the user had confirmed
// its plan. So all passes select the same changes, whatever is written meanwhile.
func (r *run) fixPoints(ctx context.Context) (since history.Point, err error) {
	point := func(text string, cursors []log.Cursor) (history.Point, error) {
		if text == "" {
			return history.At(cursors...), nil
		}
		return r.Point(text)
	}
	if since, err = point(r.result.SinceCursors, r.result.From); err != nil {
		return since, err
	}
	if r.req.Until, err = point(r.result.UntilCursors, r.result.To); err != nil {
		return since, err
	}

	// A time is fixed already, and needs less of an archive than cursors do.
	if _, isTime := cmp.Or(r.req.Since, new(history.Point)).Time(); !isTime && r.req.ID == "" {
		r.req.Since = &since
	}
	return since, r.AwaitTimes(ctx, r.req.Until)
}

// inPasses does what atOnce does, for an undo that has run short of memory. It inspects all keys
// before it writes one, so that a refusal changes nothing.
func (r *run) inPasses(ctx context.Context, short *spare.ShortError) error {
	r.phase.Store(&phase{name: "reading"})
	p := &passes{divider: r.NewDivider()}
	p.divider.Ties, p.keys = pass.Ties{}, p.divider.Nothing()
	r.passes = p
	if !r.req.DryRun {
		defer r.BeginRepair(r.result.From)()
	}

	r.result.UnknownNames, r.result.Writers = nil, nil
	err := r.claim.Try(ctx, func(ctx context.Context) error { return r.inPass(ctx, r.prepareAndExplain) })
	if p.tiesAll || (errors.As(err, &short) && len(p.divider.Ties) > 0) {
		return errTied(short, "the selected transactions")
	}
	if err != nil {
		return adviseOnMemory(err)
	}
	p.divider.Ties.Flatten()

	for searched := r.result; ; {
		r.forgetFindings(searched)
		p.inspection = inspection{}
		if err := r.eachPass(ctx, inspecting, r.inspectPass); err != nil {
			return adviseOnMemory(err)
		}
		if !p.outdated {
			break
		}
	}
	if err := r.approve(p.tracked, p.grow); err != nil || r.req.DryRun || p.tracked == 0 {
		return err
	}
	if err := r.CheckGrowth(ctx, r.room.Uncovered(p.grow), p.former); err != nil {
		return err
	}

	r.phase.Store(&phase{name: "writing", total: p.tracked})
	if p.early {
		err = r.eachPass(ctx, writingEarly, r.writePass)
	}
	if p.late && err == nil {
		err = r.eachPass(ctx, writingLate, r.writePass)
	}
	if r.result.Keys == 0 {
		return adviseOnMemory(err)
	}
	return err
}

// eachPass prepares one range of keys after the other, and calls f.
func (r *run) eachPass(ctx context.Context, now stage, f func() error) error {
	r.passes.stage = now
	return r.passes.divider.Each(ctx, 0, func(ctx context.Context, keys *pass.Range) error {
		if r.passes.isWriting() {
			if err := r.AwaitSnapshot(ctx); err != nil {
				return err
			}
		}
		r.passes.keys = keys
		return r.inPass(ctx, func() error {
			if err := r.prepare(); err != nil {
				return err
			}
			return f()
		})
	})
}

// inspectPass adds up what the keys of a pass need. That is all the work of a dry run.
func (r *run) inspectPass() error {
	// How a key is described can depend on where its timeline begins. So all passes begin at the
	// same time, as the keys of one pass do.
	p := r.passes
	p.outdated = p.outdated || (r.rewindMS != p.rewindMS && p.keys.From > 0)
	if p.rewindMS = r.rewindMS; p.outdated {
		return nil
	}

	grow, err := r.inspect()
	if err != nil {
		return err
	}
	p.tracked += r.tracked()
	r.showShare(p.keys.Share())
	p.grow, p.gross = p.grow+grow, p.gross+max(grow, 0)
	if r.req.DryRun {
		return r.write(grow)
	}
	return r.eachTracked(func(k keyRef) error {
		late := k.isLate()
		p.early, p.late = p.early || !late, p.late || late
		p.former += sizeIn(k.d.Former, k.key)
		return nil
	})
}

// showShare estimates the total of the present phase, of which a share is done.
func (r *run) showShare(share float64) {
	now := r.phase.Load()
	next := &phase{name: now.name, total: int64(float64(now.done.Load()) / share)}
	next.done.Store(now.done.Load())
	r.phase.Store(next)
}

// writePass writes those keys of a pass that are due at the present stage.
func (r *run) writePass() error {
	if p := r.passes; p.early && p.late {
		if err := r.keepOnly(p.stage == writingLate); err != nil {
			return err
		}
	}
	if _, err := r.measure(); err != nil {
		return err
	}
	return r.write(r.passes.gross)
}

// adviseOnMemory says what to do about keys that don't fit the memory even in a pass of their own.
func adviseOnMemory(err error) error {
	if short, ok := errors.AsType[*spare.ShortError](err); ok {
		return errors.New(short.Refusal("this undo") +
			" Nothing was changed. Select fewer changes with PREFIX (--prefix), or raise the limit")
	}
	large, ok := errors.AsType[*pass.TooLargeError](err)
	switch {
	case !ok:
		return err
	case large.Tied:
		return errTied(&large.ShortError, fmt.Sprintf("the transactions around the key %.100q", large.Key))
	}
	return fmt.Errorf("%w Nothing was changed. Raise the limit, or use EXCEPT (--except-prefix), which leaves out "+
		"all keys that begin with that name", err)
}

// errTied refuses transactions that share so many keys that they don't fit one pass.
func errTied(short *spare.ShortError, which string) error {
	return errors.New(short.Refusal("undoing "+which+" as a whole") +
		" Nothing was changed. Undo them key by key with PARTIAL (--partial)")
}
