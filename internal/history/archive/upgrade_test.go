package archive_test

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
)

// version1 returns a directory with an archive of version 1, as an older kevy wrote them, and the
// digest of the last state. The archive "whole" has one history. The directory of "mixed" was
// replaced by an older copy and continued the same archive, so two histories are mixed in it.
func version1(t *testing.T, which string) (l *life, digest string) {
	t.Helper()
	f, err := os.Open("testdata/version1.tar.gz")
	must(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	must(t, err)
	data, files := crashfs.New(), vfs.NewMem()
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		name, ours := strings.CutPrefix(h.Name, which+"/")
		if !ours || h.Typeflag != tar.TypeReg {
			continue
		}
		b, err := io.ReadAll(r)
		must(t, err)
		kind, rest, _ := strings.Cut(name, "/")
		var to vfs.FS = data
		at := path.Join(gate.Dir, rest)
		switch kind {
		case "digest":
			digest = strings.TrimSpace(string(b))
			continue
		case "archive":
			to, at = files, path.Join(place, rest)
		}
		must(t, to.MkdirAll(path.Dir(at)))
		must(t, vfs.WriteFile(to, at, b))
		for at != path.Dir(at) {
			at = path.Dir(at)
			must(t, to.SyncDir(at))
		}
	}
	l = &life{t: t, rng: rand.New(rand.NewPCG(1, 1)), fs: data, store: archive.NewFileStore(files, place)}
	l.s = &gate.Store{Clock: &gate.Clock{MS: 1_900_000_000_000}}
	return l, digest
}

// sourceOf opens a history of an archive as the tools do.
func sourceOf(t *testing.T, s archive.Store, id int) history.Source {
	t.Helper()
	fsys, dir, err := archive.OpenHistory(t.Context(), s, id)
	must(t, err)
	t.Cleanup(fsys.Close)
	return history.Source{FS: fsys, Dir: dir, Notes: fsys.Notes, Doubtful: fsys.Unproven, Joints: fsys.Joints}
}

func flushAll(t *testing.T) history.Pattern {
	t.Helper()
	p, err := history.ParsePattern("FLUSHALL")
	must(t, err)
	return p
}

// TestVersion1 reads an archive of version 1 and continues it.
func TestVersion1(t *testing.T) {
	l, digest := version1(t, "whole")
	if got := latestOf(t, l, 0); got != digest {
		t.Errorf("the archive ends with %s, not %s", got, digest)
	}
	l.o.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	l.open()
	defer func() { _ = l.s.E.Close(false) }()
	if !strings.Contains(l.s.Digest(), digest) {
		t.Errorf("the directory is %s, not %s", l.s.Digest(), digest)
	}
	l.pass()
	l.live(30)
	if st := l.a.Status(); st.History != 1 || st.Current != 1 {
		t.Errorf("%+v", st)
	}
	if l.check() != 2*len(l.instants) {
		t.Error("not all points can be restored")
	}
	if src := sourceOf(t, l.store, 0); src.Doubtful ||
		!strings.HasPrefix(string(content(t, l.store, "ARCHIVE")), `{"version":9,`) {
		t.Error("the archive is still one of version 1")
	}
	b, err := history.BuildFrom(sourceOf(t, l.store, 0), history.Before(flushAll(t)), nil, nil)
	must(t, err)
	b.Release()
}

// TestVersion1Mixed checks that a mixed archive is recognized, and that the directory's history is
// kept in addition.
func TestVersion1Mixed(t *testing.T) {
	l, digest := version1(t, "mixed")
	if v, err := history.Verify(sourceOf(t, l.store, 0), history.VerifyOptions{Deep: true}); err != nil || !v.Doubtful {
		t.Errorf("before the directory is at hand: %v, %+v", err, v)
	}
	l.open()
	defer func() { _ = l.s.E.Close(false) }()
	l.pass()
	if got := latestOf(t, l, 0); got != digest {
		t.Errorf("the archive ends with %s, the directory had %s", got, digest)
	}
	v, err := history.Verify(sourceOf(t, l.store, 1), history.VerifyOptions{})
	if err != nil || len(v.Damage) != 2 || !strings.Contains(v.Damage[0].Problem, "mixture of two histories") {
		t.Errorf("verify of the mixture: %v, %+v", err, v)
	}
	if _, err := history.BuildFrom(sourceOf(t, l.store, 1), history.Latest(), nil, nil); err == nil ||
		!strings.Contains(err.Error(), "mixture of two histories") {
		t.Errorf("a state that never existed is restored: %v", err)
	}
	b, err := history.BuildFrom(sourceOf(t, l.store, 1), history.Before(flushAll(t)), nil, nil)
	must(t, err)
	b.Release()
}
