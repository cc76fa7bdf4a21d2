package source

import (
	"fmt"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
)

// kind is what a folder of this machine has.
type kind int

const (
	other kind = iota
	dataDirectory
	oneArchive
	clusterArchive
)

func (k kind) isArchive() bool { return k == oneArchive || k == clusterArchive }

func kindOf(dir string) kind {
	switch {
	case isFile(path.Join(dir, "MANIFEST")):
		return dataDirectory
	case archive.GroupsInFolder(dir):
		return clusterArchive
	case archive.InFolder(dir):
		return oneArchive
	}
	return other
}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// Resolve returns a URL for an archive and an absolute path for anything else, whichever of the two
// the user has written.
func Resolve(place string) string {
	if IsURL(place) {
		if dir := pathOf(place); dir != "" && kindOf(dir) == dataDirectory && !archive.InFolder(dir) {
			return dir
		}
		return place
	}

	dir, id, named := strings.Cut(place, "?history=")
	if dir = vfs.AbsPath(dir); dir == "" || !kindOf(dir).isArchive() {
		return vfs.AbsPath(place)
	}
	u := url.URL{Scheme: "file", Path: dir}
	if named {
		u.RawQuery = "history=" + id
	}
	return u.String()
}

// pathOf returns the absolute path that a place names, or "" if the place is not on this machine.
func pathOf(place string) string {
	if !IsURL(place) {
		return vfs.AbsPath(place)
	}
	u, err := url.Parse(place)
	if err != nil || u.Scheme != "file" || u.Host != "" && u.Host != "localhost" || u.RawQuery != "" {
		return ""
	}
	return vfs.AbsPath(u.Path)
}

// innerFolder matches the end of the path of a folder that data directories and archives have.
var innerFolder = regexp.MustCompile(`/(shard-\d\d|snapshots(/[0-9a-f]{16})?)$`)

// enclosing returns the data directory or archive that an absolute path is, or is a part of. If
// there is none, the kind is other.
func enclosing(name string) (dir string, k kind) {
	if k = kindOf(name); k != other {
		return name, k
	}
	if dir = name; isFile(name) {
		dir = path.Dir(name)
	}
	dir = innerFolder.ReplaceAllString(dir, "")
	return dir, kindOf(dir)
}

// checkWhole returns an error if a place is only a part of a data directory or an archive.
func checkWhole(place string) error {
	name := pathOf(place)
	if name == "" {
		return nil
	}
	switch dir, k := enclosing(name); {
	case k == other || dir == name:
		return nil
	case k == dataDirectory:
		return fmt.Errorf("%s is inside a data directory: name the whole directory, %s", name, words.ForShell(dir))
	default:
		return fmt.Errorf("%s is inside an archive: name the whole archive, %s", name, words.ForShell(dir))
	}
}

// checkReadable returns an error that says what to name instead, if a place is near a history but
// has none. Other faults show when the place is opened.
func checkReadable(place string) error {
	name := pathOf(place)
	if err := checkWhole(place); err != nil || name == "" || kindOf(name) != other {
		return err
	}
	if isFile(name) {
		return fmt.Errorf("%s is a file, not a data directory or an archive: unpack a packed backup first, or read an "+
			"RDB or append-only file with kevy import", name)
	}

	var below []string
	entries, _ := os.ReadDir(name) // opening the place reports the error
	for _, e := range entries {
		if innerFolder.MatchString("/" + e.Name()) {
			return nil // a data directory without its manifest
		}
		if dir := path.Join(name, e.Name()); e.IsDir() && len(below) < maxNamed && kindOf(dir) != other {
			below = append(below, words.ForShell(dir))
		}
	}
	if below == nil {
		return nil
	}
	return fmt.Errorf("%s is not a data directory or an archive, but has some: name %s", name,
		strings.Join(below, " or "))
}

// maxNamed is how many folders an error suggests.
const maxNamed = 8

// CheckWritable returns an error if a place can't be used as a data directory, because it is an
// archive or a part of a history. It changes nothing.
func CheckWritable(place string) error {
	if !IsURL(place) && kindOf(pathOf(place)).isArchive() {
		return Advice(place)
	}
	return checkWhole(place)
}

// Advice returns an error that says how to restore from a place, if the place is a data directory,
// an archive or a part of an archive on this machine. Otherwise it returns nil.
func Advice(place string) error {
	name := pathOf(place)
	if name == "" {
		return nil
	}
	dir, k := enclosing(name)
	from := "--from " + words.ForShell(dir) + " --to NEWDIR"
	switch {
	case k == clusterArchive:
		return fmt.Errorf("%s is the archive of a cluster: kevy restore --cluster %s makes a data directory for each "+
			"group", dir, from)
	case k == oneArchive:
		return fmt.Errorf("%s is an archive: kevy restore %s makes a data directory from it", dir, from)
	case k == dataDirectory && dir == name: // a file in a data directory can be an RDB file
		return fmt.Errorf("%s is a data directory of kevy: kevy restore %s makes a copy of it", dir, from)
	}
	return nil
}
