package kevy

import (
	"bytes"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/state"
)

// OldValue is what a change has replaced or removed. It is the whole key for a string, a deletion
// and a change of type. Otherwise it has only the fields, members, elements or entries that were
// replaced or removed. See Config.OldValues.
type OldValue struct {
	// Omitted, if not 0, is the size of a value above Config.OldValuesMaxSize. The other fields are
	// empty then.
	Omitted int64
	// Type is "string", "hash", "list", "set", "zset" or "stream". It is "none" for a new key.
	Type    string
	Expires time.Time // the key's deadline; zero if it had no TTL

	String       []byte               // of a string
	Fields       map[string][]byte    // of a hash
	FieldExpires map[string]time.Time // of those Fields that had a TTL
	Elements     [][]byte             // of a list or a set
	Scores       map[string]float64   // of a sorted set, by member
	Entries      []OldEntry           // of a stream
}

// OldEntry is an entry that a change has removed from a stream.
type OldEntry struct {
	ID     string
	Fields [][]byte // names and values in turns
}

// oldValueOf returns a copy of the value in a record, or nil if the record has none.
func oldValueOf(record []byte) *OldValue {
	var v oldvalue.Value
	if !v.Decode(bytes.Clone(record)) {
		return nil
	}
	if v.Omitted > 0 {
		return &OldValue{Omitted: v.Omitted}
	}
	old := &OldValue{Type: v.Type.String()}
	if v.Expires > 0 {
		old.Expires = time.UnixMilli(v.Expires)
	}

	//exhaustive:enforce
	switch pairs := v.Elements; v.Type {
	case state.TypeNone: // a new key has no content
	case state.TypeString:
		old.String = v.Elements[0]
	case state.TypeList, state.TypeSet:
		old.Elements = v.Elements
	case state.TypeHash:
		old.Fields, old.FieldExpires = map[string][]byte{}, map[string]time.Time{}
		for ; len(pairs) > 0; pairs = pairs[2:] {
			old.Fields[string(pairs[0])] = pairs[1]
		}
		for _, f := range v.FieldExpires {
			old.FieldExpires[string(f.Name)] = time.UnixMilli(f.MS)
		}
	case state.TypeZSet:
		for old.Scores = map[string]float64{}; len(pairs) > 0; pairs = pairs[2:] {
			old.Scores[string(pairs[0])], _ = strconv.ParseFloat(string(pairs[1]), 64) // kevy has written it
		}
	case state.TypeStream:
		for _, e := range v.Entries {
			old.Entries = append(old.Entries, OldEntry{string(e.ID), e.Fields})
		}
	}
	return old
}
