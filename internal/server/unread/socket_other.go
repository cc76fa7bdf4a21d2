//go:build !linux

package unread

// Only on Linux does the server know a memory limit, so sockets are not measured elsewhere.

func queueOf(int) socketQueue { return socketQueue{} }

func discardOnClose(int) {}
