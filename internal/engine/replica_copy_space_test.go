package engine_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// tightFS has only free bytes left while it holds at least fullAt snapshot sets. 0 means never.
type tightFS struct {
	vfs.FS
	free, fullAt atomic.Int64
}

func (f *tightFS) Space(string) (vfs.Space, error) {
	sets, _ := snapshot.List(f.FS, gate.Dir)
	if n := f.fullAt.Load(); n > 0 && int64(len(sets)) >= n {
		return vfs.Space{Total: 1 << 30, Free: f.free.Load()}, nil
	}
	return vfs.Space{Total: 1 << 30, Free: 1 << 29}, nil
}

func TestCopyOnASmallDisk(t *testing.T) {
	for name, c := range map[string]struct {
		sets        byte
		free        int64
		differences bool
	}{
		"history makes room":   {sets: 6, differences: true},
		"only a snapshot fits": {sets: 1, free: 300 << 10},
	} {
		t.Run(name, func(t *testing.T) {
			fs := &tightFS{FS: vfs.NewMem()}
			policy := upkeep.Policy{Keep: 6, History: time.Hour}
			s := keeping(t, fs, &gate.Clock{MS: 1_800_000_000_000}, policy, nil)
			for i := range c.sets {
				s.Do("SET old v" + randomText(i, int(i)*50<<10))
				s.Clock.Advance(1000)
				noError(t, s.E.Snapshots().Save())
			}

			l, want := loaderOf(t, s, "SET new "+randomText(9, 200<<10))
			fs.free.Store(s.E.Dir().Ahead() + c.free)
			fs.fullAt.Store(int64(c.sets))
			s.E.WakeScheduler()
			wait.For(t, "the disk is tight", func() bool { return s.E.Snapshots().Status().Space.Tight })

			var err error
			differences := l.CanLogDifferences()
			if differences {
				_, err = l.LogDifferences(t.Context(), true)
			} else {
				err = l.Finish(log.Cursor{Generation: 1})
			}
			if err != nil || differences != c.differences || s.Digest() != want {
				t.Errorf("as differences: %v; the digest is %s, want %s: %v", differences, s.Digest(), want, err)
			}
		})
	}
}
