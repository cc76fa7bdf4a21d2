package remotedir

import (
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/vfs"
)

// replyLimit is how long the other node may take for one reply.
const replyLimit = 30 * time.Second

// FS is the data directory of another node, for reading. It is safe for concurrent use.
type FS struct {
	Dir    string       // the name of the directory in the FS
	Marker *slot.Marker // the node's newest one when the connection began; may be nil

	conn net.Conn
	mu   sync.Mutex
	in   *gob.Decoder
	out  *gob.Encoder
	err  error // has ended the connection
}

// Open reads a directory over a connection to Serve. It takes the connection over. dir is the name
// that the directory gets, also in errors.
func Open(conn net.Conn, dir string) (*FS, error) {
	f := &FS{Dir: dir, conn: conn, in: gob.NewDecoder(conn), out: gob.NewEncoder(conn)}
	var h hello
	err := cmp.Or(conn.SetDeadline(time.Now().Add(replyLimit)), f.in.Decode(&h))
	if err == nil && len(h.Marker) > 0 {
		f.Marker, err = slot.DecodeMarker(h.Marker)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close closes the connection.
func (f *FS) Close() { _ = f.conn.Close() }

// call sends a request about the file with the given name, and returns the reply.
func (f *FS) call(name string, q request) (r reply, err error) {
	q.Name = cmp.Or(strings.TrimPrefix(strings.TrimPrefix(name, f.Dir), "/"), ".")
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err == nil {
		if f.err = cmp.Or(f.conn.SetDeadline(time.Now().Add(replyLimit)), f.out.Encode(q)); f.err == nil {
			f.err = f.in.Decode(&r)
		}
	}
	switch {
	case f.err != nil: // not wrapped: the end of the connection must not look like the end of a file
		err = fmt.Errorf("the connection has ended: %s", f.err.Error())
	case r.NotExist:
		err = fs.ErrNotExist
	case r.Err != "":
		err = errors.New(r.Err)
	default:
		return r, nil
	}
	return r, &fs.PathError{Op: "read", Path: name, Err: err}
}

// Open implements vfs.FS.
func (f *FS) Open(name string) (vfs.File, error) {
	r, err := f.call(name, request{Op: open})
	if err != nil {
		return nil, err
	}
	return &file{f, name, r.File}, nil
}

// ReadDir implements vfs.FS.
func (f *FS) ReadDir(name string) ([]string, error) {
	r, err := f.call(name, request{Op: readDir})
	return r.Names, err
}

// Stat implements vfs.FS.
func (f *FS) Stat(name string) (fs.FileInfo, error) {
	r, err := f.call(name, request{Op: stat})
	if err != nil {
		return nil, err
	}
	return &info{path.Base(name), r}, nil
}

var errReadOnly = errors.New("the directory of another node can only be read")

// Create fails.
func (*FS) Create(string) (vfs.File, error) { return nil, errReadOnly }

// OpenReadWrite fails.
func (*FS) OpenReadWrite(string) (vfs.File, error) { return nil, errReadOnly }

// Rename fails.
func (*FS) Rename(_, _ string) error { return errReadOnly }

// Remove fails.
func (*FS) Remove(string) error { return errReadOnly }

// RemoveAll fails.
func (*FS) RemoveAll(string) error { return errReadOnly }

// MkdirAll fails.
func (*FS) MkdirAll(string) error { return errReadOnly }

// SyncDir fails.
func (*FS) SyncDir(string) error { return errReadOnly }

// Lock fails.
func (*FS) Lock(string) (io.Closer, error) { return nil, errReadOnly }

// file is an open file of the other node. It stays readable if that node removes it.
type file struct {
	fs     *FS
	name   string
	number uint64
}

func (f *file) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		r, err := f.fs.call(f.name, request{Op: read, File: f.number, Offset: off + int64(n), Length: len(p) - n})
		if err != nil {
			return n, err
		}
		if n += copy(p[n:], r.Data); n < len(p) && len(r.Data) < mostRead {
			return n, io.EOF
		}
	}
	return n, nil
}

func (f *file) Size() (int64, error) {
	r, err := f.fs.call(f.name, request{Op: size, File: f.number})
	return r.Size, err
}

func (f *file) Close() error {
	_, err := f.fs.call(f.name, request{Op: closeFile, File: f.number})
	return err
}

func (*file) WriteAt([]byte, int64) (int, error) { return 0, errReadOnly }
func (*file) Sync() error                        { return errReadOnly }
func (*file) Truncate(int64) error               { return errReadOnly }
func (*file) Preallocate(_, _ int64) error       { return errReadOnly }
func (*file) WriteBack(_, _ int64)               {}

// info implements fs.FileInfo.
type info struct {
	name  string
	reply reply
}

func (i *info) Name() string       { return i.name }
func (i *info) Size() int64        { return i.reply.Size }
func (i *info) ModTime() time.Time { return i.reply.Time }
func (i *info) IsDir() bool        { return i.reply.IsDir }
func (i *info) Sys() any           { return nil }

func (i *info) Mode() fs.FileMode {
	if i.IsDir() {
		return fs.ModeDir | 0o500
	}
	return 0o400
}
