// Package bill measures what a server costs under a steady load, with all that it does in the
// background: snapshots, rewrites of the log, and kevy's compression of its history.
//
// A cell is one load (loads.go) on one server, or on a primary with two replicas. kevy's three are
// a replica group. A follower's cell counts only one replica of a Redis. A tight cell has a cache
// under heavy writes, and gives kevy a memory limit (tight.go).
//
// A run of a cell has these steps (run.go):
//
//  1. Start the servers, fill them, and wait until their background work is done.
//  2. Begin to count (meter.go), and ask each server for a snapshot. So even a short run pays for
//     one, and shows the memory that a snapshot takes under load.
//  3. Send the load at a fixed rate.
//  4. Wait until the background work is done again, and stop counting.
//  5. Kill a single server, and time its start.
//
// All servers keep a log with appendfsync everysec, and take snapshots by their default rule. kevy
// has two settings that are not the default: see quickSealing.
package bill
