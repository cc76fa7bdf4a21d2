// Package undo takes back some changes of a running store and keeps all others. It serves PAST.UNDO
// and the embedded store.
//
// # Rules
//
// A key consists of parts: the value of a string, a field of a hash, a member of a set or sorted
// set, and the TTL. A list or a stream is one part. A change that the request selects is a matching
// change. It claims the parts that it touches, and a claimed part goes back to what it was before
// the first matching change.
//
// A part that another change has touched since is a conflict, and stays as it is. A part that
// already has its former value is neither changed nor a conflict. So an undo that was interrupted
// can run again. A whole key is one conflict if a matching change deleted it and another change
// created it again, or if the former parts and the remaining ones are of different types.
//
// The log has effects, so these rules say what an effect touches:
//
//   - DEL and a flush touch all parts of the keys that exist. So does SET on another type.
//   - An effect that changes the TTL touches it. Another client's SET without a TTL does so
//     too, and INCR of a key without a TTL is logged as such a SET.
//   - Expiry by a TTL that a matching change has set is a matching change. Any other expiry ends
//     the key's claim, because the key would have expired anyway. Eviction is another change.
//   - Nothing comes back whose former TTL has passed.
//   - A matching SWAPDB deletes and creates all keys of both databases. Another client's SWAPDB
//     takes the claims along.
//
// Libraries of functions are not keys, and are left alone.
//
// # How it works
//
// A key never leaves its shard, so each shard is undone by itself:
//
//  1. selection.go reads the log between the two points, and notes which frames match and which
//     keys they concern.
//  2. replay.go builds these keys as they were before the first matching frame, and folds the log
//     into that copy. database.go and claim.go note the claims on the way, and claim_set.go keeps
//     them outside the Go heap.
//  3. When all shards are replayed, the growth of the keys is known and can be refused.
//  4. write.go writes small groups. Under the shard's lock it first replays the frames that have
//     arrived meanwhile, so no write of another client is missed. outcome.go decides about a key.
//     write_large.go builds a large deleted key without the lock.
//
// If the data directory does not go back far enough, the older frames and keys come from the
// archive (source.go). That is the case on a node that has joined its replica group since.
//
// A matching flush turns the copy into the keyspace of deleted keys, without any work for each key.
// So undoing a FLUSHALL needs memory for one copy of the keys. The copy of a shard's database is
// freed as soon as its keys are written.
//
// In a cluster a group undoes the changes of the slots that it serves (cluster.go). Slots that have
// moved since the first point have a leg in the log of each group that had them. The replays of one
// leg hand their claims to those of the next, so the result is the same as without a move.
//
// The frames of an undo have the cause "restore", and their client name begins with "undo:" and
// the undo's ID. That is all that is needed to find them again, on any server with this log.
package undo
