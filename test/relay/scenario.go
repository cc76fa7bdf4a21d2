package relaytest

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// Scenario is a server, a destination and a relay's process, for a test that goes step by step.
type Scenario struct {
	To   *sinktest.Destination
	Name string // of the relay

	r        *run
	conn     *wire.Conn
	stateDir string
	binary   string // of the relay; empty: that of this tree
}

// NewScenario starts a server with one shard. The relay does not run yet.
func NewScenario(t *testing.T, system sinktest.System, emit sink.Emit) *Scenario {
	name := sinktest.NewName()
	r := &run{TB: t, system: system, mode: Mode{Emit: emit}, to: system.New(t, name, emit)}
	r.server = proc.ForTest(t, "--shards", "1")
	t.Cleanup(func() {
		if t.Failed() && r.relay != nil {
			t.Logf("the log of the last relay:\n%s", r.relay.log())
		}
	})
	return &Scenario{To: r.to, Name: name, r: r, conn: wire.DialT(t, r.server.Addr), stateDir: t.TempDir()}
}

// Do sends commands to the server, each given as one string.
func (s *Scenario) Do(commands ...string) {
	s.r.Helper()
	for _, c := range commands {
		_, err := s.conn.Must(strings.Fields(c)...)
		must(s.r, err)
	}
}

// Launch kills the relay if it runs, and starts one with further flags.
func (s *Scenario) Launch(flags ...string) {
	s.Kill()
	s.r.flags = slices.Concat([]string{
		"--from", s.r.server.Addr, "--to", s.To.URL, "--emit", string(s.r.mode.Emit), "--name", s.Name,
		"--state-dir", s.stateDir,
	}, flags)
	s.r.relay = startRelayOf(s.r, s.binary, s.r.flags...)
}

// Start is Launch, and waits for the relay's first commit.
func (s *Scenario) Start(flags ...string) {
	s.r.Helper()
	s.Launch(flags...)
	s.Await("the first commit", func() bool { return s.r.relay.hasCommitted() })
}

// Kill kills the relay if it runs.
func (s *Scenario) Kill() {
	if s.r.relay != nil {
		s.r.relay.kill()
		s.r.lateClaim = !s.r.relay.hasCommitted()
	}
}

// Await waits for a condition. The relay must run meanwhile.
func (s *Scenario) Await(what string, condition func() bool) {
	s.r.Helper()
	s.r.await(what, condition)
}

// Logged reports whether the relay's log has a text.
func (s *Scenario) Logged(text string) bool { return bytes.Contains(s.r.relay.log(), []byte(text)) }

// AwaitExit waits until the relay ends, and returns its exit code.
func (s *Scenario) AwaitExit() int {
	s.r.Helper()
	if !wait.Within(patience, s.r.relay.exited) {
		s.r.Fatal("the relay does not end")
	}
	return s.r.relay.exitCode()
}

// AwaitKeys waits until the documents equal the server's keys.
func (s *Scenario) AwaitKeys() {
	s.r.Helper()
	var err error
	if !wait.Within(patience, func() bool { s.r.watchRelay(); _, err = s.r.compare(s.To); return err == nil }) {
		s.r.Fatal(err)
	}
}

// keys returns the keys of the destination's documents, or those of its events. An event without a
// key counts with its op.
func (s *Scenario) keys() (keys []string) {
	if s.r.mode.Emit == sink.Documents {
		for _, d := range s.To.ReadDocuments(s.r.TB) {
			keys = append(keys, d.Key)
		}
		return keys
	}
	for _, record := range s.To.Events(s.r.TB) {
		if f := record.Fields(s.r); f.Op.HasKey() {
			keys = append(keys, string(f.Key))
		} else {
			keys = append(keys, string(f.Op))
		}
	}
	return keys
}

// awaitKey waits until a key is among those that keys returns.
func (s *Scenario) awaitKey(key string) {
	s.r.Helper()
	s.Await("the key "+key, func() bool { return slices.Contains(s.keys(), key) })
}
