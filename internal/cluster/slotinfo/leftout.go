package slotinfo

import (
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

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
	return "ERR " + ascii.Upper(strings.ReplaceAll(name, "|", " ")) + " is not supported: " + advice
}
