package history

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/kevydb/kevy/state"
)

// Part is a difference within the value of a key.
type Part struct {
	Kind PartKind `resp:"kind"`
	Name []byte   `resp:"name,null"`
	// Old and New are the part's values at the two points. nil: the part does not exist there. A
	// member of a set has the empty value.
	Old []byte `resp:"old,null"`
	New []byte `resp:"new,null"`
	// Skipped is the number of equal bytes that are left out at the start of both values. Cut says
	// that a value goes on after its end here.
	Skipped int  `resp:"skipped"`
	Cut     bool `resp:"cut"`
}

// PartKind says what a Part is, and so what its name and its values are.
type PartKind string

// These are the kinds of parts.
const (
	PartValue    PartKind = "value"     // of a string; it has no name
	PartField    PartKind = "field"     // of a hash
	PartFieldTTL PartKind = "field-ttl" // the values are expiry times
	PartMember   PartKind = "member"    // of a set, or of a sorted set with its score
	PartElement  PartKind = "element"   // of a list; the name is its index
	PartEntry    PartKind = "entry"     // of a stream; the name is its ID
	PartGroup    PartKind = "group"     // a consumer group of a stream
)

// KindOfParts returns what the parts of a type are called.
func KindOfParts(t state.Type) PartKind {
	//exhaustive:enforce
	switch t {
	case state.TypeHash:
		return PartField
	case state.TypeSet, state.TypeZSet:
		return PartMember
	case state.TypeNone, state.TypeString, state.TypeList, state.TypeStream:
		// Without named parts, the value as a whole is the only part.
	}
	return PartValue
}

// Parts are the differences within a value: the first ones, and the number of all.
type Parts struct {
	First []Part
	Total int
}

// MaxParts is the most parts that a user may ask for. Each part is sorted in among those before.
const MaxParts = 1000

// AddParts sets the Parts of changes that Diff has found between a and b. It keeps at most so many
// parts of each key, in the order of their names or positions.
//
// A key that only one point has is compared with an empty value. Values of different types have no
// parts. Neither have short strings, because the change shows them whole.
func AddParts(a, b *Built, changes []Change, most int) {
	for i := range changes {
		changes[i].Parts = partsOf(a, b, &changes[i], most)
	}
}

func partsOf(a, b *Built, c *Change, most int) Parts {
	var was, now value
	was.ks, was.entry, was.exists = a.find(c.DB, c.Key)
	now.ks, now.entry, now.exists = b.find(c.DB, c.Key)
	if c.Library() || c.Same || was.exists && now.exists && was.entry.Type() != now.entry.Type() {
		return Parts{}
	}

	// If both values exist they have the same type, so either one decides how they are compared.
	p := partList{most: most}
	some := now
	if was.exists {
		some = was
	}
	//exhaustive:enforce
	switch typ := some.entry.Type(); typ {
	case state.TypeString:
		if before, after := was.text(), now.text(); max(len(before), len(after)) > ShortValue {
			p.add(PartValue, nil, before, after)
		}
	case state.TypeList:
		p.compareLists(was.list(), now.list())
	case state.TypeStream:
		p.compareEntries(&was, &now)
		p.compareNamed(PartGroup, consumerGroups{&was}, consumerGroups{&now})
	case state.TypeHash, state.TypeSet, state.TypeZSet:
		p.compareNamed(KindOfParts(typ), was.named(), now.named())
	case state.TypeNone:
		// No stored key has this type.
	}
	return p.Parts
}

// partList collects Parts.
type partList struct {
	Parts
	most int
}

// add appends a part, or only counts it if there are enough.
func (p *partList) add(kind PartKind, name, was, now []byte) {
	if p.Total++; len(p.First) < p.most {
		p.First = append(p.First, newPart(kind, name, was, now))
	}
}

// addByName is add for parts that come in any order. It keeps those with the smallest names, among
// the parts from the index from on.
func (p *partList) addByName(from int, kind PartKind, name, was, now []byte) {
	p.Total++
	at, _ := slices.BinarySearchFunc(p.First[from:], name, func(x Part, name []byte) int {
		return bytes.Compare(x.Name, name)
	})
	if at += from; at < p.most {
		p.First = slices.Insert(p.First[:min(len(p.First), p.most-1)], at, newPart(kind, name, was, now))
	}
}

// leadBytes is how many equal bytes a long value shows before its first difference.
const leadBytes = 16

// newPart copies a part. Of long values it keeps ShortValue bytes around the first difference.
func newPart(kind PartKind, name, was, now []byte) Part {
	p := Part{Kind: kind, Name: bytes.Clone(name)}
	if max(len(was), len(now)) > ShortValue {
		same := 0
		for same < min(len(was), len(now)) && was[same] == now[same] {
			same++
		}
		p.Skipped = runeStart(was, max(0, same-leadBytes))
	}
	excerpt := func(v []byte) []byte {
		if v == nil {
			return nil
		}
		end := runeStart(v, min(len(v), p.Skipped+ShortValue))
		p.Cut = p.Cut || end < len(v)
		return bytes.Clone(v[p.Skipped:end])
	}
	p.Old, p.New = excerpt(was), excerpt(now)
	return p
}

// runeStart moves a position in v back to the start of its character, so that an excerpt of UTF-8
// is UTF-8 too.
func runeStart(v []byte, at int) int {
	for back := 0; back < utf8.UTFMax && at-back >= 0 && at < len(v); back++ {
		if utf8.RuneStart(v[at-back]) {
			return at - back
		}
	}
	return at
}

// String describes the part in a few words: "plan: free -> pro", "+tag" or "-[3]: x".
func (p *Part) String() string {
	name := plain(p.Name)
	switch p.Kind {
	case PartValue:
		name = fmt.Sprint("from byte ", p.Skipped)
	case PartFieldTTL:
		name = "TTL of " + name
	case PartElement:
		name = "[" + name + "]"
	case PartGroup:
		name = "group " + name
	}

	// Cut is about both values. Only one that fills its excerpt can be the one that goes on.
	show := func(v []byte) string {
		text := plain(v)
		if p.Skipped > 0 {
			text = "..." + text
		}
		if p.Cut && len(v) > ShortValue-utf8.UTFMax {
			text += "..."
		}
		return text
	}
	switch {
	case p.Old != nil && p.New != nil:
		return name + ": " + show(p.Old) + " -> " + show(p.New)
	case p.Kind == PartMember && len(p.Old)+len(p.New) == 0 && p.Old == nil:
		return "+" + name
	case p.Kind == PartMember && len(p.Old)+len(p.New) == 0:
		return "-" + name
	case p.Old == nil:
		return "+" + name + ": " + show(p.New)
	}
	return "-" + name + ": " + show(p.Old)
}

// String describes the parts in one line.
func (p Parts) String() string {
	var list []string
	for i := range p.First {
		list = append(list, p.First[i].String())
	}
	if more := p.Total - len(p.First); more > 0 {
		list = append(list, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(list, ", ")
}

// plain returns a word as it is, and anything else in quotes.
func plain(b []byte) string {
	quoted := strconv.Quote(string(b))
	if len(b) == 0 || len(quoted) != len(b)+2 || bytes.ContainsAny(b, " ,") || b[0] == '+' || b[0] == '.' {
		return quoted
	}
	return string(b)
}
