//go:build !unix

package vfs

import "io/fs"

// mayHaveLinks is true for each file of the operating system, whose Stat does not count names.
func mayHaveLinks(info fs.FileInfo) bool { return info.Sys() != nil }
