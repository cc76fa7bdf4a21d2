package rdb

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"
)

// These are the types of values in the format.
const (
	typeString = iota
	typeList
	typeSet
	typeZSetText
	typeHash
	typeZSet
	_ // a value of a module, in the format before its release
	_ // a value of a module
	_
	typeHashZipmap
	typeListZiplist
	typeSetIntset
	typeZSetZiplist
	typeHashZiplist
	typeListQuicklist
	typeStream
	typeHashListpack
	typeZSetListpack
	typeListQuicklist2
	typeStream2
	typeSetListpack
	typeStream3
	typeHashValkey    // in Redis: a hash with deadlines, as 7.4 wrote it before its release
	typeHashListpack3 // as 7.4 wrote it before its release
	typeHashFields
	typeHashFieldsListpack
	typeStream4 // with idempotent producers
	typeStream5 // with entries returned by XNACK
	typeArray   // kevy has no arrays
)

// These are the special encodings of strings. The two upper bits of their length byte are 11.
const (
	encodedInt8 = iota
	encodedInt16
	encodedInt32
	encodedLZF
)

// reader reads a value from b, or from a file. The first error sets bad, and there is then nothing
// more to read.
type reader struct {
	b      []byte
	file   *source // nil: read from b
	valkey bool    // the data is in Valkey's own version of the format
	bad    bool

	empty   bool   // reading failed because a collection has no elements
	unknown string // reading failed because kevy cannot store this value, which unknown describes

	pieces   func(*Piece) bool // takes the pieces of the present value; nil: it stays whole
	inPieces bool              // the present value is passed on in pieces
	decoded  int               // bytes of the strings since the last piece
	place    Place             // of the next piece of a long string
}

func (r *reader) fail() {
	r.b, r.bad = nil, true
}

// take returns the next n bytes, or nil if there are fewer.
func (r *reader) take(n uint64) []byte {
	if r.file != nil && !r.bad {
		out := r.file.take(n)
		if out == nil {
			r.fail()
		}
		return out
	}
	if n > uint64(len(r.b)) {
		r.fail()
		return nil
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) uint64() uint64 {
	if b := r.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// size reads a length. If special is set, n is the number of a special encoding.
func (r *reader) size() (n uint64, special bool) {
	c := r.byte()
	switch c >> 6 {
	case 0:
		return uint64(c), false
	case 1:
		return uint64(c&63)<<8 | uint64(r.byte()), false
	case 3:
		return uint64(c & 63), true
	}
	switch c {
	case 0x80:
		if b := r.take(4); b != nil {
			return uint64(binary.BigEndian.Uint32(b)), false
		}
	case 0x81:
		if b := r.take(8); b != nil {
			return binary.BigEndian.Uint64(b), false
		}
	default:
		r.fail()
	}
	return 0, false
}

// length reads a length that must not be a special encoding.
func (r *reader) length() uint64 {
	n, special := r.size()
	if special {
		r.fail()
		return 0
	}
	return n
}

// signed reads a length that holds an int64.
func (r *reader) signed() int64 { return int64(r.length()) }

// count reads the number of elements that follow. least is the size of the smallest possible
// element, so a number that cannot be right is refused.
func (r *reader) count(least int) int {
	n := r.length()
	if r.file != nil && n <= 1<<29 {
		return int(n) // a missing element will be noticed when it is read
	}
	if n > uint64(len(r.b)/least) {
		r.fail()
		return 0
	}
	return int(n)
}

// room returns how many elements to allocate memory for when n are announced. A damaged file may
// announce elements that it does not have.
func (r *reader) room(n int) int {
	if r.file != nil {
		return min(n, 1<<12)
	}
	return n
}

// text reads a string in any encoding.
func (r *reader) text() []byte { return r.textOf(r.size()) }

// textOf reads the rest of a string, after size has read its start.
func (r *reader) textOf(n uint64, special bool) []byte {
	if !special {
		r.announce(n)
		return r.take(n)
	}
	switch n {
	case encodedInt8:
		return decimal(int64(int8(r.byte())))
	case encodedInt16:
		if b := r.take(2); b != nil {
			return decimal(int64(int16(binary.LittleEndian.Uint16(b))))
		}
	case encodedInt32:
		if b := r.take(4); b != nil {
			return decimal(int64(int32(binary.LittleEndian.Uint32(b))))
		}
	case encodedLZF:
		packed, size := r.length(), r.length()
		return r.packedText(packed, size)
	default:
		r.fail()
	}
	return nil
}

// packedText decompresses the next packed bytes to a string of size bytes.
func (r *reader) packedText(packed, size uint64) []byte {
	r.announce(size)
	var buf []byte
	if r.pieces != nil {
		buf = r.file.reserve(size + shortCopy)
	}
	out, ok := unpack(buf, r.take(packed), size)
	if !ok {
		r.fail()
		return nil
	}
	return out
}

func decimal(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

// value reads the type and the value.
func (r *reader) value() (v Value) {
	if t := r.byte(); !r.bad {
		return r.valueOf(t)
	}
	return v
}

// valueOf reads a value of type t.
func (r *reader) valueOf(t byte) (v Value) {
	switch t {
	case typeString:
		return Value{Kind: String, Text: r.stringValue()}
	case typeList, typeListZiplist, typeListQuicklist, typeListQuicklist2:
		v = Value{Kind: List, Items: r.list(t)}
	case typeSet, typeSetIntset, typeSetListpack:
		v = Value{Kind: Set, Items: r.set(t)}
		r.distinct(v.Items, 1)
	case typeZSetText, typeZSet, typeZSetZiplist, typeZSetListpack:
		v = r.zset(t)
		r.distinct(v.Items, 1)
	case typeHash, typeHashZipmap, typeHashZiplist, typeHashListpack:
		v = r.hash(t)
		r.distinct(v.Items, 2)
	case typeStream, typeStream2, typeStream3:
		return Value{Kind: Stream, Stream: r.stream(t)}
	default:
		return r.newer(t)
	}
	return r.filled(v)
}

// reads reports whether valueOf can read a type.
func (r *reader) reads(t byte) bool {
	if t <= typeStream3 {
		return t != typeModule && t != typeModule2 && t != typeModule2+1
	}
	return t == typeHashValkey || !r.valkey && t < typeArray
}

// newer reads a value of a type that Redis 7.4 or Valkey 9 introduced. Their type numbers have
// different meanings.
func (r *reader) newer(t byte) (v Value) {
	v.Kind = Hash
	switch {
	case !r.reads(t):
		r.fail()
		r.unknown = typeName(t, r.valkey)
		return v
	case r.valkey:
		r.hashValkey(&v)
	case t > typeHashFieldsListpack:
		return Value{Kind: Stream, Stream: r.stream(t)}
	default:
		r.hashDated(t, &v)
	}
	r.distinct(v.Items, 2)
	return r.filled(v)
}

// filled refuses a collection without elements.
func (r *reader) filled(v Value) Value {
	if len(v.Items) == 0 && !r.bad && !r.inPieces { // Redis has no empty collections
		r.fail()
		r.empty = true
	}
	return v
}

// distinct refuses a collection in which an element is repeated. It compares every step-th item.
func (r *reader) distinct(items [][]byte, step int) {
	seen := make(map[string]struct{}, len(items)/step)
	for i := 0; i < len(items); i += step {
		seen[string(items[i])] = struct{}{}
	}
	if len(seen) != len(items)/step {
		r.fail()
	}
}

// texts reads a number of elements and their strings. An element has width strings.
func (r *reader) texts(kind Kind, width int) [][]byte {
	n := r.count(width)
	v := Value{Kind: kind, Items: make([][]byte, 0, r.room(n)*width)}
	for ; n > 0 && !r.bad; n-- {
		r.cut(&v)
		for range width {
			v.Items = append(v.Items, r.text())
		}
	}
	return v.Items
}

func (r *reader) list(t byte) [][]byte {
	switch t {
	case typeList:
		return r.texts(List, 1)
	case typeListZiplist:
		return r.ziplist(nil, r.text())
	}
	v := Value{Kind: List}
	for n := r.count(1); n > 0 && !r.bad; n-- {
		r.cut(&v)
		plain := t == typeListQuicklist2 && r.length() == 1
		node := r.text()
		switch {
		case r.bad:
		case plain:
			v.Items = append(v.Items, node)
		case t == typeListQuicklist:
			v.Items = r.ziplist(v.Items, node)
		default:
			v.Items = r.listpack(v.Items, node)
		}
	}
	return v.Items
}

func (r *reader) set(t byte) [][]byte {
	switch t {
	case typeSet:
		return r.texts(Set, 1)
	case typeSetListpack:
		return r.listpack(nil, r.text())
	}
	return r.intset(r.text())
}

// intset reads integers: size of each (4) | their number (4) | little-endian numbers.
func (r *reader) intset(b []byte) (items [][]byte) {
	if len(b) < 8 {
		r.fail()
		return nil
	}
	size, n := uint64(binary.LittleEndian.Uint32(b)), uint64(binary.LittleEndian.Uint32(b[4:]))
	b = b[8:]
	if size != 2 && size != 4 && size != 8 || n*size != uint64(len(b)) {
		r.fail()
		return nil
	}
	items = make([][]byte, 0, n)
	for ; len(b) > 0; b = b[size:] {
		items = append(items, decimal(signedLE(b[:size])))
	}
	return items
}

// signedLE reads a little-endian number of up to 8 bytes.
func signedLE(b []byte) (n int64) {
	for _, v := range slices.Backward(b) {
		n = n<<8 | int64(v)
	}
	shift := 64 - 8*len(b)
	return n << shift >> shift
}

func (r *reader) zset(t byte) Value {
	v := Value{Kind: ZSet}
	switch t {
	case typeZSetZiplist, typeZSetListpack:
		var pairs [][]byte
		if t == typeZSetListpack {
			pairs = r.listpack(nil, r.text())
		} else {
			pairs = r.ziplist(nil, r.text())
		}
		if len(pairs)%2 != 0 {
			r.fail()
			return v
		}
		for i := 0; i < len(pairs); i += 2 {
			v.Items = append(v.Items, pairs[i])
			v.Scores = append(v.Scores, r.number(pairs[i+1]))
		}
		return v
	}

	least := 2
	if t == typeZSet {
		least = 9
	}
	n := r.count(least)
	v.Items, v.Scores = make([][]byte, 0, r.room(n)), make([]float64, 0, r.room(n))
	for ; n > 0 && !r.bad; n-- {
		r.cut(&v)
		v.Items = append(v.Items, r.text())
		if t == typeZSet {
			v.Scores = append(v.Scores, r.score(math.Float64frombits(r.uint64())))
		} else {
			v.Scores = append(v.Scores, r.scoreText())
		}
	}
	return v
}

// score refuses NaN.
func (r *reader) score(f float64) float64 {
	if math.IsNaN(f) {
		r.fail()
	}
	return f
}

// number reads a score written as text.
func (r *reader) number(b []byte) float64 {
	f, err := strconv.ParseFloat(string(b), 64)
	if err != nil && !math.IsInf(f, 0) {
		r.fail()
	}
	return r.score(f)
}

// scoreText reads a score in the old form: a length byte and text, or one of three special lengths.
func (r *reader) scoreText() float64 {
	switch n := r.byte(); n {
	case 253:
		r.fail()
		return 0
	case 254:
		return math.Inf(1)
	case 255:
		return math.Inf(-1)
	default:
		return r.number(r.take(uint64(n)))
	}
}

func (r *reader) hash(t byte) Value {
	v := Value{Kind: Hash}
	switch t {
	case typeHash:
		v.Items = r.texts(Hash, 2)
	case typeHashZipmap:
		v.Items = r.zipmap(r.text())
	case typeHashZiplist:
		v.Items = r.ziplist(nil, r.text())
	case typeHashListpack:
		v.Items = r.listpack(nil, r.text())
	}
	if len(v.Items)%2 != 0 {
		r.fail()
	}
	return v
}

// hashDated reads a hash with deadlines of fields, as Redis writes it.
func (r *reader) hashDated(t byte, v *Value) {
	first := int64(1) // the earliest deadline; the others are relative to it
	if t == typeHashFields || t == typeHashFieldsListpack {
		first = int64(r.uint64())
	}

	if t == typeHashFields || t == typeHashValkey {
		for n := r.count(3); n > 0 && !r.bad; n-- {
			r.cut(v)
			ms := r.signed()
			if ms > 0 {
				ms += first - 1
			}
			if first < 0 {
				r.fail()
			}
			r.dated(v, ms, r.text(), r.text())
		}
		return
	}

	all := r.listpack(nil, r.text())
	if len(all)%3 != 0 {
		r.fail()
		return
	}
	for ; len(all) > 0; all = all[3:] {
		ms, err := strconv.ParseInt(string(all[2]), 10, 64)
		if err != nil {
			r.fail()
		}
		r.dated(v, ms, all[0], all[1])
	}
}

// hashValkey reads a hash with deadlines of fields, as Valkey writes it. Each deadline follows its
// field; -1 means none.
func (r *reader) hashValkey(v *Value) {
	for n := r.count(10); n > 0 && !r.bad; n-- {
		r.cut(v)
		name, value := r.text(), r.text()
		ms := int64(r.uint64())
		if ms == -1 {
			ms = 0
		}
		r.dated(v, ms, name, value)
	}
}

// dated adds a field with its deadline; 0 means none.
func (r *reader) dated(v *Value, ms int64, name, value []byte) {
	if ms < 0 {
		r.fail()
	}
	v.Deadlines = append(v.Deadlines, ms)
	v.Items = append(v.Items, name, value)
}
