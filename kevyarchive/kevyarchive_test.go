package kevyarchive_test

import (
	"errors"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	_ "github.com/kevydb/kevy/kevyarchive"
)

// TestOpenArchive reads an archive of the first format, by its path and by its URL.
func TestOpenArchive(t *testing.T) {
	dir := t.TempDir()
	const sample = "../internal/history/archive/testdata/version1.tar.gz"
	if out, err := exec.Command("tar", "-xzf", sample, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	dir = filepath.Join(dir, "whole", "archive")

	for _, place := range []string{dir, "file://" + dir} {
		h, err := kevy.OpenHistory(t.Context(), place)
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		state, err := h.At(t.Context(), kevy.Point{Text: "before:SET"})
		if err != nil {
			t.Fatal(err)
		}
		defer state.Close()
		if _, err := h.At(t.Context(), kevy.Point{Time: time.Now().AddDate(50, 0, 0)}); !errors.Is(err, kevy.ErrNoPoint) {
			t.Errorf("after the end: %v", err)
		}
		changes := 0
		for group, err := range h.Changes(t.Context(), state.Point(), kevy.Point{}) {
			if err != nil {
				t.Fatal(err)
			}
			changes += len(group)
		}
		if keys, err := state.DBSize(); keys == 0 || changes == 0 {
			t.Errorf("%s: %d keys, %d changes, %v", place, keys, changes, err)
		}
	}
}
