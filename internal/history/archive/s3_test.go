package archive_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/s3"
)

// TestRanges lists ranges and folders, in a folder and in a bucket.
func TestRanges(t *testing.T) {
	for _, url := range []string{"file://" + t.TempDir(), s3.Start(t).URL("ranges")} {
		s := openStore(t, url)
		all := []string{"ARCHIVE", "group-a/ARCHIVE", "group-b/x", "shard-00/1.x", "shard-00/2.x", "shard-01/1.x", "t/1/x"}
		for _, name := range all {
			put(t, s, name, []byte("x"))
		}
		for ends, want := range map[[2]string][]string{
			{"", "group-"}: all[:1], {"group-~", "shard-00/2"}: all[3:4], {"shard-00/2", "t/1"}: all[4:6], {"t/1", "~"}: all[6:],
		} {
			var got []string
			must(t, s.ListRange(t.Context(), ends[0], ends[1], func(e archive.Entry) { got = append(got, e.Name) }))
			if !slices.Equal(got, want) {
				t.Errorf("%s, %q: %q, want %q", s, ends, got, want)
			}
		}
		if groups, err := archive.Groups(t.Context(), s); !slices.Equal(groups, []string{"a"}) {
			t.Errorf("%s: the groups are %q: %v", s, groups, err)
		}
	}
}

func openStore(t *testing.T, url string) archive.Store {
	t.Helper()
	s, err := archive.OpenStore(url)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestS3 archives to a real S3 server that is unreachable for a while.
func TestS3(t *testing.T) {
	srv := s3.Start(t)
	l := newLife(t, 11, openStore(t, srv.URL("one/kevy")))
	events := l.live(60)
	if n := l.check(); n != 2*len(l.instants) {
		t.Errorf("%d of %d points were restored", n, 2*len(l.instants))
	}
	t.Logf("%v, %+v", events, l.a.Status())
	srv.Stop()
	l.write(5)
	if err := l.a.Pass(t.Context()); err == nil {
		t.Error("a pass to a server that is gone succeeds")
	}
	if st := l.a.Status(); st.Err == nil || st.LagMS < 1 || st.LagBytes < 1 || st.InRow != 1 {
		t.Errorf("status of an archive that can't be reached: %+v", st)
	}
}

// TestS3Damage damages objects without the S3 server's knowledge.
func TestS3Damage(t *testing.T) {
	srv := s3.Start(t)
	l := newLife(t, 12, openStore(t, srv.URL("two")))
	l.live(40)
	damageAll(t, l, func(name string) {
		b, err := os.ReadFile(srv.Path("two", name))
		if err != nil {
			t.Fatal(err)
		}
		b[len(b)/2] ^= 4
		if err := os.WriteFile(srv.Path("two", name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	})
}

// TestS3Parts writes an object that needs several parts.
func TestS3Parts(t *testing.T) {
	srv := s3.Start(t)
	s := openStore(t, srv.URL(""))
	b := make([]byte, 40<<20)
	for i := range b {
		b[i] = byte(i * i >> 7)
	}
	if err := s.Put(t.Context(), "shard-00/x", bytes.NewReader(b), int64(len(b))); err != nil {
		t.Fatal(err)
	}
	if got := content(t, s, "shard-00/x"); !bytes.Equal(got, b) {
		t.Errorf("%d bytes read back are not the %d written", len(got), len(b))
	}
	if !s.Verifies(t.Context(), int64(len(b))) {
		t.Error("the server checks the MD5 of objects and parts, and the probes have not found that out")
	}
	if all := names(t, s); len(all) != 1 || all[0] != "shard-00/x" {
		t.Errorf("the bucket has %v", all)
	}
}

func TestS3NoBucket(t *testing.T) {
	srv := s3.Start(t)
	s := openStore(t, "s3://nobucket/x?endpoint=http://"+srv.Addr+"&region=us-east-1")
	if _, _, err := archive.OpenFS(context.Background(), s); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a bucket that does not exist: %v", err)
	}
	l := newLife(t, 13, s)
	if err := l.a.Pass(t.Context()); err == nil {
		t.Error("a pass into a bucket that does not exist succeeds")
	}
}
