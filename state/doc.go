// Package state derives the keyspace of one shard by folding effects.
//
// To fold an effect is to apply it to the keyspace. Fold is the only way to change a keyspace,
// directly or through a Stage. Fold is pure: it uses no clock, no randomness and no I/O. The same
// effects in the same order give the same keyspace on a primary, after a restart, on a replica and
// after a restore. Where time matters, the caller passes it.
//
// # What programs use
//
// No name of this package: they are exported for kevy's own packages. A program reads and writes
// keys through package kevy, which holds the locks and writes the log.
//
// # Ownership
//
// A Keyspace belongs to the holder of its shard's lock: every method REQUIRES that lock. A View is
// frozen when it is taken, and one or many goroutines may read a View without the lock. Taking and
// closing a View REQUIRES the lock. Slices that leave the package (Entry.Key, Entry.Value, the
// arguments of callbacks) are read-only aliases. An Entry's slices are valid until the next Fold or
// until the lock is released, a View's until the view is closed.
//
// # Structure
//
//   - A key is one record in the arena, outside the Go heap (record.go). A value of more than 4 KiB
//     has a block of its own.
//   - The index finds a record by the hash of its key, with two cache misses (index.go). No growth
//     rehashes everything. A keyspace remembers the records and elements that it found last, so the
//     prefetch, the planner and the fold of a command search once (prefetch_met.go).
//   - The index and the order store a ref in as few bytes as the arena's size allows: three, four
//     or five. A table or a leaf becomes wider when it changes after the arena has grown.
//   - SCAN visits records in the order of their hashes (scan.go). Its position depends on no table
//     size, so it stays valid when the keyspace grows or shrinks, and after a restart, because the
//     directory keeps the hash seed.
//   - The order of the keys is a B-tree (order.go). It changes only when a key is created or
//     removed, when a record moves, and when an open view must not see a change. Its leaves are
//     sorted by their readers, so a write compares no keys there.
//   - A view is a copy of that tree's root and a pin of the arena, so taking one costs the same at
//     any size. Records that a view may see are replaced, not changed. Their blocks are freed when
//     the last such view is closed.
//   - A Hold keeps large values for the undo of a transaction (copy.go). What this package says of
//     a block that a view may see also applies to a block of a value during a hold. The
//     exception is a long string: it changes in place, and the hold keeps the replaced bytes.
//   - A Pin or an Excerpt of some keys makes a write to other keys copy only small blocks.
//   - Reclaim frees what closed views have kept, and moves blocks out of sparse pages (compact.go).
//     It does not move the consumer groups and producers of streams.
//   - An Excerpt is a view of a few keys that planners can read like a keyspace (excerpt.go). A
//     Stage folds new values in the keyspace's arena, and publishes them later (stage.go).
//   - An Iterator walks through a view in either direction (view_iterator.go). A ViewKeyspace lets
//     planners read any key of a view (view_keyspace.go).
//   - Deadlines have an index of their own (deadline.go), so finding what is due costs only as much
//     as is due. Hashes with fields that have deadlines are in a second index of the same form, by
//     the earliest deadline. Changes of the order and of these indexes are applied in batches, and
//     before anything reads the leaves (order_pending.go, deadline_pending.go).
//   - Check verifies all structures against each other.
//
// # Types
//
// A small collection is packed into its record. A large one has trees in the arena (value.go,
// tree.go). They have no Go pointers, so the garbage collector has nothing to look at. A tree's
// operations are logarithmic. Freezing one is O(1), and the first write after that copies one path.
// Trees that are ordered by hash have smaller leaves and a quicker search (tree_hashed.go).
//
//	string   its bytes; bitmaps and HyperLogLogs are strings too (bits.go, hll.go)
//	hash     a tree of fields by the hash of their names, and one by deadline (hash.go)
//	set      containers for integers, a tree by hash for other members (set.go, ints.go)
//	zset     a tree by the hash of the members, and one by score (zset.go)
//	list     a tree of chunks by position; both ends are reached without a search (list.go)
//	stream   a tree of chunks by ID; trees for groups and pending entries (stream.go)
//
// The containers for integers follow the idea of roaring bitmaps, but are this package's own code,
// not the RoaringBitmap library. They live in the arena and share their blocks with views.
// The library's roaring64 takes 7 times the memory for small sets and 3 times for large ones, and
// its first change after a snapshot copies every container.
//
// An effect with many elements searches neither for a name that is certainly new, nor for a place
// at the end of a tree (many.go). It adds the names of a set or a hash in the order of their tree
// (hash_order.go).
//
// The bounds between small and large are constants, because folding must not depend on settings.
// OBJECT ENCODING derives Redis's names from the configured thresholds and a hint in the record.
// The hint is not state.
//
// HSCAN, SSCAN and a random choice of uniform probability use the trees that are ordered by hash.
// SINTER and similar commands compare blocks of 65,536 possible integers at a time
// (set_algebra.go). For other members they walk through the trees of all sets in the order of the
// hashes (set_merge.go, tree_finger.go).
//
// SETBIT and BITFIELD change at most nine bytes in place. The fields of one BITFIELD see each
// other's changes through an overlay, so none of them copies the string. Folding PFADD uses the
// default of hll-sparse-max-bytes. With another value, the planner logs the resulting string
// instead.
//
// A large value that was deleted is freed in slices (Housekeep): in the background, and by effects
// that add many elements. DUMP walks through a value with the reader of its type (entry_walk.go),
// and RESTORE plans the effects that rebuild a key, so neither knows how a type is stored.
//
// Each type has a kindOps: its length, its digest, the effects that rebuild it in pieces of limited
// size, its blocks for Check, its trees for compaction, and how it is freed. In this package, a new
// type needs its number and name in types.go, its kindOps, its fold in <type>_fold.go, its reader
// in entry_walk.go, and an entry in collections in collection_test.go. That test compares the type
// with a model, in views and rebuilt. Many other packages know the list of types too: see "A data
// type" in CONTRIBUTING.md.
//
// # Decisions
//
// The order of the keys and the deadlines are in pages of this package (fences.go), not in
// google/btree. A library compares whole keys through a function, one search at a time. The pages
// compare numbers, for many keys together. Every new or moved key and every new deadline needs this
// search.
//
// The leaves of the order are sorted by their readers, so a new key costs an append and 3 to 5
// bytes. The order is always there: snapshots, FEED.SCAN and prefixes need it in every store, and
// building it on demand would stall a large one.
//
// # Libraries of functions
//
// The code of functions (FUNCTION LOAD) is state too. Its effects name no key and belong to shard
// 0. So filters by key prefix always pass them, and WATCH does not see them. They are not in the
// digest, which is about keys, and FLUSHALL keeps them. A view keeps the set of libraries that it
// was taken with. Rebuild of shard 0 emits that set first, so snapshots and restores have it.
//
// # Slots
//
// The newest marker of a cluster is state too (slots.go). Every keyspace of every shard has it. It
// is not in the digest, and flushes keep it. Rebuild leaves it out: the engine writes it first into
// each snapshot file.
//
// During a move the marker hides the keys of the moving slots. Hides says which keys these are.
// Shown, Stats and everything that finds due keys leave them out, so they never expire. Lookups,
// scans, views and digests have them, because the move copies and compares them. Folding a marker
// touches no key: the keys are counted by slot (CountSlots), and the deadline indexes pass hidden
// keys when they come to them (deadline_hidden.go). There is no index by slot, which would cost
// every key memory. To find the keys of a slot is to read all keys.
package state
