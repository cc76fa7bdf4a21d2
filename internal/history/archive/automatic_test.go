package archive_test

import (
	"testing"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/testkit/gate"
)

// TestAutomaticRestoreGivesNothingUp lets the old server upload writes while its successor starts.
func TestAutomaticRestoreGivesNothingUp(t *testing.T) {
	for lateWrites, want := range []archive.State{archive.StateOK, archive.StateAmbiguous} {
		url := "file://" + t.TempDir()
		old := newLife(t, 620, openStore(t, url))
		old.fill(0, 5, "early")
		old.pass()

		from, err := source.Inspect(t.Context(), url)
		must(t, err)
		t.Cleanup(from.Close)
		next := restoredCopy(t, old, url)
		must(t, from.Catalog.RecordAutomaticRestore(next.fs, gate.Dir, next.s.Cursors()))

		old.fill(0, lateWrites, "late")
		must(t, old.a.Finish(t.Context()))
		next.restart()
		next.pass()
		next.says(want)
	}
}
