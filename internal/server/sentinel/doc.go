// Package sentinel serves sentinel-port: it tells clients in Sentinel mode who the primary of a
// replica group is. It answers from the node's Status in the words of Redis Sentinel, and decides
// nothing. Every node appears as a Sentinel that watches one master, named by cluster-group.
//
// Clients log in as users of the server. Every user may read and subscribe. The only command that
// changes something is SENTINEL FAILOVER, which needs the permission for FAILOVER.
//
// Two things differ from a real Sentinel, both so that applications see fewer errors:
//
//   - While the primary changes, a question for its address waits for the new one. Clients try only
//     a few times, and would use up their tries on the old address.
//   - After a planned handover the successor is named only when the old primary has sent its last
//     replies, and +switch-master follows a moment later. Clients close their connections when they
//     learn of a new primary. They would repeat or fail the commands that are still under way.
package sentinel
