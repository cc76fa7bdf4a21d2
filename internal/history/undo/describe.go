package undo

import (
	"fmt"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/state"
)

// describe describes a part of the verdict's key, or the whole key if tr is nil.
func (v *verdict) describe(tr *trace) Part {
	merged := lookup(v.merged, v.key)
	merged.exists = merged.exists && !passed(merged.ttl(), v.now)
	if tr == nil {
		p := Part{Kind: "key", Found: describeKey(v.found), Former: v.describeFormer(), Merged: describeKey(merged)}
		if merged.typ() == state.TypeList && v.list != nil {
			p.Merged = describeCollection(state.TypeList, v.list.merged.Len())
		}
		return p
	}

	p := Part{
		Kind: string(history.KindOfParts(tr.typ)), Name: tr.name,
		Found: v.describeValue(tr, v.found.read(tr.partID)), Former: v.describeValue(tr, tr.former),
	}
	if merged.exists {
		p.Merged = v.describeValue(tr, v.mergedValue(tr.partID))
	}
	if tr.partID == ttlPart {
		p.Kind = "ttl"
	}
	return p
}

// describeValue describes a value of a part.
func (v *verdict) describeValue(tr *trace, x value) *string {
	switch {
	case tr.partID == ttlPart && x.exists:
		return new(history.FormatMS(x.ttl))
	case !x.at(v.now).exists:
		return nil
	case x.whole != nil:
		return describeCollection(tr.typ, x.whole.length)
	case x.ttl != state.NoDeadline:
		return new(cut(x.text) + " (until " + history.FormatMS(x.ttl) + ")")
	}
	return new(cut(x.text))
}

// describeFormer describes the former value of the key, as far as it is claimed.
func (v *verdict) describeFormer() *string {
	typ, n := state.TypeNone, 0
	for tr := range v.valueTraces {
		switch {
		case !tr.former.exists || n > 0 && tr.typ != typ:
			// It is no part of the first key that matching changes have deleted.
		case !hasNames(tr.typ):
			return v.describeValue(tr, tr.former)
		default:
			typ, n = tr.typ, n+1
		}
	}
	if n == 0 {
		return nil
	}
	return describeCollection(typ, n)
}

func describeKey(k keyState) *string {
	if !k.exists {
		return nil
	}
	if k.typ() == state.TypeString {
		return new(cut(k.entry.Value()))
	}
	return describeCollection(k.typ(), k.length())
}

func describeCollection(typ state.Type, length int) *string {
	return new(fmt.Sprintf("%s of length %d", typ, length))
}

// mostText is the length in bytes after which a value is cut.
const mostText = 200

func cut[T string | []byte](text T) string {
	if len(text) <= mostText {
		return string(text)
	}
	return fmt.Sprintf("%s... (%d bytes)", text[:mostText], len(text))
}
