package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
)

// undoReply is the reply of PAST.UNDO.
type undoReply struct {
	undoReport
	Since        string `json:"since"`
	Until        string `json:"until"`
	SinceCursors string `json:"since_cursors"`
	UntilCursors string `json:"until_cursors"`

	// Only a node of a cluster sends these.
	NoMatch          string `json:"no_match,omitempty"`
	slots            slot.Set
	nowMS, commandMS int64
}

// undoReport has those fields of a reply that add up over the groups of a cluster.
type undoReport struct {
	ID               string       `json:"id,omitempty"`
	Keys             int64        `json:"keys"`
	Conflicts        int64        `json:"conflicts"`
	Mergeable        int64        `json:"mergeable"`
	Resolved         int64        `json:"resolved"`
	Overwritten      int64        `json:"overwritten"`
	Expired          int64        `json:"expired"`
	Collisions       int64        `json:"collisions"`
	KeptTransactions int64        `json:"kept_transactions"`
	CutTransactions  int64        `json:"cut_transactions"`
	FirstKeys        []undoPart   `json:"first_keys"`
	FirstConflicts   []undoPart   `json:"first_conflicts"`
	FirstOverwritten []undoPart   `json:"first_overwritten"`
	FirstCollisions  []undoPart   `json:"first_collisions"`
	Prefixes         []undoPrefix `json:"prefixes"`
	UnknownNames     []string     `json:"unknown_names"`
	Writers          []undoWriter `json:"writers"`

	oldServer bool // it knows no ONCONFLICT, and sends only keys and conflicts
}

// undoPart is a part of a key in the reply of PAST.UNDO.
type undoPart struct {
	DB        int64   `json:"db"`
	Key       string  `json:"key"`
	Part      string  `json:"part"`
	Name      string  `json:"name,omitempty"`
	Found     *string `json:"found"`
	Former    *string `json:"former"`
	Mergeable bool    `json:"mergeable"`
	Merged    *string `json:"merged"`
	Cause     string  `json:"cause,omitempty"`
	Detail    string  `json:"detail,omitempty"`
}

// undoPrefix counts the keys and conflicts with a prefix.
type undoPrefix struct {
	Prefix    string `json:"prefix"`
	Keys      int64  `json:"keys"`
	Conflicts int64  `json:"conflicts"`
}

// undoWriter is somebody who wrote in the span.
type undoWriter struct {
	User    string `json:"user"`
	Client  string `json:"client"`
	Changes int64  `json:"changes"`
}

func (r *undoReport) report() *undoReport { return r }

// heading says how the server has understood the points of a plan.
func (r *undoReply) heading(isPlan bool) string {
	if !isPlan {
		return ""
	}
	return fmt.Sprintf("since  %s\nuntil  %s\n", r.Since, r.Until)
}

// namedFields is a reply that is a map.
type namedFields map[string]any

func replyFields(reply any) namedFields {
	f := namedFields{}
	list, _ := reply.([]any)
	for pair := range slices.Chunk(list, 2) {
		f[fmt.Sprint(pair[0])] = pair[len(pair)-1]
	}
	return f
}

func (f namedFields) text(name string) string {
	s, _ := f[name].(string)
	return s
}

func (f namedFields) number(name string) int64 {
	n, _ := f[name].(int64)
	return n
}

// nullable returns a text, or nil if the field is null.
func (f namedFields) nullable(name string) *string {
	if f[name] == nil {
		return nil
	}
	return new(f.text(name))
}

// listIn returns the elements of a field that is an array.
func listIn[T any](f namedFields, name string, parse func(element any) T) []T {
	elements, _ := f[name].([]any)
	list := make([]T, len(elements))
	for i, e := range elements {
		list[i] = parse(e)
	}
	return list
}

func parseUndoReply(reply any) *undoReply {
	f := replyFields(reply)
	slots, _ := slot.ParseSet(f.text("slots")) // without them the undo counts as incomplete
	return &undoReply{
		undoReport: parseUndoReport(f), Since: f.text("since"), Until: f.text("until"),
		SinceCursors: f.text("since-cursors"), UntilCursors: f.text("until-cursors"),
		NoMatch: f.text("no-match"), slots: slots, nowMS: f.number("time"), commandMS: f.number("command-time"),
	}
}

func parseUndoReport(f namedFields) undoReport {
	return undoReport{
		ID: f.text("id"), Keys: f.number("keys"), Conflicts: f.number("conflicts"),
		Mergeable: f.number("mergeable"), Resolved: f.number("resolved"), Overwritten: f.number("overwritten"),
		Expired: f.number("expired"), Collisions: f.number("collisions"),
		KeptTransactions: f.number("kept-transactions"), CutTransactions: f.number("cut-transactions"),
		FirstKeys:        listIn(f, "first-keys", parseUndoPart),
		FirstConflicts:   listIn(f, "first-conflicts", parseUndoPart),
		FirstOverwritten: listIn(f, "first-overwritten", parseUndoPart),
		FirstCollisions:  listIn(f, "first-collisions", parseUndoPart),
		Prefixes: listIn(f, "prefixes", func(e any) undoPrefix {
			p := replyFields(e)
			return undoPrefix{p.text("prefix"), p.number("keys"), p.number("conflicts")}
		}),
		UnknownNames: listIn(f, "unknown-names", func(e any) string { return fmt.Sprint(e) }),
		Writers: listIn(f, "writers", func(e any) undoWriter {
			w := replyFields(e)
			return undoWriter{w.text("user"), w.text("client"), w.number("changes")}
		}),
		oldServer: f["mergeable"] == nil,
	}
}

func parseUndoPart(element any) undoPart {
	p := replyFields(element)
	return undoPart{
		DB: p.number("db"), Key: p.text("key"), Part: p.text("part"), Name: p.text("name"),
		Found: p.nullable("found"), Former: p.nullable("former"),
		Mergeable: p.number("mergeable") == 1, Merged: p.nullable("merged"),
		Cause: p.text("cause"), Detail: p.text("detail"),
	}
}

// sumOfReports adds up the reports of the groups of a cluster.
func sumOfReports(reports []*undoReport) undoReport {
	sum := parseUndoReport(nil) // its lists are empty, and not null in JSON
	sum.oldServer = false
	prefixes, writers := map[string]undoPrefix{}, map[[2]string]int64{}
	for i, r := range reports {
		sum.add(r)
		for _, p := range r.Prefixes {
			known := prefixes[p.Prefix]
			prefixes[p.Prefix] = undoPrefix{p.Prefix, known.Keys + p.Keys, known.Conflicts + p.Conflicts}
		}
		for _, w := range r.Writers {
			writers[[2]string{w.User, w.Client}] += w.Changes
		}

		// A name is unknown only if it is unknown in every group.
		if i == 0 {
			sum.UnknownNames = slices.Clone(r.UnknownNames)
		}
		sum.UnknownNames = slices.DeleteFunc(sum.UnknownNames, func(name string) bool {
			return !slices.Contains(r.UnknownNames, name)
		})
	}

	for _, prefix := range slices.Sorted(maps.Keys(prefixes)) {
		sum.Prefixes = append(sum.Prefixes, prefixes[prefix])
	}
	for names, changes := range writers {
		if len(sum.UnknownNames) > 0 {
			sum.Writers = append(sum.Writers, undoWriter{names[0], names[1], changes})
		}
	}
	slices.SortFunc(sum.Writers, func(a, b undoWriter) int {
		return cmp.Or(cmp.Compare(b.Changes, a.Changes), cmp.Compare(a.User, b.User), cmp.Compare(a.Client, b.Client))
	})
	for _, parts := range [][]undoPart{sum.FirstKeys, sum.FirstConflicts, sum.FirstOverwritten, sum.FirstCollisions} {
		slices.SortStableFunc(parts, func(a, b undoPart) int { return cmp.Or(int(a.DB-b.DB), cmp.Compare(a.Key, b.Key)) })
	}
	return sum
}

// add adds the numbers and the parts of another report.
func (r *undoReport) add(other *undoReport) {
	r.Keys += other.Keys
	r.Conflicts += other.Conflicts
	r.Mergeable += other.Mergeable
	r.Resolved += other.Resolved
	r.Overwritten += other.Overwritten
	r.Expired += other.Expired
	r.Collisions += other.Collisions
	r.KeptTransactions += other.KeptTransactions
	r.CutTransactions += other.CutTransactions
	r.FirstKeys = append(r.FirstKeys, other.FirstKeys...)
	r.FirstConflicts = append(r.FirstConflicts, other.FirstConflicts...)
	r.FirstOverwritten = append(r.FirstOverwritten, other.FirstOverwritten...)
	r.FirstCollisions = append(r.FirstCollisions, other.FirstCollisions...)
	r.oldServer = r.oldServer || other.oldServer
}
