// Package unixsocket listens on a Unix socket without harm to other processes. A configuration file
// that was copied from a running Redis names the socket of that Redis.
package unixsocket

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"
)

// InUse reports whether a process may be listening on the socket at path. Only a refused connection
// shows that none does: a socket with a full backlog, or of another user, fails in other ways.
func InUse(path string) bool {
	if info, err := os.Stat(path); err != nil || info.Mode()&fs.ModeSocket == 0 {
		return false
	}
	conn, err := net.DialTimeout("unix", path, time.Second)
	if err == nil {
		conn.Close()
	}
	return !errors.Is(err, syscall.ECONNREFUSED)
}

// Listen listens on path, in place of a socket that a killed server has left. mode is the file
// mode, or 0 for the default. Listen fails if path is a socket in use, or another kind of file.
func Listen(path string, mode fs.FileMode) (net.Listener, error) {
	if err := removeStale(path); err != nil {
		return nil, err
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	if mode != 0 {
		if err := os.Chmod(path, mode); err != nil {
			return nil, errors.Join(err, l.Close())
		}
	}
	file, _ := os.Lstat(path) // nil for an abstract socket, such as @kevy
	return &listener{l, path, file}, nil
}

func removeStale(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&fs.ModeSocket == 0:
		return fmt.Errorf("%s exists and is not a socket", path)
	case InUse(path):
		return fmt.Errorf("cannot listen on %s: another process does, or this user may not connect to find out. "+
			"Choose another path", path)
	}
	return os.Remove(path)
}

type listener struct {
	*net.UnixListener
	path string
	file fs.FileInfo
}

// Close stops listening, and removes the socket's file unless another process has replaced it.
// Redis replaces the file at its start, without asking.
func (l *listener) Close() error {
	now, err := os.Lstat(l.path)
	l.SetUnlinkOnClose(err == nil && os.SameFile(now, l.file))
	return l.UnixListener.Close()
}
