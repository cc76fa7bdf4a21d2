// Package smalldisk tests kevy on disks that are small for the data: its tests mount file systems
// in memory, which needs root. Without that right they are skipped.
//
// The long form overwrites keys at random for an hour on a disk of three times the data and 256 MB:
//
//	go test ./test/e2e/smalldisk -run TestSmallDisk -smalldisk.time 1h -timeout 2h -v
package smalldisk
