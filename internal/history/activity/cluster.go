package activity

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/keyshape"
	"github.com/kevydb/kevy/internal/history/undo"
)

// joinedRow is a row of a cluster.
type joinedRow struct {
	Row
	groups []int // whose rows it has
	place  int   // the best of its places in their lists
}

// likeness is what the rows of several groups must share to become one row.
type likeness struct {
	host, user, client, command, cause, keys string
	unusual                                  bool
}

func likenessOf(r *Row) likeness {
	// The keys of one group may share a hash tag, so only their shape counts.
	shape := keyshape.Append(nil, []byte(strings.ReplaceAll(cmp.Or(r.Keys, r.Prefix), "*", "0")))
	return likeness{undo.HostOf(r.Address), r.User, r.Client, r.Command, r.Cause, string(shape), r.Unusual != ""}
}

// Join makes one list of the lists of a cluster's groups. A client has a connection to each group,
// so one accident is a row in each list.
func Join(lists [][]Row) []Row {
	var joined []*joinedRow
	alike := map[likeness][]*joinedRow{}
	for group, list := range lists {
		for place, r := range list {
			id := likenessOf(&r)
			near := span{r.FirstMS, r.LastMS}.widen(undo.FlushSpread)
			i := slices.IndexFunc(alike[id], func(j *joinedRow) bool {
				return !slices.Contains(j.groups, group) && (!id.unusual || near.overlaps(span{j.FirstMS, j.LastMS}))
			})
			if i < 0 {
				j := &joinedRow{r, []int{group}, place}
				alike[id] = append(alike[id], j)
				joined = append(joined, j)
				continue
			}
			j := alike[id][i]
			j.add(&r)
			j.groups = append(j.groups, group)
			j.place = min(j.place, place)
		}
	}

	// Of 100 new EXPIREs, a group with few slots gets five, which are not unusual there. The undo of
	// the row must select them too.
	for _, j := range joined {
		if j.Unusual == New {
			ordinary := likenessOf(&j.Row)
			ordinary.unusual = false
			j.takeShares(alike[ordinary])
		}
	}
	joined = slices.DeleteFunc(joined, func(j *joinedRow) bool { return j.groups == nil })

	slices.SortStableFunc(joined, func(a, b *joinedRow) int {
		if a.Unusual != "" && b.Unusual != "" {
			return cmp.Or(a.place-b.place, cmp.Compare(b.FirstMS, a.FirstMS))
		}
		return cmp.Or(cmp.Compare(b.Unusual, a.Unusual), cmp.Compare(b.Changes, a.Changes))
	})
	rows := make([]Row, len(joined))
	for i, j := range joined {
		if (j.Unusual == Burst || j.Unusual == New) && len(j.groups) < len(lists) {
			j.Doubt = strings.TrimSpace(j.Doubt + " Only some groups find this unusual. The undo may leave changes in others.")
		}
		rows[i] = j.Row
	}
	return rows
}

// takeShares adds the ordinary rows that other groups have only around the time of j. It leaves
// these rows without groups.
func (j *joinedRow) takeShares(ordinary []*joinedRow) {
	near := span{j.FirstMS, j.LastMS}.widen(undo.FlushSpread)
	hasGroup := func(group int) bool { return slices.Contains(j.groups, group) }
	for _, o := range ordinary {
		if o.groups != nil && near.has(o.FirstMS) && near.has(o.LastMS) && !slices.ContainsFunc(o.groups, hasGroup) {
			j.add(&o.Row)
			j.groups, o.groups = append(j.groups, o.groups...), nil
		}
	}
}

// add adds the row of another group.
func (r *Row) add(o *Row) {
	r.FirstMS, r.LastMS = min(r.FirstMS, o.FirstMS), max(r.LastMS, o.LastMS)
	r.OtherPrefixes = max(r.OtherPrefixes, o.OtherPrefixes)
	if r.Unusual == Flush { // each group has got the same flushes
		r.Changes = max(r.Changes, o.Changes)
	} else {
		r.Changes += o.Changes
	}
	r.Harm += o.Harm
	r.Removed += o.Removed
	r.Conflicts += o.Conflicts
	r.OtherCommands = sortedSet(slices.Concat(r.OtherCommands, o.OtherCommands))
	r.Doubt = cmp.Or(r.Doubt, o.Doubt)
	if o.Unusual != "" && r.UndoneBy != o.UndoneBy {
		r.UndoneBy = ""
	}
	if r.Keys != o.Keys {
		r.Prefix = keyshape.Parts(keyshape.Common(r.Prefix, o.Prefix))
		r.Keys = keys{shape: likenessOf(r).keys, prefix: r.Prefix}.pattern()
	}
	if r.Address != o.Address {
		r.Address = undo.HostOf(r.Address)
	}
	if r.DB != nil && (o.DB == nil || *o.DB != *r.DB) {
		r.DB = nil
	}
	r.Undo = r.Selection().union(o.Selection()).args()
}

// union returns the narrowest selection that covers two rows of one writer and command.
func (sel Selection) union(other Selection) Selection {
	both := Selection{}
	for _, option := range Options {
		a, inA := sel[option]
		b, inB := other[option]
		values := sortedSet(slices.Concat(a, b))
		switch option {
		case "SINCE", "UNTIL":
			slices.SortFunc(values, compareTimes)
			if option == "UNTIL" {
				slices.Reverse(values)
			}
			values = values[:min(len(values), 1)]
		case "EXCEPT": // unless one of the rows has that prefix
			values = slices.DeleteFunc(values, func(p string) bool { return !slices.Contains(a, p) || !slices.Contains(b, p) })
		case "PREFIX", "DB":
			if !inA || !inB || (option == "DB" && len(values) > 1) {
				continue
			}
		case "COMMAND":
			if !inA || !inB {
				continue
			}
			if len(values) > 1 { // they have different patterns for their keys
				values = strings.Fields(values[0])[:1]
			}
		case "EXACT", "UNNAMED", "WHOLE":
			if (inA || inB) && (option != "EXACT" || both["COMMAND"] != nil) {
				both.set(option)
			}
		}
		if len(values) > 0 {
			both.set(option, values...)
		}
	}
	if prefixes := both["PREFIX"]; prefixes != nil {
		both.setPrefixes(prefixes)
	}
	return both
}

// compareTimes compares two times that servers have written, perhaps in different time zones.
func compareTimes(a, b string) int {
	x, _ := time.Parse(time.RFC3339, a)
	y, _ := time.Parse(time.RFC3339, b)
	return x.Compare(y)
}
