package snapwriter_test

import (
	"errors"
	"log/slog"
	"path"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/engine/snapwriter"
	"github.com/kevydb/kevy/internal/engine/storetest"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

func TestSetHasTheFrozenState(t *testing.T) {
	s := storetest.New(t).Open(log.Open)
	s.Set("a", "1")
	s.Set("b", "2")
	w, img := s.Writer(), s.Image()
	var done []int
	img.Digest, img.Done = true, func(shard int) { done = append(done, shard) }
	s.Set("c", "later")
	set, err := w.Write(s.Log, img)
	s.Must(err)

	loaded := keyspaces.New(s.Log.HashSeed())
	defer loaded.Release()
	h, _, err := snapshot.Load(s.FS, snapshot.ShardPath(snapshot.Dir(storetest.Path, set.ID), 0), loaded.Fold)
	s.Must(err)
	if keys, sum := loaded.Digest(nil, 0); keys != 2 || h.Cursor.Offset != 2 || command.FormatDigest(sum) != set.Digest {
		t.Errorf("loaded %d keys at %s with digest %x from %+v", keys, h.Cursor, sum, set)
	}
	if w.KeysWritten() != 2 || !slices.Equal(done, []int{0}) {
		t.Errorf("%d keys written, shards %v done", w.KeysWritten(), done)
	}
}

func TestIDsGrowWhenTheClockGoesBack(t *testing.T) {
	s := storetest.New(t).Open(log.Open)
	first, err := s.Writer().Write(s.Log, s.Image())
	s.Must(err)
	s.Advance(-time.Hour)
	if second, err := s.Writer().Write(s.Log, s.Image()); err != nil || second.ID <= first.ID {
		t.Errorf("set %s follows %s: %v", second.ID, first.ID, err)
	}
}

func TestFailureLeavesNoFiles(t *testing.T) {
	damaged, tooNew := errors.New("damaged view"), errors.New("format too new")
	for want, arrange := range map[error]func(*storetest.Store, *snapwriter.Writer){
		snapwriter.ErrClosed: func(_ *storetest.Store, w *snapwriter.Writer) { w.Close() },
		damaged: func(_ *storetest.Store, w *snapwriter.Writer) {
			w.Check = func(int, keyspaces.Views) error { return damaged }
		},
		tooNew: func(_ *storetest.Store, w *snapwriter.Writer) {
			w.Allow = func(dataformat.Features) error { return tooNew }
		},
		syscall.EIO: func(s *storetest.Store, _ *snapwriter.Writer) {
			s.FS.Inject(faultfs.OnPath("snap", faultfs.FailNth(faultfs.OpWriteAt, 1, syscall.EIO)))
		},
	} {
		s := storetest.New(t).Open(log.Open)
		s.Set("a", "1")
		w := s.Writer()
		arrange(s, w)
		_, got := w.Write(s.Log, s.Image())
		left, err := snapshot.Left(s.FS, storetest.Path)
		s.Must(err)
		if !errors.Is(got, want) || len(left)+len(s.Sets()) > 0 {
			t.Errorf("got %v, want %v; unfinished sets %v, published ones %v", got, want, left, s.Sets())
		}
	}
}

// shortOfMemory returns a store with 100 keys, and a pacer that finds no memory spare. take makes
// the keyspace seem to grow.
func shortOfMemory(t *testing.T) (s *storetest.Store, p *pace.Pacer, take func()) {
	s = storetest.New(t).Open(log.Open)
	for i := range 100 {
		s.Set(strconv.Itoa(i), "v")
	}
	var allocated atomic.Int64
	p = pace.New(func() []pace.Shard {
		return []pace.Shard{{Keys: 1 << 30, Allocated: allocated.Load()}}
	}, slog.New(slog.DiscardHandler))
	go p.Run(t.Context(), pace.Host{
		Read: func() spare.Reading { return spare.Reading{Limit: 1 << 30, Spare: -1} }, HoldWrites: func(bool) {},
	})
	return s, p, func() { allocated.Add(1 << 30) }
}

func TestHurryBeginsTheFileAgain(t *testing.T) {
	s, p, take := shortOfMemory(t)
	w, img := s.Writer(), s.Image()
	files := 0
	img.Pace = p.Begin(pace.Job{Keys: 100})
	defer img.Pace.End()
	name := path.Base(snapshot.ShardPath("", 0))
	s.FS.Inject(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpCreate && path.Base(op.Path) == name {
			files++
			take()
			wait.Within(wait.Limit, img.Pace.Hurried)
		}
		return nil
	})
	set, err := w.Write(s.Log, img)
	s.Must(err)

	loaded := keyspaces.New(s.Log.HashSeed())
	defer loaded.Release()
	_, _, err = snapshot.Load(s.FS, snapshot.ShardPath(snapshot.Dir(storetest.Path, set.ID), 0), loaded.Fold)
	s.Must(err)
	if files != 2 || loaded.Len() != 100 || w.KeysWritten() != 100 {
		t.Errorf("%d files, %d keys written, %d loaded", files, w.KeysWritten(), loaded.Len())
	}
}

func TestGivenUpSetLeavesNoFiles(t *testing.T) {
	s, p, take := shortOfMemory(t)
	img := s.Image()
	img.Pace = p.Begin(pace.Job{Keys: 100, Optional: true})
	defer img.Pace.End()
	take()
	wait.For(t, "the pacer", img.Pace.GivenUp)
	_, got := s.Writer().Write(s.Log, img)
	left, err := snapshot.Left(s.FS, storetest.Path)
	s.Must(err)
	if !errors.Is(got, snapwriter.ErrGivenUp) || len(left)+len(s.Sets()) > 0 {
		t.Errorf("got %v; unfinished sets %v, published ones %v", got, left, s.Sets())
	}
}

// A primary that was deposed must not finish a set that it can't publish, because its rewind waits.
func TestRefusalEndsTheWriting(t *testing.T) {
	s := storetest.New(t).Open(log.Open)
	for i := range 100 {
		s.Set(strconv.Itoa(i), "v")
	}
	refused, approval := errors.New("not committed"), make(chan error, 1)
	approval <- refused
	w, img := s.Writer(), s.Image()
	img.Approval = approval
	if _, err := w.Write(s.Log, img); !errors.Is(err, refused) || w.KeysWritten() > 1 || len(s.Sets()) > 0 {
		t.Errorf("%v after %d keys, with the sets %v", err, w.KeysWritten(), s.Sets())
	}
}
