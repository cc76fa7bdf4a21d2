package failover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// signPrefix begins the keys that show how far a relay has read.
const signPrefix = "sign"

// stormRelay is a relay that copies the keys after a gap. It sometimes sleeps through some steps.
type stormRelay struct {
	clusterSink

	// As of the last check.
	checkedMS int64
	events    int
	changes   [blocks]int
}

// sinkEvent is a line of the relay's file.
type sinkEvent struct {
	Op, Key string
	Cmd     []string
	Copy    bool
	Slots   *slot.Set // nil for all
}

func (e *sinkEvent) slots() slot.Set {
	if e.Slots == nil {
		return slot.All()
	}
	return *e.Slots
}

func (s *clusterStorm) startRelay() {
	var addrs []string
	for _, n := range s.Nodes() {
		addrs = append(addrs, n.Addr())
	}
	r := &s.relay
	r.w, r.path = s.clusterWorld, filepath.Join(s.t.TempDir(), "changes.jsonl")
	r.args = []string{
		"feed", "relay", "--from", strings.Join(addrs, ","), "--to", "file://" + r.path,
		"--emit", "changes", "--on-gap", "copy", "--prefix", loadPrefix, "--prefix", signPrefix,
	}
	r.restart()
	s.waitFor("the relay to run", func() bool { return r.relay.hasPrinted("the relay is running") })
	s.checkRelay()
}

// checkRelay waits until the sink has the keys of the chronicle. The sink must have each change
// since the last check, or a gap for its slot. A gap needs a group that has ended.
func (s *clusterStorm) checkRelay() {
	r := &s.relay
	if r.relay == nil {
		if s.dice.IntN(2) == 0 {
			return
		}
		r.relay = startProcess(s.t, proc.Loopback, s.binary, r.args...)
	}
	events := s.awaitRelay()

	var gaps slot.Set
	for _, e := range events[r.events:] {
		if e.Op == "gap" {
			gaps = gaps.Union(e.slots())
		}
	}
	var wrong error
	if needless := gaps.Without(s.endedSince(r.checkedMS)); !needless.Empty() {
		wrong = fmt.Errorf("no group has ended with the slots %s of its gap", needless)
	}
	for block := range blocks {
		if !gaps.Has(slotOfKey(block)) {
			wrong = errors.Join(wrong, sameWrites(block, events[r.events:], s.changes[block][r.changes[block]:]))
		}
		r.changes[block] = len(s.changes[block])
	}
	if gaps.Empty() || wrong != nil {
		s.rate("the relay", "since its last check", wrong)
	} else {
		s.score.add("the relay" + isRefused)
	}

	r.checkedMS, r.events = s.present().ms, len(events)
	if len(s.batches) > 0 && s.dice.IntN(5) == 0 {
		logStep(s.t, "the relay is killed")
		r.relay.kill()
		r.relay = nil
	}
}

// awaitRelay waits until the relay has read each group that has slots up to now, and its events
// make the keys of the chronicle. It returns all events.
func (s *clusterStorm) awaitRelay() (events []*sinkEvent) {
	sign := fmt.Sprint(s.present().ms)
	s.Wait("the sink to have the keys", func() error {
		s.relay.checkRunning()
		var signs []string
		for _, slots := range s.present().owners {
			if !slots.Empty() {
				key := signPrefix + tagOf(slots.Ranges()[0].First)
				s.mustSend(key, []string{"SET", key, sign})
				signs = append(signs, key)
			}
		}
		time.Sleep(retryPause)

		events = nil
		text, _ := os.ReadFile(s.relay.path) // the relay may have yet to create it
		must(s.t, decodeLines(text, func(e *sinkEvent) error {
			events = append(events, e)
			signs = slices.DeleteFunc(signs, func(key string) bool {
				return !e.Copy && slices.Equal(e.Cmd, []string{"SET", key, sign})
			})
			return nil
		}))
		var err error
		if len(signs) > 0 {
			err = fmt.Errorf("it lacks %q", signs)
		}
		for block := range blocks {
			err = errors.Join(err, differs(block, valueInSink(block, events), s.version(block).value))
		}
		return err
	})
	return events
}

// valueInSink returns the value that the events give a key.
func valueInSink(block int, events []*sinkEvent) (value string) {
	for _, e := range events {
		if e.Key == keyOfBlock(block) || e.Op == "reset" && new(e.slots()).Has(slotOfKey(block)) {
			value = e.written()
		}
	}
	return value
}

// written returns the value that an event sets, or "".
func (e *sinkEvent) written() string {
	if len(e.Cmd) > 2 && e.Cmd[0] == "SET" {
		return e.Cmd[2]
	}
	return ""
}

// sameWrites returns an error unless the events set a key to the values of the changes, in their
// order. A write whose reply was lost has been repeated.
func sameWrites(block int, events []*sinkEvent, changes []change) error {
	var got, want []string
	for _, e := range events {
		if e.Key == keyOfBlock(block) && !e.Copy && e.written() != "" {
			got = append(got, e.written())
		}
	}
	for _, c := range changes {
		if c.value != "" {
			want = append(want, c.value)
		}
	}
	return differs(block, strings.Join(slices.Compact(got), ", "), strings.Join(slices.Compact(want), ", "))
}

// endedSince returns the slots that groups have had since a time, if a group of their name has
// ended since then.
func (c *chronicle) endedSince(ms int64) (slots slot.Set) {
	for _, ended := range c.lives {
		for _, l := range c.lives {
			if ended.endedMS > ms && l.Group == ended.Group {
				slots = slots.Union(c.heldSince(l, ms))
			}
		}
	}
	return slots
}
