package etcd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/vfs"
)

// sumFile is in a member's directory. It has the checksums of the database's meta and of its keys,
// because bbolt has none for values. The file is not synced, and counts only if it is intact and
// describes the database's present meta.
const sumFile = "db.sum"

var errDamaged = errors.New("a file is damaged")

// checkFiles returns errDamaged if the databases of a member that has run are not as etcd has
// written them. etcd checks its WAL itself.
func checkFiles(dir string) error {
	// A snapshot from the leader replaces the database at the start, if a crash has come between.
	received, _ := os.ReadDir(datadir.ToSnapDir(dir)) // without the folder, the database is missing too
	paths := []string{datadir.ToBackendFileName(dir)}
	for _, e := range received {
		if strings.HasSuffix(e.Name(), ".snap.db") {
			paths = append(paths, filepath.Join(datadir.ToSnapDir(dir), e.Name()))
		}
	}

	noted, _ := os.ReadFile(filepath.Join(dir, sumFile)) // an older version has written none
	noted, intact := vfs.CutChecksum(noted)
	for i, path := range paths {
		sum, err := sumDatabase(path, dbSum{})
		if i == 0 && err == nil && intact && strings.HasPrefix(string(noted), sum.state()) && string(noted) != sum.String() {
			err = errors.New("its keys have the wrong checksum")
		}
		if errors.Is(err, fs.ErrPermission) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%w: %s: %w", errDamaged, path, err)
		}
	}
	return nil
}

// dbSum is the content of sumFile.
type dbSum struct{ meta, keys uint64 }

func (s dbSum) state() string  { return fmt.Sprintf("meta %016x\n", s.meta) }
func (s dbSum) String() string { return fmt.Sprintf("%skeys %016x\n", s.state(), s.keys) }

// sumDatabase checks a database, and returns its checksums. It returns last at once if that has the
// present meta. etcd may be writing: the pages of a state stay as they are until the next commit.
func sumDatabase(path string, last dbSum) (dbSum, error) {
	f, err := os.Open(path)
	if err != nil {
		return last, err
	}
	defer f.Close()
	meta, err := readMeta(f)
	if err != nil || meta.checksum == last.meta {
		return last, err
	}
	keys, err := sumKeys(f, meta)
	if err != nil {
		return last, err
	}
	if after, err := readMeta(f); err != nil || after != meta {
		return last, errors.New("it has changed during the check")
	}
	return dbSum{meta.checksum, keys}, nil
}

// keepSum keeps sumFile up to date until ctx ends, and once more then.
func keepSum(ctx context.Context, dir string) {
	var last dbSum
	for running := true; running; {
		running = retry.Sleep(ctx, cadence.Until(tendEvery)) == nil

		// After an error the next turn tries again.
		sum, err := sumDatabase(datadir.ToBackendFileName(dir), last)
		if err == nil && sum != last &&
			os.WriteFile(filepath.Join(dir, sumFile), vfs.AddChecksum([]byte(sum.String())), 0o600) == nil {
			last = sum
		}
	}
}
