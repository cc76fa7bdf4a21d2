package daemon

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/safefile"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
)

// A start after a clean stop leaves no trace in the log. So the server lists its starts in a file
// of the data directory, for PAST.INFO and the console. The file has one time on each line, oldest
// first. Nothing else depends on it, so it may be missing or damaged.
const (
	startsFile = sidefile.Starts
	mostStarts = 1000
)

// readStarts returns the starts that a data directory lists.
func readStarts(dir string) (starts []time.Time) {
	text, _ := os.ReadFile(filepath.Join(dir, startsFile)) // a missing file lists no starts
	for word := range strings.FieldsSeq(string(text)) {
		if t, err := time.Parse(time.RFC3339Nano, word); err == nil {
			starts = append(starts, t)
		}
	}
	return starts
}

// writeStarts replaces the list of a data directory by the newest of these starts. REQUIRES: this
// process has the directory's lock.
func writeStarts(dir string, starts []time.Time, logger *slog.Logger) {
	var text []byte
	for _, t := range starts[max(0, len(starts)-mostStarts):] {
		text = fmt.Appendln(text, t.UTC().Format(time.RFC3339Nano))
	}
	if err := safefile.Replace(filepath.Join(dir, startsFile), text); err != nil {
		logger.Warn("this start can't be recorded: the console won't show it after the next start", "error", err)
	}
}
