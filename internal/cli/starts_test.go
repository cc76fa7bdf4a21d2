package cli

import (
	"testing"
)

// TestEarlierStarts checks that PAST.INFO lists each earlier start, also after clean stops.
func TestEarlierStarts(t *testing.T) {
	dir := t.TempDir()
	for want := range 3 {
		s := startServer(t, dir)
		info, err := dial(t, s.Addr).Must("PAST.INFO")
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
