package archive_test

import (
	"context"
	"flag"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// strideFlag says how many operations a sweep tests: one of so many, from a random one on. 1 tests
// all.
var strideFlag = flag.Int("archive.stride", 23, "sweeps take one operation of so many")

// script is a short life with every step of a pass: parts, merged parts, sealed segments, snapshot
// sets, retention and deletion. It calls pass where the server would work on the archive.
func script(l *life, pass func()) {
	l.t.Helper()
	step := func(commands int) {
		l.write(commands)
		l.record()
	}
	step(5)
	pass()
	step(5)
	pass()
	step(60) // ends segments
	l.save()
	pass()
	step(4)
	l.s.Do("FLUSHALL")
	l.record()
	step(30)
	l.save()
	pass()
	step(3)
	l.s.Clock.Advance(2000) // allows retired objects to be deleted
	l.save()
	step(1)
	pass()
}

// mutates reports whether an operation changes the file system. A crash is simulated before each of
// these.
func mutates(k faultfs.OpKind) bool {
	switch k {
	case faultfs.OpCreate, faultfs.OpWriteAt, faultfs.OpSync, faultfs.OpRename, faultfs.OpRemove, faultfs.OpMkdirAll,
		faultfs.OpSyncDir:
		return true
	default:
		return false
	}
}

// sweeps counts the operations of the script on the archive's file system.
func sweeps(t *testing.T, kinds func(faultfs.OpKind) bool) (n int) {
	t.Helper()
	ffs := faultfs.New(crashfs.New())
	ffs.Inject(func(op faultfs.Op) error {
		if kinds(op.Kind) {
			n++
		}
		return nil
	})
	l := newLife(t, 31, archive.NewFileStore(ffs, place))
	l.o = archive.Options{KeepSets: 1, Grace: 1000}
	l.restart()
	script(l, l.pass)
	return n
}

// TestFaults lets each operation on the archive fail once. What was published before must stay
// readable, and the next pass must succeed.
func TestFaults(t *testing.T) {
	tier.Long(t)
	all := func(k faultfs.OpKind) bool { return true }
	total := sweeps(t, all)
	if total < 300 {
		t.Fatalf("the script has %d operations", total)
	}
	stride := *strideFlag
	failed := 0
	for at := 1 + rand.IntN(stride); at <= total; at += stride {
		n := 0
		ffs := faultfs.New(crashfs.New())
		ffs.Inject(func(op faultfs.Op) error {
			if n++; n == at {
				return syscall.EIO
			}
			return nil
		})
		l := newLife(t, 31, archive.NewFileStore(ffs, place))
		l.o = archive.Options{KeepSets: 1, Grace: 1000}
		l.restart()
		script(l, func() {
			if err := l.a.Pass(context.Background()); err != nil {
				failed++
				if err := l.a.Pass(context.Background()); err != nil {
					t.Fatalf("operation %d failed, and then the next pass: %v", at, err)
				}
			}
		})
		ffs.Inject(nil)
		if n := l.check(); n == 0 {
			t.Fatalf("operation %d: nothing can be restored", at)
		}
	}
	if failed < total/stride/2 {
		t.Errorf("%d of %d faults made a pass fail", failed, total/stride)
	}
}

// powerFails returns a file system whose machine loses power before the changing operation number
// at. after returns the file system after the failure, or nil before it.
func powerFails(at int) (ffs *faultfs.FS, after func() *crashfs.FS) {
	n, base := 0, crashfs.New()
	var left *crashfs.FS
	ffs = faultfs.New(base)
	ffs.Inject(func(op faultfs.Op) error {
		if mutates(op.Kind) {
			n++
		}
		if n < at {
			return nil
		}
		if left == nil {
			left = base.CrashClone(rand.New(rand.NewPCG(uint64(at), 5)))
		}
		return syscall.EIO
	})
	return ffs, func() *crashfs.FS { return left }
}

// TestCrashes simulates a power failure of the archive's machine before each changing operation.
// Then the server continues with what is left. Everything that the manifest names must exist.
func TestCrashes(t *testing.T) {
	tier.Long(t)
	total, crashes := sweeps(t, mutates), 0
	stride := *strideFlag
	for at := 1 + rand.IntN(stride); at <= total; at += stride {
		ffs, after := powerFails(at)
		l := newLife(t, 31, archive.NewFileStore(ffs, place))
		l.o = archive.Options{KeepSets: 1, Grace: 1000}
		l.restart()
		crashed := false
		script(l, func() {
			// A pass may succeed although the power has failed: its last step can be the removal of an
			// empty directory, whose error does not matter.
			err := l.a.Pass(context.Background())
			if after() == nil || crashed {
				if err != nil {
					t.Fatalf("crash at operation %d: a pass with power has failed: %v", at, err)
				}
				return
			}
			crashed = true
			l.store = archive.NewFileStore(after(), place)
			if _, _, err := archive.OpenFS(context.Background(), l.store); err == nil {
				l.sound()
			}
			l.kill(false) // the server stops too
			l.pass()
		})
		if crashed {
			crashes++
		}
		if l.check() == 0 {
			t.Fatalf("crash at operation %d: nothing can be restored", at)
		}
	}
	if want := total / stride * 8 / 10; crashes < want { // the number of operations varies
		t.Errorf("%d crashes, want %d", crashes, want)
	}
}
