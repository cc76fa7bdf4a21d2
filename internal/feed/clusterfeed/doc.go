// Package clusterfeed follows the feeds of all replica groups of a cluster. The relay, package
// mirror and kevy feed tail use it. A consumer gets each change once, and the changes of a key in
// their order, while slots move.
//
// # The ledger
//
// A consumer reads each group with FEED.FOLLOW NOMOVES WITHMARKERS, at its own pace. The Ledger
// says for each slot from which group the consumer takes its changes now. A slot leaves the source
// when the consumer passes the marker "released" there. It reaches the target when the consumer
// passes "acquired", and the consumer waits at that marker until the slot has left all other
// groups.
//
// The waits can't form a circle. A reader waits for markers that were logged before its own, so the
// reader at the oldest marker never waits. This needs a consistent start: no group may begin after
// an "acquired" whose "released" is still ahead. start.go finds such a start.
//
// A group without slots is not read. So it may be stopped, and the keys that it imports can't push
// a position out of the feed's window. The consumer begins to read it at the marker of its next
// arrival. The same holds for a group that joins the cluster later.
//
// # Gaps
//
// After a gap in one group, the group's slots are missing from the ledger, and the other groups
// continue. When the consumer has passed all their markers, the missing slots go to the groups that
// have them then. The consumer gets these slots as a gap.
//
// The ledger knows groups by name, but a position fits only the log that it came from. So a new
// group of the same name, or one that is back from an old backup, causes a gap, unless the consumer
// has seen all slots of the earlier group arrive elsewhere. A move whose marker "acquired" is in no
// log that can be read causes a gap too, and so does an assignment of slots.
//
// # Decisions
//
// Package mirror and kevy feed tail read a group with Follower.ReadGroup. The relay has a loop of
// its own, which also serves a single server. The ids in the relay's stored position count all
// events of a frame, so the relay must see those that ReadGroup drops. It also waits for its sink
// between two events, which must not happen under the follower's lock.
//
// # Files
//
//	ledger.go     the ledger, and what a marker does to it
//	follower.go   a goroutine for each group; the wait at "acquired"
//	reader.go     the loop that reads one group
//	outage.go     which errors are temporary, and how a consumer hears of them
//	start.go      first positions: of the cluster, of a group that gets slots, after a gap
package clusterfeed
