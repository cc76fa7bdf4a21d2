//go:build !linux

package identity

// birthOf returns 0: only the inode number tells a file from its copies.
func birthOf(string) int64 { return 0 }
