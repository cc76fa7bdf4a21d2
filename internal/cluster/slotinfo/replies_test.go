package slotinfo

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/resp"
)

// The node c is not in sync, the group g3 has no primary yet, and only b has both kinds of ports.
func testView() *View {
	middle := slot.SetOf(slot.Range{First: 5, Last: 5})
	peer := func(id string, port int) replgroup.Peer {
		return replgroup.Peer{ID: id, Host: "h", Port: port, ClusterPort: 10 + port, Priority: 100}
	}
	b := peer("b", 2)
	b.PlainPort, b.TLSPort = 2, 22
	return &View{Self: "a", Map: &topology.Map{
		Topology: &topology.Topology{Groups: []topology.Group{
			{Name: "g1", Slots: slot.All().Without(middle)}, {Name: "g2", Slots: middle}, {Name: "g3"},
		}},
		Records: map[string]*replgroup.Record{
			"g1": {
				Epoch: 3, Primary: "b", InSync: []replgroup.Member{{ID: "a"}, {ID: "b"}},
				Nodes: []replgroup.Peer{peer("a", 1), b, peer("c", 3)},
			},
			"g2": {Epoch: 7, Primary: "d", Nodes: []replgroup.Peer{peer("d", 4)}},
		},
	}}
}

// words returns a reply without the lengths of its strings, and with spaces between its parts.
func words(write func(*resp.Writer)) string {
	w := resp.Writer{Proto: 3}
	write(&w)
	var parts []string
	for part := range strings.SplitSeq(string(w.Buf), "\r\n") {
		if part != "" && part[0] != '$' && part[0] != '=' {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, " ")
}

func TestReplies(t *testing.T) {
	v, tls := testView(), testView()
	tls.Kind = replgroup.TLSPort
	const g1 = "*4 h :2 b %0 *4 h :1 a %0"
	for _, c := range []struct{ got, want string }{
		{words(v.Slots), "*3 *4 :0 :4 " + g1 + " *3 :5 :5 *4 h :4 d %0 *4 :6 :16383 " + g1},
		{words(tls.Slots), "*3 *4 :0 :4 *4 h :22 b %0 *4 h :1 a %0"},
		{words(v.Nodes), "txt:b h:2@12 master - 0 0 3 connected 0-4 6-16383\n" +
			"a h:1@11 myself,slave b 0 0 3 connected\nc h:3@13 slave,fail b 0 0 3 disconnected\n" +
			"d h:4@14 master - 0 0 7 connected 5\n"},
		{words(v.Shards), "*2 %2 slots *4 :0 :4 :6 :16383 nodes *3 " +
			"%8 id b port :2 tls-port :22 ip h endpoint h role master replication-offset :0 health online " +
			"%7 id a port :1 ip h endpoint h role replica replication-offset :0 health online " +
			"%7 id c port :3 ip h endpoint h role replica replication-offset :0 health fail %2 slots *2 :5 :5"},
		{words(func(w *resp.Writer) { v.Replicas(w, "b") }), "*2 a h:1@11 myself,slave b 0 0 3 connected c h:3@13"},
		{words(func(w *resp.Writer) { v.Replicas(w, "a") }), "-ERR The specified node is not a master"},
		{words(func(w *resp.Writer) { v.Info(w, true) }), "txt:cluster_state:ok cluster_slots_assigned:16384 " +
			"cluster_slots_ok:16384 cluster_slots_pfail:0 cluster_slots_fail:0 cluster_known_nodes:4 cluster_size:2 " +
			"cluster_current_epoch:7 cluster_my_epoch:3"},
		{words(func(w *resp.Writer) { v.Info(w, false) }), "txt:cluster_state:fail cluster_slots_assigned:16384 " +
			"cluster_slots_ok:1 "},
	} {
		if !strings.HasPrefix(c.got, c.want) {
			t.Errorf("\n got %s\nwant %s", c.got, c.want)
		}
	}
}
