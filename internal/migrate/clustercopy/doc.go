// Package clustercopy makes the keys of one running cluster equal to those of another, and keeps
// them so while clients write to the source. Each side may be Redis, Valkey or kevy, with any
// number of primaries, or a single server. It is the machinery of "kevy import --from URL --addr
// URL".
//
// # How it works
//
// The copy never replays a command. It connects to each primary of the source as a replica, and
// notes only which keys the commands name (backlog.go). Then it reads these keys with DUMP from
// whoever owns them now, and writes them with RESTORE or DEL (keys.go). A key leaves the backlog
// before it is read. So each key is equal on both sides, or is in the backlog, or is named by a
// command that is still under way.
//
// Where the streams may not name every changed key, the slots are swept: their keys are listed with
// SCAN on both sides, and copied or deleted (sweep.go). The first copy is a sweep of all slots.
//
//	what happened                                    what is swept
//	a slot has another owner, on either side         that slot
//	a primary failed over or restarted, either side  its slots
//	a stream could not be continued                  the slots of that primary
//	FLUSHALL, FLUSHDB, SWAPDB                        the slots of that primary
//	TRIMSLOTS, SFLUSH, CLUSTER FLUSHSLOT             the slots that the command names
//
// The work is done in rounds (copy.go). A round reads the layout of both sides, waits until each
// stream has reached its primary's offset, works off the backlog, and reads the layouts again. If
// they have not changed, the target has every write that was acknowledged before the round.
//
// # Reasons
//
// Replayed commands would need an order between the streams of two primaries. There is none: a
// MIGRATE is a RESTORE in one stream and a DEL in another. A running target also expires keys by
// its own clock, so a replayed INCR could meet no key. Reading the present value has neither
// problem.
//
// The price is that a small change of a large key copies the whole key. Such a key rests after each
// copy, for a time that grows with its size. While it follows, the target may also have a part of a
// transaction. It is meant for clients only after the last round.
package clustercopy
