// Package messages carries what the nodes of a replica group share outside the log: published
// messages, loaded scripts, and checksums of their ACL users.
//
// Each node has one connection to each other node, and sends only its own messages over it. So a
// message arrives at most once, and in the order in which it was sent. Messages for a node that is
// down or too slow are dropped. A new connection begins with the users and all loaded scripts, so a
// node that joins or returns gets those.
//
// # A handover
//
// In a planned handover the sessions of the primary port move to the successor. Messages from any
// node may reach the two primaries at different times, and some arrive while a subscriber is on its
// way. So each node numbers the messages that it publishes, and all nodes keep the recent ones.
//
//   - A subscriber takes its Position along: the last number of each node that it has had. The
//     successor waits until it has had these messages too, and then gives the subscriber the later
//     ones. If it can't do either, the connection is closed.
//   - Keyspace notifications come from each node itself. The successor keeps those of its first
//     moments, and a subscriber that arrives gets all of them.
//   - The old primary calls Flush before it lets a session go. So no node gets a publisher's next
//     message, which comes from the successor, before the last one.
//
// # Other groups
//
// In a cluster, PUBLISH also goes to each node of every other group, by the same protocol on
// another service. Such a connection opens with the first message, and closes after a minute
// without one. Each node has a queue and a goroutine of its own, so a dead node delays no other.
// SPUBLISH, scripts and users stay within the group.
//
// # Protocol
//
// A message is a byte for its kind, the lengths of its name and its body as uvarints, the name and
// the body. Kinds that a node does not know are skipped. The first message names the sender. The
// receiver ends that node's earlier connection, and then sends a byte every second. The sender
// waits for the first of these bytes, and takes their absence for a dead connection.
//
// The receiver counts published messages. The sender names the number only at the start and after a
// gap. Numbers begin at the time of the node's start in nanoseconds, so they rise over a restart.
// The messages of a version that names no numbers are delivered, but not kept.
//
//	messages.go  the Exchange; which nodes there are
//	backlog.go   the recent messages, for subscribers that move
//	send.go      the queue and the connection to one node
//	far.go       the nodes of other groups
//	receive.go   the connections of other nodes
//	wire.go      the encoding
//	users.go     comparing ACL users
package messages
