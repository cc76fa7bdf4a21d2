package selfaudit

import (
	"errors"
	"io/fs"
	"path"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

const (
	findingFile    = sidefile.Audit
	findingVersion = 1
)

// finding is a difference, as the file AUDIT records it. It has no keys or values, so an erasure
// need not remove the file.
type finding struct {
	Version int          `json:"version"`
	TimeMS  int64        `json:"time_ms"`
	Set     string       `json:"set"`  // the snapshot set that differs
	From    []log.Cursor `json:"from"` // of the base that the log was folded from
}

func findingPath(dir string) string { return path.Join(dir, findingFile) }

// readFinding returns the finding of a data directory, or nil. A file that can't be read still says
// that there was a difference. Its finding holds the whole history.
func readFinding(fsys vfs.FS, dir string) *finding {
	f, err := vfs.ReadRecord[finding](fsys, findingPath(dir))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil || f.Version != findingVersion:
		return &finding{From: []log.Cursor{}}
	}
	return &f
}

// Held returns the cursors from which a data directory must keep its history because of a
// difference, or nil.
func Held(fsys vfs.FS, dir string) []log.Cursor {
	if f := readFinding(fsys, dir); f != nil {
		return f.From
	}
	return nil
}
