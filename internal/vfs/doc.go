// Package vfs has the operations of a file system that kevy's log and snapshots need. Tests can
// replace it by a file system that crashes, fails, or is only in memory.
//
// The packages in this folder:
//
//	removal   is the one gate for deleting history
//	sidefile  lists, reads and writes the small files of a data directory
//	tree      keeps the directories of a file system in memory
//	vfstest   tests what every implementation of FS must do
package vfs
