package engine_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/log"
)

// TestOldValuesOnAFullDisk: a command whose old values find no room changes nothing, also if its
// effects were folded to find them.
func TestOldValuesOnAFullDisk(t *testing.T) {
	fs := faultfs.New(crashfs.New())
	s := gate.Open(t, fs, 1, &gate.Clock{MS: 1_800_000_000_000})
	defer s.Close()
	s.E.SetOldValues([]string{"k"}, 1<<20)
	big := strings.Repeat("x", 200<<10)
	s.Do("RPUSH k " + big + " small")
	s.Do("SADD members a")
	fs.SetFull(true)
	for try := 0; !strings.HasPrefix(s.Do("SET filler "+big[:100<<10]), "-MISCONF "); try++ {
		if try == 500 {
			t.Fatal("a full disk refused nothing")
		}
	}

	before := s.Digest()
	for _, line := range []string{"LPOP k", "SUNIONSTORE k members", "MULTI ; DEL k ; SET k v"} {
		if got := s.Do(line); !strings.HasPrefix(got, "-MISCONF ") || s.Digest() != before {
			t.Errorf("%s: %.60q, and the digest went from %s to %s", line, got, before, s.Digest())
		}
	}
	fs.SetFull(false)
}

// TestOldValuesChangeNothingElse: commands that change a key twice take another way through the
// engine. Their replies, frames and notifications stay the same.
func TestOldValuesChangeNothingElse(t *testing.T) {
	run := func(prefixes ...string) (seen []string) {
		s := openTarget(t)
		s.E.SetOldValues(prefixes, 100)
		heard := s.listen()
		for _, line := range []string{
			"HSETEX {o}h EX 9 FIELDS 1 f v", "HSETEX {o}h EX 9 FIELDS 1 f w", "HSET {o}g f v", "RENAME {o}h {o}g",
			"RPUSH {o}l 2 1", "SORT {o}l STORE {o}g", "LMOVE {o}l {o}l LEFT RIGHT", "XADD {o}x MAXLEN 0 1-1 f v",
		} {
			from := s.Cursors()
			seen = append(seen, s.Do(line), loggedSince(t, s.Store, from), s.Digest())
		}
		return slices.Concat(seen, heard.events, heard.keys)
	}
	if with, without := run(""), run(); !slices.Equal(with, without) || !slices.Contains(with, "rename_to {o}g") {
		t.Errorf("with old values: %q\nwithout: %q", with, without)
	}
}

// TestMovesHaveNoOldValues: the keys of a move are neither replaced nor removed.
func TestMovesHaveNoOldValues(t *testing.T) {
	s := openTarget(t)
	s.E.SetOldValues([]string{""}, 100)
	s.Do("SET own 1")
	importing := s.mark(slot.Importing)
	if err := s.imports(effectsOf(t, "SET {m}a 1", "SET {m}a 2")); err != nil {
		t.Fatal(err)
	}
	s.mark(slot.Abandoned)
	if err := s.E.DropMoved(t.Context()); err != nil {
		t.Fatal(err)
	}

	var moved []string
	for shard, c := range importing.Cursors {
		for _, f := range s.frames(shard, c) {
			if f.Cause == log.ByMove {
				moved = append(moved, fmt.Sprint(f.Op, len(f.Old)))
			}
		}
	}
	if want := []string{"SET 0", "SET 0", "DEL 0"}; !slices.Equal(moved, want) {
		t.Errorf("the frames of the move, with the sizes of their old values: %q", moved)
	}
}
