package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// FileName is the name of the file in the data directory.
const FileName = sidefile.Node

// Versions of the file. Version 2 adds content.Replaced, and is written only if that field is set.
const (
	firstVersion = 1
	fileVersion  = 2
)

// ErrDamaged says that the file is cut, or has the wrong checksum.
var ErrDamaged = errors.New("is damaged")

// content is the document in the file.
type content struct {
	Version int              `json:"version"`
	Member  replgroup.Member `json:"member"`
	Term    replgroup.Term   `json:"term"`
	Addr    string           `json:"address"` // of the cluster port
	Stamp   stamp            `json:"file"`

	// Ends is where the log ended at a clean stop. It is nil while the node runs.
	Ends   []log.Cursor `json:"ends,omitempty"`
	BootID string       `json:"boot_id"`
	Always bool         `json:"appendfsync_always"`  // since the start
	Alone  bool         `json:"ran_alone,omitempty"` // only older versions let a node run without its group

	// Replaced is the last incarnation that began with another log than the node had left.
	Replaced uint64 `json:"replaced,omitempty"`

	copied    bool // Stamp is not that of the file
	oldFormat bool // see Options.OldFormat
}

// stamp tells a file from its copies. Unlike the change time, it survives chown and chmod.
type stamp struct {
	Inode uint64 `json:"inode"`
	Birth int64  `json:"birth"` // unix nanoseconds; 0 if the system does not tell
}

func (s stamp) same(other stamp) bool {
	return s.Inode == other.Inode && (s.Birth == other.Birth || s.Birth == 0 || other.Birth == 0)
}

// read returns the content of the file in dir, or nil if the file does not exist.
func read(dir string) (*content, error) {
	path := filepath.Join(dir, FileName)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	// A later version may have fields of other types, so its number is read first.
	var c content
	var v struct{ Version int }
	doc, ok := vfs.CutChecksum(data)
	if ok && json.Unmarshal(doc, &v) == nil && v.Version > fileVersion {
		return nil, fmt.Errorf("%s has the format version %d, and this kevy knows only %d: start the newer version",
			path, v.Version, fileVersion)
	}
	if !ok || json.Unmarshal(doc, &c) != nil || c.Member.ID == "" {
		return nil, fmt.Errorf("%s %w", path, ErrDamaged)
	}

	now, err := stampOf(path)
	c.copied = !c.Stamp.same(now)
	return &c, err
}

// write replaces the file in dir atomically. sync is called for the new file and for the directory.
func write(dir string, c content, sync func(*os.File) error) error {
	path := filepath.Join(dir, FileName)
	err := writeTemp(path+".tmp", c, sync)
	if err == nil {
		err = os.Rename(path+".tmp", path)
	}
	var d *os.File
	if err == nil {
		d, err = os.Open(dir)
	}
	if err == nil {
		err = errors.Join(sync(d), d.Close())
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// writeTemp writes a new file that has its own stamp in it.
func writeTemp(path string, c content, sync func(*os.File) error) (err error) {
	_ = os.Remove(path) // a crash may have left it; otherwise the next call fails
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	c.Version = fileVersion
	if c.oldFormat || c.Replaced == 0 {
		c.Version, c.Replaced = firstVersion, 0
	}
	if c.Stamp, err = stampOf(path); err != nil {
		return err
	}
	doc, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if _, err := f.Write(vfs.AddChecksum(append(doc, '\n'))); err != nil {
		return err
	}
	return sync(f)
}

func stampOf(path string) (stamp, error) {
	inode, err := inodeOf(path)
	return stamp{inode, birthOf(path)}, err
}
