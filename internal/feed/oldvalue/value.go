// Package oldvalue defines the content of log.Frame.Old: what an effect has replaced or removed. A
// Recorder makes it from the keyspace, right before the effect is folded. The feed decodes it.
//
// Frame.Old has one record for each key of the effect, in the order of the keys. A record begins
// with a tag:
//
//	0  the key's old value is not recorded
//	1  the key did not exist
//	2  the value is omitted: its size follows as a number
//	3  the value: the length of the rest as u32, little-endian; the state.Type as one byte; the key's
//	   deadline as a number; items up to the end
//
// A number is a uvarint, and a text is its length as a number and its bytes. The items are:
//
//	string, list, set  a text
//	hash               the field's name and value as texts, its deadline as a number
//	sorted set         the member and the score as texts
//	stream             the count of names and values as a number; the ID, names and values as texts
//
// These bytes are a part of data format 5.
package oldvalue

import (
	"encoding/binary"

	"github.com/kevydb/kevy/state"
)

// The tags of records.
const (
	tagUnrecorded = iota
	tagNewKey
	tagOmitted
	tagValue
)

// valueHeader is the size of the tag and the length of a record with a value.
const valueHeader = 5

// Value is what a change has replaced or removed in one key.
type Value struct {
	// Omitted, if not 0, is the size of a value that was too large. The other fields are empty then.
	Omitted int64
	// Type is state.TypeNone for a key that did not exist.
	Type    state.Type
	Expires int64 // the key's deadline in unix ms; 0 if it had none
	// Elements has the one value of a string, or the elements of a list or set. For a hash it has
	// names and values in turns, and for a sorted set members and scores.
	Elements     [][]byte
	FieldExpires []FieldExpiry // of those fields in Elements that had a TTL
	Entries      []Entry       // of a stream
}

// FieldExpiry is the deadline of a hash's field.
type FieldExpiry struct {
	Name []byte
	MS   int64
}

// Entry is an entry of a stream.
type Entry struct {
	ID     []byte
	Fields [][]byte // names and values in turns
}

// Cut returns the first record of a frame's old values, and the others. record is nil if the key's
// old value is not recorded.
func Cut(old []byte) (record, rest []byte) {
	if len(old) == 0 {
		return nil, nil
	}
	size := uint64(1)
	switch old[0] {
	case tagUnrecorded:
		return nil, old[1:]
	case tagOmitted:
		_, n := binary.Uvarint(old[1:])
		size += uint64(max(n, 0))
	case tagValue:
		if size = valueHeader; len(old) >= valueHeader {
			size += uint64(binary.LittleEndian.Uint32(old[1:]))
		}
	}
	if size > uint64(len(old)) {
		return nil, nil
	}
	return old[:size], old[size:]
}

// Decode makes v the value of a record that Cut has returned, and reports whether the record has
// one. v aliases the record, and reuses its own slices.
func (v *Value) Decode(record []byte) bool {
	*v = Value{Elements: v.Elements[:0], FieldExpires: v.FieldExpires[:0], Entries: v.Entries[:0]}
	switch {
	case len(record) == 0:
		return false
	case record[0] == tagOmitted:
		d := decoder{rest: record[1:]}
		v.Omitted = d.number()
		return v.Omitted > 0
	case record[0] != tagValue || len(record) <= valueHeader:
		return record[0] == tagNewKey
	}

	d := decoder{rest: record[valueHeader+1:]}
	v.Type, v.Expires = state.Type(record[valueHeader]), d.number()
	for len(d.rest) > 0 {
		v.decodeItem(&d)
	}
	return !d.bad && (v.Type != state.TypeString || len(v.Elements) == 1)
}

// decodeItem adds the next item to v.
func (v *Value) decodeItem(d *decoder) {
	//exhaustive:enforce
	switch v.Type {
	case state.TypeString, state.TypeList, state.TypeSet:
		v.Elements = append(v.Elements, d.text())
	case state.TypeZSet:
		v.Elements = append(v.Elements, d.text(), d.text())
	case state.TypeHash:
		name, value, ms := d.text(), d.text(), d.number()
		if v.Elements = append(v.Elements, name, value); ms != state.NoDeadline {
			v.FieldExpires = append(v.FieldExpires, FieldExpiry{name, ms})
		}
	case state.TypeStream:
		n, entry := d.number(), Entry{ID: d.text()}
		for ; n > 0 && !d.bad; n-- {
			entry.Fields = append(entry.Fields, d.text())
		}
		v.Entries = append(v.Entries, entry)
	case state.TypeNone:
		d.fail()
	}
	if v.Type > state.TypeStream {
		d.fail()
	}
}

// decoder reads the numbers and texts of a record. After bytes that are neither, it has no rest.
type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) fail() { d.rest, d.bad = nil, true }

func (d *decoder) number() int64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 || int64(n) < 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return int64(n)
}

func (d *decoder) text() []byte {
	n := d.number()
	if n > int64(len(d.rest)) {
		d.fail()
		return nil
	}
	text := d.rest[:n:n]
	d.rest = d.rest[n:]
	return text
}
