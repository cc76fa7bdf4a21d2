package failover

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// clusterSink is the file of a relay that follows a cluster.
type clusterSink struct {
	w     *clusterWorld
	path  string
	args  []string
	relay *process
}

// relayEvent is a line of the file.
type relayEvent struct {
	Op  string
	DB  *int
	Cmd []string
}

// startClusterRelay starts a relay that knows one node, and waits until the relay runs.
func startClusterRelay(w *clusterWorld, flags ...string) *clusterSink {
	w.t.Helper()
	s := &clusterSink{w: w, path: filepath.Join(w.t.TempDir(), "changes.jsonl")}
	s.args = append([]string{
		"feed", "relay", "--from", w.Nodes()[0].Addr(), "--to", "file://" + s.path,
		"--emit", "changes", "--prefix", loadPrefix,
	}, flags...)
	s.restart()
	w.waitFor("the relay to run", func() bool { return s.relay.hasPrinted("the relay is running") })
	return s
}

// restart kills the relay if it runs, and starts it.
func (s *clusterSink) restart() {
	s.w.t.Helper()
	if s.relay != nil {
		s.checkRunning()
		s.relay.kill()
	}
	s.relay = startProcess(s.w.t, proc.Loopback, s.w.binary, s.args...)
}

func (s *clusterSink) checkRunning() {
	s.w.t.Helper()
	if s.relay.exited() {
		s.w.t.Fatal("the relay has ended")
	}
}

// read calls f with each event in the file.
func (s *clusterSink) read(f func(*relayEvent) error) error {
	s.checkRunning()
	text, err := os.ReadFile(s.path)
	if err != nil {
		return err
	}
	return decodeLines(text, func(e *relayEvent) error {
		switch e.Op {
		case "position":
			return nil
		case "change", "reset":
			return f(e)
		}
		return fmt.Errorf("unexpected event %q", e.Op)
	})
}

// checkChanges waits until the file has each change of the logs once, in the order of its key.
func (s *clusterSink) checkChanges(logged changes) {
	s.w.t.Helper()
	s.w.Wait("the sink to have the changes of the logs", func() error {
		got := make(changes)
		err := s.read(func(e *relayEvent) error {
			if e.Op == "reset" {
				return errors.New("nobody has flushed")
			}
			return got.addChange(*e.DB, e.Cmd)
		})
		if err != nil {
			return err
		}
		return got.differences(logged)
	})
}

// checkKeys waits until the events of a relay with --copy make exactly the given keys.
func (s *clusterSink) checkKeys(want contents) {
	s.w.t.Helper()
	s.w.Wait("the sink with a copy to have the keys", func() error {
		got := make(contents)
		err := s.read(func(e *relayEvent) error {
			if e.Op == "change" {
				return got.apply(*e.DB, e.Cmd)
			}
			maps.DeleteFunc(got, func(key string, _ []string) bool {
				return e.DB == nil || strings.HasPrefix(key, dbKey(*e.DB, ""))
			})
			return nil
		})
		if err != nil {
			return err
		}
		return got.differences(want)
	})
}

// tail is kevy feed tail on a cluster.
type tail struct {
	w       *clusterWorld
	process *process
}

// startTail starts a tail that knows one node, and waits until the tail prints changes.
func startTail(w *clusterWorld) *tail {
	w.t.Helper()
	const probe = "tail"
	p := startProcess(w.t, proc.Loopback, w.binary,
		"feed", "tail", "--addr", w.Nodes()[0].Addr(), "--json", "--prefix", loadPrefix, "--prefix", probe)
	w.waitFor("kevy feed tail to print", func() bool {
		w.ask("SET", probe, "1")
		return p.hasPrinted(`"SET"`)
	})
	return &tail{w, p}
}

// check waits until the tail has printed each change of the logs once, in the order of its key.
func (c *tail) check(logged changes) {
	c.w.t.Helper()
	c.w.Wait("kevy feed tail to have printed the changes of the logs", func() error {
		if c.process.exited() {
			c.w.t.Fatal("kevy feed tail has ended")
		}
		got := make(changes)
		for line := range strings.Lines(c.process.printed()) {
			if !strings.HasPrefix(line, "{") || !strings.Contains(line, loadPrefix) {
				continue // a message, or the probe
			}
			if err := decodeLines([]byte(line), func(f *frame) error { return got.addChange(f.DB, f.Argv) }); err != nil {
				return err
			}
		}
		return got.differences(logged)
	})
}
