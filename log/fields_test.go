package log

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
)

const fieldAdvice = `see "A field of a frame" in CONTRIBUTING.md`

// putAllFields appends groups in which every field of Frame has a value other than zero. One frame
// is so large that sealing gives it a chunk of its own.
func putAllFields(t *testing.T, l *Log) {
	t.Helper()
	if err := l.Reserve(1 << 16); err != nil {
		t.Fatal(err)
	}
	for i, link := range []Link{Unlinked, Continues, Continued} {
		l.Begin(1000, ByScript, uint64(i+1), 1)
		l.SetAuthor(NewAuthor("ann", "web").WithAddress(netip.MustParseAddrPort("10.0.3.7:51422")))
		l.SetCondition(IfLess)
		l.SetLink(link)
		l.SetCommand(CommandNamed("INCRBY"), 1)
		l.Attach([]byte("selection"), []byte("old"))
		l.Append(&effect.Effect{Op: effect.Set, DB: 3, Args: [][]byte{[]byte("z"), []byte("1")}})
		l.SetCommand(CommandNamed("UNLINK"), MaxStep)
		l.Append(&effect.Effect{Op: effect.Del, Args: [][]byte{[]byte("a"), []byte("b")}})
		l.Attach(nil, []byte(strings.Repeat("o", tinySeals.bigFrame)))
		l.Append(set("k", "v"))
		l.End()

		l.Begin(1001, ByClient, 0, 0)
		l.SetCommand(CommandNamed("SETEX"), 0)
		l.Attach(nil, []byte("alone"))
		l.Append(set("k", "w"))
		l.End()
	}
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
}

// eachFrameOf calls f with the frames of a log that have a prefix, or with all if the prefix is "".
func eachFrameOf(t *testing.T, l *Log, prefix string, f func(*Frame)) {
	t.Helper()
	o := ReaderOptions{Limit: LimitWritten, Follow: true, Groups: true}
	if prefix != "" {
		o.Prefixes = [][]byte{[]byte(prefix)}
	}
	r, err := l.NewReader(l.Oldest(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for {
		frame, err := r.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		if frame.Wanted(o.Prefixes) {
			f(frame)
		}
	}
}

// allFields returns every field of the frames that eachFrameOf finds, as text.
func allFields(t *testing.T, l *Log, prefix string) (frames []string) {
	t.Helper()
	eachFrameOf(t, l, prefix, func(f *Frame) { frames = append(frames, fmt.Sprintf("%#v", *f)) })
	return frames
}

// fieldsDir returns a directory with the frames of putAllFields.
func fieldsDir(t *testing.T) (*Dir, Options) {
	t.Helper()
	o := testOptions(vfs.NewMem())
	o.sealSizes, o.Now, o.Rand = tinySeals, func() int64 { return 1000 }, func() uint64 { return 1 }
	d, _ := mustOpen(t, o)
	if err := d.Allow(dataformat.All()); err != nil {
		t.Fatal(err)
	}
	putAllFields(t, d.Log(0))
	return d, o
}

// TestEveryFieldIsTested fails for a field of Frame that TestFieldsSurvive would not miss.
func TestEveryFieldIsTested(t *testing.T) {
	d, _ := fieldsDir(t)
	unset := reflect.VisibleFields(reflect.TypeFor[Frame]())
	eachFrameOf(t, d.Log(0), "", func(f *Frame) {
		unset = slices.DeleteFunc(unset, func(field reflect.StructField) bool {
			return !reflect.ValueOf(f).Elem().FieldByIndex(field.Index).IsZero()
		})
	})
	for _, field := range unset {
		t.Errorf("putAllFields writes no frame with Frame.%s, or the log drops it: %s", field.Name, fieldAdvice)
	}
}

// TestFieldsSurvive: every field of a frame is the same in a replica's copy, after a crash, and in
// a sealed segment, also for a reader with a prefix.
func TestFieldsSurvive(t *testing.T) {
	d, o := fieldsDir(t)
	all, some := allFields(t, d.Log(0), ""), allFields(t, d.Log(0), "k")
	check := func(what string, l *Log) {
		t.Helper()
		if got := allFields(t, l, ""); !slices.Equal(got, all) {
			t.Errorf("%s: got %.2000q, want %.2000q: %s", what, got, all, fieldAdvice)
		}
		if got := allFields(t, l, "k"); !slices.Equal(got, some) {
			t.Errorf("%s, with a prefix: got %.2000q, want %.2000q: %s", what, got, some, fieldAdvice)
		}
	}

	// The same options make the same generation, so the copy takes the frames as they are.
	other := o
	other.FS = vfs.NewMem()
	replica, _ := mustOpen(t, other)
	copyRaw(t, d.Log(0), replica.Log(0))
	check("replica", replica.Log(0))

	if err := d.Close(false); err != nil {
		t.Fatal(err)
	}
	d, _ = mustOpen(t, o)
	check("after a crash", d.Log(0))

	if n, err := d.Seal(); n != 1 || err != nil {
		t.Fatalf("sealed %d segments: %v", n, err)
	}
	check("sealed", d.Log(0))
}

// copyRaw appends the groups of one log to another, as a replica does.
func copyRaw(t *testing.T, from, to *Log) {
	t.Helper()
	r, err := from.NewReader(from.Oldest(), ReaderOptions{Limit: LimitWritten})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var group []byte
	for f, err := r.Next(); err == nil; f, err = r.Next() {
		if group = append(group, r.s.Raw()...); !f.GroupLast {
			continue
		}
		if err := to.Reserve(len(group)); err != nil {
			t.Fatal(err)
		}
		if _, err := to.AppendRaw(Cursor{f.Cursor.Generation, f.Group}, group); err != nil {
			t.Fatal(err)
		}
		group = nil
	}
	if err := to.Sync(); err != nil {
		t.Fatal(err)
	}
}

// TestFieldsOfChange fails for a field of Frame that Change neither has nor leaves out on purpose.
func TestFieldsOfChange(t *testing.T) {
	renamed := map[string]string{
		"Cursor": "Offset", "Payload": "Argv", "Key": "Argv", "Op": "Argv", "author": "User", "address": "Address",
	}
	leftOut := []string{
		"Mask", "Single", "GroupFirst", "GroupLast", "Continues", "Continued", "Step", "Undo", "Old", "Condition",
	}

	d, _ := fieldsDir(t)
	set := map[string]bool{}
	eachFrameOf(t, d.Log(0), "", func(f *Frame) {
		c, err := f.Change()
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range reflect.VisibleFields(reflect.TypeFor[Change]()) {
			set[field.Name] = set[field.Name] || !reflect.ValueOf(c).FieldByIndex(field.Index).IsZero()
		}
	})
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Frame]()) {
		if !set[field.Name] && !set[renamed[field.Name]] && !slices.Contains(leftOut, field.Name) {
			t.Errorf("Frame.Change drops Frame.%s: %s", field.Name, fieldAdvice)
		}
	}
}
