// Package undo takes back some changes of a running store and keeps all others. It serves PAST.UNDO
// and the embedded store.
//
// The sub-package rules decides what becomes of each key, and explains the words for that. This
// package finds the changes in the log, and writes the result beside other clients.
//
// # Words
//
//	timeline  the changes of one key, from its first matching change on
//	share     the frames that one shard has of a group
//	clause    one of the effects that a command must have logged to meet the request's pattern
//	bundle    transactions that have keys in common, directly or through others
//
// # What counts as a change
//
// A command, MULTI or script is a transaction if it has several keys or commands, and does more
// than delete keys, fields, members or entries. A matching SWAPDB deletes and creates all keys of
// both databases. Somebody else's SWAPDB takes the timelines along. Libraries of functions are not
// keys, and are left alone.
//
// An earlier undo counts as somebody else's change if it is in the old format, if the changes that
// it took back are no longer kept or are in the log of another group, or if it has discarded too
// many deletions of a large key.
//
// # How it works
//
//  1. selection.go reads the log between the two points, and notes which frames match and which
//     keys they concern. share.go finds the commands and transactions among these frames.
//     selection_whole.go extends the selection to all their frames, if the request wants that.
//  2. replay.go builds the keys as they were before the first matching frame, and folds the log
//     into that copy. From its first matching change on, a key has a timeline of all its changes
//     (database.go, timeline.go).
//  3. examine.go and paths.go count what the changes have done, and check the request's paths.
//     measure.go finds how much the keys grow. So the undo can be refused before it writes.
//  4. write.go writes small groups, first those with transactions (transaction.go). Each key has a
//     plan (plan.go), which the rules work out without a lock. Under the locks the frames that have
//     arrived meanwhile are replayed, and the plans are brought up to date. So no write of another
//     client is missed. A queue comes back after the data of its jobs (write_order.go).
//  5. report.go counts and describes what the rules have found.
//
// With EVICT, past.Room makes room before each group (evict.go).
//
// The first two steps skip the frames that the log's summaries and indexes rule out
// (selection_skip.go).
//
// A matching flush turns the copy into the keyspace of former keys, without any work for each key.
// Keys that nobody has touched since their deletion are written from there (write_deleted.go). So
// undoing a FLUSHALL needs memory for one copy of the keys, and for what has been written since.
// The other keys outside transactions are merged within that copy, and the plans of each group use
// the memory of the group before it.
//
// The timeline of a busy counter or queue is condensed while the log is read, and the saves of a
// string or hash are kept as differences. A long stream is built without the lock
// (write_stream.go).
//
// If the keys don't fit the spare memory, the undo takes passes, each with the first four steps for
// a range of the keys (passes.go). It goes over all keys once to inspect them, and once more to
// write them. Keys that transactions tie together are in one pass (passes_search.go).
//
// The record of a key is attached to the undo's frames on that key. So after a crash
// the log says exactly what is done, and the same request does the rest. If a key keeps its value
// although a change is taken back, the undo logs an effect that restates the key's TTL or absence.
// The frames have the cause "restore", and their client name begins with "undo:" and the undo's ID.
//
// If the data directory does not go back far enough, the older frames and keys come from the
// archive (source.go). That is the case on a node that has joined its replica group since.
//
// Beside a Redis the groups are written into that server, and return in its replication stream
// (remote.go, remote_write.go). WATCH takes the place of the locks.
//
// In a cluster a group undoes the changes of the slots that it serves (cluster.go). Slots that have
// moved since the first point have a leg in the log of each group that had them. The replays of one
// leg hand their timelines to those of the next, so the result is the same as without a move.
package undo
