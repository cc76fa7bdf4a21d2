package archive_test

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestStoppedFollowerIsNotComplete: a Redis goes on taking writes after its follower has stopped.
func TestStoppedFollowerIsNotComplete(t *testing.T) {
	for _, follows := range []bool{false, true} {
		l := newLife(t, 630, archive.NewFileStore(vfs.NewMem(), place))
		l.a = archive.New(archive.Source{
			FS: l.fs, Dir: l.s.E.DirAfter, ConsistentPoint: l.s.E.ConsistentPoint, Now: l.s.Clock.Now,
			HasPrimary: func() bool { return follows },
		}, l.o)
		l.fill(0, 5, "x")
		must(t, l.a.Finish(t.Context()))
		if record := string(content(t, l.store, "ARCHIVE.complete.1")); strings.Contains(record, "stopped") == follows {
			t.Errorf("follows a Redis: %v, and has recorded %s", follows, record)
		}
	}
}
