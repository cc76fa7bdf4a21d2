// Package nodeport connects the nodes of a replica group on cluster-port. It implements
// replgroup.Network. TLS and the login are those of replication.
//
// # Handshake
//
// The node that dials sends two lines, and gets one line for each:
//
//	KEVY-NODE 1
//	  -> +KEVY-NODE 1
//	{"group":"kevy","service":"rounds","user":"default","password":"<base64>"}
//	  -> +OK
//
// A refusal is a line that begins with "-", and ends the connection. It is an error in RESP too, so
// a Redis client on the wrong port shows it. The first exchange names the protocol version. The
// password is sent only after the other side has answered as a node.
//
// After the handshake the connection belongs to the service, with no buffer and no framing.
//
// # TLS
//
// With tls-replication a node dials only with TLS, and refuses a plain greeting. A node that has
// only a tls-port and the TLS files accepts both kinds, and dials again with TLS after such a
// refusal. So a running group gets TLS in two passes over its nodes, and a node with
// tls-replication never falls back to plain text.
//
// # Other groups
//
// A node of another group is admitted only to the services that Share has named, and only if both
// nodes have cluster-enabled. So no frame, heartbeat or client ever reaches the wrong group.
//
// # A faulty network
//
// While DNS fails, a node dials the addresses that have last worked (names.go). Heartbeats travel
// in small packets, so they pass a link with a wrong MTU.
//
// # Limits
//
// A peer that has not logged in gets handshakeLimit and lines of maxLine bytes. At most MaxPending
// such peers are connected. A further one replaces the oldest, so idle connections can't lock the
// nodes out.
package nodeport
