// Package engine ties log and keyspace together: shards and their locks, routing, groups over
// several shards, the durability policy, expiry and recovery.
//
// The packages in this folder:
//
//	keyspaces   the databases of one shard, and their frozen views
//	upkeep      schedules snapshots; keeps, prunes and erases history
//	diskbudget  admits and throttles writes when the disk fills
//	pace        slows writes down when open views take the spare memory
//	snapwriter  turns frozen views into a snapshot set
//	catalog     relates the snapshot sets of a directory to its log
//	aside       the aside directories: history that the log itself can't keep
//	retention   decides which snapshot sets and how much log stay
//	harm        says how much a change has destroyed
//	resync      says which entries of a stream a full copy from Redis brings, and which it lacks
//	summary     says what a segment has, so that questions can skip it
//	storetest   a fake store, for the tests of these packages
//
// # Ownership
//
//	who                  alone writes                         may read             talks by
//	shard lock's holder  the shard's keyspace, appended tail, all of the shard     the lock
//	                     deadlines, watches, waiters' queues
//	committer (per log)  sync state of files, durable         appended watermark   watermarks
//	                     watermark
//	connection           its request reader, reply buffer,    -                    shard locks, used
//	                     session                                                  by a command
//	snapshotter          temporary snapshot files             a frozen View        handing it over
//	log readers          own cursor and file handles          below the watermark  OnAdvance
//	expirer              nothing; locks shards like a client  next deadlines       a wake-up channel
//
// # Lock order
//
// Shard locks are taken by ascending number. Package lockorder has their place among the others.
//
// A large command takes its claim, a slot and largeGroups.turn before shard locks, in that order.
//
// A command waits for no fsync while it holds a shard lock, except in some cases FLUSHALL (see
// below), and the first write that needs a newer format, which changes MANIFEST. It may extend
// and write a log file under the lock (log.Log.Reserve). These hold the locks of all shards while
// they use the disk: BecomeReplica, Promote, a full copy, a rewind, the return of space to a full
// disk, and the repair after a failed write.
//
// # The life of a write
//
//  1. lock the shards of the command's keys
//  2. log and fold a DEL (cause expired) for each of its keys that is due
//  3. plan: effects and reply
//  4. append the effects as one group to the log, fold the same effects
//  5. serve the clients that wait for keys just changed: for each of them 2 to 4
//  6. unlock; the ticket remembers what must be safe before the reply leaves
//  7. once per turn: Settle flushes (everysec, no) or starts the group commit (always)
//
// # Replies and durability
//
// A frame is safe when it has reached the log's file (everysec and no), or when it is durable
// (always). commit_safe.go has this definition. A reply leaves when every frame that it depends on
// is safe. That includes replies to reads: a read of a key with an unsafe change depends on all
// frames of its shard (commit_unsafe.go). Engine.RepliesWait says whether a write can stay unsafe
// beyond its turn. If not, keyspace notifications and messages do not wait for the end of the turn.
//
// An event loop leaves a write behind if it blocks, and does not write while the disk is slow. It
// holds the replies as under always, and a goroutine writes their frames (commit_writer.go). A
// write then waits for its disk space before it takes a lock (commit_demand.go).
//
// A group over several shards takes a transaction id while all of its shards are locked. A shard's
// visible watermark stays before its first unsettled group, and a reply waits for every group that
// its shards depend on (commit_txns.go). So what recovery may truncate was never acknowledged or
// shown.
//
// # Replica groups
//
// With Options.Rounds the store is a node of a replica group, and a frame is safe only when all
// members have it. The frames are divided into numbered rounds (commit_rounds.go). A round ends
// under all shard locks, so it splits no group, and its number orders frames over shards and
// generations. A ticket names the rounds that its replies have seen, and Commit releases them.
//
// Each shard has a table from the hash of a key to the round of its last change
// (commit_changes.go). So a read of an unchanged key waits for nothing. Readers of the log are not
// limited: whoever passes frames on notes everything in the log afterwards (NoteAll), and waits.
//
// A replica ends a round of its own after each round of its primary, and commits it when the
// primary has. A wait fails with ErrUncommitted if it lasts too long, if the store stops being the
// primary, or if its log is replaced. The writes may survive all the same.
//
// Only a committed deletion may hide a key. A read that can't delete a key past its TTL, such as
// one on a replica, shows the key (showDue).
//
// # Transactions and scripts
//
// MULTI/EXEC, Update and scripts fold each command's effects at once, because the next command must
// see them. The whole group is appended before a lock is released. commit_undo.go keeps the former
// values. If the log refuses the group, they are folded back. So here folding comes before
// appending. Nobody can see the difference, because all locks are held. The former value of a large
// key stays in place (state.Hold), so a transaction on it costs only what its commands cost.
//
// An effect that is larger than a frame, or that has an argument of more than 512 MiB, is refused
// before anything is appended or folded (commit.go, tooLarge). The requests of clients are bounded
// anyway, but programs and scripts can make larger ones.
//
// # Large groups
//
// RENAME, RENAMENX, MOVE, COPY, RESTORE, the STORE commands and PAST.RESTORE replace whole keys. If
// they write much, their group is prepared while other clients continue (LargeGroup). It has the
// frames that it would have otherwise.
//
//  1. Plan. A planner that finds 10,000 elements or 2 MiB returns at once (command.Deferred). A
//     goroutine takes excerpts of the command's keys, watches these keys, and runs the planner
//     again without a lock. Each effect is encoded as it comes (log.Prepared), and then dropped.
//  2. Stage. The frames are folded into values that lie in the arena of their keyspace, where
//     nobody finds them (state.Stage). This needs the shard's lock, for steps of 2 ms with pauses.
//  3. Commit, with the locks. If a watched key has changed or expired, the command begins again.
//     Else the DELs of absent keys are left out, and disk space and memory are reserved. Each
//     staged value becomes a key in constant time. The log fills in times and checksums, and takes
//     the buffers over. Watches, waiters and the listener hear of each key.
//
// The command takes effect at its commit, and everything that it has read is then as it was. So it
// is linearizable. Until the commit nothing is visible or in the log, so a crash or an error leaves
// nothing behind. A flush or a SWAPDB takes a stage's keyspace away; the frames are then staged
// again.
//
// A large command claims its keys, and writers of these keys wait for it (Claim). Not all do: a
// script that does not declare its keys, a waiter, expiry and eviction. After three tries that were
// overtaken, the command runs once more and holds the locks throughout. So it cannot starve.
// Transactions and scripts hold their locks anyway, and run every command as a small one. So does a
// SORT whose patterns read other keys.
//
// What stays under the locks grows with the number of frames and keys, and writers of a shard then
// wait until its frames are written, because a log has no gaps. Host.Hold lets event loops answer
// PING meanwhile.
//
// A replica stages the value of a large key too, before it applies the group (large_replica.go).
//
// A large group needs memory for its frames and its values. Staged values do not count as used, so
// they evict nothing. The group is refused as soon as they exceed the room below Host.KeyLimit plus
// what it replaces, or the machine runs short (large_memory.go). A repair that may evict sets
// LargeGroup.MakeRoom instead.
//
// # Old values
//
// With SetOldValues a frame also records what its effect replaces or removes (commit_old.go). No
// planner knows of that: shard.oldOf reads the keyspace right before the effect is folded. A
// replica gets the old values with its primary's frames. The frames of a large group get them at
// its commit, which then encodes them once more under the locks.
//
// # FLUSHALL
//
// A FLUSHALL is one group on all shards. Then all shards begin a new generation under their locks.
// The disk space is taken before anything is appended, so a full disk refuses the command and
// nothing has changed. The fsyncs follow in the background (log.Dir.BeginAfterFlush). They are done
// under the locks if appendfsync is always, if the disk is nearly full, if the same transaction
// writes after the FLUSHALL, and on a replica.
//
// Inside a transaction or script, the group lies in two generations and is still one unit
// (log.Bridge). Of two FLUSHALLs in one group, the first is left out, with everything between them.
// A FEED.SCAN after a FLUSHALL in the same transaction is an error, because its cursor is not known
// yet.
//
// # Failures
//
// After a write or an fsync that failed for good, all writes are refused (MISCONF). The replies of
// the turn that were not safe are replaced by that error, also those of reads. The keyspaces are
// built again up to the visible watermark, so that later reads show what a restart will show. The
// error is reported only after that. A full disk is not such a failure: Reserve reports it before
// anything is appended.
//
// A view is checked before it becomes a snapshot, an RDB file or a scan of all keys, which is also
// how slots move (snapshot_check.go). After a failed check all writes, snapshots and copies are
// refused. The log is sound, so the store still closes cleanly.
//
// An effect that was planned and logged must fold. If it does not, the process ends, because the
// log would have it and the state would not. It ends on a goroutine of its own, where nothing
// recovers.
//
// A panic in a planner, a script or a listener has changed nothing. Whoever locks a shard defers
// the unlock (TestLocksAreDeferred), so the locks are released. A panic within a change of a log or
// keyspace ends the process, even where a server or a script would recover (commit_reserve.go,
// endIfPanicked). After the restart the log has the whole group or nothing of it.
//
// # Memory
//
// Before a group is appended, the arena of each of its shards maps as much memory as folding the
// group can need (arena.Reserve). Another 64 MiB must be free for the Go heap. If the system
// refuses, the write gets an OOM error and nothing has changed. Two chunks are mapped ahead for
// each shard, so that a small write asks the system for nothing. The second one is left to commands
// that only remove something.
//
// # Attributes that are not state
//
// A keyspace also keeps access clocks, the times when consumers were seen, and hints for OBJECT
// ENCODING. They are not part of the state and not in any frame. A planned effect can carry such
// attributes (command.Mark), which are set after it is folded. So COPY, RENAME and RESTORE keep
// them, and a restart does not.
//
// # Expiry
//
// A key past its deadline is hidden at once. It is deleted by the next write that touches it, or by
// the expirer, which sleeps until the next deadline (keys_expire.go). While CLIENT PAUSE holds back
// writes, nothing is deleted for its deadline (PauseExpiry): the log must not grow by itself then.
// A command on a hash first deletes at most 512 of its due fields. Planners hide the others.
//
// # Clients that wait for a key
//
// When the planner of a command such as BLPOP finds nothing, it calls Ctx.Block, and the client
// becomes a Waiter (keys_wait.go). It has no goroutine, and a client may use it again for its next
// wait. Whoever folds an effect on a key serves that key's queue (keys_wait_queue.go) before it
// unlocks, and after a transaction or script as a whole. A write locks beforehand the shards that
// the waiters on its shards need. Before anything is popped, the connection is claimed
// (resp.Conn.Claim): its socket is asked whether the client is still there, and a hang-up after
// that does not close the connection before the reply is sent. The ACL is asked again before the
// command is planned again (Waiter.Permit). This may happen on another session's goroutine, so
// Permit only decides, and the loop of the waiter's session counts and logs.
//
// # Reads of many keys
//
// FEED.SCAN takes a view of the shard and the end of its log under the lock (Freeze). It builds the
// reply without the lock, closes the view, and then waits until everything that the view showed is
// as safe as the policy promises. In transactions and scripts the locks are held, and the frames
// that the group has planned count, as for FEED.TAIL. A log that has failed refuses FEED.SCAN,
// because the state may be ahead of the disk.
//
// # Snapshots
//
// The views and cursors of all shards are taken while all locks are held, so a group is in every
// shard of a set or in none. The logs are synced up to these cursors before the set is published.
//
// Recovery loads the set that the manifest names, checks that its files belong to this directory,
// shard and cursor, and folds the log from its cursors on. If the set cannot be read, the store
// refuses to open, because the log before the set may be gone. The directory is then closed as
// cleanly as it was, so trying again and again loses no cursor.
//
// After a set is written or loaded, a server runs the garbage collector and returns the memory
// (Options.Collect). With its high GOGC, the garbage of each set would otherwise stay, and the
// resident memory would grow by a third over a few sets.
//
// # Housekeeping
//
// Package upkeep decides when snapshots are taken and which history goes. It reaches the shards
// only through upkeep.Store, which upkeep.go implements. The engine starts and closes it, and hands
// its parts to callers: Snapshots, Pruner and Eraser. A rewind or a full copy keeps it away with an
// upkeep.Replacement.
//
// The write path calls the disk budget directly, without an interface: admit asks for room under
// the shard locks, and Settle throttles the writer after them.
//
// # Replicas
//
// A replica's Applier decodes each frame, appends the primary's bytes to its own log, and folds the
// effect. Most groups have one frame on one shard. Up to 32 of them are decoded, appended and
// folded at a time (Applier.extend), and listeners hear of each. A generation begins when all
// shards have reached it, because generations begin on all shards together.
//
// Logs, directory and hash seed can change while the engine runs, when a rewind or a full copy
// replaces them. All shard locks are held then. Who works without locks reads the atomic pointers
// once, and ErrClosed from a log that was replaced is not a failure (Engine.logErr). Who locks by
// key checks the seed again after locking (lockFor). The feed continues with the new directory
// (Engine.DirAfter).
//
// A full copy (Bootstrap) folds the new keyspaces without locks. The locks are held only for a few
// fsyncs, in which log.Dir.Replace makes the copied set the base of the directory. The price is
// that the log before the base is gone, so consumers of the feed in that part get FEEDRESYNC.
//
// To compare a replica with its primary while writes continue, the applier pauses each shard at the
// cursor where the primary froze its state, until all shards are there. It freezes its own state
// and continues. The digests are computed afterwards, from views (snapshot_views.go).
//
// # Clusters
//
// In a cluster the log says which slots the store serves: the newest slot.Marker. Mark logs a
// marker as one group on all shards. So it changes only while all locks are held, and whoever holds
// one lock can rely on it. No later frame is older than the marker, whatever the clock says: a
// restore compares the times of several groups. A store without a marker serves all slots.
//
// The engine checks the slots of a command, transaction, script, batch or large group under its
// locks (slots_check.go). While the store serves all slots, that is one atomic load. A marker
// counts as a change of every key, so in a replica group no reply shows a state whose marker is
// uncommitted. Waiters of a released slot stay in their queues, and end when the slot is ceded.
// EXEC fails if another group may have changed a watched key. Flushes are refused during a move,
// because they would also remove keys that another group is about to serve.
//
// The keys of a move are hidden while the store does not serve their slots (package state,
// "Slots"). Their frames have the cause moved, and make no keyspace notifications. Import and
// DropMoved work in short steps, each a group on one shard. A large key takes many steps, which
// nobody can see. Import folds an effect before it appends the frame, because the effect comes from
// another process and may not fold. Imported keys count as used memory. At maxmemory Import fails,
// and evicts nothing.
//
// # Decisions
//
// There are no locks on single keys. A large command checks at its commit that its keys are
// unchanged, and other writers wait only so that it need not begin again. So small commands check
// nothing, and no result depends on who waits.
//
// In a replica group, replies wait for the commit of what they may show. The log has no watermark
// for that. One rule then covers keys, the feed, PAST, outside replicas, and also a new generation,
// which a watermark can't hide. The price: a reply of the feed waits for the round that is under
// way.
//
// In a cluster a request is routed before it runs, and checked again under the shard locks. So
// requests share no further lock with markers. A command with one key skips the first check, and
// its slot is computed at most once.
//
// Engine is one large type, because its methods share the shard locks. A split would export the
// locking. It takes no new job.
//
// # Files
//
// A file's prefix says what it is about. In reading order:
//
//	engine, shard, stats  what belongs to the store and to a shard
//	lock                  who locks which shards
//	run_                  commands, transactions, scripts and WATCH: locking and planning
//	commit_               logging and folding a group; what its reply waits for; undoing it
//	format                when the log changes to a newer format
//	large_                groups that are prepared without locks
//	keys_                 waiting for keys, expiry, eviction, notifications
//	snapshot_             frozen views; loading snapshot sets
//	upkeep                what housekeeping needs of the shards
//	readonly              opening a directory without changing it
//	replica_              becoming a replica or a primary; applying the primary's frames
//	slots_                the markers of a cluster; which keys are served; moving keys in and out
package engine
