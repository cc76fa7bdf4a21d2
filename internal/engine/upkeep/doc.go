// Package upkeep does the housekeeping of a data directory: it schedules snapshots, keeps and
// prunes history, erases what must not stay, and frees a full disk. It touches no shard, and knows
// the engine only as a [Store].
//
// A [Keeper] owns the parts. Each uses only parts above it in this list.
//
//	part          files      job
//	Pruner        prune*     keeps the history that the Policy asks for, and removes the rest
//	Snapshotter   snapshot*  takes snapshots, on request and when they are due
//	Eraser        erase*     PAST.FORGET and history-max-age
//	spaceMonitor  space*     polls the disk for the budget, and gives up old data
//	Replacement   replace    sets history aside before a rewind or a full copy
//	MemorySets    memory     takes and prunes the sets of a store in memory
//
// One goroutine, the scheduler, polls the disk and starts what is due. Snapshots and erasures run
// on goroutines of their own, so that the disk is polled while they write.
//
// # The maintenance lock
//
// Whoever adds or removes a snapshot set, or replaces the log, holds the maintenance lock. So one
// set is written at a time, and the log does not change under a plan. Callers differ in what they
// do about a running snapshot:
//
//	they wait      SaveAfter, an erasure, ending the segments
//	they fail      Save, BGSave, Prune, a Replacement
//	they go ahead  freeing a full disk
//
// In a replica group, a Replacement cancels a snapshot that still waits for its commit. Close
// interrupts any snapshot, and waits for all holders.
//
// # Snapshots
//
// By default a snapshot is taken only because the log has grown: the log already has the data, and
// a snapshot bounds the log. Growth is counted in bytes of frames, however well they compress, and
// the count continues over restarts and generations. After a set the next one waits (restTimes).
// Without that pause, sets would follow each other while writers are fast, and take a large part of
// the CPU for compression and for copies of what the views still see. The price is a longer log at
// the next start, which is folded at millions of frames a second. The default growth is Redis's
// 100%. Under a steady load of 1 KB values, snapshots then take a fifth of the CPU time. A larger
// growth saves some of that, and lengthens the next start. A store with history keeps the log
// anyway, so its default is 300% while the history has room (historyGrowth). A store in memory has
// rules of its own (MemorySets).
//
// After a failure the next automatic try waits longer each time. INFO shows the error, and if there
// are save rules, stop-writes-on-bgsave-error refuses writes.
//
// # Keeping history
//
// Package retention decides what stays. The Pruner collects its facts and carries the plan out.
// Each removal passes a removal.Gate with its reason.
//
//   - The directory stores its Retention. Only the store's owner changes it, and only by a choice.
//   - A full copy or a rewind replaces the log, and a log holds only some hundred generations. What
//     would be lost is first linked into an aside directory (aside.go).
//   - MaxAge goes by the times of frames, in each place alone (erase_age.go). A shared point, as
//     for Forget, would cost a replica its newer history, because its segments end elsewhere.
//
// While a window of kept history begins before every snapshot set, the log is kept from the very
// first frame on, because the empty store is a base for restores too.
//
// # Forgetting
//
// Forget removes every frame and snapshot set before a consistent point. The point is first
// recorded in the file FORGOTTEN. The rest can be repeated, and a goroutine repeats it until it is
// done, also after a restart:
//
//  1. Find the horizon: the oldest sound set whose segments begin at or after the point. If there
//     is none, end the newest segments and take a snapshot.
//  2. Remove the sets before the horizon, the aside directories with older states, and the
//     quarantine.
//  3. Wait until connected replicas have passed the horizon, for at most a minute.
//  4. Drop the segments before the horizon, except those that an archive still needs.
//
// Only the point is shared. Segments and sets differ between directories, so each replica and the
// archive find a horizon of their own.
//
// # Disk space
//
// Package diskbudget says how much room the log should have. When it has less, kept history is
// given up. When it has less than half, old sets and then the feed's window follow
// (log.Dir.GiveUpWindow). This also happens while a set is being written. A log that was refused
// space tries again before anything is given up for it.
//
// If the disk is full at the start, log.Open fails. Then the directory is opened for reading, under
// its lock, and its logs refuse frames (log.OpenStandby). What interrupted snapshots left and older
// sets are removed, which needs no space. log.Open is tried again until it succeeds, and its logs
// replace those in standby.
package upkeep
