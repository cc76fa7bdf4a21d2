package archive_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// stopNode ends the archiver of a node that has no lease, and has committed its log up to a point.
func (l *life) stopNode(t *testing.T, committed []log.Cursor) error {
	return archive.New(archive.Source{
		FS: l.fs, Dir: l.s.E.DirAfter, Now: l.s.Clock.Now, Leads: func() bool { return false },
		CommittedPoint: func() ([]log.Cursor, int64) { return committed, l.s.Clock.Now() },
	}, archive.Options{Store: l.store}).Finish(t.Context())
}

// TestLastUpload checks that a stopping node sends exactly its committed frames, and that its
// successor continues the same history.
func TestLastUpload(t *testing.T) {
	old := newLife(t, 441, archive.NewFileStore(vfs.NewMem(), place))
	old.fill(0, 10, "archived")
	next := replicaOf(t, old)
	if old.stopNode(t, old.s.E.LogTails()) == nil {
		t.Error("no error, although the archive has no history")
	}
	old.pass()
	endsWith := func(digest string) {
		t.Helper()
		if got := latestOf(t, old, 0); !strings.Contains(digest, got) {
			t.Fatalf("the archive ends with %s, want %s", got, digest)
		}
	}

	early := old.s.E.LogTails()
	old.fill(10, 20, "committed")
	must(t, next.s.E.NewApplier().Apply(old.s.FramesFor(next.s)))
	committed, digest := old.s.E.LogTails(), old.s.Digest()
	old.fill(20, 30, "not committed")
	must(t, old.stopNode(t, committed))
	endsWith(digest)

	// A node that was the primary long ago must not shorten the archive.
	must(t, old.stopNode(t, early))
	endsWith(digest)

	var leads atomic.Bool
	leads.Store(true)
	next.asNode(&leads)
	must(t, next.s.E.Promote())
	next.fill(20, 30, "of the successor")
	next.pass()
	must(t, old.stopNode(t, committed))
	endsWith(next.s.Digest())
	if _, _, err := archive.OpenHistory(t.Context(), old.store, 2); err == nil {
		t.Error("the archive has a second history")
	}
}
