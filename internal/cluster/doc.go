// Package cluster divides the slots among replica groups. Package replgroup has the groups
// themselves, and the topology that etcd stores.
//
// The packages in this folder:
//
//	route      decides whether a request runs here, waits or gets MOVED
//	slotinfo   writes the replies of CLUSTER SLOTS, SHARDS and NODES
//	move       moves slots to another group, and keeps one owner for each slot
//	rebalance  plans the moves of kevy cluster rebalance and drain
//	assign     gives slots without an owner to a group, with the keys that a history still has
//	overview   describes groups, slots, moves and problems, and asks other groups for their health
//	messages   carries published messages and loaded scripts between nodes
//
// # Decisions
//
// A group's log decides which slots the group serves. A node's map of the topology can be old, but
// its newest marker is ordered with its writes. Groups also serve while etcd is down. Only after a
// start or a recovery must the topology confirm the marker, because the log may be from a backup.
//
// A move changes the owner of its slots atomically, and commands wait meanwhile. kevy never sends
// an ASK redirect. So transactions and scripts never find their keys on two nodes. The price: the
// target needs memory for all keys before the source frees any.
//
// A restored cluster gets a new id, so none of its groups can be mixed with those of the old
// cluster.
//
// # What bounds the size of a cluster
//
// Requests, rounds and heartbeats stay within a group, so their cost does not depend on the other
// groups. The load on etcd, the connections and pub/sub do. The table is calculated for groups of
// three nodes and three founders. BenchmarkCluster of replgroup/etcd simulates 200 groups. No
// larger cluster has been tried.
//
//	groups                                                      10       100     1,000
//	writes to etcd while idle                                    0         0         0
//	reads of etcd a second                                      33        60       600
//	further reads a second with an external etcd                15       150     1,500
//	size of the topology, without the newest 16 moves       0.4 KB      4 KB     40 KB
//	sent for one change of a record of 1.2 KB               110 KB    1.1 MB     11 MB
//	sent for one change of the topology                      36 KB    3.6 MB    360 MB
//	connections at each founder                                 70       700     7,000
//	connections of each other node to the founders               7         7         7
//	connections of a client or of a consumer                    10       100     1,000
//	copies of one PUBLISH, and connections for them             29       299     2,999
//	copies of one SPUBLISH                                       2         2         2
//
// Each node reads its group's record every 1 to 10 s, by the number of groups, and checks its map
// every 10 s. An external etcd gets more reads, because it could be wiped behind a proxy. Each
// founder tells each node of each change, and a move changes the topology about four times. A
// founder serves two watches of each node, and the reads of a third of the nodes. Each node also
// asks up to four other groups a second for their health, on a new connection each time.
// With cluster-share-users each node has a third watch, and reads the users twice in 5 s.
//
// At 100 groups PUBLISH is the first limit. Each node receives every message of the cluster, so
// more groups do not carry more messages. SPUBLISH stays within a group.
//
// At 1,000 groups etcd needs machines of its own (cluster-etcd), because its work would compete
// with a founder's clients. Moves are then the limit: each step sends the whole topology to every
// node, and all moves contend for that one key. Slots that are split into many ranges make the
// topology larger, up to etcd's limit of 1 MiB for a request. A group also has only 16 or 17 slots,
// so one busy slot can't be balanced.
package cluster
