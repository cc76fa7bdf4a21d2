package sinktest

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// testLostPosition checks that a sink with events never looks new, however often a relay starts.
// Documents need no such care, because a new relay copies them.
func testLostPosition(f *fixture) {
	s := f.start()
	f.commit(s)
	f.commit(s, f.batch()...)
	_ = s.Close()
	f.LosePosition(f, f.target.StateDir)

	if _, err := f.open().Check(f.ctx()); errors.Is(err, sink.ErrPermanent) {
		return // the sink needs a person, which skips nothing either
	}
	f.position = sink.Lost
	if f.Emit == sink.Documents {
		if f.position, _ = f.open().Check(f.ctx()); f.position != "" && f.position != sink.Lost {
			f.Fatalf("Check returned %q, want no position", f.position)
		}
	}
	f.wantPosition("Check")(f.open().Check(f.ctx()))
	_ = f.start().Close()
	f.commit(f.start(), f.batch()...)
	f.verify()
}

// testRestored brings back the position and the token of an earlier relay. The running relay
// continues there, and is not fenced.
func testRestored(f *fixture) {
	earlier := f.start()
	f.commit(earlier, f.batch()...)
	saved, restore := f.position, f.Backup(f, f.target.StateDir)

	s := f.start()
	f.commit(s, f.batch()...)
	restore()
	if err := s.Commit(f.ctx(), nil, f.position); !isTemporary(err) {
		f.Fatalf("an idle Commit returned %v, want a temporary error", err)
	}
	f.position = saved
	f.wantPosition("Claim")(f.claim(s))
	f.commit(s, f.batch()...)

	// The fence works as before.
	_, err := f.claim(earlier)
	f.wantFenced("Claim", err)
	f.start()
	_, err = f.claim(s)
	f.wantFenced("Claim", err)
}

// testWrongSetup checks that a relay with --on-reject skip gets no chance to skip an event or to
// remove a document. The sink must not blame the event, or must also refuse the event "rejected".
func testWrongSetup(f *fixture) {
	if f.Misconfigure == nil {
		f.Skip("the sink has no setup")
	}
	s := f.start()
	f.commit(s, f.batch()...)
	repair := f.Misconfigure(f)
	for _, key := range []string{"a", "never seen"} {
		err := s.Commit(f.ctx(), []sink.Event{f.Set(0, key, "v")}, f.nextPosition())
		if errors.Is(err, sink.ErrRejected) {
			err = s.Commit(f.ctx(), []sink.Event{f.Rejected(0, key)}, f.nextPosition())
		}
		if err == nil {
			f.Fatalf("the event of the key %q is skipped", key)
		}
		_, _ = s.Claim(f.ctx()) // it may fail too
	}
	repair()
	f.commit(f.start(), f.batch()...)
	f.verify()
}

// testLargeCommit checks that a relay can go on with smaller commits, and that a reset, which it
// can't divide, passes.
func testLargeCommit(f *fixture) {
	if f.Limit == nil {
		f.Skip("the sink takes commits of every size")
	}
	s := f.start()
	events := make([]sink.Event, 10*LimitedEvents)
	for i := range events {
		events[i] = f.Set(0, fmt.Sprint("key:", i), "v")
	}
	_ = f.Limit(f)
	if err := s.Commit(f.ctx(), events, f.nextPosition()); !isTemporary(err) && !errors.Is(err, sink.ErrRejected) {
		f.Fatalf("Commit returned %v, want an error after which the relay sends less", err)
	}
	f.wantPosition("Claim")(f.claim(s))
	f.commit(s, events[:LimitedEvents]...)
	f.commit(s, f.Reset(sink.NoDB))
	f.verify()
}

// testUnique moves unique values between keys.
func testUnique(f *fixture) {
	if f.Unique == nil {
		f.Skip("the sink has no unique indexes")
	}
	s := f.start()
	f.Unique(f)
	f.commit(s, f.Set(0, "a", "1"), f.Set(0, "b", "2"), f.Set(0, "\xff", "3"), f.Set(0, "tmp", "4"))
	f.commit(s, f.Set(0, "renamed", "4"), f.Delete(0, "tmp"))
	f.commit(s, f.Set(0, "a", "2"), f.Set(0, "b", "3"), f.Set(0, "\xff", "1"))
	f.verify()

	// The sink names a holder that the commit lacks. Two holders in one commit are a real duplicate.
	taker := f.Set(1, "c", "1")
	err := s.Commit(f.ctx(), []sink.Event{taker}, f.nextPosition())
	conflict, ok := errors.AsType[*sink.ConflictError](err)
	if !ok || len(conflict.Holders) != 1 || conflict.Holders[0] != (sink.Key{Name: "\xff"}) {
		f.Fatalf("Commit returned %#v, want the holder", err)
	}
	err = s.Commit(f.ctx(), []sink.Event{taker, f.Set(0, "\xff", "1")}, f.nextPosition())
	if _, ok := errors.AsType[*sink.ConflictError](err); ok || !errors.Is(err, sink.ErrRejected) {
		f.Fatalf("Commit of a duplicate returned %v, want ErrRejected alone", err)
	}
	f.commit(s, taker, f.Set(0, "\xff", "5"))
	f.verify()
}

// BackupFiles is Destination.Backup for a position in files.
func BackupFiles(t testing.TB, paths ...string) (restore func()) {
	saved := map[string][]byte{}
	for _, path := range paths {
		var err error
		if saved[path], err = os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
	}
	return func() {
		for _, path := range paths {
			// A running relay must not see half a file.
			err := os.WriteFile(path+".restored", saved[path], 0o600)
			if err = errors.Join(err, os.Rename(path+".restored", path)); err != nil {
				t.Fatal(err)
			}
		}
	}
}
