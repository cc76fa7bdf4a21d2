package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestStartsFile checks that the list passes over damaged lines, and keeps only the newest starts.
func TestStartsFile(t *testing.T) {
	dir, first := t.TempDir(), time.Unix(1_700_000_000, 0)
	text := []byte("\x00\x00damaged\r\n")
	for i := range mostStarts {
		text = append(first.Add(time.Duration(i)*time.Second).AppendFormat(text, time.RFC3339), "\r\n"...)
	}
	if err := os.WriteFile(filepath.Join(dir, startsFile), text, 0o600); err != nil {
		t.Fatal(err)
	}

	now := time.Now()
	writeStarts(dir, append(readStarts(dir), now), slog.New(slog.DiscardHandler))
	got := readStarts(dir)
	if len(got) != mostStarts || !got[0].Equal(first.Add(time.Second)) || !got[len(got)-1].Equal(now) {
		t.Errorf("%d starts, from %v to %v", len(got), got[0], got[len(got)-1])
	}
}

// TestEarlierStarts checks that PAST.INFO lists each earlier start, also after clean stops.
func TestEarlierStarts(t *testing.T) {
	dir := t.TempDir()
	for want := range 3 {
		s := proc.StartIn(t, dir)
		info, err := wire.DialT(t, s.Addr).Must("PAST.INFO")
		if err != nil {
			t.Fatal(err)
		}
		got := -1
		for i := 0; i < len(info.Elems); i += 2 {
			if info.Elems[i].Text() == "earlier-starts" {
				got = len(info.Elems[i+1].Elems)
			}
		}
		if got != want {
			t.Errorf("%d earlier starts, want %d", got, want)
		}
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
	}
}
