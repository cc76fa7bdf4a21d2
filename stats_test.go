package kevy_test

import (
	"errors"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/vfs"
)

func TestStats(t *testing.T) {
	fs := faultfs.New(vfs.NewMem())
	s := open(t, kevy.DefaultConfig().WithDir("data").OnFSForTesting(fs))
	s.Set("a", make([]byte, 1000))
	s.DB(1).SetEx("b", nil, time.Hour)
	s.Snapshot()
	got, err := s.Stats()
	if errors.Join(err, got.WriteErr, got.BackgroundErr) != nil || got.Keys != 2 || got.Expires != 1 ||
		got.MemoryBytes < 1000 || got.LogBytes < 1000 || got.SnapshotBytes == 0 || got.LastSnapshot.IsZero() {
		t.Errorf("%+v, %v", got, err)
	}

	fs.SetFull(true)
	defer fs.SetFull(false)
	for err == nil {
		err = s.Set("a", make([]byte, 1<<20))
	}
	s.Snapshot()
	if got, _ = s.Stats(); !errors.Is(got.WriteErr, kevy.ErrDiskFull) || !errors.Is(got.BackgroundErr, kevy.ErrDiskFull) {
		t.Errorf("on a full disk: %+v", got)
	}
}
