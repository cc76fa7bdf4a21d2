package archive_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
)

// deleteStore calls before with the name of each object that is removed.
type deleteStore struct {
	archive.Store
	before func(name string)
}

func (s *deleteStore) Delete(ctx context.Context, name string) error {
	s.before(name)
	return s.Store.Delete(ctx, name)
}

// TestSharedRemovedMeanwhile lets a server begin a history that shares objects with an old one.
// Before the new history is published, the server of the old one retires and removes these objects.
// The new history must not name them.
func TestSharedRemovedMeanwhile(t *testing.T) {
	files := archive.NewFileStore(vfs.NewMem(), place)
	old := newLife(t, 430, files)
	old.o = archive.Options{KeepSets: 1, Grace: time.Second}
	old.restart()
	for range 4 { // segments that both have
		old.s.Do("SET k " + noise(old, 70_000))
		old.s.Clock.Advance(1)
	}
	old.pass()
	old.s.Close()
	copied := old.fs.KillClone()
	old.open()
	old.fill(0, 20, "old")
	old.pass()

	hook := &hookStore{Store: files, before: func(string) {}}
	l := &life{t: t, fs: copied, store: hook, s: old.s}
	l.open()
	defer func() { _ = l.s.E.Close(false) }()
	l.fill(0, 30, "new")
	l.save()
	removed := false
	hook.before = func(name string) {
		if strings.HasPrefix(name, "shard-") && !removed {
			removed = true
			old.fill(0, 20, "more")
			old.save()
			old.pass()
			old.s.Clock.Advance(2000)
			old.pass() // removes what it has given up
		}
	}
	l.pass()
	if st := l.a.Status(); st.History != 2 {
		t.Errorf("%+v", st)
	}
	if got := latestOf(t, l, 2); !strings.Contains(l.s.Digest(), got) {
		t.Errorf("the new history ends with %s, the directory is %s", got, l.s.Digest())
	}
}

// TestRetiredFirstUnnamed removes no object that the manifest still names.
func TestRetiredFirstUnnamed(t *testing.T) {
	store := &deleteStore{Store: archive.NewFileStore(vfs.NewMem(), place)}
	removed := 0
	store.before = func(name string) {
		removed++
		if strings.Contains(string(content(t, store, "ARCHIVE")), name) {
			t.Errorf("%s is removed, and the manifest names it", name)
		}
	}
	l := newLife(t, 431, store)
	l.o = archive.Options{KeepSets: 1, Grace: time.Second}
	l.restart()
	for n := range 4 {
		l.fill(n, n+20, "x")
		l.save()
		l.pass()
		l.s.Clock.Advance(2000)
	}
	if removed == 0 {
		t.Error("nothing was removed")
	}
}
