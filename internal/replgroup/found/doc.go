// Package found brings a starting node to the point where it may take part in its replica group.
// Locate finds the node's own address. A Joiner creates the group's first record if there is none,
// and refuses a node whose data the group would replace.
//
// # Founding
//
// Nodes ask each other for a report on the service "found": the lineage and the end of the log, and
// the term that the node remembers. A group is founded when etcd has no record, all founders have
// answered, and none of them remembers a term. No log changes before then, so all founders choose
// the same node (choose.go). That node creates the record, with itself as the only member.
//
// A record that is missing although a node remembers a term is never created again. An empty node
// would become the primary, and the others would copy it.
//
// With cluster-etcd, cluster-nodes may be empty. The nodes then register their addresses in a
// second key. The founders are the registered nodes that answer (roll.go).
//
// In a cluster, the nodes of cluster-nodes may belong to any group. A group is founded by those
// that have its name. If there are none, the group uses the second key too.
//
// # Joining
//
// A node that remembers no term may join if its log is empty, or shares history with the group's.
// An empty log must have the group's number of shards: see ShardsError.
package found
