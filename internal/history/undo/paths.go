package undo

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history/undo/rules"
)

const (
	// mostPaths is the most paths that a request names, and that a result counts.
	mostPaths = 100
	// mostCandidates bounds the paths that are counted at all. The fields of a hash may be ids, and
	// must not push .price out before it has come.
	mostCandidates = 10_000
)

// PathCount counts the keys in which the selected changes have changed a field or a JSON member.
type PathCount struct {
	Path string `resp:"path" json:"path"` // as ONLYFIELD takes it
	Keys int64  `resp:"keys" json:"keys"`
	// From and To are the values of one such change. nil means that there was none.
	From *string `resp:"from" json:"from"`
	To   *string `resp:"to" json:"to"`
	Same bool    `resp:"same" json:"same"` // all these changes have written that value
}

// UnmatchedPath is a path of the request at which no selected change has changed anything.
type UnmatchedPath struct {
	Path  string `resp:"path" json:"path"`
	Array string `resp:"array" json:"array"` // that the path leads into, or ""
}

// choosePaths sets the paths that plans use.
func (r *run) choosePaths() {
	var all []*rules.OnlyPath
	for _, path := range r.req.OnlyFields {
		if !slices.ContainsFunc(all, func(p *rules.OnlyPath) bool { return slices.Equal(p.Path, path) }) {
			all = append(all, &rules.OnlyPath{Path: path})
		}
	}
	r.examined.paths, r.onlyPaths = all, nil
	for _, p := range all {
		if !slices.ContainsFunc(all, func(other *rules.OnlyPath) bool { return other != p && other.Path.Covers(p.Path) }) {
			r.onlyPaths = append(r.onlyPaths, p)
		}
	}
}

// examinePaths runs the keys of a pass through the paths of the request, and counts all paths if
// the result may need them.
func (r *run) examinePaths() error {
	if r.onlyPaths != nil {
		now := r.now()
		err := r.eachTimeline(func(k *keyPlan) error {
			k.Only = r.examined.paths
			return errors.Join(k.Update(now), k.Release())
		})
		if err != nil {
			return err
		}
	}
	if !r.showsPaths() {
		return nil
	}
	return r.eachTimeline(r.countPaths)
}

// showsPaths reports whether the paths are counted: for a plan, or for the error about a path of
// the request that matches nothing.
func (r *run) showsPaths() bool {
	return r.req.DryRun || slices.ContainsFunc(r.examined.paths, func(p *rules.OnlyPath) bool { return !p.Changed })
}

// concludePaths puts the counts into the result, and checks the paths of the request.
func (r *run) concludePaths() error {
	if !r.showsPaths() {
		return nil
	}
	r.examined.counts.addTo(&r.result)
	for _, p := range r.examined.paths {
		if !p.Changed {
			r.result.UnmatchedPaths = append(r.result.UnmatchedPaths, UnmatchedPath{p.Path.String(), p.Array})
		}
	}

	// In a cluster another group may have the keys with that path.
	if slots := r.result.Slots; slots != nil && *slots != slot.All() {
		return nil
	}
	return r.result.CheckPaths()
}

// CheckPaths returns an error if a path of the request matches nothing.
func (r *Result) CheckPaths() error {
	if len(r.UnmatchedPaths) == 0 {
		return nil
	}
	wrong := r.UnmatchedPaths[0]
	if wrong.Array != "" {
		return fmt.Errorf("the path %s: %w", wrong.Path, jsonfield.ArrayError(wrong.Array))
	}

	const named = 20
	var paths []string
	for _, p := range r.Paths[:min(len(r.Paths), named)] {
		paths = append(paths, p.Path)
	}
	if len(r.Paths) > named {
		paths = append(paths, "and others")
	}
	text := fmt.Sprintf("the selected changes have not changed the path %s, so nothing is undone. They have changed %s",
		wrong.Path, cmp.Or(strings.Join(paths, ", "), "no field of a hash or JSON object"))
	if r.NotJSON > 0 {
		text += ". Some of their values are no JSON objects, and have no paths"
	}
	if len(r.UnknownNames) > 0 {
		text += fmt.Sprintf(". %q wrote nothing in this span", r.UnknownNames[0])
	}
	return errors.New(text)
}

// pathCounts counts keys by the paths that the selected changes have changed.
type pathCounts struct {
	keys   sampler
	byName map[string]*pathCount
	turn   int64 // counts the keys
	more   bool  // see Result.MorePaths
}

// pathCount is a PathCount while it is counted.
type pathCount struct {
	PathCount
	turn int64 // of the last key that was counted
	// From and To are those of the first key, so that they don't depend on shards and passes.
	db  int
	key string
}

// countPaths counts the paths of a key. Only an undo by field looks at all keys of a large
// accident.
func (r *run) countPaths(k *keyPlan) error {
	counts := &r.examined.counts
	if !rules.ChangesFields(k.Changes) {
		return nil
	}
	weight := int64(1)
	if !r.req.ByField {
		weight = counts.keys.take(k.key)
	}
	if weight == 0 {
		return nil
	}

	added := 0
	counts.turn++
	return k.ChangedPaths(func(path jsonfield.Path, from, to rules.Value) {
		name := path.String()
		c := counts.byName[name]
		if c == nil && (added == mostPaths || len(counts.byName) == mostCandidates) {
			counts.more = true
			return
		}
		written := describeValue("value", to, 0)
		isNew := c == nil
		if isNew {
			c = &pathCount{Path: name, To: written, Same: true}
			counts.byName[name] = c
			added++
		}
		c.Same = c.Same && sameValue(c.To, written)
		if isNew || k.d.number < c.db || (k.d.number == c.db && string(k.key) < c.key) {
			c.db, c.key = k.d.number, string(k.key)
			c.From, c.To = describeValue("value", from, 0), written
		}

		// A key counts once for each path, however often it was saved.
		if c.turn != counts.turn {
			c.Keys, c.turn = c.Keys+weight, counts.turn
		}
	})
}

// addTo fills in the paths of a result.
func (counts *pathCounts) addTo(result *Result) {
	var all []PathCount
	for name, c := range counts.byName {
		if name == "" {
			result.NotJSON = c.Keys
		} else if all = append(all, c.PathCount); counts.keys.skips() {
			all[len(all)-1].Keys = min(c.Keys, counts.keys.seen)
		}
	}
	result.PathsSampled, result.MorePaths = counts.keys.skips(), counts.more
	result.AddPaths(all)
}

func sameValue(a, b *string) bool { return a == b || (a != nil && b != nil && *a == *b) }

// AddPaths adds counts to Paths, as those of another group of a cluster. It keeps the paths with
// the most keys.
func (r *Result) AddPaths(more []PathCount) {
	known := len(r.Paths)
	for _, c := range more {
		if i := slices.IndexFunc(r.Paths[:known], func(p PathCount) bool { return p.Path == c.Path }); i < 0 {
			r.Paths = append(r.Paths, c)
		} else {
			p := &r.Paths[i]
			p.Keys, p.Same = p.Keys+c.Keys, p.Same && c.Same && sameValue(p.To, c.To)
		}
	}
	slices.SortFunc(r.Paths, func(a, b PathCount) int {
		return cmp.Or(cmp.Compare(b.Keys, a.Keys), strings.Compare(a.Path, b.Path))
	})
	if len(r.Paths) > mostPaths {
		r.Paths, r.MorePaths = r.Paths[:mostPaths], true
	}
}

// FullPath returns the path of a part as ONLYFIELD takes it, or "" if it has none.
func (p *Part) FullPath() string {
	if p.Kind == "field" {
		return jsonfield.Path{p.Name}.String() + p.Path
	}
	return p.Path
}
