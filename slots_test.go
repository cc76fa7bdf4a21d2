package kevy_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
)

// TestOpenPartOfCluster: the directory of a replica group opens only if the group has all slots.
func TestOpenPartOfCluster(t *testing.T) {
	for owned, want := range map[slot.Set]string{slot.All(): "", slot.SetOf(slot.Range{Last: 99}): "has 100 of the"} {
		dir := t.TempDir()
		e, _, err := engine.Open(engine.Options{Log: log.Options{Dir: filepath.ToSlash(dir), Shards: 1}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := e.Mark(func(*slot.Marker, int64) (*slot.Marker, error) {
			return &slot.Marker{Event: slot.Joined, Slots: owned, Owned: owned, Group: "g"}, nil
		}, 0); err != nil {
			t.Error(err)
		}
		e.Close(true)

		s, err := kevy.Open(kevy.DefaultConfig().WithDir(dir))
		if err == nil {
			s.Close()
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("with the slots %s: %v", owned, err)
		}
	}
}
