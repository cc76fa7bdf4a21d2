package engine

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// TestCommittedPoint checks that the point includes no round that is pending or abandoned.
func TestCommittedPoint(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	e, _, err := Open(Options{Rounds: true, Log: log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 2}})
	check(err)
	defer func() { check(e.Close(true)) }()
	check(e.Promote())

	roundWith := func(line string) (uint64, []log.Cursor) {
		c := e.NewCtx()
		c.Args, c.W = bytes.Fields([]byte(line)), new(resp.Writer)
		c.Cmd, _ = command.Resolve(c.Args)
		e.Run(c, new(Ticket))
		round, ends, err := e.EndRound()
		check(err)
		return round, ends
	}
	expect := func(want []log.Cursor) {
		t.Helper()
		if got, _ := e.CommittedPoint(); !slices.Equal(got, want) {
			t.Fatalf("the point is %v, want %v", got, want)
		}
	}

	_, first := roundWith("SET a 1")
	empty, _ := roundWith("GET a")
	if _, second := roundWith("SET a 2"); slices.Equal(first, second) {
		t.Fatal("SET has logged nothing")
	}
	expect(nil)
	e.Commit(empty)
	expect(first)

	// The commit of another primary says nothing about the second SET.
	check(e.BecomeReplica())
	later, _ := roundWith("GET a")
	e.Commit(later)
	expect(first)
}
