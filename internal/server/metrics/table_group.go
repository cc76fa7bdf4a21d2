package metrics

import (
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
)

var failoverGroup = group{
	title: "Replica group and failover",
	note: "Only on a node of a [replica group](../guides/replica-group.md). Each node reports what it knows. " +
		"The label `node` is the address of a node.",
	present: func(x *Sample) bool { return x.Group != nil },
	metrics: []metric{
		gauges("group_info", "Always 1. The label has the setting cluster-group.", []string{"group"},
			func(x *Sample, emit emitter) { emit(1, x.Group.Name) }),
		flag("group_takes_writes", "1 if a write would be acknowledged now. 0 if not, or if this node can't tell.",
			func(x *Sample) bool { return x.Group.TakesWrites == health.Yes }),
		perCode("group_problem", func(x *Sample) *health.List { return &x.Group.List }),
		flag("group_serving", "1 while this node knows of a primary that has a lease and enough nodes in sync.",
			func(x *Sample) bool { return x.Group.Serving }),
		flag("group_leading", "1 on the primary of the group.",
			func(x *Sample) bool { return x.Group.Leading }),
		flag("group_etcd_up", "1 if the node has the group's record, and its last request to etcd succeeded.",
			func(x *Sample) bool { return x.Group.Record != nil && x.Group.StoreError == "" }),
		gauge("group_problems", "Problems that `kevy cluster status` shows for this node.",
			func(x *Sample) int { return len(x.Group.Problems) }),
		ofRecord("group_epoch", "Grows with each change of the primary.",
			func(r *replgroup.Record) uint64 { return r.Epoch }),
		ofRecord("group_nodes", "Nodes of the group, also those that are down.",
			func(r *replgroup.Record) int { return len(r.Nodes) }),
		gauge("group_in_sync_nodes", "Nodes that answer and have every acknowledged write, including the primary.",
			func(x *Sample) int { return x.Group.NodesInSync() }),
		ofRecord("group_required_copies", "Least number of nodes in sync (cluster-copies).",
			func(r *replgroup.Record) int { return r.Copies }),
		perNode("group_node_in_sync", "1 if the node is in sync. Nodes with replica-priority 0 have no series.",
			func(n *replgroup.NodeStatus) (float64, bool) { return bit(n.InSync), n.Priority != 0 }),
		perNode("group_node_reachable", "1 if the node was heard within cluster-failover-time.",
			func(n *replgroup.NodeStatus) (float64, bool) { return bit(n.Reachable), true }),
		perNode("group_node_lag_seconds", "Age of the oldest write that the node has not acknowledged. "+
			"It is 0 except in the metrics of the primary.",
			func(n *replgroup.NodeStatus) (float64, bool) { return n.Behind.Seconds(), true }),
		counter("group_promotions_total", "Times that this node has claimed the role of primary.",
			func(x *Sample) uint64 { return x.Group.Claims }),
		counter("group_drops_total", "Nodes that this node, as the primary, has dropped from the in-sync set.",
			func(x *Sample) uint64 { return x.Group.Drops }),
		counter("group_lease_expirations_total", "Times that this node, as the primary, has lost its lease.",
			func(x *Sample) uint64 { return x.Group.LeaseEnds }),
	},
}

// perCode returns a gauge with a series for each code that a list of problems has.
func perCode(name string, list func(*Sample) *health.List) metric {
	const help = "1 for each [code](troubleshooting.md#codes-of-problems) that a problem has now."
	return gauges(name, help, []string{"code"}, func(x *Sample, emit emitter) {
		for _, code := range list(x).Codes() {
			emit(1, code)
		}
	})
}

// ofRecord returns a gauge from the group's record. It has no series until the node has a record.
func ofRecord[N number](name, help string, value func(*replgroup.Record) N) metric {
	return gauges(name, help, nil, func(x *Sample, emit emitter) {
		if r := x.Group.Record; r != nil {
			emit(float64(value(r)))
		}
	})
}

// perNode returns a gauge with a series for each node that has a value.
func perNode(name, help string, value func(*replgroup.NodeStatus) (v float64, ok bool)) metric {
	return gauges(name, help, []string{"node"}, func(x *Sample, emit emitter) {
		for i := range x.Group.Nodes {
			if v, ok := value(&x.Group.Nodes[i]); ok {
				emit(v, x.Group.Nodes[i].Addr())
			}
		}
	})
}
