package sentinel

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/resp"
)

// view is a Status in Sentinel's terms.
type view struct {
	replgroup.Status
	primary   *replgroup.NodeStatus   // nil if the node knows none
	primaryAt string                  // where other nodes reach the primary
	replicas  []*replgroup.NodeStatus // all other nodes
	sentinels []*replgroup.NodeStatus // the nodes with a sentinel-port, except this one
	wait      time.Duration           // how much longer a question for the primary waits
	settling  <-chan struct{}         // closed when the old primary has finished; nil if it has
}

func viewOf(status replgroup.Status) view {
	v := view{Status: status}
	v.Nodes = slices.Clone(status.Nodes)
	for i := range v.Nodes {
		n := &v.Nodes[i]
		n.Peer = n.ForClients(false) // all clients get the same events
		if n.Primary {
			v.primary, v.primaryAt = n, status.Nodes[i].ClusterAddr()
		} else {
			v.replicas = append(v.replicas, n)
		}
		if n.SentinelPort != 0 && n.ID != status.Self.ID {
			v.sentinels = append(v.sentinels, n)
		}
	}
	return v
}

// unknown says why the view may be out of date. It returns "" if the view is not.
func (v *view) unknown() string {
	switch {
	case v.primary == nil:
		return "this node knows no primary yet"
	case !v.Serving && v.StoreError != "":
		return "this node reaches neither etcd nor a primary"
	}
	return ""
}

// cutOff reports whether the port closes all connections, because waiting has not helped.
func (v *view) cutOff() bool { return v.unknown() != "" && v.wait <= 0 }

// instance is a node in one of its parts: master, slave or sentinel.
type instance struct {
	*replgroup.NodeStatus
	kind, name string
	port       int
}

func (v *view) master() instance { return instance{v.primary, "master", v.Name, v.primary.Port} }

func replica(n *replgroup.NodeStatus) instance { return instance{n, "slave", n.Addr(), n.Port} }

func sentinel(n *replgroup.NodeStatus) instance { return instance{n, "sentinel", n.ID, n.SentinelPort} }

// instances returns all that a real Sentinel would watch.
func (v *view) instances() []instance {
	all := []instance{v.master()}
	for _, n := range v.replicas {
		all = append(all, replica(n))
	}
	for _, n := range v.sentinels {
		all = append(all, sentinel(n))
	}
	return all
}

// describe returns an instance as events name it.
func (v *view) describe(i instance) string {
	text := fmt.Sprintf("%s %s %s %d", i.kind, i.name, i.Host, i.port)
	if i.kind != "master" {
		text += fmt.Sprintf(" @ %s %s %d", v.Name, v.primary.Host, v.primary.Port)
	}
	return text
}

func millis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

// fields returns the names and values that begin the description of each instance.
func (v *view) fields(i instance) []string {
	flags, silent := i.kind, millis(i.Silent)
	var down []string
	if !i.Reachable {
		flags = "s_down," + flags + ",disconnected"
		down = []string{"s-down-time", millis(max(0, i.Silent-v.Record.FailoverTime))}
	}
	return slices.Concat([]string{
		"name", i.name, "ip", i.Host, "port", strconv.Itoa(i.port), "runid", i.ID, "flags", flags,
		"link-pending-commands", "0", "link-refcount", "1",
		"last-ping-sent", "0", "last-ok-ping-reply", silent, "last-ping-reply", silent,
	}, down, []string{"down-after-milliseconds", millis(v.Record.FailoverTime)})
}

// dataFields is fields for a master or a slave.
func (v *view) dataFields(i instance) []string {
	silent := millis(i.Silent)
	return append(v.fields(i), "info-refresh", silent, "role-reported", i.kind, "role-reported-time", silent)
}

func (v *view) writeMaster(w *resp.Writer) {
	writeMap(w, append(v.dataFields(v.master()),
		"config-epoch", strconv.FormatUint(v.Record.Epoch, 10),
		"num-slaves", strconv.Itoa(len(v.replicas)),
		"num-other-sentinels", strconv.Itoa(len(v.sentinels)),
		"quorum", strconv.Itoa(v.Record.Copies),
		// Tools expect these two settings of Sentinel. They mean nothing here, and have its defaults.
		"failover-timeout", "180000", "parallel-syncs", "1",
	))
}

func (v *view) writeReplica(w *resp.Writer, n *replgroup.NodeStatus) {
	link := "err"
	if n.Reachable && (n.InSync || n.Priority == 0) {
		link = "ok"
	}
	writeMap(w, append(v.dataFields(replica(n)),
		"master-link-down-time", "0", "master-link-status", link,
		"master-host", v.primary.Host, "master-port", strconv.Itoa(v.primary.Port),
		"slave-priority", strconv.FormatInt(n.Priority, 10),
		"slave-repl-offset", strconv.FormatUint(n.Frames, 10),
		"replica-announced", "1",
	))
}

func (v *view) writeSentinel(w *resp.Writer, n *replgroup.NodeStatus) {
	writeMap(w, append(v.fields(sentinel(n)),
		"last-hello-message", millis(n.Silent), "voted-leader", "?", "voted-leader-epoch", "0"))
}

// writeMap writes names and values, which alternate in fields.
func writeMap(w *resp.Writer, fields []string) {
	w.Map(len(fields) / 2)
	for _, f := range fields {
		w.BulkString(f)
	}
}
