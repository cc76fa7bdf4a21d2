// Package migrate has the packages that copy data into and out of other servers.
//
// The packages in this folder:
//
//	fromredis    reads the files of Redis and Valkey, or follows a running server as its replica
//	beside       checks and watches the Redis of kevy follow
//	writeback    writes an undo into the Redis that the store follows
//	takeover     imports the files that Redis has left in the data directory, at the start
//	clustercopy  copies one running cluster into another, and compares both
//	livecopy     copies a running kevy into a new data directory
//	transfer     moves keys to another server, for MIGRATE
package migrate
