package takeover

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/replica/toredis"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
)

const (
	recordName    = sidefile.RedisFiles
	recordVersion = 1
)

// record describes the files that Redis had in the directory when the store was made.
type record struct {
	Version int     `json:"version"`
	Source  string  `json:"source"` // the file or folder that was imported, or ""
	Files   []stamp `json:"files"`
}

// stamp tells whether a file was written.
type stamp struct {
	Name     string    `json:"name"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
}

// matches reports whether s is the recorded file. A volume that tar has copied has whole seconds.
func (s stamp) matches(recorded stamp) bool {
	sameTime := s.Modified.Equal(recorded.Modified) || s.Modified.Equal(recorded.Modified.Truncate(time.Second))
	return s.Name == recorded.Name && s.Size == recorded.Size && sameTime
}

// stamps describes the RDB file and all files of the AOF.
func (d *Directory) stamps() (all []stamp, err error) {
	names := []string{d.Redis.RDB, d.Redis.AOF}
	parts, err := d.FS.ReadDir(d.at(d.Redis.AOFDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, part := range parts {
		names = append(names, path.Join(d.Redis.AOFDir, part))
	}

	for _, name := range names {
		info, err := d.FS.Stat(d.at(name))
		if err == nil {
			all = append(all, stamp{name, info.Size(), info.ModTime().UTC()})
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return all, nil
}

// readRecord reads the record of a directory. A damaged record lists no files, so all count as
// changed.
func readRecord(fsys vfs.FS, dir string) (record, error) {
	r, err := vfs.ReadRecord[record](fsys, path.Join(dir, recordName))
	if errors.Is(err, vfs.ErrBadRecord) {
		return record{}, nil
	}
	if err != nil {
		return record{}, err
	}
	if r.Version != recordVersion {
		return record{}, fmt.Errorf("%s has version %d: start the kevy that wrote it", recordName, r.Version)
	}
	return r, nil
}

// Imported returns the name of the file or folder from which the store in dir was made, or "".
func Imported(dir string) string {
	r, _ := readRecord(vfs.OS(), dir) // without a record nothing was imported
	return r.Source
}

// checkUnchanged returns an error if a file of Redis is new or has changed. Files may be removed.
func (d *Directory) checkUnchanged() error {
	r, err := readRecord(d.FS, d.Path)
	if errors.Is(err, fs.ErrNotExist) { // the store was made without import-on-start
		return nil
	}
	if err != nil {
		return err
	}
	files, err := d.stamps()
	if err != nil {
		return err
	}

	changed := slices.IndexFunc(files, func(file stamp) bool {
		explained := file.Name == d.Redis.RDB && (d.dump == toredis.Known || d.restoring() || writtenByKevy(d.at(file.Name)))
		return !explained && !slices.ContainsFunc(r.Files, file.matches)
	})
	if changed < 0 {
		return nil
	}
	ofRedis := slices.DeleteFunc([]string{d.Redis.RDB, d.Redis.AOF, d.Redis.AOFDir}, func(name string) bool {
		return !d.has(name)
	})
	return fmt.Errorf("%s has changed since kevy took over this directory, so Redis and kevy may each have writes "+
		"that the other lacks. To keep kevy's data, move %s out of the directory. To import the data of Redis again, "+
		"move everything else out", files[changed].Name, strings.Join(ofRedis, " and "))
}

// writtenByKevy reports whether an RDB file comes from kevy's SAVE or BGSAVE. It asks the file
// itself, so the answer is also right after a crash within a SAVE, and in a copy of the volume.
func writtenByKevy(name string) bool {
	in, err := os.Open(name)
	if err != nil {
		return false
	}
	defer in.Close()
	file, err := rdb.NewFile(bufio.NewReader(in))
	if err != nil {
		return false
	}

	// Next reads the fields before the first key, even if no key follows. That key may be huge.
	file.Pieces = func(*rdb.Record, *rdb.Piece) error { return io.EOF }
	_, _ = file.Next()
	return file.Aux()[toredis.WriterField] == "kevy"
}
