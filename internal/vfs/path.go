package vfs

import "path/filepath"

// AbsPath returns the absolute path of a directory with slashes. An empty name stays empty.
func AbsPath(dir string) string {
	if dir == "" {
		return ""
	}
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	return filepath.ToSlash(dir)
}
