package rules

import (
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/base/jsonfield"
)

// memberHistory is what a trial by field has seen of the members of a part that is a JSON object.
// The strings in its maps are paths.
type memberHistory struct {
	overwritten   map[string]overwrittenMember
	overwrittenAt int // the index of the last save that has overwritten a member

	// Only transactions need to know which claim has changed which member. blocked has the indexes of
	// their claims, and says whether somebody else has overwritten one of the claim's members.
	blocked      map[int]bool
	claimsAt     map[string][]int // those that have changed this member as a whole
	claimsWithin map[string][]int // those that have changed a member inside this one
}

// overwrittenMember is a member that somebody else has changed while it had a bad value.
type overwrittenMember struct {
	path        jsonfield.Path
	bad, former string // "" if it was missing
	repaired    bool   // that change has given it its former value
}

// memberHistory returns the history of the part's members, which most parts never need.
func (p *partHistory) memberHistory() *memberHistory {
	if p.members == nil {
		p.members = &memberHistory{
			overwritten: map[string]overwrittenMember{}, blocked: map[int]bool{},
			claimsAt: map[string][]int{}, claimsWithin: map[string][]int{},
		}
	}
	return p.members
}

// claimMembers notes which members of a part the running save has changed, if the part has any.
func (t *trial) claimMembers(id Part, loaded, saved string) {
	before, after, ok := t.memory.objects(loaded, saved)
	if !ok {
		return
	}
	h := t.historyOf(id).memberHistory()
	h.blocked[t.running] = false
	jsonfield.Diff(before, after, func(path jsonfield.Path, _, _ *jsonfield.Value) {
		h.claimsAt[path.String()] = append(h.claimsAt[path.String()], t.running)
		for n := 1; n < len(path); n++ {
			outer := path[:n].String()
			h.claimsWithin[outer] = append(h.claimsWithin[outer], t.running)
		}
	})
}

// overwrite notes that the save with an index has changed a member that had a bad value. Unless
// that is a repair, the transactions that wrote the bad value have to stay.
func (h *memberHistory) overwrite(index int, path jsonfield.Path, bad, former *jsonfield.Value, isRepair bool) {
	earlier, known := h.overwritten[path.String()]
	if isRepair && known && !earlier.repaired {
		return
	}
	h.overwritten[path.String()] = overwrittenMember{slices.Clone(path), bad.Text(), former.Text(), isRepair}
	if isRepair {
		return
	}
	h.overwrittenAt = index

	block := func(claims map[string][]int, member string) {
		for _, claim := range claims[member] {
			h.blocked[claim] = true
		}
		delete(claims, member)
	}
	block(h.claimsWithin, path.String())
	for n := range path {
		block(h.claimsAt, path[:n+1].String())
	}
}

// knows reports whether the claim with an index is one on single members. h may be nil.
func (h *memberHistory) knows(index int) (known bool) {
	if h != nil {
		_, known = h.blocked[index]
	}
	return known
}

// blocks reports whether somebody else has overwritten a member of the claim with an index. A claim
// on the whole part, such as that of a RENAME, has all members. h may be nil.
func (h *memberHistory) blocks(index int) bool {
	if h.knows(index) {
		return h.blocked[index]
	}
	return h != nil && index < h.overwrittenAt
}

// memberFinding is the member that a finding is about.
type memberFinding struct {
	path                  string
	found, former, merged Value
}

// memberValue returns the value of a member's text, which is "" if the member is missing.
func memberValue(text string) Value { return Value{Exists: text != "", Text: text} }

// overwrittenMembers returns the members of a part that stay as somebody else has changed them.
func (v *verdict) overwrittenMembers(p *partHistory) (list []Finding) {
	if p.members == nil || len(p.members.overwritten) == 0 {
		return nil
	}
	json := &v.memory.json
	json.Reset()
	found, merged := json.Object(v.found.read(p.Part).Text), json.Object(v.mergedValue(p.Part).Text)
	for _, path := range slices.Sorted(maps.Keys(p.members.overwritten)) {
		// A repair is not reported, unless the bad value has returned since. That happens when requests
		// overlap: one saves the 450 that it has loaded before the accident, and the next one the 0.
		m := p.members.overwritten[path]
		now := merged.At(m.path).Text()
		if now == m.former || (m.repaired && now != m.bad) {
			continue
		}
		member := &memberFinding{path, memberValue(found.At(m.path).Text()), memberValue(m.former), memberValue(now)}
		f := Finding{verdict: v, part: p, member: member}
		if now == m.bad {
			f.Cause = CauseStillBad
		}
		list = append(list, f)
	}
	return list
}

// findingsOf returns the members that an edit by field changes, or else the edit's part.
func (v *verdict) findingsOf(e edit) (list []Finding) {
	if !v.byField {
		return []Finding{{verdict: v, part: e.partHistory}}
	}
	if found, target, ok := v.memory.objects(e.from.Text, e.to.Text); ok {
		jsonfield.Diff(found, target, func(path jsonfield.Path, from, to *jsonfield.Value) {
			member := &memberFinding{path.String(), memberValue(from.Text()), memberValue(to.Text()), memberValue(to.Text())}
			list = append(list, Finding{verdict: v, part: e.partHistory, member: member})
		})
	}
	if len(list) == 0 && v.merged == nil { // an undo of single paths has no merged key to ask
		return []Finding{{verdict: v, part: e.partHistory, member: &memberFinding{"", e.from, e.to, e.to}}}
	}
	if len(list) == 0 || e.from.TTL != e.to.TTL {
		list = append(list, Finding{verdict: v, part: e.partHistory})
	}
	return list
}

// Path returns the path of the JSON member that the finding is about, or "".
func (f *Finding) Path() string {
	if f.member == nil {
		return ""
	}
	return f.member.path
}
