package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/vfs"
)

const (
	archiveKeyFlag     = "archive-key-file"
	archiveKeyVariable = "KEVY_ARCHIVE_KEY_FILE"
)

const archiveKeygenHelp = `Usage: kevy archive keygen FILE

Makes a key for archive-key-file, in a new file that only its owner can read. It is an age identity.
Without the key the backup is lost, so keep a copy on another machine.
`

// archiveContext returns the context in which the tool opens archives. It has their key, if any.
// All archives of a run share one vault.Key, because the file may be a pipe.
func (t *tool) archiveContext() context.Context {
	if t.archiveKey == nil {
		t.archiveKey = vault.KeyFile(cmp.Or(t.value(archiveKeyFlag), os.Getenv(archiveKeyVariable)))
	}
	return archive.WithKey(context.Background(), t.archiveKey)
}

func defineArchiveKeygen(t *tool) (check func() error, run func() int) {
	check = func() error {
		if t.flags.NArg() != 1 || t.flags.Arg(0) == "" || t.flags.Arg(0) == "-" {
			return errors.New("want one argument: the file for the new key")
		}
		return nil
	}
	return check, func() int {
		name := t.flags.Arg(0)
		if err := writeNewKey(name); err != nil {
			return t.fail(err)
		}
		fmt.Fprintf(t.stdout, "Wrote a new key. Use it with --%s %s\n"+
			"Without this file the backup is lost: keep a copy on another machine.\n", archiveKeyFlag, shellWord(name))
		return exitOK
	}
}

// writeNewKey durably creates a key file.
func writeNewKey(name string) error {
	text, err := vault.Generate(time.Now())
	if err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists, and a backup may depend on it: name a new file", name)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("%s is incomplete, so delete it: %w", name, err)
	}
	return vfs.OS().SyncDir(filepath.ToSlash(filepath.Dir(name)))
}
