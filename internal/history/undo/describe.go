package undo

import (
	"fmt"
	"unicode/utf8"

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

	found, result := v.found.read(tr.partID), value{}
	if merged.exists {
		result = v.mergedValue(tr.partID)
	}
	skip := sameStart(found, tr.former, result)
	p := Part{
		Kind: string(history.KindOfParts(tr.typ)), Name: tr.name,
		Found: v.describeValue(tr, found, skip), Former: v.describeValue(tr, tr.former, skip),
	}
	if merged.exists {
		p.Merged = v.describeValue(tr, result, skip)
	}
	if tr.partID == ttlPart {
		p.Kind = "ttl"
	}
	return p
}

// describeValue describes a value of a part, without the first skip bytes of its text.
func (v *verdict) describeValue(tr *trace, x value, skip int) *string {
	switch {
	case tr.partID == ttlPart && x.exists:
		return new(history.FormatMS(x.ttl))
	case !x.at(v.now).exists:
		return nil
	case x.whole != nil:
		return describeCollection(tr.typ, x.whole.length)
	case x.ttl != state.NoDeadline:
		return new(cut(x.text, skip) + " (until " + history.FormatMS(x.ttl) + ")")
	}
	return new(cut(x.text, skip))
}

// describeFormer describes the former value of the key, as far as it is claimed.
func (v *verdict) describeFormer() *string {
	typ, n := state.TypeNone, 0
	for tr := range v.valueTraces {
		switch {
		case !tr.former.exists || n > 0 && tr.typ != typ:
			// It is no part of the first key that matching changes have deleted.
		case !hasNames(tr.typ):
			return v.describeValue(tr, tr.former, 0)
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
		return new(cut(k.entry.Value(), 0))
	}
	return describeCollection(k.typ(), k.length())
}

func describeCollection(typ state.Type, length int) *string {
	return new(fmt.Sprintf("%s of length %d", typ, length))
}

// mostText is the length in bytes after which a value is cut.
const mostText = 200

// leadText is the number of equal bytes that are shown before a difference.
const leadText = 40

// sameStart returns how many equal bytes to leave out at the start of a part's values, so that cut
// does not hide their first difference.
func sameStart(found, former, merged value) int {
	if max(len(found.text), len(former.text)) <= mostText || found.text == former.text {
		return 0
	}
	same := commonPrefix(found.text, former.text)
	if merged.exists {
		same = min(same, commonPrefix(found.text, merged.text))
	}
	if same <= mostText-leadText {
		return 0
	}
	skip := same - leadText
	for skip < same && !utf8.RuneStart(found.text[skip]) {
		skip++
	}
	return skip
}

func commonPrefix(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// cut returns at most mostText bytes of a text, after its first skip bytes. Dots stand for what is
// left out, and the whole length then follows.
func cut[T string | []byte](text T, skip int) string {
	end := min(len(text), skip+mostText)
	shown := string(text[skip:end])
	if len(shown) == len(text) {
		return shown
	}
	if skip > 0 {
		shown = "..." + shown
	}
	if end < len(text) {
		shown += "..."
	}
	return fmt.Sprintf("%s (%d bytes)", shown, len(text))
}
