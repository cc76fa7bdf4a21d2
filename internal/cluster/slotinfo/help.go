package slotinfo

import "strings"

// Help has the lines of CLUSTER HELP.
var Help = []string{
	"COUNTKEYSINSLOT <slot>", "    Count the keys of a slot in the selected database of this node.",
	"GETKEYSINSLOT <slot> <count>", "    List up to <count> of these keys.",
	"INFO", "    Show the state and the size of the cluster.",
	"KEYSLOT <key>", "    Compute the slot of a key.",
	"MYID", "    Show the id of this node.",
	"MYSHARDID", "    Show the id of this node's replica group.",
	"NODES", "    List the nodes, one on each line:",
	"    <id> <host:port@cluster-port> <flags> <primary> <ping> <pong> <epoch> <link> <slot> ...",
	"REPLICAS <node-id>", "    List the replicas of a primary, as NODES does.",
	"SHARDS", "    List the replica groups with their slots and nodes.",
	"SLOTS", "    List the ranges of slots with their nodes, the primary first.",
	"FAILOVER", "    Make this replica the primary of its group, without losing a write.",
	"MIGRATESLOTS SLOTSRANGE <first> <last> [<first> <last> ...] NODE <node-id>",
	"    Move slots of this primary to the group of another primary.",
	"GETSLOTMIGRATIONS", "    List the moves of this node's group.",
	"CANCELSLOTMIGRATIONS", "    Abort the moves from this node's group.",
}

// What to do in place of a command that kevy leaves out.
const (
	toJoin   = "a node joins a cluster when it starts with the cluster's cluster-nodes or cluster-etcd"
	toMove   = "move slots with CLUSTER MIGRATESLOTS, kevy cluster rebalance or kevy cluster drain"
	toRemove = "remove a node with kevy cluster forget, and empty a group with kevy cluster drain"
	noEpochs = "epochs are kept in etcd, and never need to be set"
)

var instead = map[string]string{
	"cluster|addslots":         "the first group has all slots; " + toMove,
	"cluster|addslotsrange":    "the first group has all slots; " + toMove,
	"cluster|delslots":         toMove,
	"cluster|delslotsrange":    toMove,
	"cluster|flushslots":       toMove,
	"cluster|setslot":          toMove,
	"cluster|meet":             toJoin,
	"cluster|replicate":        "a node is a replica in the group that its setting cluster-group names",
	"cluster|forget":           toRemove,
	"cluster|reset":            toRemove,
	"cluster|bumpepoch":        noEpochs,
	"cluster|set-config-epoch": noEpochs,
	"clusterscan":              "run SCAN on each primary",
}

// LeftOut returns the error for a command of Redis Cluster that kevy leaves out. name is the name
// of its row in the command table. The error says what to do instead. It is "" for other commands.
func LeftOut(name string) string {
	advice, ok := instead[name]
	if !ok {
		return ""
	}
	return "ERR " + strings.ToUpper(strings.ReplaceAll(name, "|", " ")) + " is not supported: " + advice
}
