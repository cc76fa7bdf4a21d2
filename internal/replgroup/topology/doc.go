// Package topology says which replica group owns which slots. The Topology is one key in etcd, and
// changes only by compare-and-swap. Each node keeps a Map: the topology with the records of all
// groups.
//
// The topology tells clients where to go. A group serves the slots of the newest marker in its own
// log (package slot), once the topology has confirmed them. So no request waits for etcd.
//
// # Names and ids
//
// The topology knows a group by its name, which a later group may use again. Directories, markers
// and archives belong to the group's id (slot.GroupID). A node whose directory is that of another
// group does not start (CheckDirectory).
//
// # The map
//
// A Watcher is the Source of a node. It has one watch of all of kevy's keys in etcd, and decodes
// only the keys that have changed. It writes nothing by itself. The record of the node's own group
// comes from the replgroup.Node, which also learns it from heartbeats.
//
// While etcd is down, wiped, or has a value that this version cannot read, a node keeps its last
// map. An old map sends a client to a group that redirects it again. The map is not stored, so a
// node that starts without etcd has none, and redirects nobody.
//
// # Joining
//
// A group's primary keeps the group's entry in step with its log (Membership). It first writes the
// topology, and then logs the marker "joined". After a crash between the two, the next primary
// finds the entry, and logs the marker.
//
//   - The first group founds the cluster. It takes all slots, with the keys that it has.
//   - A later group joins without slots. It must have no keys, which nobody could reach.
//   - A log that has a marker registers the slots that the marker names. That is how a restored
//     cluster and a wiped etcd get their topology. Slots that another group has are refused.
//
// A refusal changes nothing. It shows in Problems, and the primary tries again.
//
// # When a log and the topology disagree
//
// A log that comes from a backup, or from kevy cluster recover, may lack moves. So after a start
// and after a recovery, a node serves no slot until it has read the topology from etcd
// (Membership.Closed).
//
//   - The log has slots of another group. They stay closed. The primary asks the other group for
//     its marker. If this log is the old one, the group cedes the slots, and deletes their keys. If
//     the topology is the old one, the group takes the slots back.
//   - The log lacks slots of its own group. They lose their owner, until an administrator assigns
//     them (package assign).
//
// # Nodes without cluster-enabled
//
// A rolling restart turns a plain group into the first group of a cluster. Meanwhile the group has
// all slots, so a node of either kind can be its primary. A group gives up no slots (Map.CanMove),
// and joins as a later group, only when all its nodes have cluster-enabled.
//
//	topology.go    Topology, Map and Source
//	encoding.go    the JSON in etcd and in CLUSTER.MAP
//	watcher.go     the Source
//	membership.go  the primary's loop that registers its group
//	claim.go       the rules of that registration
//	closed.go      the slots that a node must not serve
//	conflict.go    ending a conflict between two logs
//	directory.go   the check of a directory at the start
//	forget.go      removing a group
package topology
