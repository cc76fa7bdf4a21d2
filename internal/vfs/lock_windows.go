package vfs

import (
	"errors"
	"fmt"
	"os"
)

// lockFile fails, so nothing writes a data directory. The log relies on syncing directories, and on
// renaming and removing files that are open.
func lockFile(f *os.File) error {
	return fmt.Errorf("%s: a data directory on Windows: %w", f.Name(), errors.ErrUnsupported)
}
