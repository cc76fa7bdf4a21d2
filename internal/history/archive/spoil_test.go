package archive_test

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
)

// restoreTo does what kevy restore does.
func restoreTo(
	ctx context.Context, clock *gate.Clock, fs vfs.FS, url string, p history.Point,
) (*history.Restored, error) {
	from, err := source.OpenAt(ctx, url, p, nil)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	return history.Restore(history.RestoreOptions{From: from.Source, Point: p, FS: fs, To: gate.Dir, Now: clock.Now})
}

var damages = []string{"missing", "empty", "cut"}

// spoil damages an object in one of the ways of damages.
func spoil(t *testing.T, s archive.Store, name, how string) {
	t.Helper()
	b, _, err := s.Load(t.Context(), name, 1<<30)
	must(t, err)
	must(t, s.Delete(t.Context(), name))
	if size, stays := map[string]int{"empty": 0, "cut": len(b) / 2}[how]; stays {
		must(t, s.Put(t.Context(), name, bytes.NewReader(b), int64(size)))
	}
}

// newestWholeSet returns the id of the newest set in the head of the current history whose objects
// all have their sizes, or "".
func newestWholeSet(t *testing.T, s archive.Store, manifest []byte) (id string) {
	t.Helper()
	type object struct {
		Name string
		Size int64
	}
	var m struct {
		Current   int
		Histories []struct {
			ID        int
			Snapshots []struct {
				ID    string
				Files []object
			}
		}
	}
	must(t, json.NewDecoder(bytes.NewReader(manifest)).Decode(&m))
	sizes := make(map[string]int64)
	must(t, s.List(t.Context(), "", func(e archive.Entry) { sizes[e.Name] = e.Size }))
	for _, h := range m.Histories {
		for _, set := range h.Snapshots {
			if h.ID == m.Current && !slices.ContainsFunc(set.Files, func(o object) bool { return sizes[o.Name] != o.Size }) {
				id = set.ID
			}
		}
	}
	return id
}
