package log

import (
	"bytes"
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestZerosAhead leaves zeros at the end of a segment that is not the newest. A crash does that
// between the creation of the next segment and the truncation of this one. The zeros are no damage;
// other bytes are.
func TestZerosAhead(t *testing.T) {
	killed, items := build(t, []int{3, 2, 1, 4}, 1)
	for _, c := range []struct {
		name   string
		behind []byte
		fine   bool
	}{
		{"one zero", make([]byte, 1), true},
		{"all that is written ahead", make([]byte, len(zeros)), true},
		{"more", make([]byte, len(zeros)+1), false},
		{"a byte among zeros", append(make([]byte, 4096), 1), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			fsys := killed.KillClone()
			b := fileBytes(t, fsys, segmentPath(1))
			setBytes(t, fsys, segmentPath(1), append(bytes.Clone(b), c.behind...))
			if c.fine {
				reopen(t, fsys, items, len(items))
				return
			}
			if d, _, err := Open(testOptions(fsys)); err == nil {
				_ = d.Close(false)
				t.Fatal("opened")
			}
		})
	}
}

// TestWritesAhead looks at the file under always. There are zeros after the end, not too many, and
// none after a clean close.
func TestWritesAhead(t *testing.T) {
	killed, _ := build(t, []int{1})
	o := testOptions(killed)
	o.Policy = Always
	d, _ := mustOpen(t, o)
	l := d.Log(0)
	for range 50 {
		put(t, l, 100)
		l.maintain(false)
	}
	end := int(l.w.seg.end.Load())
	b := fileBytes(t, killed, l.w.seg.path())
	ahead := b[end:]
	if len(ahead) < len(zeros)/2 || len(ahead) > len(zeros) || !bytes.Equal(ahead, zeros[:len(ahead)]) {
		t.Fatalf("%d bytes behind the end, want %d to %d zeros", len(ahead), len(zeros)/2, len(zeros))
	}
	if err := d.Close(true); err != nil {
		t.Fatal(err)
	}
	if b := fileBytes(t, killed, l.w.seg.path()); len(b) != end {
		t.Fatalf("%d bytes after a clean end, want %d", len(b), end)
	}
}

// TestRefusedAhead refuses the zeros that are written ahead. The error may be about earlier frames,
// so these are written again before they count as durable.
func TestRefusedAhead(t *testing.T) {
	fsys := faultfs.New(vfs.NewMem())
	o := testOptions(fsys)
	o.Policy = No
	d, _ := mustOpen(t, o)
	l := d.Log(0)
	put(t, l, 3)
	var writes atomic.Int32
	fsys.Inject(faultfs.OnPath(".seg", func(op faultfs.Op) error {
		if op.Kind == faultfs.OpWriteAt && writes.Add(1) == 1 {
			return syscall.EDQUOT
		}
		return nil
	}))

	l.wmu.Lock()
	zeroed := l.w.zeroed
	err := l.writeAhead()
	if !errors.Is(err, ErrDiskFull) || l.suspect.Load() == nil || l.w.zeroed != zeroed {
		t.Errorf("%v, zeros up to %d, before %d", err, l.w.zeroed, zeroed)
	}
	l.wmu.Unlock()

	wait.For(t, "a sync", func() bool { return l.Sync() == nil && l.Durable() == 3 })
	if writes.Load() < 2 {
		t.Error("the frames were not written again")
	}
	wait.For(t, "space", func() bool { return l.Reserve(1) == nil })
}
