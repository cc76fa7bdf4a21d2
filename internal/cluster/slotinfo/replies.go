package slotinfo

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/resp"
)

// Slots writes the reply of CLUSTER SLOTS: the ranges in ascending order, each with its primary and
// the replicas that are online.
func (v *View) Slots(w *resp.Writer) {
	type served struct {
		slot.Range
		nodes []node
	}

	// A group with several ranges appears once for each, and the ranges of all groups are sorted
	// together.
	var all []served
	for _, g := range v.groups() {
		online := slices.DeleteFunc(g.nodes, func(n node) bool { return !n.online })
		for _, r := range g.Slots.Ranges() {
			all = append(all, served{r, online})
		}
	}
	slices.SortFunc(all, func(a, b served) int { return cmp.Compare(a.First, b.First) })

	// A node is its host, its port, its id, and a map of further names, which kevy leaves empty.
	w.Array(len(all))
	for _, r := range all {
		w.Array(2 + len(r.nodes))
		w.Int(int64(r.First))
		w.Int(int64(r.Last))
		for _, n := range r.nodes {
			w.Array(4)
			w.BulkString(n.Host)
			w.Int(int64(n.PortFor(v.Kind)))
			w.BulkString(n.ID)
			w.Map(0)
		}
	}
}

// Shards writes the reply of CLUSTER SHARDS.
func (v *View) Shards(w *resp.Writer) {
	groups := v.groups()
	w.Array(len(groups))
	for _, g := range groups {
		// As in Redis, the ranges are one flat list of first and last slots. Nodes that are down are
		// listed too.
		ranges := g.Slots.Ranges()
		w.Map(2)
		w.BulkString("slots")
		w.Array(2 * len(ranges))
		for _, r := range ranges {
			w.Int(int64(r.First))
			w.Int(int64(r.Last))
		}
		w.BulkString("nodes")
		w.Array(len(g.nodes))
		for i := range g.nodes {
			v.shardNode(w, &g.nodes[i])
		}
	}
}

// shardNode writes one node of CLUSTER SHARDS.
func (v *View) shardNode(w *resp.Writer, n *node) {
	// A replica that is not in sync knows of itself that it is catching up. Of another one the node
	// knows only that it is not in sync.
	role, health := "replica", "online"
	switch {
	case n.primary:
		role = "master"
	case !n.online && n.ID == v.Self:
		health = "loading"
	case !n.online:
		health = "fail"
	}
	text := func(name, value string) {
		w.BulkString(name)
		w.BulkString(value)
	}
	number := func(name string, value uint64) {
		w.BulkString(name)
		w.Uint(value)
	}

	// A node has a port without TLS, one with TLS, or both.
	plain, tls := n.PortFor(replgroup.PlainPort), n.PortFor(replgroup.TLSPort)
	switch {
	case plain != tls:
		w.Map(8)
		text("id", n.ID)
		number("port", uint64(plain))
		number("tls-port", uint64(tls))
	case v.Kind == replgroup.TLSPort:
		w.Map(7)
		text("id", n.ID)
		number("tls-port", uint64(tls))
	default:
		w.Map(7)
		text("id", n.ID)
		number("port", uint64(plain))
	}

	text("ip", n.Host)
	text("endpoint", n.Host)
	text("role", role)
	number("replication-offset", v.Offsets[n.ID])
	text("health", health)
}

// Nodes writes the reply of CLUSTER NODES.
func (v *View) Nodes(w *resp.Writer) {
	var text strings.Builder
	for _, g := range v.groups() {
		for i := range g.nodes {
			text.WriteString(v.line(&g, &g.nodes[i]))
			text.WriteByte('\n')
		}
	}
	w.Verbatim("txt", text.String())
}

// line returns a node's line of CLUSTER NODES. The times of the last ping and pong are 0, because
// nodes of different groups send each other none.
func (v *View) line(g *group, n *node) string {
	// A replica's line names its primary, which is the group's first node. A primary's line has the
	// slots instead.
	flags, primary, link, slots := "slave", g.nodes[0].ID, "connected", ""
	if n.primary {
		flags, primary = "master", "-"
		for _, r := range g.Slots.Ranges() {
			slots += " " + r.String()
		}
	}

	// As in Redis, a node never shows itself as failed.
	if n.ID == v.Self {
		flags = "myself," + flags
	} else if !n.online {
		flags, link = flags+",fail", "disconnected"
	}

	// As in Redis, an IPv6 address has no brackets.
	return fmt.Sprintf("%s %s:%d@%d %s %s 0 0 %d %s%s",
		n.ID, n.Host, n.PortFor(v.Kind), n.ClusterPort, flags, primary, g.epoch, link, slots)
}

// Replicas writes the reply of CLUSTER REPLICAS for the node with the given id.
func (v *View) Replicas(w *resp.Writer, id string) {
	g, n, ok := v.find(id)
	switch {
	case !ok:
		w.Error(UnknownNode(id))
	case !n.primary:
		w.Error("ERR The specified node is not a master")
	default:
		w.Array(len(g.nodes) - 1)
		for i := 1; i < len(g.nodes); i++ {
			w.BulkString(v.line(&g, &g.nodes[i]))
		}
	}
}

// UnknownNode returns the error for an id that no node has.
func UnknownNode(id string) string { return "ERR Unknown node " + id }

// Info writes the reply of CLUSTER INFO. serving says that the node's own group serves. A node does
// not know that of other groups.
func (v *View) Info(w *resp.Writer, serving bool) {
	// Slots are assigned if any group has them. They are served if that group also has a known
	// primary. size counts the groups that have slots.
	var assigned, served, nodes, size int
	var newest, mine uint64
	for i := range v.Map.Topology.Groups {
		assigned += v.Map.Topology.Groups[i].Slots.Len()
	}
	for _, g := range v.groups() {
		own := slices.ContainsFunc(g.nodes, func(n node) bool { return n.ID == v.Self })
		if own {
			mine = g.epoch
		}
		if !own || serving {
			served += g.Slots.Len()
		}
		nodes += len(g.nodes)
		size += min(1, g.Slots.Len())
		newest = max(newest, g.epoch)
	}

	// As in Redis, one slot that is not served fails the cluster. There is no gossip, so its counters
	// are 0.
	state := "ok"
	if served < slot.Count {
		state = "fail"
	}
	w.Verbatim("txt", fmt.Sprintf("cluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%d\r\n"+
		"cluster_slots_pfail:0\r\ncluster_slots_fail:%d\r\ncluster_known_nodes:%d\r\ncluster_size:%d\r\n"+
		"cluster_current_epoch:%d\r\ncluster_my_epoch:%d\r\ncluster_stats_messages_sent:0\r\n"+
		"cluster_stats_messages_received:0\r\ntotal_cluster_links_buffer_limit_exceeded:0\r\n",
		state, assigned, served, assigned-served, max(1, nodes), size, newest, mine))
}
