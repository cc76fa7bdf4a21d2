// Package writeback writes an undo into the Redis or Valkey that the store follows, while that
// server's clients keep writing. It is the undo.Remote behind kevy undo --write-to.
//
// # One group
//
//	WATCH keys, TIME, INFO     Redis names the offset that its replication stream has reached
//	(wait)                     the store applies the stream up to there; the undo updates its plans
//	MULTI
//	SET __kevy__:undo:X ...    which undo this is
//	HSET user:1 ...            the effects, which are plain commands
//	SET __kevy__:undo:X ...    the record of that key
//	DEL __kevy__:undo:X
//	EXEC                       fails if another client has changed one of the keys
//
// A write from before the WATCH is in the plan, and a later one makes EXEC fail. So none is lost.
// The transaction returns in the stream, and package fromredis logs it as an undo with its records.
// The log thus says exactly what is done, and the same undo again does only the rest.
//
// A large value would block Redis. It is built in steps under a temporary name, and the transaction
// only renames it (stage.go).
//
// A far Redis gets several groups at once, each on its own connection (lanes.go).
//
// # Counters
//
// A key that changes in every round trip fails every WATCH. If it is a counter that is merged, it
// is not watched. A script checks the parts that the undo changes, and adds the difference to the
// numbers (counter.go). The marks are in the same script, so the difference is added exactly once.
//
// # Streams
//
// WATCH notices only changes of a stream's entries. It misses XREADGROUP, XACK, XNACK, XCLAIM,
// XAUTOCLAIM, XGROUP and XSETID, and an XACKDEL or XDELEX that deletes no entry. So a script takes
// a digest of the rest of each existing stream. The same script is then the only command of the
// transaction: it compares the digests, and runs the commands (script.go). Of the writes to other
// types, WATCH misses only PFDEBUG, which changes an encoding.
//
// # Why the server writes, and not the tool
//
// The time from WATCH to EXEC decides whether a busy key can be written, and the plans are in the
// server. The server connects only to its own primary, so a client can't point it at another host.
package writeback
