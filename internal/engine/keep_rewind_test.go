package engine

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/snapshot"
)

// deposedPrimary returns a replica with a frame after fork that no node will commit.
func deposedPrimary(t *testing.T) (e *Engine, fork []log.Cursor) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	e, _, err := Open(Options{Rounds: true, Log: log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 2}})
	check(err)
	t.Cleanup(func() { check(e.Close(true)) })
	check(e.Promote())
	_, fork = e.Tails()
	c := e.NewCtx()
	c.Args, c.W = bytes.Fields([]byte("SET a 1")), new(resp.Writer)
	c.Cmd, _ = command.Resolve(c.Args)
	e.Run(c, new(Ticket))
	check(e.BecomeReplica())
	e.SetCommitPatience(time.Hour)
	return e, fork
}

// A node gets no commit until it has replaced its log. So no snapshot that waits for one may be in
// the way, whatever has started it. A disk that is short of space starts one after the other.
func TestReplaceTheLogWhileASnapshotWaits(t *testing.T) {
	starts := map[string]func(*upkeep.Snapshotter){
		"history-max-age": func(s *upkeep.Snapshotter) { s.SetPolicy(upkeep.Policy{MaxAge: 16 * time.Millisecond}) },
		"scheduler":       func(s *upkeep.Snapshotter) { s.Schedule(upkeep.RewriteLog) },
	}
	replacements := map[string]func(*Engine, []log.Cursor) error{
		"rewind": func(e *Engine, fork []log.Cursor) error {
			_, err := e.Rewind(fork)
			return err
		},
		"full copy": func(e *Engine, _ []log.Cursor) error {
			b, err := e.BeginBootstrap(snapshot.Set{ID: snapshot.FormatID(1), Shards: make([]snapshot.ShardSet, 2)})
			if err != nil {
				return err
			}
			return b.Abandon()
		},
	}
	for cause, start := range starts {
		for name, replace := range replacements {
			t.Run(cause+"/"+name, func(t *testing.T) {
				e, fork := deposedPrimary(t)
				start(e.Snapshots())
				wait.For(t, "the snapshot waits for the commit", func() bool {
					e.rounds.mu.Lock()
					defer e.rounds.mu.Unlock()
					return len(e.rounds.waiting) > 0
				})
				if err := replace(e, fork); err != nil {
					t.Fatal(err)
				}

				// A counted failure would make the node refuse writes when it is the primary again. An error
				// other than that of a missing commit would call off a shutdown that has started the snapshot.
				s := e.Snapshots().Status()
				k := s.ByKind[upkeep.RewriteLog]
				if s.Count > 0 || k.Failures > 0 || (k.Tried && !errors.Is(k.Err, ErrUncommitted)) {
					t.Errorf("%d sets were published, %d failures were counted, and the error is %v", s.Count, k.Failures, k.Err)
				}
			})
		}
	}
}
