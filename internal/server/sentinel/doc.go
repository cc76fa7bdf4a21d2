// Package sentinel serves sentinel-port: it tells clients in Sentinel mode who the primary of a
// replica group is. It answers from the node's Status in the words of Redis Sentinel, and decides
// nothing. Every node appears as a Sentinel that watches one master, named by cluster-group.
//
// Clients log in as users of the server. Every user may ask about the group and subscribe. SENTINEL
// FAILOVER needs the permission for FAILOVER. CLIENT LIST, CLIENT KILL and the commands that show
// users need the same permissions as on the server.
//
// A node that is cut off closes the port's connections without a reply. No error reply makes all
// clients ask the next Sentinel: Predis, redis-rb and Lettuce pass LOADING to the application, and
// redis-py every other code.
//
// Two things differ from a real Sentinel, both so that applications see fewer errors:
//
//   - While the primary changes, a question for its address waits for the new one. Clients try only
//     a few times, and would use up their tries on the old address.
//   - After a planned handover the successor is named only when the old primary has sent its last
//     replies, and +switch-master follows a moment later. Clients close their connections when they
//     learn of a new primary. They would repeat or fail the commands that are still under way.
package sentinel
