package etcd

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/datadir"
)

// folder is the directory of a founder's etcd files. Each member gets a new subdirectory, because a
// member that has failed may still hold the locks of its files.
type folder string

const memberPrefix = "member-"

func (f folder) path(name string) string { return filepath.Join(string(f), name) }

// memberDirs returns the subdirectories of members. It creates the folder if necessary.
func (f folder) memberDirs() (dirs []string, err error) {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return nil, fmt.Errorf("etcd: %w", err)
	}
	entries, err := os.ReadDir(string(f))
	if err != nil {
		return nil, fmt.Errorf("etcd: %w", err)
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), memberPrefix) {
			dirs = append(dirs, f.path(e.Name()))
		}
	}
	return dirs, nil
}

// find returns the directory of the member that has a Raft log, or "".
func (f folder) find() (string, error) {
	dirs, err := f.memberDirs()
	for _, dir := range dirs {
		_, err := os.Stat(datadir.ToWALDir(dir))
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("etcd: %w", err)
		}
	}
	return "", err
}

// renew deletes the files of all members, and returns an empty directory for the next one.
func (f folder) renew() (string, error) {
	old, err := f.memberDirs()
	for _, dir := range old {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	if err != nil {
		return "", err
	}
	dir := f.path(memberPrefix + strings.ToLower(rand.Text()[:8]))
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	return dir, errors.Join(syncDir(string(f)), syncDir(filepath.Dir(string(f))))
}

// checkSpace returns an error if the disk has no room for the files of a new member.
func (f folder) checkSpace() error {
	probe, err := os.Create(f.path("space.tmp"))
	if err != nil {
		return err
	}
	defer probe.Close()
	if err := errors.Join(os.Remove(probe.Name()), fileutil.Preallocate(probe, 3*walFileSize, true)); err != nil {
		return fmt.Errorf("%s: %w", f, err)
	}
	return nil
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return fileutil.Fsync(dir)
}

// copyFile marks the directory of a member as a copy.
const copyFile = "COPY"

// MarkCopy records that the etcd files in dir, if there are any, may be older than those that the
// founder has last run with. A member with old files has lost votes and log entries. Two such
// members could outvote a founder that is up to date. So the founder joins etcd as a new member. It
// uses the old files only if no founder has its original files.
func MarkCopy(dir string) error {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	member, err := folder(dir).find()
	if member == "" {
		return err
	}
	return errors.Join(os.WriteFile(filepath.Join(member, copyFile), nil, 0o600), syncDir(member))
}

// isCopy reports whether MarkCopy has marked the directory of a member, which may be "".
func isCopy(member string) bool {
	_, err := os.Stat(filepath.Join(member, copyFile))
	return member != "" && err == nil
}
