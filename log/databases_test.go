package log

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
)

// putIn appends a group with a frame for each of the databases.
func putIn(t testing.TB, l *Log, databases ...uint16) {
	t.Helper()
	if err := l.Reserve(100 * len(databases)); err != nil {
		t.Fatal(err)
	}
	l.Begin(1000, ByClient, 0, 0)
	for _, db := range databases {
		e := set(fmt.Sprintf("key:%d", db), "value")
		e.DB = db
		l.Append(e)
	}
	l.End()
	if err := l.Flush(); err != nil {
		t.Fatal(err)
	}
}

// databasesOf returns the database of each frame from c on, as Frame.Effect has it.
func databasesOf(t testing.TB, l *Log, c Cursor, o ReaderOptions) (databases []uint16) {
	t.Helper()
	r, err := l.NewReader(c, o)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var e effect.Effect
	for {
		f, err := r.Next()
		if err != nil {
			return databases
		}
		if err := f.Effect(&e); err != nil || string(e.Args[0]) != fmt.Sprintf("key:%d", e.DB) || f.DB != e.DB {
			t.Errorf("frame %v of database %d: %s %q, %v", f.Cursor, f.DB, e.Op, e.Args, err)
		}
		databases = append(databases, e.DB)
	}
}

// TestFramesOfDatabases: a frame keeps its database's number in raw and sealed segments, for
// readers with prefixes, after a restart, and in a log that copies the bytes.
func TestFramesOfDatabases(t *testing.T) {
	fsys := vfs.NewMem()
	o := testOptions(fsys)
	o.sealSizes = tinySeals
	d, _ := mustOpen(t, o)
	if err := d.AllowDatabases(); err != nil {
		t.Fatal(err)
	}
	l, from := d.Log(0), d.Log(0).Tail()
	var want []uint16
	for range 20 {
		putIn(t, l, 0, 3, 65535, 1)
		want = append(want, 0, 3, 65535, 1)
	}
	check := func(what string, l *Log, c Cursor) {
		t.Helper()
		if got := databasesOf(t, l, c, ReaderOptions{Limit: LimitWritten, Follow: true}); !slices.Equal(got, want) {
			t.Errorf("%s: databases %v", what, got)
		}
		got := databasesOf(t, l, c, ReaderOptions{Limit: LimitWritten, Follow: true, Prefixes: [][]byte{[]byte("key:3")}})
		if n := len(slices.DeleteFunc(got, func(db uint16) bool { return db != 3 })); n != 20 {
			t.Errorf("%s, by prefix: %d frames of database 3", what, n)
		}
	}
	check("raw", l, from)

	copied, _ := mustOpen(t, func() Options { o := o; o.Dir, o.Follower = "copy", true; return o }())
	raw, first := rawFrom(t, l, from)
	enc := NewEncoder(0, copied.Log(0).Tail(), 0)
	st := NewRawStream(raw, "test", 0, first)
	var e effect.Effect
	enc.Begin(1000, ByClient, 0, 0)
	for f, err := st.Next(); err == nil; f, err = st.Next() {
		if err := f.Effect(&e); err != nil {
			t.Fatal(err)
		}
		enc.Append(&e)
	}
	enc.End()
	if _, err := copied.Log(0).AppendRaw(copied.Log(0).Tail(), enc.Buf); err != nil {
		t.Fatal(err)
	}
	if err := copied.Log(0).Flush(); err != nil {
		t.Fatal(err)
	}
	check("copied", copied.Log(0), Cursor{copied.Log(0).Generation(), 0})

	if err := d.NewGeneration(CauseFlush); err != nil {
		t.Fatal(err)
	}
	if n, err := d.Seal(); n != 1 || err != nil {
		t.Fatalf("sealed %d segments: %v", n, err)
	}
	check("sealed", l, from)
	if err := d.Close(true); err != nil {
		t.Fatal(err)
	}
	d, _ = mustOpen(t, o)
	check("after a restart", d.Log(0), from)
}

// rawFrom returns the bytes of the frames from c on.
func rawFrom(t testing.TB, l *Log, c Cursor) (raw []byte, first Cursor) {
	t.Helper()
	r, err := l.NewReader(c, ReaderOptions{Limit: LimitWritten})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	b, first, _, err := r.NextRaw(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	return slices.Clone(b), first
}

// TestManifestOfDatabases: the manifest has the new version before a frame of another database can
// be there, whatever ends the process. A directory without such frames keeps the old version.
func TestManifestOfDatabases(t *testing.T) {
	version := func(fsys vfs.FS) int {
		t.Helper()
		m, err := readManifest(fsys, "data")
		if err != nil {
			t.Fatal(err)
		}
		return m.Version
	}
	fsys := crashfs.New()
	ffs := faultfs.New(fsys)
	d, _ := mustOpen(t, testOptions(ffs))
	put(t, d.Log(0), 3)
	if err := d.NewGeneration(CauseFlush); err != nil {
		t.Fatal(err)
	}
	if v := version(fsys); v != manifestVersion || d.HasDatabases() {
		t.Errorf("database 0 alone: version %d", v)
	}

	clones := clonesAtWrites(ffs, fsys, rand.New(rand.NewPCG(1, 2)))
	if err := d.AllowDatabases(); err != nil {
		t.Fatal(err)
	}
	putIn(t, d.Log(0), 0, 7)
	if err := d.Log(0).Sync(); err != nil {
		t.Fatal(err)
	}
	ffs.Inject(nil)
	for i, c := range append(clones(), fsys.KillClone()) {
		v := version(c)
		d, _ := mustOpen(t, testOptions(c))
		r, err := d.Log(0).NewReader(d.Log(0).Oldest(), ReaderOptions{Limit: LimitWritten, Follow: true})
		if err != nil {
			t.Fatal(err)
		}
		for f, err := r.Next(); err == nil; f, err = r.Next() {
			if f.DB != 0 && v != 2 {
				t.Errorf("crash %d: frame %v of database %d in a directory of version %d", i, f.Cursor, f.DB, v)
			}
		}
		r.Close()
		if now := version(c); now != v || d.HasDatabases() != (v == 2) {
			t.Errorf("crash %d: version %d was %d", i, now, v)
		}
	}
	if v := version(fsys); v != 2 || !d.HasDatabases() {
		t.Errorf("with databases: version %d", v)
	}
}
