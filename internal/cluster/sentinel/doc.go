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
//   - In a planned handover +switch-master is published a moment late. Clients close their
//     connections at that message, and repeat the commands whose replies they have not read yet.
package sentinel
