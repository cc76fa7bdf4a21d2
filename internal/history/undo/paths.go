package undo

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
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

// examinePaths counts the paths for a plan, and checks those of the request.
func (r *run) examinePaths() error {
	if r.req.OnlyFields != nil {
		if err := r.matchPaths(); err != nil {
			return err
		}
	}
	if !r.req.DryRun && r.result.UnmatchedPaths == nil {
		return nil
	}
	if err := r.countPaths(); err != nil {
		return err
	}

	// In a cluster another group may have the keys with that path.
	if slots := r.result.Slots; slots != nil && *slots != slot.All() {
		return nil
	}
	return r.result.CheckPaths()
}

// matchPaths runs all keys through the paths of the request, which note what they meet. It sets
// r.onlyPaths.
func (r *run) matchPaths() error {
	var all []*rules.OnlyPath
	for _, path := range r.req.OnlyFields {
		if !slices.ContainsFunc(all, func(p *rules.OnlyPath) bool { return slices.Equal(p.Path, path) }) {
			all = append(all, &rules.OnlyPath{Path: path})
		}
	}
	r.onlyPaths = all
	now := r.now()
	err := r.eachTimeline(func(k *keyPlan) error { return errors.Join(k.Update(now), k.Release()) })

	r.onlyPaths = nil
	for _, p := range all {
		if !p.Changed {
			r.result.UnmatchedPaths = append(r.result.UnmatchedPaths, UnmatchedPath{p.Path.String(), p.Array})
		}
		if !slices.ContainsFunc(all, func(other *rules.OnlyPath) bool { return other != p && other.Path.Covers(p.Path) }) {
			r.onlyPaths = append(r.onlyPaths, p)
		}
	}
	return err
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

// countPaths fills in Result.Paths. Only an undo by field looks at all keys of a large accident.
func (r *run) countPaths() error {
	var keys sampler
	counts, counted := map[string]*PathCount{}, map[string]bool{}
	err := r.eachTimeline(func(k *keyPlan) error {
		if !rules.ChangesFields(k.Changes) {
			return nil
		}
		weight := int64(1)
		if !r.req.ByField {
			weight = keys.take(k.key)
		}
		if weight == 0 {
			return nil
		}

		// A key counts once for each path, however often it was saved.
		added := 0
		clear(counted)
		return k.ChangedPaths(func(path jsonfield.Path, from, to rules.Value) {
			name := path.String()
			c := counts[name]
			if c == nil && (added == mostPaths || len(counts) == mostCandidates) {
				r.result.MorePaths = true
				return
			}
			written := describeValue("value", to, 0)
			if c == nil {
				c = &PathCount{Path: name, From: describeValue("value", from, 0), To: written, Same: true}
				counts[name] = c
				added++
			}
			if c.Same = c.Same && sameValue(c.To, written); !counted[name] {
				c.Keys, counted[name] = c.Keys+weight, true
			}
		})
	})

	if whole := counts[""]; whole != nil {
		r.result.NotJSON = whole.Keys
		delete(counts, "")
	}
	var all []PathCount
	for c := range maps.Values(counts) {
		if all = append(all, *c); keys.skips() {
			all[len(all)-1].Keys = min(c.Keys, keys.seen)
		}
	}
	r.result.PathsSampled = keys.skips()
	r.result.AddPaths(all)
	return err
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
