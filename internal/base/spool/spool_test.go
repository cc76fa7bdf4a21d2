package spool

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestOrder merges runs in memory and in a file. Each key has two records, and one run is empty.
func TestOrder(t *testing.T) {
	for _, padding := range []int{0, bufferBytes / 25} {
		dir := t.TempDir()
		t.Setenv("TMPDIR", dir)
		var s Spool
		var got, want []string
		for _, first := range []int{2, 0, 30, 1} {
			for n := first; n < 30; n += 3 {
				for _, part := range []string{"a", "b"} {
					key := fmt.Sprintf("%02d", n)
					want = append(want, key+part)
					if err := s.Add([]byte(key), []byte(part+strings.Repeat(" ", padding))); err != nil {
						t.Fatal(err)
					}
				}
			}
			s.EndRun()
		}

		err := s.Each(func(key, value []byte) error {
			got = append(got, string(key)+string(bytes.TrimSpace(value)))
			return nil
		})
		if slices.Sort(want); err != nil || !slices.Equal(got, want) {
			t.Errorf("padding %d: %v: %v", padding, got, err)
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 || (s.file != nil) != (padding > 0) {
			t.Errorf("padding %d: the file is %v, and TMPDIR has %v", padding, s.file, left)
		}
		s.Close()
	}
}

func TestWithoutDirectory(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	var s Spool
	if err := s.Add(nil, make([]byte, bufferBytes)); err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Error(err)
	}
}
