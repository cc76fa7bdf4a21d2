package jsonl

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
)

func TestURL(t *testing.T) {
	dir, _ := os.Getwd()
	for text, want := range map[string]string{
		"file:a.jsonl":          dir + "/a.jsonl",
		"file:./x/a%20b%3F":     dir + "/x/a b?",
		"file:/var/a":           "/var/a",
		"file:///var/a%23":      "/var/a#",
		"file://localhost/a":    "/a",
		"file://a.jsonl":        "no host",
		"file://u:p@/a":         "no login",
		"file:":                 "names no file",
		"file:dir/":             "names no file",
		"file:a%00":             "names no file",
		"file:100%":             "%25",
		"file:a?fsync=no":       "no options",
		"file:a#1":              "%23",
		"stdout:events.jsonl":   "no address",
		"stdout:?position=true": "no options",
	} {
		u, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		s, err := open(sink.Target{URL: u})
		if strings.HasPrefix(want, "/") {
			if err != nil || s.(*file).given != want {
				t.Errorf("%s: got %v, %v; want %s", text, s, err, want)
			}
		} else if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

var twoEvents = []sink.Event{{JSON: []byte(`{"id":"1"}`)}, {JSON: []byte(`{"id":"2"}`)}}

const twoLines = `{"id":"1"}` + "\n" + `{"id":"2"}` + "\n"

// TestStdout has a reader that is slow at first, and then goes away.
func TestStdout(t *testing.T) {
	r, w := io.Pipe()
	s, err := open(sink.Target{URL: &url.URL{Scheme: "stdout"}, Stdout: w})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Commit(t.Context(), nil, "1"); err != nil {
		t.Fatal(err)
	}
	if position, err := s.Claim(t.Context()); position != "1" || err != nil {
		t.Fatalf("Claim returned %q, %v", position, err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Commit(ctx, twoEvents, "2"); !errors.Is(err, context.Canceled) {
		t.Fatalf("Commit to a full pipe returned %v", err)
	}
	got := make([]byte, len(twoLines))
	if _, err := io.ReadFull(r, got); err != nil || string(got) != twoLines {
		t.Fatalf("read %q, %v", got, err)
	}
	if position, err := s.Claim(t.Context()); position != "2" || err != nil {
		t.Fatalf("Claim returned %q, %v", position, err)
	}

	_ = r.Close()
	if err := s.Commit(t.Context(), twoEvents, "3"); !errors.Is(err, sink.ErrPermanent) {
		t.Errorf("Commit to a closed pipe returned %v", err)
	}
}

type countingReader struct {
	io.ReaderAt
	bytes int
}

func (c *countingReader) ReadAt(b []byte, offset int64) (int, error) {
	c.bytes += len(b)
	return c.ReaderAt.ReadAt(b, offset)
}

// TestLastCommitReadsOnlyTheEnd also puts the edge of a block at each byte of the last commit.
func TestLastCommitReadsOnlyTheEnd(t *testing.T) {
	commit := func(position string) string { return twoLines + string(mark{Name: "r", Position: position}.line()) }
	committed := strings.Repeat(commit("old"), 10_000) + commit("new")
	for torn := blockBytes - 2*len(commit("new")); torn <= blockBytes; torn++ {
		data := []byte(committed + eventPrefix + strings.Repeat("x", torn))
		f := &countingReader{ReaderAt: bytes.NewReader(data)}
		last, end, err := lastCommit(f, int64(len(data)))
		if err != nil || last.Position != "new" || end != int64(len(committed)) || f.bytes > 3*blockBytes {
			t.Fatalf("torn %d: got %v, %d, %v after reading %d bytes", torn, last, end, err, f.bytes)
		}
	}
}

func TestHomeDirectory(t *testing.T) {
	t.Setenv("HOME", "/home/ada")
	if path, err := pathOf(&url.URL{Scheme: "file", Opaque: "~/events.jsonl"}); path != "/home/ada/events.jsonl" {
		t.Errorf("got %q, %v", path, err)
	}
}
