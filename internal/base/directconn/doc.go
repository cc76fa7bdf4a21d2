// Package directconn lets the reader of a TCP connection wait in the kernel, and not in the
// runtime's poller. It is for a process that mostly waits for frequent small messages of one
// connection, as a node of a replica group does for rounds.
//
// An ordinary read parks its goroutine, and the whole runtime falls asleep. Each message then
// wakes the poller, a thread that looks for more work, and the monitor (sysmon), which checks the
// Ps every 20 µs after that. A reader in poll(2) keeps its P, so a message wakes only that
// reader's thread. If the wait is long, the monitor takes the P.
//
// So the process needs a P to spare. Only Linux has such connections.
package directconn
