package log

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
)

// openQuiet opens a directory of one shard whose committer has ended, so only the test syncs.
func openQuiet(t *testing.T) (*Dir, *crashfs.FS, *faultfs.FS) {
	t.Helper()
	disk := crashfs.New()
	faulty := faultfs.New(disk)
	d, _ := mustOpen(t, testOptions(faulty))
	stopCommitters(d)
	return d, disk, faulty
}

func stopCommitters(d *Dir) {
	for _, l := range d.logs {
		close(l.quit)
		<-l.done
		l.done = nil
	}
}

// flushOnce writes one frame, and ends the generation with a second one.
func flushOnce(t *testing.T, d *Dir) {
	t.Helper()
	l := d.Log(0)
	put(t, l, 1)
	err := d.BeginAfterFlush(&Bridge{Before: func() {
		l.Begin(1000, ByClient, 0, 0)
		l.Append(set("k", "flush"))
		l.End()
	}})
	if err != nil {
		t.Fatal(err)
	}
}

// recoveredTail returns where the log of a crashed directory ends.
func recoveredTail(t *testing.T, fsys *crashfs.FS) Cursor {
	t.Helper()
	_, rec := mustOpen(t, testOptions(fsys))
	return rec.Shards[0].Found
}

func TestFlushWaitsForNoSync(t *testing.T) {
	d, disk, faulty := openQuiet(t)
	l, start := d.Log(0), d.Log(0).Tail()
	syncs := func() int { return faulty.Count(faultfs.OpSync) + faulty.Count(faultfs.OpSyncDir) }
	before := syncs()
	for range d.mostUnpublished() {
		flushOnce(t, d)
	}
	if n := syncs() - before; n != 0 || l.DurableTail() != start {
		t.Errorf("%d syncs; durable to %v, want %v", n, l.DurableTail(), start)
	}

	// A kill loses nothing, and a tool sees all generations.
	if got := recoveredTail(t, disk.KillClone()); got != l.Tail() {
		t.Errorf("after a kill the log ends at %v, want %v", got, l.Tail())
	}
	if _, rec, err := OpenReadOnly(disk, "data"); err != nil || rec.Shards[0].Tail != l.Tail() {
		t.Errorf("a tool finds %+v, %v; want %v", rec, err, l.Tail())
	}

	// The number of unsynced generations is bounded.
	flushOnce(t, d)
	if l.DurableTail() != l.Tail() {
		t.Errorf("durable to %v, want %v", l.DurableTail(), l.Tail())
	}
}

func TestUnsyncedGenerationsBecomeDurable(t *testing.T) {
	for name, sync := range map[string]func(*Dir) error{
		"Sync":       func(d *Dir) error { return d.Log(0).Sync() },
		"a manifest": func(d *Dir) error { return d.SetPin("pin", []Cursor{{}}) },
		"a second":   func(d *Dir) error { d.maintainGenerations(true); return nil },
		"SyncTo": func(d *Dir) error {
			done := make(chan struct{})
			d.Log(0).SyncTo(d.Log(0).Tail(), func() { close(done) })
			<-done
			return nil
		},
		"always":               func(d *Dir) error { d.SetPolicy(Always); return nil },
		"a flush under always": func(d *Dir) error { d.SetPolicy(Always); flushOnce(t, d); return nil },
	} {
		d, disk, _ := openQuiet(t)
		flushOnce(t, d)
		flushOnce(t, d)
		err := sync(d)
		tail := d.Log(0).Tail()
		if err != nil || d.Log(0).DurableTail() != tail {
			t.Errorf("%s: %v; durable to %v, want %v", name, err, d.Log(0).DurableTail(), tail)
		}
		for seed := range uint64(10) {
			if got := recoveredTail(t, disk.Crash(rand.New(rand.NewPCG(seed, 0)))); got != tail {
				t.Errorf("%s: after a power failure the log ends at %v, want %v", name, got, tail)
			}
		}
	}
}

func TestFailedSyncOfAGeneration(t *testing.T) {
	d, _, faulty := openQuiet(t)
	start := d.Log(0).Tail()
	flushOnce(t, d)
	faulty.Inject(faultfs.FailNth(faultfs.OpSync, 1, syscall.EIO))
	for range 2 {
		if err := d.Log(0).Sync(); !errors.Is(err, ErrFailed) || d.Log(0).DurableTail() != start {
			t.Errorf("Sync: %v; durable to %v, want %v", err, d.Log(0).DurableTail(), start)
		}
	}
}

// Without a descriptor for the next file, the flush closes those of the unsynced generations.
func TestFlushWithoutDescriptors(t *testing.T) {
	d, _, faulty := openQuiet(t)
	flushOnce(t, d)
	faulty.Inject(faultfs.FailNth(faultfs.OpCreate, 1, syscall.EMFILE))
	flushOnce(t, d)
	if l := d.Log(0); l.DurableTail() != l.Tail() || len(l.Lineage()) != 3 {
		t.Errorf("durable to %v, want %v; generations %v", l.DurableTail(), l.Tail(), l.Lineage())
	}
}
