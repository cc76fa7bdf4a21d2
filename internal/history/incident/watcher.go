package incident

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/internal/history/past"
)

// Period is the time between two calls of Step.
const Period = 2 * time.Second

// Times in milliseconds.
const (
	// calmMS is how long removals must rest before they are reported, so that the line has all
	// batches.
	calmMS = 8_000
	// patienceMS is when they are reported although they go on. It leaves time for a scrape.
	patienceMS = 30_000
	// continuesMS is the rest after which the same removals are another incident.
	continuesMS = 20_000
	// sumUpMS is the time between two lines about a regular job.
	sumUpMS = 6 * 3_600_000
)

const (
	mostHabits = 1000
	// baselineFrames is about how many earlier frames show what is usual.
	baselineFrames = 1_000_000
)

// Kind is the kind of an incident, and a label of the metric.
type Kind string

// The kinds.
const (
	Flush   Kind = "flush"
	Swap    Kind = "swap"
	Loss    Kind = "loss"
	Removal Kind = "removal"
)

// Kinds has all kinds.
var Kinds = []Kind{Flush, Swap, Loss, Removal}

var messages = map[Kind]string{
	Flush:   "incident: keys were flushed",
	Swap:    "incident: databases were swapped",
	Loss:    "incident: Redis has lost data, or may have",
	Removal: "unusually many keys or elements were removed, or got a TTL",
}

// Watcher watches a running store. Only Counts is safe for concurrent use.
type Watcher struct {
	// Addresses returns where the tools reach the store, and the Redis that it follows, or "".
	Addresses func() (own, redis string)

	eng    *engine.Engine
	logger *slog.Logger
	counts map[Kind]*atomic.Uint64

	wires    [harm.Slots]tripwire
	stepMS   int64 // of the last Step
	eventsMS int64 // a time before events that are not reported yet, or 0
	alarm    alarm
	habits   map[signature]*habit
}

// alarm is a reason to read the log. The zero value is none.
type alarm struct {
	sinceMS          int64 // when the rise began
	raisedMS, lastMS int64 // when a counter has first and last tripped
}

// New returns a watcher that has not started.
func New(eng *engine.Engine, logger *slog.Logger) *Watcher {
	return &Watcher{
		eng: eng, logger: logger, stepMS: eng.Now(), habits: map[signature]*habit{},
		counts:    map[Kind]*atomic.Uint64{Flush: {}, Swap: {}, Loss: {}, Removal: {}},
		Addresses: func() (own, redis string) { return "", "" },
	}
}

// Counts returns the number of incidents of each kind. A nil watcher has none.
func (w *Watcher) Counts() map[Kind]uint64 {
	if w == nil {
		return nil
	}
	counts := map[Kind]uint64{}
	for kind, n := range w.counts {
		counts[kind] = n.Load()
	}
	return counts
}

// Start watches until stop is called.
func (w *Watcher) Start() (stop func()) { return cadence.Every(Period, w.Step) }

// Step takes the engine's counts, and reports the incidents that are due.
func (w *Watcher) Step(ctx context.Context) {
	var counted harm.Counters
	before, now := w.stepMS, w.eng.Now()
	w.eng.TakeHarm(&counted)
	w.stepMS = now

	a := &w.alarm
	for i := range w.wires {
		if wire := &w.wires[i]; wire.add(counted.Removed[i], before) {
			*a = alarm{min(cmp.Or(a.sinceMS, now), wire.beganMS), cmp.Or(a.raisedMS, now), now}
		}
	}

	// In a replica group, a flush becomes readable a little after it was counted.
	if counted.Events > 0 {
		w.eventsMS = cmp.Or(w.eventsMS, before)
	}
	if w.eventsMS != 0 && (w.look(ctx, min(w.eventsMS, now), true) || now-w.eventsMS > patienceMS) {
		w.eventsMS = 0
	}

	if a.raisedMS != 0 && (now-a.lastMS >= calmMS || now-a.raisedMS >= patienceMS) {
		found := w.look(ctx, a.sinceMS-continuesMS, false)
		for i := range w.wires {
			w.wires[i].reset(!found)
		}
		*a = alarm{}
	}
}

// look reads the log from a time on, and reports either its events or its removals. The
// result says whether there were any.
func (w *Watcher) look(ctx context.Context, sinceMS int64, events bool) (found bool) {
	rows, err := activity.List(ctx, &past.Past{Engine: w.eng}, &activity.Query{
		Since: new(history.AtTime(sinceMS - 1)), Viewer: history.Viewer{DB: history.AllDatabases},
		OnlyEvents: events, BaselineFrames: baselineFrames,
	})
	if err != nil && ctx.Err() == nil {
		w.logger.Warn("an incident may have happened, but the change log can't be read", "error", err)
	}

	slices.SortStableFunc(rows, func(a, b activity.Row) int { return cmp.Compare(a.FirstMS, b.FirstMS) })
	for _, r := range rows {
		if kind := kindOf(&r); kind != "" && (kind != Removal) == events {
			w.report(kind, &r)
			found = true
		}
	}
	return found || err != nil
}

// kindOf returns the kind of incident that a row is, or "".
func kindOf(r *activity.Row) Kind {
	switch {
	case r.Unusual == activity.Flush:
		return Flush
	case r.Unusual == activity.Swap:
		return Swap
	case r.Unusual == activity.Copy && r.Copy != nil:
		return Loss
	case r.Removed >= activity.Mass:
		return Removal
	}
	return ""
}

// report logs and counts an incident, unless it is known or regular.
func (w *Watcher) report(kind Kind, r *activity.Row) {
	h := w.habitOf(signatureOf(kind, r))
	this, continues := run{r.FirstMS, r.Removed}, r.FirstMS <= h.lastMS+continuesMS && kind != Loss
	if r.LastMS <= h.lastMS {
		return
	}
	h.lastMS = r.LastMS
	if !continues {
		h.quiet = kind != Loss && h.isRegular(this)
		h.add(this)
	}

	if continues || h.quiet {
		if h.repeats++; r.LastMS-h.summedMS >= sumUpMS {
			w.logger.Info("an incident has continued, or has recurred at regular times",
				"command", r.Command, "times", h.repeats)
			h.repeats, h.summedMS = 0, r.LastMS
		}
		return
	}

	w.logRow(kind, r)
	w.counts[kind].Add(1)
}

// logRow writes the line of an incident.
func (w *Watcher) logRow(kind Kind, r *activity.Row) {
	own, redis := w.Addresses()
	facts := []any{"command", r.Command, "address", r.Address}
	if c := r.Copy; c != nil {
		facts = []any{"lost", c.Lost, "keys_before", c.KeysBefore, "keys_after", c.KeysAfter}
	}

	if kind == Removal {
		list := "kevy history --since " + history.FormatMS(r.FirstMS-continuesMS)
		if own != "" {
			list += " --addr " + words.ForShell(own)
		}
		w.logger.Info(messages[kind], append(facts, "removed", r.Removed, "see", list)...)
		return
	}

	flags := r.UndoFlags()
	if own != "" {
		flags = append(flags, "--addr", own)
	}
	if redis != "" {
		flags = append(flags, "--write-to", redis)
	}
	w.logger.Warn(messages[kind], append(facts, "undo", activity.CommandLine(flags...))...)
}

// habitOf returns the habit with a signature. A full table forgets the one that has rested longest.
func (w *Watcher) habitOf(id signature) *habit {
	if w.habits[id] == nil {
		if len(w.habits) == mostHabits {
			delete(w.habits, slices.MinFunc(slices.Collect(maps.Keys(w.habits)), func(a, b signature) int {
				return cmp.Compare(w.habits[a].lastMS, w.habits[b].lastMS)
			}))
		}
		w.habits[id] = new(habit)
	}
	return w.habits[id]
}
