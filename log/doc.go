// Package log keeps the change log of a store. Each shard has its own log: a sequence of frames,
// one for each effect, in segment files. Everything else is derived from the log. The formats are
// described beside the code that decodes them, in frame.go, trailer.go, header.go, sealed.go,
// block.go, mark.go and manifest.go.
//
// # What programs use
//
// A program that embeds kevy or follows its feed needs only these names:
//
//   - [Cursor] and [ParseCursor]: a position in the feed, and its form as text.
//   - [Change]: one change of the feed.
//   - [Policy], with [Always], [EverySec] and [No]: when writes reach the disk.
//
// The other names are exported for kevy's own packages. The rest of this text is for those who work
// on kevy.
//
// # Model
//
// A frame has a Cursor: its generation and its offset there. Offsets count from 0 without holes. A
// group is the frames of one command, transaction or script. After a crash a group is there
// completely or not at all. A group over several shards has a part in the log of each; its
// transaction id connects the parts.
//
// A log has four watermarks. They are offsets of the current generation:
//
//	durable <= written <= appended     visible <= written
//
//	append side (the shard's lock):   Reserve; Begin, Append..., End    into the buffer
//	any goroutine:                    Flush: swap the buffer, one WriteAt, advance written
//	committer (one per log):          Sync: Flush, fsync, advance durable, write the durable mark;
//	                                  reserve space, start segments, retry after a full disk,
//	                                  give cached pages back
//	readers (any number):             see frames below visible, or below written
//
// A write request takes this path:
//
//	lock shard
//	if err := l.Reserve(size); err != nil { refuse }
//	l.Begin(now, log.ByClient, 0, 0); l.Append(e)...; next := l.End()
//	fold
//	unlock shard
//	l.Flush()                                       // everysec, no: then reply
//	l.OnDurable(next, reply); l.SyncThrough(next)   // always
//
// A new generation begins with a FLUSHALL, after a crash, when a directory is restored, and when a
// replica is promoted (see Cause). The new generation is the child of the one before. Its Lineage
// says at which offset it forks off the parent, so a reader can continue in the child.
//
// # Invariants
//
//	L1  Frames in a generation are contiguous. The checksum of a frame binds it to its shard,
//	    generation and offset. Segments are linked by number, size and last checksum. Reader and
//	    recovery check all of this: damage is an error with a place, never a gap.
//	L2  Only the newest segment of a shard can have an unclean tail, and recovery truncates no other.
//	    A segment ends only after it is durable, and after every group over several shards that it
//	    depends on is durable on all of them. A FLUSHALL may end a segment before that (unsynced.go).
//	    For recovery, the log then ends in that segment unless it is complete on all shards.
//	L3  Nothing is visible before the policy allows it: durable under always, written otherwise.
//	    A cap (SetCap) also hides a group over several shards until it is equally safe on all of
//	    them. Watermarks never fall within a generation.
//	L4  After a permanent failure of a write or fsync, the log takes no more frames. Err returns
//	    that error from then on: the error is "sticky". A temporary failure, such as a full disk, is
//	    not sticky. Until it ends, appended frames wait in the buffer and Reserve refuses new ones.
//	    A failed fsync is never simply repeated: its frames are written again first (resync.go).
//	L5  An unknown format version is ErrVersion, never ErrCorrupt.
//	L6  A sealed segment has the same frames as the raw segment that it replaces.
//	L7  Only the oldest segments are dropped, and only if nobody needs them (see Retention).
//	    DropBefore respects only the newest snapshot set and the retention pins.
//
// # Data directory
//
//	LOCK                         locked by the one process that uses the directory
//	MANIFEST                     JSON and a checksum: what belongs to the directory (manifest.go)
//	shard-NN/<number>.seg        a raw segment; numbers are never used again
//	shard-NN/<number>.sealed     the same frames, compressed
//	shard-NN/DURABLE             the durable mark: how far the log was certainly synced (mark.go)
//	shard-NN/cut/                quarantine: bytes that were truncated (quarantine.go)
//	snapshots/<id>/              one snapshot set; tmp-* is being written or removed
//	CUT                          of a replica: the newest consistent point of its primary that it
//	                             has (internal/engine/replica_point.go)
//	SOURCE, STREAMS, MIRROR      after a clean stop: where a copy from a Redis server, the streams
//	                             to Redis replicas, and a kevy restore --follow continue
//	STARTS                       when a server was started here (internal/daemon/starts.go)
//	NODE, etcd/                  of a node of a replica group: its identity (internal/replgroup/
//	                             identity), and its member of the built-in etcd
//	FLUSHES                      which snapshot sets precede a flush; only retention reads it
//	                             (internal/engine/upkeep)
//	RESERVE                      the spare disk space of a node (internal/engine/diskbudget)
//	FORGOTTEN                    the point of the last PAST.FORGET (internal/engine/upkeep)
//	RETENTION                    how much history stays (internal/engine/upkeep)
//	FOLLOWED                     the Redis that it followed (internal/server/role/followed.go)
//	former/<time>/               history that was set aside (internal/engine/aside)
//
// The manifest is replaced atomically: write a temporary file, sync it, rename it, sync the
// directory. It names only the newest generations of each shard. The oldest one there also says how
// many frames came before (Lineage.Earlier), because the offsets in INFO count all of them.
//
// The manifest's version is the lowest one that fits the frames (internal/base/dataformat). The
// version is raised durably before the first such frame is appended, and never falls.
//
// A generation is a number of 53 bits, so a JavaScript program can hold it: the milliseconds since
// 2024 and 12 random bits. It is always greater than the shard's last one.
//
// # Recovery
//
// Open recovers a directory in these steps. A crash at any step leaves a directory from which the
// same steps reach the same result.
//
//  1. Take the lock, read the manifest and sync the directory, because the process that published
//     the manifest may have died before that. A directory without a manifest is new if it has no
//     data; else it is refused. If the manifest says that a log was rewound (Rewind), finish
//     that: remove the segments after the recorded end, make the segment with the end a raw one,
//     truncate it, and clear the durable mark.
//  2. List the segments from the first live one on, and check their headers and links. A missing,
//     swapped or foreign segment is refused with its name, unless all damage lies before the newest
//     snapshot (skipdamage.go). Files at the end are put away as strays if a crash interrupted
//     their creation, or if a FLUSHALL began them and the manifest does not know that yet
//     (stray.go). A FLUSHALL before the end of a sealed segment counts as known (sealedahead.go).
//  3. Scan the newest segment of each shard to its last whole group. After a clean shutdown the log
//     must end exactly where the manifest says. If there are other bytes after that place, a later
//     process has used the log and did not shut down cleanly. Damage before the durable mark is
//     refused. Damage after it is an unclean tail. Older segments are checked only when they are
//     read.
//  4. Truncate incomplete groups over several shards (groups.go). A segment's header has the last
//     transaction id before it. So the newest segment is enough for this, even if it is empty.
//     If the first strays continue the log of every shard after a FLUSHALL, sync them, publish a
//     manifest with their generation, and continue with step 2. If a shard's log ends before its
//     stray, or that stray is missing, move the frames of all strays to the quarantine. Anything
//     else is refused. So is an incomplete group in an older segment, which a copy of a directory
//     in use can have (torncopy.go).
//  5. Copy the truncated bytes to the quarantine and sync them. If they include bytes before the
//     durable mark, clear the mark and sync that. Then truncate and sync the newest segment. It is
//     synced even if nothing is truncated: a killed process may have written it without an fsync,
//     and other files are about to rely on it.
//  6. After a clean shutdown, continue in the same generation and segment. Otherwise every shard
//     begins a generation of cause "crash", whose parent is the old one up to its end. Its segments
//     are synced before the manifest names them. A replica's log continues in its generation,
//     because its primary still has what was lost.
//  7. Publish the manifest as that of a directory in use, before the first append.
//
// # Refusals and failures
//
// Disk space is reserved ahead of the tail. A lack of space, quota, file descriptors or memory is a
// temporary failure. Reserve then refuses before anything is appended, and the log tries again
// later. Stats.Refusing has the cause meanwhile. After a temporary failure, a write is repeated at
// the same place. An fsync is not simply repeated: see resync.go. Any other failure is permanent
// (L4).
//
// A lack of file descriptors must not refuse writes. So the directories of the log stay open
// (vfs.KeepDir). The newest segment keeps growing while the next one can't be created. A new
// generation has all of its files open before anything is appended.
//
// # Sealed segments
//
// A segment has ended when the next segment has begun. Sealing replaces an ended segment by a
// compressed file with the same frames. Sealing waits for Options.SealAfter, because a snapshot may
// make the segment unneeded meanwhile. A store without history seals nothing
// (Options.WantsSealing). A full disk postpones sealing. Any other error is counted, and sealing is
// tried again. Damage fails the read that meets it, never a write or a snapshot, and stays visible
// in Stats.
//
// A sealed segment consists of chunks. A chunk is a run of consecutive frames, sorted by key and
// stored in compressed blocks. So the frames of any prefix lie in neighbouring blocks of each
// chunk, and no index has to be configured. An index over blocks in the order of the log would not
// help: if one frame in 1,000 is wanted and they are spread evenly, every block of 64 KiB has one,
// and smaller blocks neither compress well nor decode fast. Sorted neighbours also compress better.
// The price is that reading one frame by its offset decodes its whole chunk. So the chunks that
// were decoded last are cached, and a consumer that reads a little at a time decodes each chunk
// once.
//
// A reader with prefixes decodes only the blocks that may have wanted frames, and checks the
// checksums of those frames. If it also wants to know about groups (ReaderOptions.Groups), it reads
// a wanted frame of a longer group in order, to find the group's ends.
//
// # Retention
//
// A segment stays if one of these needs it: the newest snapshot set, a retention pin (for the
// archive, kept history and others), a running reader, the feed window, or the sizes and times of
// the settings (plan.go). The newest segment always stays. Segments are dropped from the oldest on,
// so what is left has no gap: a snapshot set from before a gap could not be rolled forward over it,
// and a deleted key could come back. Readers of dropped frames get ErrGone.
//
// The manifest names the first segment to keep before files are removed. Open removes what a crash
// left. A reader that begins between the plan and the removal keeps its segments until the next
// time.
//
// # Decisions
//
// The log is written with one write(2) for each turn of an event loop, and is not mapped. A turn
// has many frames, so a write costs less than page faults. Errors arrive as errors, not as signals,
// and the code is portable.
//
// A log that grows fast syncs every 4 MiB and gives its cached pages back. The next writes use the
// same pages, and the log does not push other files out of the cache. The price: later reads of
// these frames go to the disk.
//
// All databases share the log of a shard, and each frame has the number. So transactions, cursors
// and replicas see one order, and an unused database costs nothing.
//
// Each frame has its author's names, not a number from a table of names. So a frame is complete by
// itself: no table has to be synced before it, sent to replicas and the archive, or pruned. The
// price is the names' bytes in raw segments.
//
// Bloom filters in memory cover the keys of the newest frames (keyindex.go). They find one key's
// past in raw segments, for one hash a write. Unlike an index file, they need no format on disk.
//
// A flush begins its generation in new files, and syncs them later. So segments, the archive and
// all readers keep one generation for each file. The price: a flush creates a file for each shard,
// and recovery looks for generations that the manifest lacks.
//
// # Files
//
//	frame.go, crc.go, encoder.go        the frame: its format and the only code that encodes it
//	prepared.go                         the frames of a large group, encoded without a lock
//	trailer.go, author.go, command.go   what follows the payload: author, command, attachments
//	version.go                          what the manifest's version lets the frames have
//	stream.go, raw.go                   the only code that decodes frames; frames copied as bytes
//	longframe.go                        frames that are copied without being held in memory
//	header.go, segment.go               segment files
//	manifest.go, mark.go, sets.go       what the directory records about them
//	cursor.go, lineage.go, clock.go     positions, generations and times
//	shardset.go                         a set of shards
//	log.go, writer.go, committer.go     one shard's log: appending, writing and syncing
//	roll.go                             ending a segment
//	slow.go                             writing without waiting for a slow disk
//	resync.go                           what follows a failed fsync
//	pagecache.go                        a log that grows fast gives its cached pages back
//	watermark.go                        what readers may see, and who waits for a watermark
//	window.go, base.go, windowhold.go   from where on the feed serves frames
//	reader.go, keep.go, change.go       the one reader, and a frame as programs get it
//	block.go, sealed.go, sealer.go      sealed segments: the format and its encoder
//	sealsort.go                         sorting the frames of a chunk by key
//	sealaddress.go                      the list of a chunk's addresses
//	unseal.go, filter.go                reading sealed segments, in order and by key prefix
//	filter_cache.go, skip.go            the matches of a prefix in a chunk; jumping to an offset
//	neartime.go                         finding the frames of a time in a segment
//	keyindex.go                         filters in memory that say where a key's frames may be
//	seal.go                             replacing ended segments by sealed ones
//	plan.go, retention.go, space.go     which segments are kept, and removing the others
//	forget.go, span.go                  removing segments that must not be kept; saying what went
//	open.go, recover.go, groups.go      opening a directory and recovering it
//	summary.go                          where the summary of a segment is kept
//	truncate.go, quarantine.go          truncating a tail, and the quarantine directory "cut"
//	skipdamage.go                       damage before the newest snapshot
//	lostend.go                          what tools can read of a log that has lost its end
//	torncopy.go                         a copy whose shards were read at different times
//	readonly.go, livescan.go            opening without a lock, also while another process writes
//	standby.go                          opening for reading while the disk is full
//	dir.go, options.go, stats.go        the directory: its manifest, Close
//	generation.go                       beginning a new generation on all shards
//	unsynced.go, stray.go               a generation that begins without an fsync, and its recovery
//	sealedahead.go                      a manifest that is older than a sealed segment
//	bridge.go                           a group that a new generation divides in two
//	follow.go, rewind.go                logs that copy a primary, or return to an earlier point
//	excerpt.go                          a second directory with the oldest part of the log
//	copy.go, relink.go, rebuild.go      copying segments, moving them, making a lost manifest again
package log
