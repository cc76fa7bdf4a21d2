package upgrade

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestNotesNeedNoFormat: releases read and undo frames with the notes of package harm. Formats
// before 5 have no room for a note.
func TestNotesNeedNoFormat(t *testing.T) {
	tier.Long(t)
	for _, release := range proc.Releases {
		if release.Format >= 5 {
			t.Run(release.Commit, func(t *testing.T) { testNotes(t, release) })
		}
	}
}

func testNotes(t *testing.T, release proc.Release) {
	old, dir := release.Build(t), t.TempDir()
	s := proc.StartIn(t, dir, "--data-format", strconv.Itoa(release.Format))
	c := wire.DialT(t, s.Addr)
	for _, line := range []string{"RPUSH q" + strings.Repeat(" job", 100), "LTRIM q 0 49", "LTRIM q 1 0", "RPUSH q new"} {
		wire.Text(t, c, strings.Fields(line)...)
	}
	if rows := tool(t, today(t), "history", "--json", "--addr", s.Addr); !strings.Contains(rows, `"harm":100`) {
		t.Fatalf("the frames have no notes: %s", rows)
	}
	must(t, s.Stop())

	s, err := proc.StartBinary(old, dir)
	must(t, err)
	defer s.Kill()
	tool(t, old, "undo", "--addr", s.Addr, "--since", "-1h", "--command", "LTRIM", "--on-conflict", "merge", "--yes")
	if n := wire.Text(t, wire.DialT(t, s.Addr), "LLEN", "q"); n != "101" {
		t.Errorf("the queue has %s jobs, want 101", n)
	}
}
