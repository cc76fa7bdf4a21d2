package archive_test

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
)

// names lists the objects of an archive, without the records of completeness.
func names(t testing.TB, s archive.Store) (all []string) {
	t.Helper()
	if err := s.List(context.Background(), "", func(e archive.Entry) { all = append(all, e.Name) }); err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(all, func(name string) bool { return strings.HasPrefix(name, "ARCHIVE.complete.") })
}

// holds returns the file that an object contains, which verify names.
func holds(name string) string {
	if i := strings.LastIndexByte(name, '.'); strings.Count(name[i+1:], "-") == 2 {
		return name[:i]
	}
	return name
}

func content(t testing.TB, s archive.Store, name string) []byte {
	t.Helper()
	r, err := s.Get(t.Context(), name, 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// problems returns what Verify reports, or the error of opening the archive.
func problems(s archive.Store) string {
	fsys, dir, err := archive.OpenFS(context.Background(), s)
	if err != nil {
		return err.Error()
	}
	defer fsys.Close()
	v, err := history.Verify(history.Source{FS: fsys, Dir: dir, Damage: fsys.Damage}, history.VerifyOptions{})
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, d := range v.Damage {
		all = append(all, d.Problem)
	}
	return strings.Join(all, "\n")
}

// damageAll damages one object after the other. Verify must name each of them.
func damageAll(t *testing.T, l *life, damage func(name string)) {
	t.Helper()
	l.o.Grace = 1
	l.open2()
	for range 2 { // the newest segments get several objects
		l.write(5)
		l.record()
		l.pass()
	}
	for _, name := range names(t, l.store) {
		whole := content(t, l.store, name)
		damage(name)
		if got := problems(l.store); !strings.Contains(got, holds(name)) {
			t.Errorf("%s is damaged; verify says %q", name, got)
		}
		if err := l.store.Put(t.Context(), name, strings.NewReader(string(whole)), int64(len(whole))); err != nil {
			t.Fatal(err)
		}
	}
	l.sound()
}

// open2 restarts the store and deletes retired objects.
func (l *life) open2() {
	l.t.Helper()
	l.restart()
	l.s.Clock.Advance(10)
	l.pass()
}

func TestDamage(t *testing.T) {
	tier.Long(t)
	for what, damage := range map[string]func([]byte) []byte{
		"a flipped bit": func(b []byte) []byte { b[len(b)/2] ^= 4; return b },
		"cut":           func(b []byte) []byte { return b[:len(b)-1] },
		"longer":        func(b []byte) []byte { return append(b, 0) },
	} {
		t.Run(what, func(t *testing.T) {
			l := newLife(t, 21, archive.NewFileStore(vfs.NewMem(), place))
			l.live(40)
			damageAll(t, l, func(name string) {
				b := string(damage(content(t, l.store, name)))
				if err := l.store.Put(t.Context(), name, strings.NewReader(b), int64(len(b))); err != nil {
					t.Fatal(err)
				}
			})
		})
	}
	t.Run("missing", func(t *testing.T) {
		l := newLife(t, 22, archive.NewFileStore(vfs.NewMem(), place))
		l.live(40)
		damageAll(t, l, func(name string) {
			if err := l.store.Delete(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		})
	})
}
