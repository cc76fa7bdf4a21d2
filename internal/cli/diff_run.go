package cli

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/kevydb/kevy/internal/base/spool"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/spare"
)

// diffRun is a running kevy diff. Usually both states fit the memory, and it prints their
// differences at once. Otherwise it compares one range of the keys after the other. Ranges are not
// in key order, so their output is collected and sorted.
type diffRun struct {
	*tool
	o         *diffOptions
	opened    [2]*source.Opened
	points    [2]history.Fixed
	hasKeys   bool // one of the points has a key with the prefix
	endWatch  func()
	out       changePrinter
	collected spool.Spool
}

// diff runs kevy diff.
func (t *tool) diff(o *diffOptions) int {
	var d *diffRun
	err := t.inPasses(func(memory *spare.Account) error {
		d = &diffRun{tool: t, o: o, endWatch: sync.OnceFunc(t.watch()), out: newChangePrinter(o.format, t.json)}
		return d.run(memory)
	})
	switch {
	case err != nil:
		return t.fail(adviseOnMemory(err))
	case len(d.out.counts) > 0 && o.format != "resp":
		return exitFound
	}
	return exitOK
}

// run compares and prints. If memory is short, it has printed no change.
func (d *diffRun) run(memory *spare.Account) error {
	defer d.close()
	defer d.endWatch()
	err := memory.Run(context.Background(), spare.Restore, func(ctx context.Context) error {
		return pass.AsNeeded(ctx, d.compare)
	})
	if err != nil || d.out.printed {
		return err
	}
	return d.print(d.collected.Each)
}

func (d *diffRun) close() {
	d.collected.Close()
	for _, from := range d.opened {
		if from != nil {
			from.Close()
		}
	}
}

// build builds a range of the first or the second point.
func (d *diffRun) build(ctx context.Context, side int, keys *pass.Range) (b *history.Built, err error) {
	if d.opened[side] == nil {
		// A server may write meanwhile, so "latest" twice would be two states.
		p := d.o.places[side]
		if side == 1 && d.o.fromLog {
			p = place{d.o.places[0].dir, history.At(d.points[0].Plan.Cursors()...).FromLog()}
		}
		from, err := source.OpenAt(d.archiveContext(), p.dir, p.point, d.sayWaiting)
		if err != nil {
			return nil, err
		}
		d.warnIfNotRecorded(from, p.point)
		d.opened[side], d.points[side] = from, history.Fixed{Source: from.Source, Point: p.point}
	}
	b, err = d.points[side].Build(ctx, keys, []byte(d.o.prefix), &d.meter)
	return b, d.opened[side].Explain(d.archiveContext(), d.points[side].Point, err)
}

// partBytes is about the memory of a history.Part.
const partBytes = 300

// compare compares the keys of a range.
func (d *diffRun) compare(ctx context.Context, keys *pass.Range) error {
	o, prefix := d.o, []byte(d.o.prefix)
	var built [2]*history.Built
	for side := range built {
		b, err := d.build(ctx, side, keys)
		if err != nil {
			return err
		}
		defer b.Release()
		built[side], d.hasKeys = b, d.hasKeys || b.HasKeys(o.db, prefix)
	}

	changes, err := history.DiffWithin(ctx, built[0], built[1], prefix, keys)
	if err != nil {
		return err
	}
	changes = slices.DeleteFunc(changes, func(c history.Change) bool {
		otherKind := len(o.only) > 0 && !slices.Contains(o.only, c.Kind())
		return otherKind || (o.db != history.AllDatabases && (c.DB != o.db || c.Library()))
	})
	for i := 0; i < len(changes) && o.parts > 0 && o.format != "resp"; i++ {
		history.AddParts(built[0], built[1], changes[i:i+1], o.parts)
		if err := spare.Of(ctx).Take(nil, int64(len(changes[i].Parts.First))*partBytes); err != nil {
			return err
		}
	}

	if keys != nil && o.format == "resp" {
		if err := d.expectCommands(ctx, built); err != nil {
			return err
		}
	}

	// From here on the pass takes no more memory, and so is not repeated.
	if keys == nil {
		return d.print(func(emit recordFunc) error { return d.out.render(built[1], changes, emit) })
	}
	defer d.collected.EndRun()
	return d.out.render(built[1], changes, d.collected.Add)
}

// expectCommands returns an error unless the commands of a pass fit beside its keys. They are about
// as large as those, and are collected in TMPDIR, which is a tmpfs in many containers.
func (d *diffRun) expectCommands(ctx context.Context, built [2]*history.Built) error {
	var largest history.Difference
	var bytes int64
	for change := range history.Differences(d.o.db, built[0], built[1], []byte(d.o.prefix)) {
		if bytes += int64(change.New); change.New > largest.New {
			largest = change
		}
	}
	return spare.Of(ctx).Expect(largest.Key, bytes)
}

// print prints the result. How the points were understood goes to the standard error, because the
// rest may go to another program.
func (d *diffRun) print(records func(recordFunc) error) error {
	d.endWatch()
	if err := history.MeantAsPattern([]byte(d.o.prefix)); err != nil && !d.hasKeys {
		return err
	}
	fmt.Fprintf(d.stderr, "from %s to %s\n", d.points[0].Plan.Point, d.points[1].Plan.Point)
	for i := range d.points {
		_, _ = d.stderr.Write(notes(slices.Concat(d.points[i].Plan.Notes, d.points[i].Found)))
	}
	return d.out.print(d.stdout, records)
}
