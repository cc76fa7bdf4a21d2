//go:build !linux

package daemon

func isTmpfs(string) bool { return false }
