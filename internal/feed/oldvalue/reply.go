package oldvalue

import (
	"errors"

	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// The names of the two fields of which an event of FEED.FOLLOW WITHOLD can have one.
const (
	FieldOld     = "old"
	FieldOmitted = "old-omitted"
)

// Write writes the value as one field of an event: its name and its content.
func (v *Value) Write(w *resp.Writer) {
	if v.Omitted > 0 {
		w.BulkString(FieldOmitted)
		w.Int(v.Omitted)
		return
	}
	if w.BulkString(FieldOld); v.Type == state.TypeNone {
		w.Null()
		return
	}

	w.Map(2 + int(min(v.Expires, 1)) + min(len(v.FieldExpires), 1))
	w.BulkString("type")
	w.BulkString(v.Type.String())
	w.BulkString("value")
	v.writeContent(w)
	if v.Expires > 0 {
		w.BulkString("expires")
		w.Int(v.Expires)
	}
	if len(v.FieldExpires) > 0 {
		w.BulkString("field-expires")
		w.Map(len(v.FieldExpires))
		for _, f := range v.FieldExpires {
			w.Bulk(f.Name)
			w.Int(f.MS)
		}
	}
}

// writeContent writes a string, an array or a map.
func (v *Value) writeContent(w *resp.Writer) {
	//exhaustive:enforce
	switch v.Type {
	case state.TypeNone, state.TypeString: // the one element needs no header
	case state.TypeList, state.TypeSet:
		w.Array(len(v.Elements))
	case state.TypeHash, state.TypeZSet:
		w.Map(len(v.Elements) / 2)
	case state.TypeStream:
		w.Map(len(v.Entries))
	}
	writeTexts(w, v.Elements)

	// An entry can have a name twice, so its fields are no map.
	for _, e := range v.Entries {
		w.Bulk(e.ID)
		w.Array(len(e.Fields))
		writeTexts(w, e.Fields)
	}
}

func writeTexts(w *resp.Writer, texts [][]byte) {
	for _, text := range texts {
		w.Bulk(text)
	}
}

var errReply = errors.New("an event of FEED.FOLLOW has an old value of an unknown form")

// FromReply returns the value that Write has written as the field old, in RESP2. reply has the form
// that client.Conn.Skip returns.
func FromReply(reply any) (*Value, error) {
	v := new(Value)
	fields, _ := reply.([]any)
	for i := 0; i+1 < len(fields); i += 2 {
		content := fields[i+1]
		list, _ := content.([]any)
		switch fields[i] {
		case "type":
			v.Type = typeNamed(content)
		case "expires":
			v.Expires, _ = content.(int64)
		case "field-expires":
			for ; len(list) >= 2; list = list[2:] {
				ms, _ := list[1].(int64)
				v.FieldExpires = append(v.FieldExpires, FieldExpiry{textOf(list[0]), ms})
			}
		case "value":
			v.setContent(content)
		}
	}
	if reply != nil && v.Type == state.TypeNone || v.Type == state.TypeString && len(v.Elements) != 1 {
		return nil, errReply
	}
	return v, nil
}

// setContent takes the field value of a reply. REQUIRES: v has its type.
func (v *Value) setContent(content any) {
	list, _ := content.([]any)
	switch v.Type {
	case state.TypeString:
		v.Elements = [][]byte{textOf(content)}
	case state.TypeStream:
		for ; len(list) >= 2; list = list[2:] {
			fields, _ := list[1].([]any)
			v.Entries = append(v.Entries, Entry{textOf(list[0]), textsOf(fields)})
		}
	default:
		v.Elements = textsOf(list)
	}
}

// typeNamed returns the type with a name, or state.TypeNone.
func typeNamed(name any) state.Type {
	for t := state.TypeString; t <= state.TypeStream; t++ {
		if name == t.String() {
			return t
		}
	}
	return state.TypeNone
}

func textOf(reply any) []byte {
	text, _ := reply.(string)
	return []byte(text)
}

func textsOf(list []any) [][]byte {
	texts := make([][]byte, len(list))
	for i, element := range list {
		texts[i] = textOf(element)
	}
	return texts
}
