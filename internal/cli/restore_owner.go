package cli

import (
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
)

// serviceUser is the user under which the packages run the server.
const serviceUser = "kevy"

// owner is the user and the group that get a restored directory.
type owner struct {
	uid, gid int
	top      string // the directory, or the highest folder above it that the restore makes
}

// ownerFor returns who should own a directory that root restores, because a service can't open
// root's files. That is the first other user among: the owner of the target or of the folder above
// it, the owner of the source, and serviceUser. ownerFor returns nil if there is nothing to change.
func ownerFor(to, from string) *owner {
	if os.Geteuid() != 0 {
		return nil
	}
	top := vfs.AbsPath(to)
	place := top
	for !engine.Exists(vfs.OS(), place) && place != filepath.Dir(place) {
		top, place = place, filepath.Dir(place)
	}
	for _, name := range []string{place, from} {
		if info, err := os.Stat(name); err == nil {
			if stat, ok := info.Sys().(*syscall.Stat_t); ok && stat.Uid != 0 {
				return &owner{int(stat.Uid), int(stat.Gid), top}
			}
		}
	}

	u, err := user.Lookup(serviceUser)
	if err != nil {
		return nil
	}
	uid, _ := strconv.Atoi(u.Uid) // ids are numbers on Unix
	gid, _ := strconv.Atoi(u.Gid)
	return &owner{uid, gid, top}
}

// give makes o the owner of o.top and of everything in it. Folders change hands after their
// content, and no link leads out of the directory.
func (o *owner) give() error {
	root, err := os.OpenRoot(o.top)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // nothing was written through it

	var names []string
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if vfs.OfVolume(name) && entry.IsDir() {
			return fs.SkipDir
		}
		names = append(names, name)
		return err
	})
	for _, name := range slices.Backward(names) {
		if err == nil {
			err = root.Lchown(name, o.uid, o.gid)
		}
	}
	return err
}

// handOver gives a restored directory to its owner, and says so.
func (t *tool) handOver(o *owner) {
	if err := o.give(); err != nil {
		fmt.Fprintf(t.stderr, "%s: warning: the directory belongs to root (%v). For a service, run: chown -R %d:%d %s\n",
			t.name, err, o.uid, o.gid, words.ForShell(o.top))
		return
	}
	fmt.Fprintf(t.stderr, "note: the directory belongs to user %d and group %d, not to root\n", o.uid, o.gid)
}
