package undo

import (
	"fmt"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/state"
)

// nameOf returns the part or the whole key of a finding, without its values.
func nameOf(f rules.Finding) Part {
	p := Part{Kind: "key", Mergeable: f.Mergeable, Cause: f.Cause, Path: f.Path()}
	if id := f.Part(); id != nil && *id == rules.TTLPart {
		p.Kind = "ttl"
	} else if id != nil {
		p.Kind, p.Name = string(history.KindOfParts(id.Type)), id.Name
	}
	return p
}

// describe describes the part or the whole key of a finding.
func describe(f rules.Finding) Part {
	p, skip := nameOf(f), 0
	found, former, merged := f.Values()
	if p.Kind != "key" && p.Kind != "ttl" {
		skip = sameStart(found, former, merged)
	}
	p.Detail = f.Detail()
	p.Found = describeValue(p.Kind, found, skip)
	p.Former = describeValue(p.Kind, former, skip)
	p.Merged = describeValue(p.Kind, merged, skip)
	return p
}

// describeValue describes the value of a part of some kind, without the first skip bytes of its
// text.
func describeValue(kind string, v rules.Value, skip int) *string {
	switch {
	case !v.Exists:
		return nil
	case kind == "ttl":
		return new(history.FormatMS(v.TTL))
	case v.Collection != nil:
		return new(fmt.Sprintf("%s of length %d", v.Collection.Type, v.Collection.Len))
	case v.TTL != state.NoDeadline:
		return new(cut(v.Text, skip) + " (until " + history.FormatMS(v.TTL) + ")")
	}
	return new(cut(v.Text, skip))
}

// describeKey describes a whole key, without copying all of a long string.
func describeKey(k rules.Key) *string {
	if k.Type() == state.TypeString {
		return new(cut(k.Entry.Value(), 0))
	}
	return describeValue("key", k.Summary(), 0)
}

// mostText is the length in bytes after which a value is cut.
const mostText = 200

// leadText is the number of equal bytes that are shown before a difference.
const leadText = 40

// sameStart returns how many equal bytes to leave out at the start of a part's values, so that cut
// does not hide their first difference.
func sameStart(found, former, merged rules.Value) int {
	if max(len(found.Text), len(former.Text)) <= mostText || found.Text == former.Text {
		return 0
	}
	same := commonPrefix(found.Text, former.Text)
	if merged.Exists {
		same = min(same, commonPrefix(found.Text, merged.Text))
	}
	if same <= mostText-leadText {
		return 0
	}
	skip := same - leadText
	for skip < same && !utf8.RuneStart(found.Text[skip]) {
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
