//go:build unix

package vfs

import (
	"io/fs"
	"syscall"
)

// mayHaveLinks reports whether a file has more than one name.
func mayHaveLinks(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink > 1
}
