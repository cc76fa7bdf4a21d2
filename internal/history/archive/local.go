package archive

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// InFolder reports whether a folder of this machine has an archive, which may have lost its
// manifest.
func InFolder(dir string) bool {
	top, _ := os.ReadDir(dir) // what can't be read is not known to be an archive
	if slices.ContainsFunc(top, func(e fs.DirEntry) bool { return e.Name() == manifestName && !e.IsDir() }) {
		return true
	}

	// The files of a data directory have no origin in their names.
	const shard = "shard-00"
	objects, _ := os.ReadDir(path.Join(dir, shard))
	return slices.ContainsFunc(objects, func(e fs.DirEntry) bool {
		_, from, _ := splitName(path.Join(shard, e.Name()))
		return from != origin{}
	})
}

// GroupsInFolder reports whether a folder of this machine has the archives of a cluster's groups.
func GroupsInFolder(dir string) bool {
	top, _ := os.ReadDir(dir) // as above
	return slices.ContainsFunc(top, func(e fs.DirEntry) bool {
		return strings.HasPrefix(e.Name(), groupFolder) && InFolder(path.Join(dir, e.Name()))
	})
}
