// Package messages carries what the nodes of a replica group share outside the log: published
// messages, loaded scripts, and checksums of their ACL users.
//
// Each node has one connection to each other node, and sends only its own messages over it. So a
// message arrives at most once, and in the order in which it was sent. Messages for a node that is
// down or too slow are dropped. A new connection begins with the users and all loaded scripts, so a
// node that joins or returns gets those.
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
//	messages.go  the Exchange; which nodes there are
//	send.go      the queue and the connection to one node
//	far.go       the nodes of other groups
//	receive.go   the connections of other nodes
//	wire.go      the encoding
//	users.go     comparing ACL users
package messages
