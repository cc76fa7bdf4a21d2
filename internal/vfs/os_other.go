//go:build !linux

package vfs

import "os"

// datasync is a full sync. On macOS Go uses F_FULLFSYNC, which reaches the medium.
func datasync(f *os.File) error { return f.Sync() }

// preallocate does nothing. A full disk then shows at WriteAt.
func preallocate(*os.File, int64, int64) error { return nil }

// writeBack does nothing. Sync writes everything.
func writeBack(*os.File, int64, int64) {}
