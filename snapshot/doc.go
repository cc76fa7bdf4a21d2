// Package snapshot writes and reads snapshot sets. A set has a file for every shard: a frozen view
// of the shard's keyspace, written as a compacted log with the frames of package log. The header of
// the file has the cursor of the view. The snapshot and the frames from its cursor on give the
// exact state at any later cursor.
//
// # What programs use
//
// [ReadCursor] returns the cursor of a snapshot file: where to continue in the change feed. It
// fails with [ErrCorrupt] or [ErrVersion] if the header can't be used. The other names are exported
// for kevy's own packages. To take or restore a snapshot, use package kevy.
//
// # File of one shard (little-endian), version 2, 3 or 4
//
//	off size header (128 bytes)
//	  0   8  magic "kevysnap"
//	  8   4  format version = 2; 3 if the set has keys of other databases than 0; 4 if it has the
//	         marker of a cluster, which is then the first frame of each file
//	 12   4  shard
//	 16   4  shards of the set
//	 20   4  zero
//	 24   8  set id; the frames' checksums cover it as if it were their generation
//	 32   8  cursor: generation
//	 40   8  cursor: offset
//	 48   8  unix ms of the cursor
//	 56   8  hash seed of the directory
//	 64  60  zero
//	124   4  CRC32C of bytes 0..123
//	128   .  blocks (log/block.go), bound to the set id and the shard, without gaps. Their raw
//	         bytes, joined, are the frames that rebuild every key on an empty shard, by database and
//	         in key order; offsets from 0. A frame may begin in one block and end in another, so
//	         a large value is never held in memory as a whole.
//	end-40   footer: magic "kevyend\n", frames u64, keys u64, raw bytes u64, CRC32C of all bytes
//	         before the footer u32, CRC32C of the footer's first 36 bytes u32
//
// The engine writes a long string as a SET and several SETRANGEs, which all versions fold.
//
// Version 1 had the frames without blocks. It is refused with ErrVersion.
//
// # Set
//
// DIR/snapshots/<id>/ holds shard-NN.snap for each shard, and the file SET. SET is a JSON document
// and a line "crc32c <8 hex>" with its checksum. A shard may also have shard-NN.index, with which
// Find reads single keys (index.go). A set is written in the directory tmp-<id>, synced completely,
// and then renamed. So a directory whose name does not begin with tmp- is complete. The manifest of
// the log names the newest set and is written last. A set is renamed to a name with tmp- before it
// is removed, so an incomplete set never looks like a complete one. The next save removes what a
// crash has left of such directories.
//
// The file ANCHOR, version 1, ties a set to the log that it was taken from (anchor.go). It is JSON
// with a checksum, as SET is. Older versions ignore the file, and copies of a set leave it out.
//
// A snapshot is published in this order: sync the shards' files, write and sync SET, rename the
// directory and sync its parent, replace the manifest. After a crash before the last step, the
// older set is still the one that counts. Tools that make a set while nobody writes (kevy restore,
// import, snapshot create) also record the digest of its keys in SET, and kevy verify compares it.
//
// # Which sets are kept
//
// The server decides which sets are kept from what is on disk (internal/engine/retention). Removing
// a set is one rename, so after a crash the same plan is made again for the rest. By default the
// two newest sets stay, so one bad block in the newest does not lose everything. A set that can't
// be read stays too.
package snapshot
