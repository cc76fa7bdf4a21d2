package server

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/kevydb/kevy/internal/replgroup"
)

// group writes the section of INFO about the replica group.
func (r *report) group() {
	st := r.srv.groupStatus()
	record := st.Record
	if record == nil {
		record = &replgroup.Record{}
	}
	primary, etcd := "", "ok"
	if p, ok := record.Node(record.Primary); ok {
		primary = p.Addr()
	}
	if st.StoreError != "" || st.Record == nil {
		etcd = "err"
	}
	r.fields(
		"group_name", infoWord(st.Name), "group_node_id", st.Self.ID, "group_epoch", record.Epoch,
		"group_primary", infoWord(primary), "group_leading", bit(st.Leading), "group_serving", bit(st.Serving),
		"group_etcd_status", etcd, "group_copies", record.Copies, "group_in_sync", st.NodesInSync(),
		"group_claims", st.Claims, "group_drops", st.Drops, "group_lease_ends", st.LeaseEnds,
		"group_nodes", len(st.Nodes), "group_problems", len(st.Problems),
		"group_takes_writes", string(st.TakesWrites), "group_problem_codes", infoList(st.Codes()),
		"group_users_shared", bit(r.srv.access.shared.Sharing()),
	)

	for i, n := range st.Nodes {
		r.field("group_node"+strconv.Itoa(i), fmt.Sprintf(
			"addr=%s,id=%s,primary=%d,in_sync=%d,reachable=%d,frames=%d,behind_ms=%d,version=%s",
			infoWord(n.Addr()), infoWord(n.ID), bit(n.Primary), bit(n.InSync), bit(n.Reachable), n.Frames,
			n.Behind.Milliseconds(), infoWord(n.Version)))
	}
	for i, text := range st.Problems {
		r.field("group_problem"+strconv.Itoa(i), strings.Join(strings.Fields(text), " "))
	}
}

// infoList joins codes from other nodes for a value of INFO.
func infoList(words []string) string {
	return strings.ReplaceAll(infoWord(strings.Join(words, " ")), " ", ",")
}

// infoWord makes text from another node safe as a value of INFO. It replaces the characters that
// separate lines and fields.
func infoWord(text string) string {
	return strings.Map(func(r rune) rune {
		if r == ',' || r == '=' || !unicode.IsPrint(r) {
			return '_'
		}
		return r
	}, text)
}
