package metrics

import "github.com/kevydb/kevy/internal/replgroup/health"

var clusterGroup = group{
	title: "Cluster",
	note: "Only on a node of a [cluster](../guides/cluster.md) that has read the topology. The number of series " +
		"does not depend on the number of groups: `kevy_group_info` names the node's group.",
	present: func(x *Sample) bool { return x.Cluster != nil },
	metrics: []metric{
		gauge("cluster_groups", "Replica groups of the cluster.",
			func(x *Sample) int { return x.Cluster.Joined() }),
		flag("cluster_takes_writes", "1 if all slots take writes. 0 if not, or if this node can't tell.",
			func(x *Sample) bool { return x.Cluster.TakesWrites == health.Yes }),
		perCode("cluster_problem", func(x *Sample) *health.List { return &x.Cluster.List }),
		gauge("cluster_owned_slots", "Slots of this node's group.",
			func(x *Sample) int { return x.OwnedSlots }),
		gauge("cluster_unassigned_slots", "Slots that no group owns.",
			func(x *Sample) int { return x.Cluster.Unassigned.Len() }),
		gauge("cluster_held_slots", "Slots of this node's group whose commands wait for the end of a move.",
			func(x *Sample) int { return x.HeldSlots }),
		gauge("cluster_hidden_keys", "Keys of a move that this node stores but does not serve.",
			func(x *Sample) int { return x.Engine.Hidden }),
		gauge("cluster_moves", "Moves of slots in the whole cluster that have not ended.",
			func(x *Sample) int { return len(x.Cluster.Moves) }),
		flag("cluster_last_move_failed", "1 if the newest move that has ended has failed, and was not cancelled.",
			func(x *Sample) bool { return x.Cluster.Failed != nil }),
		gauge("cluster_problems", "Problems of groups, slots and moves that `INFO topology` shows.",
			func(x *Sample) int { return len(x.Cluster.Problems) }),
	},
}
