// Package rdb reads and writes values in the format of DUMP and RESTORE: the type and the value as
// in an RDB file, then a footer. Decode reads a value, and Writer writes one. File reads whole
// RDB files, and FileWriter writes them.
//
//	payload = type (1) | value | version (2, little-endian) | CRC64 of all bytes before
//	          (8, little-endian; 0: not computed)
//
// Redis and Valkey share the format up to version 11. Since then, Redis counts from 12 and Valkey
// from 80. Both have used the same new type numbers with different meanings. So the version decides
// how such a type is read.
//
// The package reads all types and encodings that kevy can store, up to those of Redis 8.8 and
// Valkey 9.1. It accepts every version, because a newer version keeps the old types. For an unknown
// type the error says which one it is.
//
// Values are written in the plain encoding of their type, which every server since Redis 7.0 can
// read. Only hashes with deadlines of fields are written differently for different readers: see
// Form.
package rdb

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
)

// Versions of the format.
const (
	versionPlain  = 10 // Redis 7.0
	versionFields = 12 // Redis 7.4: deadlines of hash fields
	versionIDMP   = 13 // Redis 8.6: streams with idempotent producers
	versionNack   = 14 // Redis 8.8: streams with entries returned by XNACK
	versionValkey = 80 // Valkey 9.0: the first version of Valkey's own

	footer = 10
)

// Form says which servers will read the output. It matters only for hashes with deadlines of
// fields.
type Form uint8

const (
	// Redis is read by Redis since 7.0, and by Valkey. A value with deadlines of fields is read
	// only by Redis since 7.4.
	Redis Form = iota
	// Valkey is read by Valkey since 9. Values without deadlines of fields are the same as for
	// Redis.
	Valkey
	// Undated is read by every server since Redis 7.0, because the deadlines of fields are left
	// out.
	Undated
)

// ErrVersion is returned for a payload that is too short or has a wrong checksum. ErrFormat is
// returned for a payload with malformed content.
var (
	ErrVersion = errors.New("rdb: version or checksum")
	ErrFormat  = errors.New("rdb: bad data format")
)

// Kind is the type of a value.
type Kind uint8

// The kinds.
const (
	String Kind = iota
	List
	Set
	ZSet
	Hash
	Stream
)

// Value is a value of any kind. Its slices may alias the payload it was read from.
type Value struct {
	Kind Kind
	// Text is the content of a string.
	Text []byte
	// Items are the elements of a list, the members of a set or sorted set, or the alternating
	// fields and values of a hash.
	Items [][]byte
	// Scores are the scores of a sorted set's members.
	Scores []float64
	// Deadlines are the deadlines of a hash's fields in unix milliseconds; 0: none. Deadlines is
	// nil if no field has one.
	Deadlines []int64
	Stream    *StreamValue
}

// ID is the ID of a stream's entry.
type ID struct{ Ms, Seq uint64 }

// Less reports whether x is before y.
func (x ID) Less(y ID) bool { return x.Ms < y.Ms || x.Ms == y.Ms && x.Seq < y.Seq }

// Compare returns -1, 0 or 1 if x is before, equal to or after y.
func (x ID) Compare(y ID) int { return cmp.Or(cmp.Compare(x.Ms, y.Ms), cmp.Compare(x.Seq, y.Seq)) }

// StreamValue is the content of a stream.
type StreamValue struct {
	Entries           []Entry // in order
	Last, First, Gone ID      // Gone is the greatest ID that was ever deleted
	Added             int64
	Groups            []Group

	passed int // entries in earlier pieces
}

// Entry is an entry of a stream. Fields has alternating names and values.
type Entry struct {
	ID     ID
	Fields [][]byte
}

// Group is a consumer group. Read is the number of entries that it has read, or -1 if it is not
// known.
type Group struct {
	Name      []byte
	Last      ID
	Read      int64
	Consumers []Consumer
}

// Consumer is a consumer with its pending entries, in order.
type Consumer struct {
	Name    []byte
	Seen    int64 // unix ms
	Active  int64 // unix ms; the same as Seen before version 3 of the type. Not written
	Pending []Pending
}

// Pending is an entry that a consumer has not acknowledged.
type Pending struct {
	ID    ID
	Time  int64 // unix ms
	Count int64
}

// Decode reads a payload. The memory that it allocates is at most a multiple of the payload's size.
// The error is ErrVersion, ErrFormat, or a *TypeError for a value that kevy cannot store.
func Decode(payload []byte) (v Value, err error) {
	r, err := open(payload)
	if err != nil {
		return v, err
	}
	v = r.value()
	switch {
	case r.unknown != "":
		return Value{}, &TypeError{r.unknown}
	case r.bad:
		return Value{}, ErrFormat
	}
	return v, nil
}

// open checks the footer of a payload and returns a reader for everything before it.
func open(payload []byte) (*reader, error) {
	at := len(payload) - footer
	if at < 0 {
		return nil, ErrVersion
	}
	if sum := binary.LittleEndian.Uint64(payload[at+2:]); sum != 0 && sum != checksum(payload[:at+2]) {
		return nil, ErrVersion
	}
	return &reader{b: payload[:at], valkey: IsValkey(payload)}, nil
}

// IsValkey reports whether the version of a payload is one of Valkey's own.
func IsValkey(payload []byte) bool {
	at := len(payload) - footer
	return at >= 0 && binary.LittleEndian.Uint16(payload[at:]) >= versionValkey
}

// HasDeadlines reports whether a payload has one of the types for a hash with deadlines of fields.
func HasDeadlines(payload []byte) bool {
	return len(payload) > 0 && payload[0] >= typeHashValkey && payload[0] <= typeHashFieldsListpack
}

// Append appends the payload of a value to dst, in the given form. plain is as in Writer.
func Append(dst []byte, v *Value, form Form, plain bool) []byte {
	w := Writer{Buf: dst, Form: form, Plain: plain}
	v.Write(&w)
	return w.footer(len(dst))
}

// versionOf returns the oldest version that has the given type, so that as many servers as possible
// read the payload.
func versionOf(t byte, valkey bool) uint16 {
	switch {
	case t <= typeStream3:
		return versionPlain
	case valkey:
		return versionValkey
	case t <= typeHashFieldsListpack:
		return versionFields
	case t == typeStream4:
		return versionIDMP
	}
	return versionNack
}

// AddFooter adds the footer to a body that consists of a type and a value.
func AddFooter(body []byte) []byte { return appendFooter(slices.Clip(body), 0, versionPlain) }

// appendFooter appends the version, and the checksum of everything from start on.
func appendFooter(dst []byte, start int, version uint16) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, version)
	return binary.LittleEndian.AppendUint64(dst, checksum(dst[start:]))
}
