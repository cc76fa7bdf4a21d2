package clusters

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// shrink drains and forgets the group g2, and returns the plan of forget.
func (o *operator) shrink(second *group.Node) string {
	o.t.Helper()
	o.cluster("drain", "g2")
	second.Stop()
	return o.cluster("forget", "g2")
}

// each sends a command with each of 100 keys to the key's owner, and counts the replies that are
// want.
func (o *operator) each(want string, command func(key string) []string, second *group.Node) (n int) {
	for i := range 100 {
		key, owner := fmt.Sprint("key:", i), o.first
		if slot.Of([]byte(key)) >= slot.Count/2 {
			owner = second
		}
		if owner.Must(command(key)...).Text() == want {
			n++
		}
	}
	return n
}

// restoreAll restores the cluster from its archive. It returns the number of keys, and the output.
func (o *operator) restoreAll(args ...string) (keys int, out string, err error) {
	to := filepath.Join(o.t.TempDir(), "new")
	args = append([]string{"restore", "--cluster", "--from", o.archive, "--to", to, "--json"}, args...)
	out, err = pastTool(o.t, args...)
	var result struct{ Groups []struct{ Keys int } }
	if err == nil {
		err = json.Unmarshal([]byte(out), &result)
	}
	for _, g := range result.Groups {
		keys += g.Keys
	}
	return keys, out, err
}

// shrinkAndGrow writes and deletes 100 keys while the first g2 exists, and then replaces that
// group. It returns the node of the new g2, and a time before the deletions.
func (o *operator) shrinkAndGrow() (second *group.Node, full string) {
	second = o.grow()
	o.each("", func(key string) []string { return []string{"SET", key, "v"} }, second)
	full = endOfMillisecond()
	o.each("", func(key string) []string { return []string{"DEL", key} }, second)
	o.shrink(second)
	return o.grow(), full
}

func TestUndoAfterANameIsUsedAgain(t *testing.T) {
	tier.Full(t)
	o := newOperator(t, true)
	second, full := o.shrinkAndGrow()
	mustPrint(t, "Changed 100 keys", "undo", "--addr", second.Addr(), "--command", "DEL", "--since", full)
	if n := o.each("v", func(key string) []string { return []string{"PAST.AT", full, "GET", key} }, second); n != 100 {
		t.Errorf("PAST.AT finds %d of 100 keys", n)
	}
	changes := 0
	for i := range 100 {
		if r, err := second.Do("PAST.LOG", fmt.Sprint("key:", i)); err == nil && r.Err() == nil {
			if changes++; len(r.Elems) != 3 {
				t.Fatalf("PAST.LOG key:%d: %s", i, r.String())
			}
		}
	}
	if changes == 0 {
		t.Error("PAST.LOG answers for no key")
	}
}

func TestRestoreAfterANameIsUsedAgain(t *testing.T) {
	o := newOperator(t, true)
	second, full := o.shrinkAndGrow()
	o.first.Must("SET", "b", "later")
	second.Must("SET", "a", "later")
	second.Stop() // a stop brings the archive up to date
	o.first.Stop()
	if keys, out, err := o.restoreAll(); err != nil || keys != 2 {
		t.Errorf("the newest state has %d of 2 keys: %v\n%s", keys, err, out)
	}
	if keys, out, err := o.restoreAll("--time", full); err != nil || keys != 100 {
		t.Errorf("the time of the first g2 has %d of 100 keys: %v\n%s", keys, err, out)
	}
	mustPrint(t, `"keys":1,`, "restore", "--same-cluster", "--from", o.archive+"/group-g2", "--json", "--to",
		filepath.Join(t.TempDir(), "g2"))
}

func TestRestoreWithoutTheArchiveOfANewGroup(t *testing.T) {
	tier.Full(t)
	o := newOperator(t, true)
	if plan := o.shrink(o.grow()); !strings.Contains(plan, "stays in its archive") {
		t.Errorf("the plan of forget:\n%s", plan)
	}
	g := o.NewGroup("g2", o.first.Host)
	g.Nodes[0].Flags = []string{"--archive-url", ""}
	g.Join()
	o.cluster("rebalance")
	o.first.Stop()

	_, out, err := o.restoreAll()
	_, advice, _ := strings.Cut(out, "--time ")
	if err == nil || !strings.Contains(out, "the history of group g2") {
		t.Fatalf("%v\n%s", err, out)
	}
	if _, out, err := o.restoreAll("--time", strings.Fields(advice)[0]); err != nil {
		t.Errorf("with the advice: %v\n%s", err, out)
	}
}

func TestForgottenGroupWithoutAnArchive(t *testing.T) {
	tier.Full(t)
	o := newOperator(t, false)
	o.first.Must("MSET", "a", "first", "{a}2", "first")
	o.first.Must("SET", "{b}kept", "first")
	early := endOfMillisecond()
	o.first.Must("SET", "{b}kept", "bad")
	beforeGrowth := endOfMillisecond()
	second := o.grow()
	second.Must("SET", "a", "second")
	during := endOfMillisecond()
	if plan := o.shrink(second); !strings.Contains(plan, "What may be lost") || !strings.Contains(plan, "history") {
		t.Errorf("the plan of forget:\n%s", plan)
	}
	second = o.grow()

	// These questions do not need the first g2.
	expectReply(t, second, "first", "PAST.AT", early, "GET", "a")
	expectReply(t, o.first, "bad", "PAST.AT", during, "GET", "{b}kept")
	if r := o.first.Must("PAST.LOG", "{b}kept"); len(r.Elems) != 2 {
		t.Errorf("PAST.LOG: %s", r.String())
	}
	undo := func(args ...string) (string, error) {
		return pastTool(t, append([]string{"undo", "--addr", o.first.Addr()}, args...)...)
	}
	o.first.Must("SET", "c", "v")
	o.first.Must("DEL", "c")
	for _, args := range [][]string{
		{"--since", early, "--until", beforeGrowth, "--dry-run"},
		{"--since", early, "--prefix", "{b}"},
		{"--command", "DEL"},
	} {
		if out, err := undo(args...); err != nil || !strings.Contains(out, "1 key") {
			t.Errorf("undo %q: %v\n%s", args, err, out)
		}
	}
	expectReply(t, o.first, "first", "GET", "{b}kept")

	// These do.
	const cause = "group g2 had these keys until"
	expectReply(t, second, "ERR "+cause, "PAST.AT", during, "GET", "a")
	expectReply(t, second, "ERR "+cause, "PAST.LOG", "a")
	for _, args := range [][]string{{"--since", early}, {"--command", "MSET"}} {
		if out, err := undo(args...); err == nil || !strings.Contains(out, cause) {
			t.Errorf("undo %q: %v\n%s", args, err, out)
		}
	}
}

// A relay that has slept through the whole life of the first g2 must report a gap, and go on.
func TestRelayAfterANameIsUsedAgain(t *testing.T) {
	tier.Full(t)
	o := newOperator(t, false)
	binary, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	sink := filepath.Join(t.TempDir(), "events.jsonl")
	relay := func(owner *group.Node, value string) (events string) {
		cmd := exec.CommandContext(t.Context(), binary, "feed", "relay", "--emit", "changes", "--on-gap", "copy",
			"--from", o.first.Addr(), "--to", "file://"+sink)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() { _, _ = cmd.Process.Signal(os.Interrupt), cmd.Wait() }()
		o.Wait("the relay to send "+value, func() error {
			owner.Must("SET", "a", value)
			text, _ := os.ReadFile(sink) // the relay has yet to create it
			if events = string(text); !strings.Contains(events, value) {
				return errors.New("it has not")
			}
			return nil
		})
		return events
	}

	relay(o.first, "earlier")
	second, _ := o.shrinkAndGrow()
	if events := relay(second, "later"); !strings.Contains(events, `"op":"gap"`) {
		t.Errorf("the relay has reported no gap:\n%.2000s", events)
	}
}

// Each path is in the keys of one group only, and the hash has moved since the deploy.
func TestUndoOfPathsInACluster(t *testing.T) {
	tier.Long(t)
	o := newOperator(t, false)
	o.first.Must("SET", "b", `{"price":450,"stock":10}`)
	o.first.Must("HSET", "a", "discount", "5", "stock", "10")
	since := endOfMillisecond()
	o.first.Must("SET", "b", `{"price":0,"stock":9}`)
	o.first.Must("HSET", "a", "discount", "0", "stock", "9")
	second := o.grow()

	undo := []string{"undo", "--addr", second.Addr(), "--since", since, "--only-field", ".price"}
	out, err := pastTool(t, append(undo, "--only-field", ".prize", "--yes", "--json")...)
	if err == nil || !strings.Contains(out, "path .prize") || !strings.Contains(out, ".stock, .discount, .price") {
		t.Errorf("%v\n%s", err, out)
	}
	mustPrint(t, "Changed 2 keys", append(undo, "--only-field", ".discount", "--yes")...)
	got := o.first.Must("GET", "b").Text() + " " + second.Must("HMGET", "a", "discount", "stock").Flat()
	if got != `{"price":450,"stock":9} 5 9` {
		t.Error(got)
	}
}
