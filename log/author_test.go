package log

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/vfs"
)

// putBy appends a group of two frames. Their value is what checkAuthors expects as their author.
func putBy(t *testing.T, l *Log, cause FrameCause, a Author, want string) {
	t.Helper()
	if err := l.Reserve(2000); err != nil {
		t.Fatal(err)
	}
	l.Begin(1000, cause, 0, 0)
	l.SetAuthor(a)
	l.Append(set("first", want))
	l.Append(set("second", want))
	l.End()
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
}

// checkAuthors checks the frames of putBy that have a prefix, and returns their number.
func checkAuthors(t *testing.T, d *Dir, prefix string) (frames int) {
	t.Helper()
	o := ReaderOptions{Limit: LimitWritten, Follow: true, Prefixes: [][]byte{[]byte(prefix)}}
	r, err := d.Log(0).NewReader(d.Log(0).Oldest(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for {
		f, err := r.Next()
		if err == io.EOF {
			return frames
		}
		if err != nil {
			t.Fatal(err)
		}
		if c, err := f.Change(); err != nil || c.User+"/"+c.Client != string(c.Argv[2]) {
			t.Fatalf("frame %v: %q by %q and %q, %v", f.Cursor, c.Argv, c.User, c.Client, err)
		}
		if f.HasAuthor() && !d.HasAuthors() {
			t.Fatalf("frame %v has an author, but the directory's version is %d", f.Cursor, d.version.Load())
		}
		if f.Wanted(o.Prefixes) {
			frames++
		}
	}
}

// TestAuthors: frames keep their authors in raw and sealed segments, for readers with prefixes, and
// when older segments are dropped.
func TestAuthors(t *testing.T) {
	o := testOptions(vfs.NewMem())
	o.sealSizes, o.Window = tinySeals, 1
	d, _ := mustOpen(t, o)
	if err := errors.Join(d.AllowAuthors(), d.AllowDatabases()); err != nil {
		t.Fatal(err)
	}
	l, long := d.Log(0), strings.Repeat("x", MaxName-1)
	var second Cursor
	for range 2 {
		second = l.Tail()
		putBy(t, l, ByClient, NewAuthor("ann", "web"), "ann/web")
		putBy(t, l, ByClient, NewAuthor("default", ""), "/")
		putBy(t, l, ByScript, NewAuthor("default", "web"), "default/web")
		putBy(t, l, ByRestore, NewAuthor("\xff\r\n", ""), "\xff\r\n/")
		putBy(t, l, ByClient, NewAuthor("", "web"), "/web")
		putBy(t, l, ByClient, NewAuthor(long+"é", long+long+long), long+"/"+long+"x")
		putBy(t, l, ByExpiry, NewAuthor("ann", "web"), "/")
		putBy(t, l, ByEviction, NewAuthor("ann", "web"), "/")
		if err := d.NewGeneration(CauseFlush); err != nil {
			t.Fatal(err)
		}
	}
	check := func(what string, groups int) {
		t.Helper()
		if all, some := checkAuthors(t, d, ""), checkAuthors(t, d, "second"); all != 2*groups || some != groups {
			t.Errorf("%s: %d frames, %d with the prefix", what, all, some)
		}
	}
	check("raw", 16)

	if n, err := d.Seal(); n != 2 || err != nil {
		t.Fatalf("sealed %d segments: %v", n, err)
	}
	check("sealed", 16)

	if err := d.SetSnapshot("s", []Cursor{second}); err != nil {
		t.Fatal(err)
	}
	d.dropAfterRoll()
	check("after retention", 8)
}

// TestUpgradeToAuthors: a directory of the first version keeps its frames when it gets authors. The
// manifest has the new version before such a frame can be there, whatever ends the process.
func TestUpgradeToAuthors(t *testing.T) {
	fsys := crashfs.New()
	ffs := faultfs.New(fsys)
	d, _ := mustOpen(t, testOptions(ffs))
	putBy(t, d.Log(0), ByClient, Author{}, "/")
	if v := d.version.Load(); v != manifestVersion {
		t.Errorf("without authors: version %d", v)
	}

	clones := clonesAtWrites(ffs, fsys, rand.New(rand.NewPCG(1, 2)))
	if err := d.AllowAuthors(); err != nil {
		t.Fatal(err)
	}
	putBy(t, d.Log(0), ByClient, NewAuthor("ann", "web"), "ann/web")
	ffs.Inject(nil)
	frames := 0
	for i, c := range append(clones(), fsys.KillClone()) {
		d, _ := mustOpen(t, testOptions(c))
		if frames = checkAuthors(t, d, ""); frames < 2 {
			t.Errorf("crash %d: %d frames", i, frames)
		}
	}
	if frames != 4 {
		t.Errorf("%d frames at the end", frames)
	}
}

// TestAuthorFormat: the stored form of an author stays as it is. Lengths that leave no room for the
// payload are damage.
func TestAuthorFormat(t *testing.T) {
	for user, want := range map[string]string{"ann": "annweb\x03\x03", "default": "web\xff\x03"} {
		e := NewEncoder(1, Cursor{7, 3}, 0)
		e.Begin(1, ByClient, 0, 0)
		e.SetAuthor(NewAuthor(user, "web"))
		e.Append(set("k", "v"))
		e.End()
		if e.Buf[posFlags] != 0x17 || !strings.HasSuffix(string(e.Buf), "v\r\n"+want) {
			t.Errorf("frame of %s: %q", user, e.Buf)
		}

		e.Buf[len(e.Buf)-1] = 200
		fixChecksums(e.Buf)
		if _, err := NewRawStream(e.Buf, "test", 1, Cursor{7, 3}).Next(); !errors.Is(err, ErrCorrupt) {
			t.Errorf("a name that is longer than its frame: %v", err)
		}
	}
}

// BenchmarkAuthor appends SETs with client names of several lengths, and writes them to a file.
func BenchmarkAuthor(b *testing.B) {
	for _, length := range []int{0, 10, MaxName} {
		b.Run(fmt.Sprint(length), func(b *testing.B) {
			appendAndFlush(b, NewAuthor("default", strings.Repeat("x", length)), 256)
		})
	}
}
