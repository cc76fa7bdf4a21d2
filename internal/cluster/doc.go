// Package cluster decides who is the primary of a replica group and which nodes are in sync. Each
// decision is one compare-and-swap on the group's Record in etcd. Nodes neither vote nor gossip.
package cluster
