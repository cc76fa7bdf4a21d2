// Package remotedir lets a node read the log and the snapshots of a node of another replica group,
// over the cluster port. The past of a slot is in the group that had the slot (package
// predecessor).
//
// The serving node first sends a hello with its newest marker. Then it answers requests, one at a
// time. All messages are encoded with gob. Only the files of the history can be read.
package remotedir

import (
	"encoding/gob"
	"errors"
	"io"
	"io/fs"
	"net"
	"path"
	"regexp"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/vfs"
)

// Service is the name of the service on the cluster port.
const Service = "past"

const (
	mostRead  = 1 << 20 // bytes of one reply
	mostFiles = 4096    // open files of one connection
)

type hello struct {
	Marker []byte // empty if the node has none
}

type operation uint8

const (
	readDir operation = iota + 1
	stat
	open
	size
	read
	closeFile
)

type request struct {
	Op     operation
	Name   string // below the data directory
	File   uint64 // from open
	Offset int64
	Length int
}

type reply struct {
	Err      string
	NotExist bool

	Names []string
	File  uint64
	Size  int64
	IsDir bool
	Time  time.Time
	Data  []byte // shorter than requested at the end of the file
}

// served matches the names that can be read. A data directory also has users, settings and etcd.
var served = regexp.MustCompile(`^(\.|MANIFEST|(shard-\d+|snapshots)(/.*)?)$`)

// Serve answers the requests of a connection until it ends. marker is the node's newest one, and
// may be nil.
func Serve(conn net.Conn, fsys vfs.FS, dir string, marker *slot.Marker) {
	s := server{fs: fsys, dir: dir, files: map[uint64]vfs.File{}}
	defer func() {
		for _, f := range s.files {
			_ = f.Close() // only read
		}
	}()
	var h hello
	if marker != nil {
		h.Marker = marker.Encode()
	}

	in, out := gob.NewDecoder(conn), gob.NewEncoder(conn)
	for err := out.Encode(h); err == nil; {
		var q request
		if in.Decode(&q) != nil {
			return
		}
		r, failed := s.answer(&q)
		if failed != nil {
			r = reply{Err: failed.Error(), NotExist: errors.Is(failed, fs.ErrNotExist)}
		}
		err = out.Encode(r)
	}
}

// server serves one connection.
type server struct {
	fs    vfs.FS
	dir   string
	files map[uint64]vfs.File
	last  uint64 // the number of the newest file
}

func (s *server) answer(q *request) (reply, error) {
	if q.Op <= open {
		return s.answerName(q)
	}
	var r reply
	var err error
	switch f := s.files[q.File]; {
	case f == nil:
		err = fs.ErrClosed
	case q.Op == size:
		r.Size, err = f.Size()
	case q.Op == read && q.Length >= 0 && q.Offset >= 0:
		r.Data = make([]byte, min(q.Length, mostRead))
		var n int
		if n, err = f.ReadAt(r.Data, q.Offset); errors.Is(err, io.EOF) {
			err = nil
		}
		r.Data = r.Data[:n]
	case q.Op == closeFile:
		delete(s.files, q.File)
		err = f.Close()
	default:
		err = fs.ErrInvalid
	}
	return r, err
}

// answerName answers a request that names a file or a directory.
func (s *server) answerName(q *request) (r reply, err error) {
	if !fs.ValidPath(q.Name) || !served.MatchString(q.Name) {
		return r, fs.ErrNotExist
	}
	switch name := path.Join(s.dir, q.Name); {
	case q.Op == readDir:
		r.Names, err = s.fs.ReadDir(name)
		r.Names = slices.DeleteFunc(r.Names, func(n string) bool { return !served.MatchString(path.Join(q.Name, n)) })
	case q.Op == stat:
		var info fs.FileInfo
		if info, err = s.fs.Stat(name); err == nil {
			r.Size, r.IsDir, r.Time = info.Size(), info.IsDir(), info.ModTime()
		}
	case q.Op == open && len(s.files) < mostFiles:
		var f vfs.File
		if f, err = s.fs.Open(name); err == nil {
			s.last++
			s.files[s.last], r.File = f, s.last
		}
	default:
		err = fs.ErrInvalid
	}
	return r, err
}
