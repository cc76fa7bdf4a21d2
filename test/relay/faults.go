package relaytest

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

var olderFlag = flag.String("faults.older", "", "path of the kevy that is upgraded; default: the newest release")

// Faults runs a relay's process against the faults that the conformance test makes: a lost
// position, a restored backup, a wrong setup and a limit on commits. It also upgrades a relay.
func Faults(t *testing.T, system sinktest.System) {
	for _, c := range []struct {
		name string
		emit sink.Emit
		run  func(*testing.T, *Scenario)
	}{
		{"LostPosition", sink.Changes, lostPosition},
		{"Restored", system.Kind.Emits[0], restored},
		{"WrongSetup", sink.Documents, wrongSetup},
		{"Upgrade", system.Kind.Emits[0], upgrade},
		{"LargeCommit", system.Kind.Emits[0], largeCommit},
	} {
		if slices.Contains(system.Kind.Emits, c.emit) {
			t.Run(c.name, func(t *testing.T) { c.run(t, NewScenario(t, system, c.emit)) })
		}
	}
}

func lostPosition(t *testing.T, s *Scenario) {
	s.Start()
	s.Do("SET a 1")
	s.awaitKey("a")
	s.Kill()
	s.To.LosePosition(t, s.stateDir)

	// A supervisor starts the relay again and again.
	for range 2 {
		s.Launch()
		wait.For(t, "the relay ends or runs", func() bool { return s.r.relay.exited() || s.r.relay.hasCommitted() })
		if s.r.relay.hasCommitted() {
			t.Fatal("the relay has begun as a new one")
		}
	}
	if s.Logged("is not empty, and has no position line") {
		return // a file without positions may be another program's
	}
	if code := s.AwaitExit(); code != exitGap {
		t.Fatalf("exit code %d, want %d", code, exitGap)
	}
	s.Start("--on-gap", "continue")
	s.awaitKey("gap")
}

func restored(t *testing.T, s *Scenario) {
	s.Start()
	s.Kill()
	restore := s.To.Backup(t, s.stateDir)
	s.Start()
	s.Do("SET a 1")
	s.awaitKey("a")

	// A server is not reached while it is restored.
	if link := s.To.Link; link != nil {
		link.SetDown(true)
		restore()
		link.SetDown(false)
	} else {
		restore()
	}
	s.Do("SET b 1")
	s.awaitKey("b")
	s.awaitKey("a")
}

func upgrade(t *testing.T, s *Scenario) {
	s.binary = *olderFlag
	if s.binary == "" {
		s.binary = proc.Releases[len(proc.Releases)-1].Build(t)
	}
	s.Start()
	s.Do("SET a 1")
	s.awaitKey("a")
	s.Kill()

	s.Do("SET b 1")
	s.binary = ""
	s.Start()
	s.awaitKey("b")
	if s.Logged("changes are missing") || s.Logged("have changed") {
		t.Error("the relay has not simply continued")
	}
}

func wrongSetup(t *testing.T, s *Scenario) {
	if s.To.Misconfigure == nil {
		t.Skip("the sink has no setup")
	}
	s.Do("SET a 1")
	s.Start("--on-reject", "skip")
	s.Await("the copy", func() bool { return s.Logged("the keys are copied") })
	s.AwaitKeys()
	repair := s.To.Misconfigure(t)
	s.Do("SET a 2")
	wait.For(t, "the relay meets the fault", func() bool {
		return s.r.relay.exited() || s.Logged("tries again") || s.Logged("is skipped")
	})
	if keys := s.keys(); len(keys) != 1 || s.Logged("is skipped") {
		t.Fatalf("the sink has the keys %q", keys)
	}

	repair()
	s.Start()
	s.AwaitKeys()
}

func largeCommit(t *testing.T, s *Scenario) {
	if s.To.Limit == nil {
		t.Skip("the sink takes commits of every size")
	}
	s.Start()
	lift := s.To.Limit(t)
	mset, n := "MSET", 8*sinktest.LimitedEvents
	for i := range n {
		mset += fmt.Sprintf(" key:%d v", i)
	}
	s.Do(mset)
	s.Await("smaller commits", func() bool { return len(s.keys()) >= sinktest.LimitedEvents })
	lift()
	s.Await("all keys", func() bool { return len(s.keys()) >= n })
}
