package archive_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestResume lets a pass fail when only the manifest is missing. The next pass, in another process,
// must not send the parts again, except one that was damaged meanwhile. It may send sealed
// segments, which are small.
func TestResume(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		ffs := faultfs.New(vfs.NewMem())
		l := newLife(t, 61, archive.NewFileStore(ffs, place))
		l.write(1)
		l.pass()
		l.write(400) // fills several segments
		ffs.Inject(func(op faultfs.Op) error {
			if op.Kind == faultfs.OpCreate && strings.HasSuffix(op.Path, "ARCHIVE.put") {
				return syscall.EIO
			}
			return nil
		})
		if err := l.a.Pass(context.Background()); err == nil {
			t.Fatal("the manifest can't be put, and the pass succeeds")
		}
		sent := l.a.Status().Shipped
		ffs.Inject(nil)
		l.restart()
		if damaged {
			name, size := "", 0
			for _, n := range names(t, l.store) { // find the largest
				if b := content(t, l.store, n); len(b) > size {
					name, size = n, len(b)
				}
			}
			b := content(t, l.store, name)
			b[len(b)/3] ^= 1
			if err := l.store.Put(t.Context(), name, strings.NewReader(string(b)), int64(len(b))); err != nil {
				t.Fatal(err)
			}
		}
		l.pass()
		again := l.a.Status().Shipped
		if sent < 10_000 || damaged != (again > sent/20) || again > sent {
			t.Errorf("damaged %v: %d bytes were sent, and then %d", damaged, sent, again)
		}
		l.record()
		l.pass()
		if l.check() == 0 {
			t.Error("nothing can be restored")
		}
	}
}

// TestRun archives in the background. While the store fails, the pauses grow. Afterwards the
// archive catches up.
func TestRun(t *testing.T) {
	ffs := faultfs.New(vfs.NewMem())
	ffs.Inject(func(faultfs.Op) error { return syscall.EIO })
	l := newLife(t, 62, archive.NewFileStore(ffs, place))
	l.o.Interval = 1
	l.restart()
	l.write(30)
	l.record()
	ctx, quit := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); l.a.Run(ctx) }()
	for l.a.Status().Failures == 0 { // wait for the first failure
		runtime.Gosched() // the first retry comes after about a second
	}
	if st := l.a.Status(); st.Err == nil || st.LagMS != -1 {
		t.Errorf("while the store fails: %+v", st)
	}
	ffs.Inject(nil)
	for st := l.a.Status(); st.LagMS != 0 || st.Err != nil; st = l.a.Status() {
		runtime.Gosched() // a second: the first retry
	}
	quit()
	<-done
	l.check()
}

// TestDroppedAtTheEnd deletes a segment from the directory although the archive may need it. If the
// archive has all its frames, the archive continues. Otherwise it begins a new history with what
// the directory still has, and keeps the old one.
func TestDroppedAtTheEnd(t *testing.T) {
	for _, all := range []bool{true, false} {
		l := newLife(t, 63, archive.NewFileStore(vfs.NewMem(), place))
		first := l.s.E.Dir().Log(0)
		big := onFirst(l.s) + strings.Repeat("x", 70_000)
		if !all {
			l.s.Do(onFirst(l.s) + "1")
			l.pass()
		}
		l.s.Do(big)
		l.record()
		for first.Segments() == 1 { // wait until the log begins a second segment
			runtime.Gosched()
		}
		if all {
			l.pass()
		}
		l.s.Do(onFirst(l.s) + "2")
		l.record()
		l.save()
		must(t, l.s.E.Dir().ClearPin(archive.Pin))
		_, err := l.s.E.Dir().DropUnneeded()
		if must(t, err); first.SegmentList()[0].Number != 2 {
			t.Fatal("nothing was dropped")
		}
		l.pass()
		if st := l.a.Status(); all != (st.History == 1) || st.Current != st.History {
			t.Errorf("all was there %v: %+v", all, st)
		}
		if !all {
			l.sound()
			if l.check() == 0 {
				t.Error("nothing can be restored")
			}
		} else if n := l.check(); n != 2*len(l.instants) {
			t.Errorf("%d of %d points were restored", n, 2*len(l.instants))
		}
	}
}

// onFirst returns a SET command for a key on the first shard, without the value.
func onFirst(s *gate.Store) string {
	c := s.E.NewCtx()
	for i := 0; ; i++ {
		if k := fmt.Sprint("k", i); c.ShardOf([]byte(k)) == 0 {
			return "SET " + k + " "
		}
	}
}
