// Package undo takes back some changes of a running store and keeps all others. It serves PAST.UNDO
// and the embedded store.
//
// # Words
//
//	part      a string's value, a field, a member, a key's TTL; a list or a stream as a whole
//	matching  of a change: the request selects it. It claims the parts that it touches
//	former    of a part: its value before the first matching change
//	merged    of a key: as it would be without the matching changes, and with all others
//	share     the frames that one shard has of a group
//	clause    one of the effects that a command must have logged to meet the request's pattern
//	bundle    transactions that have keys in common, directly or through others
//	record    what an undo logs about the changes of a key that it has taken back
//
// # Rules
//
// A claimed part gets its former value. If somebody else has touched the part since, it is a
// conflict, and the request's policy decides. A part that has its former value is no conflict,
// unless somebody has moved to another key what a matching change wrote there (verdict.escaped). A
// whole key is one conflict if a matching change deleted it and somebody created it again, or if
// the former parts and the remaining ones are of different types.
//
//   - DEL and a flush touch all parts of the keys that exist. So does SET on another type.
//   - An effect that changes the TTL touches it. Somebody else's SET without a TTL does so too, and
//     an increment does not.
//   - Expiry by a TTL that a matching change has set belongs to that change. Any other expiry ends
//     the key's claims, because the key would have expired anyway. Eviction is somebody's change,
//     and so is the expiry of a key that somebody has created again.
//   - Nothing comes back whose former TTL has passed.
//   - A matching SWAPDB deletes and creates all keys of both databases. Somebody else's SWAPDB
//     takes the claims along.
//   - Libraries of functions are not keys, and are left alone.
//
// Merge writes the merged key. An increment adds the difference of its two logged values. A pop
// removes the element that it has removed in the log, wherever that is. The merged key expires by
// its own TTL, with all that others have added before. If a change can't be repeated, the key is
// treated as with Keep (change.obstacle); after an overflow only that part is.
//
// A command, MULTI or script is a transaction if it has several keys or commands, and does more
// than delete keys, fields, members or entries. It stays whole if one of its parts is a conflict or
// was overwritten. Transactions are decided newest first. One that stays counts as somebody else's
// change for earlier ones. For later changes, the former value is what that transaction has left.
//
// Undos compose: a key's history is read without the writes of earlier undos, and without the
// changes that they took back. What Overwrite has discarded counts as taken back too
// (compose_overwrite.go). An undo counts as somebody else's change instead if it is in the old
// format, if the changes that it took back are no longer kept or are in the log of another group,
// or if it has discarded too many deletions of a large key (mostDiscards).
//
// # How it works
//
//  1. selection.go reads the log between the two points, and notes which frames match and which
//     keys they concern. share.go finds the commands and transactions among these frames.
//  2. replay.go builds the keys as they were before the first matching frame, and folds the log
//     into that copy. From its first matching change on, a key has a timeline of all its changes
//     (database.go, timeline.go).
//  3. measure.go finds how much the keys grow, so that the undo can be refused before it writes.
//  4. write.go writes small groups, first those with transactions. For each key, compose.go applies
//     the records of earlier undos, trial.go and merge*.go run the timeline without the matching
//     changes, and verdict.go applies the policy. transaction.go finds the transactions that stay.
//     All this is done without a lock. Under the locks the frames that have arrived meanwhile are
//     replayed, and the verdicts are brought up to date. So no write of another client is missed.
//  5. effects.go turns a verdict into effects and a record, and report.go counts it.
//
// A matching flush turns the copy into the keyspace of former keys, without any work for each key.
// Keys that nobody has touched since their deletion are written from there (write_deleted.go). So
// undoing a FLUSHALL needs memory for one copy of the keys, and for what has been written since.
// The other keys outside transactions are merged within that copy, and the plans of each group use
// the memory of the group before it (memory.go).
//
// The record of a key is attached to the undo's frames on that key (record.go). So after a crash
// the log says exactly what is done, and the same request does the rest. If a key keeps its value
// although a change is taken back, the undo logs an effect that restates the key's TTL or absence.
// The frames have the cause "restore", and their client name begins with "undo:" and the undo's ID.
//
// If the data directory does not go back far enough, the older frames and keys come from the
// archive (source.go). That is the case on a node that has joined its replica group since.
//
// In a cluster a group undoes the changes of the slots that it serves (cluster.go). Slots that have
// moved since the first point have a leg in the log of each group that had them. The replays of one
// leg hand their timelines to those of the next, so the result is the same as without a move.
package undo
