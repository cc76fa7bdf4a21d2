// Package replgroup decides who is the primary of a replica group and which nodes are in sync. Each
// decision is one compare-and-swap (CAS) on the group's Record in etcd. Nodes neither vote nor
// gossip. A Node knows etcd, the network, its server and its data directory only as the interfaces
// Store, Network, Host and Identity.
//
// The packages in this folder:
//
//	etcd      keeps the record in etcd, built in or external
//	found     creates the first record of a group, or joins an existing group
//	identity  keeps the id and the incarnation of a node
//	catchup   waits until a node has all that its group has committed
//	health    has the words for how a group is: whether it takes writes, and its problems
//	topology  says which group owns which slots, and keeps each node's copy of that
//
// # What must hold
//
// A frame is committed when all members of the in-sync set have it. Every later primary has it too.
// A primary never answers with a value that a later primary has overwritten. Only that last promise
// depends on clocks: their rates must differ by less than 20%.
//
// # Why no committed frame is lost
//
// The primary waits for every node that is a member, or could become one by a CAS that is under
// way. So any member may claim the next epoch at any time, without comparing logs.
//
//   - To drop a member, the primary first changes the record, and then stops waiting.
//   - To add a node, the primary first waits for it. The CAS follows when the node has acknowledged
//     a round that was taken since.
//   - A CAS that has timed out may still succeed. The primary waits for both sets until the record
//     has changed, and rewrites the record to make it change.
//   - A member is a node's id and an incarnation. A node that may have lost frames gets a new
//     incarnation, which the record does not name.
//   - A successor stops following before it leads. The old primary waits for the successor, so it
//     commits nothing more.
//   - A successor's log may end with frames that only the successor has. It shows nothing before
//     its first round is committed.
//
// # Why no read is stale
//
// The primary sends a heartbeat to every other node every 100 ms, and a replica that hears the
// primary every 200 ms. A node echoes the heartbeats of the primary of the newest term that it
// knows. The primary's lease ends 800 ms after it has sent the newest heartbeat that all awaited
// nodes have echoed. A successor is one of those nodes, and leads only when its last echo is 1 s
// old. That wait is the fence. A node does not remember its echoes over a restart, so its start
// counts as one.
//
// In a handover the primary gives up its lease before it sends the CAS. The successor then needs no
// fence. All times scale with Record.FailoverTime.
//
// # Why the group makes progress
//
// The other rules only make failovers quick and rare. A mistake in them loses no data.
//
//   - A member claims when it has not heard the primary for 1 s, and enough nodes to take writes
//     say the same. A primary with neither lease nor etcd counts as unheard. The longest log goes
//     first.
//   - The primary drops a member only if enough working members remain. A node that is dropped
//     again and again stays out longer each time. One that is far slower than the others stays out
//     while the group can do without it (slow.go).
//   - A primary gives way if its disk is full, or if its members can't get its rounds, and another
//     member could do better. It needs evidence beyond slowness, so load alone causes no failover.
//     No primary gives way to a node that has just given way itself.
//   - Silence is measured on a clock that stands still while the process does.
//   - A heartbeat carries the record to a node that has an older one, so nobody waits for etcd's
//     watch, and a node that cannot reach etcd can still be a member.
//
// If etcd has no record, or an older one than a node has read, that node writes nothing. Recover
// writes a record with a new id, so no epoch of an id is ever used twice. Over a restart a node
// remembers only the epoch. So if all nodes restart with an etcd from a backup of the same epoch,
// an outdated in-sync set goes unnoticed. Delete the record after such a restore, and recover.
//
// # Health
//
// Heartbeats say nothing about writes, so the primary goes by its commits, and by what would refuse
// a write. When idle, it commits an empty round each second. Its heartbeats carry the verdict, so
// all nodes that hear it say the same. A node that does not hear it says "unknown". See measure.go.
//
// "Healthy" also covers the next failure. So heartbeats carry what would stop a successor
// (successors.go), and what a founder knows to be wrong with the built-in etcd (founders.go).
//
// # Decisions
//
// A commit waits for all members, not for a majority. So any member can take over without comparing
// logs. The price: a member that stalls delays writes until it is dropped.
//
// The lease comes from the members' echoes. The leases of etcd last whole seconds, and start again
// when etcd's leader changes.
//
// Rounds and heartbeats have a port of their own, because a script or a large request may keep an
// event loop busy for seconds.
//
// A node that joins gets frames before their commit, and holds its own replies. When a member is
// gone, the next commit may need that very node.
//
// # Goroutines
//
// All state is under one lock, which nobody holds while waiting. Each change ends in refresh, which
// derives the lease, the awaited members and the server's Hold. Whatever can block has a goroutine
// of its own: runDecider for changes of the record, runReader and runWatch for reading it, runHost
// for the disk, and runHeartbeats for each peer.
//
// # Tests
//
// model_test.go searches all states of a small model, and shows that each safety rule is needed.
// The other tests run real Nodes on simulated time, and check the promises at each step.
package replgroup
