package relay

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/internal/relay/sink"
	keyspace "github.com/kevydb/kevy/state"
)

// NoOldValue is the warning for a consumer that has asked for old values, and gets a change without
// one.
const NoOldValue = "a change has no old value: when it was made, the server's feed-old-values had no prefix of its " +
	"key, or its log had data format 4"

// checkOld warns of the first change that lacks the old value which the relay has asked for.
func (r *reader) checkOld(e *feedclient.Event) {
	if r.cfg.WithOld && e.Old == nil && !r.lacksOld {
		r.lacksOld = true
		r.cfg.Log.Warn(NoOldValue, "key", fmt.Sprintf("%.100s", e.Key))
	}
}

// old writes what a change has replaced or removed, if that is known.
func (e encoder) old(v *oldvalue.Value) {
	switch {
	case v == nil: // a missing field says that nothing was recorded
	case v.Omitted > 0:
		e.number(`,"old_omitted":`, v.Omitted)
	default:
		e.b.text = AppendOld(append(e.b.text, `,"old":`...), v)
	}
}

// omitOld replaces a change's old value by its size as JSON, and reports whether there was one.
func omitOld(e *sink.Event) bool {
	// Only strings and numbers come before the field, and quotes in a string are escaped.
	before, rest, found := bytes.Cut(e.JSON, []byte(`,"old":`))
	if e.Op != sink.OpChange || !found {
		return false
	}
	var old json.RawMessage
	if json.NewDecoder(bytes.NewReader(rest)).Decode(&old) != nil || string(old) == "null" {
		return false
	}
	e.JSON = fmt.Appendf(nil, `%s,"old_omitted":%d%s`, before, len(old), rest[len(old):])
	return true
}

// AppendOld appends an old value as JSON. Its field value has the form that a document has. A
// stream is an object with the fields of each entry, by ID. REQUIRES: the value is not omitted.
func AppendOld(b []byte, v *oldvalue.Value) []byte {
	if v.Type == keyspace.TypeNone {
		return append(b, "null"...)
	}
	b = append(append(append(b, `{"type":"`...), v.Type.String()...), `","value":`...)
	//exhaustive:enforce
	switch v.Type {
	case keyspace.TypeNone, keyspace.TypeString:
		b = sink.AppendJSON(b, v.Elements[0])
	case keyspace.TypeList, keyspace.TypeSet:
		b = appendArray(b, v.Elements)
	case keyspace.TypeHash, keyspace.TypeZSet:
		b = appendObject(b, v.Elements)
	case keyspace.TypeStream:
		b = appendEntries(b, v.Entries)
	}
	if v.Expires > 0 {
		b = strconv.AppendInt(append(b, `,"expires":`...), v.Expires, 10)
	}

	// A name that is not text can't be that of an object's field, so these are always pairs.
	before := `,"field_expires":[[`
	for _, f := range v.FieldExpires {
		b = append(sink.AppendJSON(append(b, before...), f.Name), ',')
		b, before = append(strconv.AppendInt(b, f.MS, 10), ']'), ",["
	}
	if len(v.FieldExpires) > 0 {
		b = append(b, ']')
	}
	return append(b, '}')
}

// appendEntries appends the entries of a stream. Each is an array of names and values in turns,
// because it can have a name twice.
func appendEntries(b []byte, entries []oldvalue.Entry) []byte {
	b = append(b, '{')
	for i, e := range entries {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendArray(append(sink.AppendJSON(b, e.ID), ':'), e.Fields)
	}
	return append(b, '}')
}
