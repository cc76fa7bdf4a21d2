package sinktest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// patience bounds each call of a sink, and each wait.
const patience = time.Minute

// fixture is one destination, and what it should hold.
type fixture struct {
	*testing.T
	*Destination
	Maker
	system System
	target sink.Target

	sent     []sink.Event // that were committed
	position string       // that was committed last
	commits  int
}

func newFixture(t *testing.T, system System, emit sink.Emit) *fixture {
	name := NewName()
	f := &fixture{T: t, Destination: system.New(t, name, emit), Emit: emit, Epoch: 1, system: system}
	f.target = f.Target(t, name, emit)
	return f
}

// Target returns the destination as a relay names it, with a new state directory.
func (d *Destination) Target(t testing.TB, name string, emit sink.Emit) sink.Target {
	t.Helper()
	u, err := url.Parse(d.URL)
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	return sink.Target{URL: u, Name: name, Emit: emit, StateDir: t.TempDir(), Stdout: io.Discard, Log: log}
}

func (f *fixture) ctx() context.Context {
	ctx, cancel := context.WithTimeout(f.Context(), patience)
	f.Cleanup(cancel)
	return ctx
}

// open returns the sink of a new relay.
func (f *fixture) open() sink.Sink {
	f.Helper()
	target, u := f.target, *f.target.URL
	target.URL = &u
	s, err := f.system.Kind.Open(target)
	if err != nil {
		f.Fatalf("Open: %v", err)
	}
	once := &closeOnce{Sink: s}
	f.Cleanup(func() { _ = once.Close() })
	return once
}

type closeOnce struct {
	sink.Sink
	closed bool
}

func (c *closeOnce) Close() error {
	if c.closed {
		return nil
	}
	c.closed = true
	return c.Sink.Close()
}

// isTemporary reports whether a relay tries again after this error.
func isTemporary(err error) bool {
	return err != nil &&
		!errors.Is(err, sink.ErrFenced) && !errors.Is(err, sink.ErrPermanent) && !errors.Is(err, sink.ErrRejected)
}

// claim calls Claim as a relay does: again after each temporary error.
func (f *fixture) claim(s sink.Sink) (position string, err error) {
	for ctx := f.ctx(); ; time.Sleep(10 * time.Millisecond) {
		if position, err = s.Claim(ctx); !isTemporary(err) || ctx.Err() != nil {
			return position, err
		}
	}
}

// start returns the sink of a new relay that has claimed the name.
func (f *fixture) start() sink.Sink {
	f.Helper()
	s := f.open()
	f.wantPosition("Claim")(f.claim(s))
	return s
}

// wantPosition returns a function that checks the results of Check or Claim.
func (f *fixture) wantPosition(call string) func(string, error) {
	return func(got string, err error) {
		f.Helper()
		if err != nil || got != f.position {
			f.Fatalf("%s returned %.100q, %v; want %.100q", call, got, err, f.position)
		}
	}
}

func (f *fixture) nextPosition() string {
	f.commits++
	return fmt.Sprintf(`v1 {"commit":%d}`, f.commits)
}

// commit commits events, which must succeed.
func (f *fixture) commit(s sink.Sink, events ...sink.Event) {
	f.Helper()
	f.commitAt(s, f.nextPosition(), events)
}

func (f *fixture) commitAt(s sink.Sink, position string, events []sink.Event) {
	f.Helper()
	if err := s.Commit(f.ctx(), events, position); err != nil {
		f.Fatalf("Commit of %d events: %v", len(events), err)
	}
	f.committed(position, events)
}

func (f *fixture) committed(position string, events []sink.Event) {
	f.position = position
	for _, e := range events {
		e.JSON = bytes.Clone(e.JSON)
		f.sent = append(f.sent, e)
	}
}

// resume does what a relay does after a commit with an unknown result. It claims, and sends the
// events again if the position has not moved. It reports whether the commit had taken effect.
func (f *fixture) resume(s sink.Sink, position string, events []sink.Event) (tookEffect bool) {
	f.Helper()
	got, err := f.claim(s)
	if err == nil && got == position {
		f.committed(position, events)
		return true
	}
	f.wantPosition("Claim")(got, err)
	f.commit(s, events...)
	return false
}

// verify checks that the destination holds what was committed.
func (f *fixture) verify() {
	f.Helper()

	// A table has only the result of the events. A log of events has each of them.
	var err error
	if f.Emit == sink.Documents && f.Documents != nil {
		records := make([]Record, len(f.sent))
		for i, e := range f.sent {
			records[i].JSON = e.JSON
		}
		err = CompareDocuments(f.Documents(f), Fold(f, records))
	} else {
		err = compareEvents(f, f.Events(f), f.sent, f.Partitions, f.system.AtLeastOnce)
	}
	if err != nil {
		f.Fatal(err)
	}

	// A new relay must find the last position.
	s := f.open()
	defer func() { _ = s.Close() }()
	f.wantPosition("Check")(s.Check(f.ctx()))
}

// batch returns events that overwrite or undo those of the batch before.
func (f *fixture) batch() []sink.Event {
	n := f.made
	value := fmt.Sprint("value ", n)
	events := []sink.Event{f.Set(0, "a", value), f.Set(1, "b", value), f.Set(0, fmt.Sprint("new ", n), value)}
	return append(events, f.Delete(0, fmt.Sprint("new ", n-4)))
}

func (f *fixture) needLink() {
	if f.Link == nil {
		f.Skip("the sink has no connections")
	}
}

// firstEmit returns the sink's default.
func firstEmit(kind sink.Kind) []sink.Emit { return kind.Emits[:1] }

// everyEmit returns the values of --emit that differ for the sink.
func everyEmit(kind sink.Kind) []sink.Emit {
	return slices.DeleteFunc(slices.Clone(kind.Emits), func(e sink.Emit) bool {
		return e == sink.Keys && slices.Contains(kind.Emits, sink.Changes)
	})
}

// only returns a function that selects these values of --emit, if the sink has them.
func only(emits ...sink.Emit) func(sink.Kind) []sink.Emit {
	return func(kind sink.Kind) []sink.Emit {
		return slices.DeleteFunc(everyEmit(kind), func(e sink.Emit) bool { return !slices.Contains(emits, e) })
	}
}
