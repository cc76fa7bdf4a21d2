package cli

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// recordAt returns the record of a group with a node at each address. The last one is the primary.
func recordAt(addrs ...string) *replgroup.Record {
	r := &replgroup.Record{}
	for _, addr := range addrs {
		r.Primary = addr
		r.Nodes = append(r.Nodes, replgroup.Peer{
			ID: addr, Host: "127.0.0.1",
			Port: int(netip.MustParseAddrPort(addr).Port()),
		})
	}
	return r
}

func TestStatusOfACluster(t *testing.T) {
	const info = "INFO memory keyspace"
	node := func(fields string, s replgroup.Status) string {
		return newScriptedNode(t, map[string]string{info: "group_name:x\r\n" + fields, "CLUSTER.STATUS": toJSON(t, s)}).addr
	}
	well := node("db0:keys=3,expires=1\r\ndb5:keys=4,expires=0", replgroup.Status{Serving: true})
	full := node("used_memory:95\r\nmaxmemory:100\r\nmaxmemory_policy:noeviction", replgroup.Status{Serving: true})
	orphan := node("", replgroup.Status{Problems: []string{"No primary.\x1b[2J"}})
	silent := newScriptedNode(t, nil).addr

	low := slot.SetOf(slot.Range{First: 0, Last: 99})
	for _, c := range []struct {
		second *replgroup.Record
		slots  slot.Set // of the second group
		code   int
		want   string
	}{
		{recordAt(well), low, exitOK, "The cluster is healthy. It has 2 groups and 14 keys."},
		{recordAt(well), low, exitOK, "copying"},
		{recordAt(full), low, exitDegraded, "b: The memory is above 90% of maxmemory"},
		{recordAt(orphan, silent), low, exitDown, `b: No primary.\x1b[2J`},
		{recordAt(silent), low, exitDown, "b: No node answers"},
		{recordAt(silent), slot.Set{}, exitDegraded, "takes writes, but has 1 problem"},
		{nil, low, exitDown, "etcd names no primary for the group b"},
	} {
		m := topology.Map{
			Topology: &topology.Topology{
				Version: topology.Version, ID: "id",
				Groups: []topology.Group{{Name: "a", Slots: slot.All().Without(c.slots)}, {Name: "b", Slots: c.slots}},
				Moves:  []topology.Move{{ID: 7, From: "a", To: "b", State: topology.Copying}},
			},
			Records: map[string]*replgroup.Record{"a": recordAt(well)},
		}
		if c.second != nil {
			m.Records["b"] = c.second
		}
		asked := newScriptedNode(t, map[string]string{
			"CLUSTER.STATUS": toJSON(t, replgroup.Status{Name: "a", Serving: true, Joined: true}), "CLUSTER.MAP": toJSON(t, m),
		})
		if code, out, errs := kevyCluster(asked.addr, "", "status"); code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("exit code %d, want %d and %q:\n%s%s", code, c.code, c.want, out, errs)
		}

		var got groupStatus
		_, out, _ := kevyCluster(asked.addr, "", "status", "--json")
		if err := json.Unmarshal([]byte(out), &got); err != nil || got.Name != "a" || got.Cluster.Groups[0].Keys != 7 {
			t.Errorf("%v: %s", err, out)
		}
		code, out, _ := kevyCluster(asked.addr, "", "status", "--group")
		if code != exitOK || out != "Group a is healthy.\n" {
			t.Errorf("--group: exit code %d: %s", code, out)
		}
	}
}
