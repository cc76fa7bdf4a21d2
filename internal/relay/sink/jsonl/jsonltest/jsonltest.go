// Package jsonltest describes the file sink to the conformance test and the kill test.
package jsonltest

import (
	"bytes"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/jsonl"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
)

// System makes files in the test's directory.
var System = sinktest.System{
	Kind: jsonl.Kind,
	New: func(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
		return At(filepath.Join(t.TempDir(), name+".jsonl"))
	},
}

// At returns the destination at an absolute path.
func At(path string) *sinktest.Destination {
	return &sinktest.Destination{
		URL:    (&url.URL{Scheme: "file", Path: path}).String(),
		Events: func(t testing.TB) []sinktest.Record { return Read(t, path) },
		Backup: func(t testing.TB, _ string) func() { return sinktest.BackupFiles(t, path+".position", path) },

		// The file's last position line counts, so it has to go too.
		LosePosition: func(t testing.TB, _ string) {
			var lines []byte
			for _, r := range Read(t, path) {
				lines = append(append(lines, r.JSON...), '\n')
			}
			if err := errors.Join(os.WriteFile(path, lines, 0o600), os.Remove(path+".position")); err != nil {
				t.Fatal(err)
			}
		},
	}
}

// Read returns the events that a position line follows, as a consumer of the file does.
func Read(t testing.TB, path string) []sinktest.Record {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}

	// Lines after the last whole position line are not committed.
	var records []sinktest.Record
	committed := 0
	for line := range bytes.Lines(data) {
		line, whole := bytes.CutSuffix(line, []byte("\n"))
		if whole && bytes.HasPrefix(line, []byte(`{"op":"position"`)) {
			committed = len(records)
		} else {
			records = append(records, sinktest.Record{JSON: line})
		}
	}
	return records[:committed]
}
