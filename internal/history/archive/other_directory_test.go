package archive_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestLostDisk starts a server with an empty directory on the archive of a directory that was lost.
// Retention removes old snapshot sets of the new directory, but not the history of the lost one.
func TestLostDisk(t *testing.T) {
	store := archive.NewFileStore(vfs.NewMem(), place)
	lost := newLife(t, 420, store)
	lost.fill(0, 50, "real")
	lost.save()
	lost.pass()
	want := lost.s.Digest()

	empty := &life{t: t, fs: crashfs.New(), store: store, s: lost.s, o: archive.Options{KeepSets: 2, Grace: time.Second}}
	empty.open()
	defer func() { _ = empty.s.E.Close(false) }()
	for n := range 5 {
		empty.fill(n, n+20, "new")
		empty.save()
		empty.pass()
		empty.s.Clock.Advance(time.Hour.Milliseconds())
	}
	if st := empty.a.Status(); st.History != 2 || st.Current != 1 || st.Sets != 2 {
		t.Errorf("the new directory: %+v", st)
	}
	if got := latestOf(t, lost, 0); !strings.Contains(want, got) {
		t.Errorf("the archive ends with %s, the lost directory was %s", got, want)
	}
}

// TestStandbyBesideStranger lets an unrelated server write the current history of an archive. A
// replica holds only the log that its primary's history lacks. If its primary does not archive, the
// replica holds nothing.
func TestStandbyBesideStranger(t *testing.T) {
	for what, archives := range map[string]bool{"the primary archives": true, "only the stranger archives": false} {
		store := archive.NewFileStore(vfs.NewMem(), place)
		stranger := newLife(t, 421, store)
		stranger.fill(0, 5, "x")
		stranger.pass()

		primary := newLife(t, 422, store)
		primary.s.Close()
		replica := &life{t: t, fs: primary.fs.KillClone(), store: store, s: primary.s, o: archive.Options{Writer: "replica"}}
		primary.open()
		replica.open()
		defer func() { _ = replica.s.E.Close(false) }()
		replica.a = archive.New(archive.Source{
			FS: replica.fs, Dir: replica.s.E.DirAfter, ConsistentPoint: replica.s.E.ConsistentPoint, Now: replica.s.Clock.Now,
			IsReplica: func() bool { return true },
		}, replica.o)

		for n := range 12 {
			stranger.fill(n, n+5, "x")
			stranger.pass()
			for _, l := range []*life{primary, replica} {
				l.s.Do(fmt.Sprintf("MSET a %070000d b %070000d", n, n)) // a segment of each shard ends
			}
			if archives {
				primary.pass()
			}
			replica.pass()
			replica.save()
		}
		if st := replica.a.Status(); !st.Standby || st.Current != 1 || archives && st.History != 2 {
			t.Errorf("%s: %+v", what, st)
		}
		for i := range shards {
			if n := len(replica.s.E.Dir().Log(i).SegmentList()); n > 5 {
				t.Errorf("%s: the replica keeps %d segments of shard %d", what, n, i)
			}
		}
	}
}
