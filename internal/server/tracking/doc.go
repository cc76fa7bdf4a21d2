// Package tracking is the table of client-side caching (CLIENT TRACKING). The table knows which
// clients may have which keys in their caches, and sends them an invalidation when a key changes.
//
// A client is in one of two modes:
//
//   - By default, the table records each key that the client reads (Table.Read). The next change of
//     that key invalidates it once, and removes it from the table.
//   - With BCAST, the client names prefixes, and gets every change of a key with one of them.
//
// # Order of values and invalidations
//
// A client must never keep a stale value. Three rules ensure that:
//
//  1. A key is recorded before the client reads it, so no change can slip in between.
//  2. Table.Take removes changed keys from the table right after the command that changed them. If
//     a later command of the same transaction reads such a key, the key is recorded again.
//  3. Table.Committed sends the invalidations when the change is safe to show.
//
// The table knows nothing of connections. It calls a Receiver, which must queue the message behind
// the replies that were begun earlier.
//
// Lock order: shard locks, then the table's lock, then the locks that receivers take.
//
// Each BCAST prefix points to its longest shorter prefix. So a write costs one search, however the
// prefixes nest. In return, adding or removing a prefix visits the longer prefixes that begin with
// it.
package tracking
