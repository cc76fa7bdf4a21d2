// Package threshold lists the sizes at which the code takes another path with the same result.
//
// Small tests would never reach the paths for large data. So with the environment variable
// KEVYDEBUG=lowthresholds, a process takes them from a few elements on. That only makes it slower.
//
// The sizes below belong to the layout of memory and files, and are constants. A test crosses them
// with some thousand keys, or with a setting:
//
//	state.maxPacked, maxInts    128 elements, or 512 integers: a collection gets a tree
//	state.maxInline, listPacked 4 KiB: a value gets a block of its own, and a list gets chunks
//	state.nodeWords             63 or 127 items: a tree gets another level
//	state.maxArray              4,096 close integers: a set gets a bitmap
//	state.chunkEntries          100 entries: a stream gets another chunk
//	state.HLLSparseMax          3,000 bytes: a HyperLogLog becomes dense
//	state.leafMax, tableLog     255 keys: the order gets another leaf; 512 slots: the index splits
//	arena.maxClass              1 MiB: a block gets a mapping of its own
//	snapshot.blockBytes         64 KiB: a snapshot file gets another block
//	log-segment-size            the log gets another segment; log-seal-after: it is compressed
package threshold

import "os"

// The environment variable, and its value that lowers all thresholds.
const (
	Variable = "KEVYDEBUG"
	Low      = "lowthresholds"
)

// Thresholds of reads.
var (
	// LongReply is the number of elements from which a reply is written from a view, without a lock.
	// Writing that many takes between a tenth of a millisecond and a few milliseconds.
	LongReply = of(10_000, 3)
	// LoopWork is the work, in elements, above which a command such as SUNION leaves the event loop.
	LoopWork = int64(of(10_000, 260))
	// LongScan is the number of keys from which SCAN with a prefix searches the order.
	LongScan = of(10_000, 4)
	// SliceBytes is the least size of the frames that one slice of a summary stands for.
	SliceBytes = of(2<<20, 256)
	// PrefetchElements is the length from which the elements of a collection are prefetched. A smaller
	// collection stays in the processor's cache.
	PrefetchElements = of(10_000, 1)
)

// Thresholds of writes.
var (
	// LargeElements and LargeBytes are the sizes from which a command or an undo prepares a key
	// without locks. Folding that much takes a few milliseconds.
	LargeElements = of(10_000, 3)
	LargeBytes    = of(2<<20, 256)
	// LargePayload is the same for RESTORE of a collection: a compressed element takes a few bytes.
	LargePayload = of(256<<10, 32)
	// LongCommitBytes and LongCommitKeys are the sizes from which event loops park their requests
	// during the commit of a large group, which then takes more than a few milliseconds.
	LongCommitBytes = of(4<<20, 512)
	LongCommitKeys  = of(4<<10, 4)
	// ManyEffects is the number of effects above which a group gets its memory at once, and not in
	// steps.
	ManyEffects = of(64, 2)
	// WarmUpBytes is the size of a large group from which the log's file is prepared for it.
	WarmUpBytes = of(16<<20, 4<<10)
	// PageObjects is the number of old objects, for each shard, that fill a page of an archive.
	PageObjects = of(32, 1)
	// BatchEffects and BatchBytes are the sizes up to which a batch is one small group. Such a group
	// holds a shard's lock for well under a millisecond.
	BatchEffects = of(256, 4)
	BatchBytes   = of(256<<10, 1<<10)
)

// Thresholds of compaction.
var (
	// A keyspace is compacted when the unused memory in its pages has grown by SparseBytes, and by one
	// part in SparseShare of the used memory.
	SparseBytes = int64(of(1<<20, 1))
	SparseShare = int64(of(8, 1<<20))
	// HolesMS is how long the memory that a view has left unused waits for the next view.
	HolesMS = int64(of(60_000, 0))
	// ReclaimMS is the time between two looks for memory to reclaim.
	ReclaimMS = of(1000, 10)
)

// Thresholds of replicas.
var (
	// LargeFrames is the size in bytes from which a replica prepares a shard's part of a group.
	LargeFrames = of(1<<20, 512)
	// LargeRound is the size in bytes from which a node applies a round in steps.
	LargeRound = of(8<<20, 2<<10)
	// PieceBytes is the size of a piece of a large imported value, or of a long string in a snapshot.
	PieceBytes = of(512<<10, 256)
	// PatchElements and PatchBytes are the differences above which a full copy from Redis rebuilds a
	// collection as a whole. A patch is collected in memory, and a rebuild is logged piece by piece.
	PatchElements = of(8192, 4)
	PatchBytes    = of(4<<20, 256)
)

// of returns the value of a threshold in this process.
func of(usual, lowered int) int {
	if os.Getenv(Variable) == Low {
		return lowered
	}
	return usual
}
