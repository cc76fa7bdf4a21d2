// Package cluster divides the slots among replica groups. Package replgroup has the groups
// themselves, and the topology that etcd stores.
//
// The packages in this folder:
//
//	route      decides whether a request runs here, waits or gets MOVED
//	slotinfo   writes the replies of CLUSTER SLOTS, SHARDS and NODES
//	move       moves slots to another group, and keeps one owner for each slot
//	rebalance  plans the moves of kevy cluster rebalance and drain
//	overview   describes groups, slots, moves and problems for administrators
//	messages   carries published messages and loaded scripts between nodes
package cluster
