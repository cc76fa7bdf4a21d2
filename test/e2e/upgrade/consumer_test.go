package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// changes has the commands that have changed each key, in their order, by database and key.
type changes map[string][]string

func (c changes) add(db string, command []string) {
	key := db + " " + command[1]
	c[key] = append(c[key], strings.Join(command, " "))
}

// compare returns an error that names the first difference from want.
func (c changes) compare(want changes) error {
	both := maps.Clone(want)
	maps.Copy(both, c)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		got, due := append(slices.Clone(c[key]), "nothing"), append(slices.Clone(want[key]), "nothing")
		for i := range min(len(got), len(due)) {
			if got[i] != due[i] {
				return fmt.Errorf("change %d of the key %q is %s, want %s", i, key, got[i], due[i])
			}
		}
	}
	return nil
}

// relay is kevy feed relay with a file as its sink, over all its restarts.
type relay struct {
	t    *testing.T
	file string
	args []string
	cmd  *exec.Cmd
	done chan struct{} // closed when cmd has ended
}

// startRelay starts a relay, and waits until it has stored its first position.
func startRelay(t *testing.T, binary string, from ...*group.Node) *relay {
	t.Helper()
	r := &relay{t: t, file: filepath.Join(t.TempDir(), "events.jsonl")}
	r.args = []string{"feed", "relay", "--emit", "changes", "--to", "file://" + r.file}
	for _, n := range from {
		r.args = append(r.args, "--from", n.Addr())
	}
	r.start(binary)
	wait.For(t, "the relay's first position", func() bool {
		text, _ := os.ReadFile(r.file)               // the relay has yet to create it
		return strings.Count(string(text), "\n") > 1 // the first line has an empty position
	})
	return r
}

func (r *relay) start(binary string) {
	r.t.Helper()
	cmd, done := exec.CommandContext(r.t.Context(), binary, r.args...), make(chan struct{})
	var log strings.Builder
	cmd.Stderr = &log
	must(r.t, cmd.Start())
	go func() {
		_ = cmd.Wait() // stop looks at the exit code
		close(done)
	}()
	r.t.Cleanup(func() {
		<-done
		if r.t.Failed() {
			r.t.Logf("log of the relay %s:\n%s", binary, &log)
		}
	})
	r.cmd, r.done = cmd, done
}

// stop ends the relay with SIGTERM. The relay must have run until then.
func (r *relay) stop() {
	r.t.Helper()
	err := r.cmd.Process.Signal(syscall.SIGTERM)
	<-r.done
	if err != nil || !r.cmd.ProcessState.Success() {
		r.t.Fatalf("the relay has ended with %s (SIGTERM: %v)", r.cmd.ProcessState, err)
	}
}

// committed returns the changes before the last position in the file. Any other event is an error.
func (r *relay) committed() (changes, error) {
	text, err := os.ReadFile(r.file)
	if err != nil {
		return nil, err
	}
	all, end := changes{}, strings.LastIndex(string(text), `{"op":"position"`)
	for line := range strings.Lines(string(text[:max(end, 0)])) {
		var e struct {
			Op  string
			DB  json.Number
			Cmd []string
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			return nil, fmt.Errorf("%w: %s", err, line)
		}
		if e.Op == "change" {
			all.add(e.DB.String(), e.Cmd)
		} else if e.Op != "position" {
			return nil, fmt.Errorf("the relay has sent %s", line)
		}
	}
	return all, nil
}

// has returns an error unless the sink has exactly the given changes.
func (r *relay) has(want changes) error {
	got, err := r.committed()
	if err != nil {
		return err
	}
	return got.compare(want)
}

// advance waits until the file has as many writes of each writer as are acknowledged now.
func (r *relay) advance(l *load) {
	r.t.Helper()
	for _, w := range l.writers {
		goal := int(w.acks.Load())
		wait.For(r.t, "the relay to send the writes of "+w.name(), func() bool {
			text, err := os.ReadFile(r.file)
			return err == nil && bytes.Count(text, []byte(`["RPUSH","`+w.journal())) >= goal
		})
	}
}

// follower is a consumer that takes its position of FEED.FOLLOW from node to node.
type follower struct {
	t        *testing.T
	position string
	changes  changes
}

func newFollower(t *testing.T, n *group.Node) *follower {
	t.Helper()
	return &follower{t, n.Must("FEED.FOLLOW", "$").Elems[0].Text(), changes{}}
}

// read reads from a node until it has caught up. Any event but a change fails the test.
func (f *follower) read(n *group.Node) {
	f.t.Helper()
	const count = 4000
	for more := true; more; {
		r := ask(n, "0", "FEED.FOLLOW", f.position, "ALLDBS", "NOMOVES", "COUNT", fmt.Sprint(count))
		for _, event := range r.Elems[1].Elems {
			if op, _ := event.Field("op"); op.Text() != "change" {
				f.t.Fatalf("node %s sends %s after the position %s", n.Name, event.String(), f.position)
			}
			db, _ := event.Field("db")
			command, _ := event.Field("cmd")
			f.changes.add(db.Text(), texts(command))
		}
		f.position, more = r.Elems[0].Text(), len(r.Elems[1].Elems) > count/2
	}
}

// texts returns the elements of an array.
func texts(r *wire.Reply) (all []string) {
	for i := range r.Elems {
		all = append(all, r.Elems[i].Text())
	}
	return all
}
