package upkeep

import (
	"log/slog"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/internal/engine/storetest"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// fakeStore implements Store. Its state, usage, replica group and free space are what the test
// sets. The scheduler is stopped, so the test takes each step.
type fakeStore struct {
	*storetest.Store
	state    State
	usage    Usage
	groupErr error
	commit   chan error // if set, AwaitCommit waits for it
	closed   chan int   // if set, it gets the shard of each view that is closed
	free     int64
}

func (s *fakeStore) Dir() *log.Dir                         { return s.Log }
func (s *fakeStore) State() State                          { return s.state }
func (s *fakeStore) Err() error                            { return s.Log.Err() }
func (s *fakeStore) TakeFlush() int64                      { return 0 }
func (s *fakeStore) Usage() Usage                          { return s.usage }
func (s *fakeStore) EndSegments() error                    { return s.Log.EndSegments() }
func (s *fakeStore) Resume(next *log.Dir, _ *log.Recovery) { s.Log = next }
func (s *fakeStore) PrimaryPoint() ([]log.Cursor, error)   { return s.Tails(), nil }
func (s *fakeStore) ConfirmPrimary() error                 { return s.groupErr }

func (s *fakeStore) AwaitCommit() error {
	if s.commit != nil {
		return <-s.commit
	}
	return s.groupErr
}

func (s *fakeStore) Capture() *Frozen {
	img := s.Image()
	return &Frozen{
		Image: *img,
		Saved: func() { s.usage = Usage{} },
		Close: func(shard int) time.Duration {
			img.Views[shard].Close()
			if s.closed != nil {
				s.closed <- shard
			}
			return 0
		},
	}
}

type fakeDisk struct {
	vfs.FS
	free *int64
}

func (d fakeDisk) Space(string) (vfs.Space, error) {
	return vfs.Space{Free: *d.free, Total: 100 << 30}, nil
}

// start returns a Keeper for a new fake store, with so many sets, one a minute.
func start(t *testing.T, p Policy, sets int) (*Keeper, *fakeStore) {
	s := &fakeStore{Store: storetest.New(t), free: 50 << 30}
	disk, logger := fakeDisk{s.FS, &s.free}, slog.New(slog.DiscardHandler)
	k := New(s, Options{
		FS: disk, Logger: logger, Gate: removal.NewGate(logger), Writer: s.Writer(),
		Policy: &p, Chosen: &Chosen{Time: true, Size: true, Sets: true},
		Disk: diskbudget.New(diskbudget.Options{
			FS: disk, Dir: storetest.Path, Logger: logger, Now: s.Now,
			Ahead: func() int64 { return s.Log.Ahead() },
			Poll:  func() {},
		}),
	})
	s.Open(k.OpenLog)
	s.Must(k.Start(true))
	t.Cleanup(k.Close)
	k.StopScheduler()

	for range sets {
		s.Set("a", "1")
		s.Advance(time.Minute)
		s.Must(k.Snapshots.SaveAtNewSegments())
	}
	return k, s
}
