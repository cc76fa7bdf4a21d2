package server

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/cluster/overview"
)

// cluster writes the section Cluster. Its size does not depend on the number of groups.
func (r *report) cluster() {
	r.field("cluster_enabled", bit(r.srv.routing.on))
	if o := r.srv.joined().survey.Overview(r.srv.clusterMap(), r.now); o != nil {
		r.fields(
			"cluster_groups", o.Joined(), "cluster_slots_owned", o.SlotsOf(r.cfg.ClusterGroup),
			"cluster_slots_unassigned", o.Unassigned.Len(), "cluster_slots_held", overview.Held(r.srv.eng.Marker()),
			"cluster_moves", len(o.Moves), "cluster_hidden_keys", r.stats.Hidden, "cluster_problems", len(o.Problems),
			"cluster_takes_writes", string(o.TakesWrites),
		)
	}
}

// topology writes the section Topology, with a line for each group, move and problem.
func (r *report) topology() {
	known := r.srv.clusterMap()
	o := r.srv.joined().survey.Overview(known, r.now)
	if o == nil {
		return
	}
	for i := range o.Groups {
		g := &o.Groups[i]
		r.field("cluster_group"+strconv.Itoa(i), fmt.Sprintf(
			"name=%s,slots=%d,ranges=%s,primary=%s,nodes=%d,in_sync=%d,drained=%d,takes_writes=%s,outside=%d,id=%s",
			infoWord(g.Name), g.Slots.Len(), strings.ReplaceAll(g.Slots.String(), ",", ";"), infoWord(g.Primary), g.Nodes,
			g.InSync, bit(g.Drained), infoWord(string(g.TakesWrites)), bit(g.Outside), known.GroupID(g.Name)))
	}
	for i := range o.Moves {
		m := &o.Moves[i]
		r.field("cluster_move"+strconv.Itoa(i), fmt.Sprintf("id=%d,from=%s,to=%s,slots=%d,state=%s,seconds=%d",
			m.ID, infoWord(m.From), infoWord(m.To), m.Slots.Len(), infoWord(string(m.State)), m.Seconds))
	}
	for i, text := range o.Problems {
		r.field("cluster_problem"+strconv.Itoa(i), strings.Join(strings.Fields(text), " "))
	}
}
