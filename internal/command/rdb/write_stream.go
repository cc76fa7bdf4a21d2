package rdb

import (
	"encoding/binary"
	"math"
	"slices"
)

// streamWriter is the state of a Writer between BeginStream and EndStream. stream.go describes the
// format.
type streamWriter struct {
	start   int // where the first node begins in Writer.Buf
	nodes   uint64
	entries uint64 // in these nodes

	// The open node.
	listpack []byte
	elements int // of the listpack
	count    int // entries; 0: no node is open
	size     int // bytes of their names and values
	id       ID
	names    [][]byte // copies, whose memory serves the next node too
}

// BeginStream begins a stream. Calls of Entry follow in the order of the IDs, then EndStream.
func (w *Writer) BeginStream() {
	w.begin(typeStream2)
	w.stream.start, w.stream.nodes, w.stream.entries = len(w.Buf), 0, 0
}

// Entry writes an entry of a stream. fields has alternating names and values.
func (w *Writer) Entry(id ID, fields [][]byte) {
	s := &w.stream
	if s.count == 0 {
		s.open(id, fields)
	}

	// An entry with the names of its node has only values.
	same := len(fields) == 2*len(s.names)
	for i := 0; i < len(fields); i += 2 {
		same = same && string(fields[i]) == string(s.names[i/2])
		s.size += len(fields[i]) + len(fields[i+1])
	}
	flags, elements, step := int64(0), 4+len(fields), 1
	if same {
		flags, elements, step = entrySame, 3+len(fields)/2, 2
	}

	b := appendNumber(s.listpack, flags)
	b = appendNumber(b, int64(id.Ms-s.id.Ms))
	b = appendNumber(b, int64(id.Seq-s.id.Seq))
	if !same {
		b = appendNumber(b, int64(len(fields)/2))
	}
	for i := step - 1; i < len(fields); i += step {
		b = appendElement(b, fields[i])
	}
	s.listpack = appendNumber(b, int64(elements))
	s.elements += elements + 1

	if s.count++; s.count == nodeEntries || s.size >= nodeBytes {
		w.closeNode()
	}
}

// open begins a node with the ID and the names of its first entry.
func (s *streamWriter) open(id ID, fields [][]byte) {
	const likely = 512 // bytes of a short stream's listpack
	s.id, s.size, s.elements = id, 0, 4+len(fields)/2
	s.names = slices.Grow(s.names[:0], len(fields)/2)[:len(fields)/2]

	b := slices.Grow(s.listpack[:0], likely)[:listpackHead]
	b = appendNumber(b, 0) // live entries: see closeNode
	b = appendNumber(b, 0) // deleted entries
	b = appendNumber(b, int64(len(fields)/2))
	for i := 0; i < len(fields); i += 2 {
		s.names[i/2] = append(s.names[i/2][:0], fields[i]...)
		b = appendElement(b, fields[i])
	}
	s.listpack = appendNumber(b, 0)
}

// closeNode writes the open node.
func (w *Writer) closeNode() {
	s := &w.stream
	s.listpack = append(s.listpack, 0xff)
	binary.LittleEndian.PutUint32(s.listpack, uint32(len(s.listpack)))
	binary.LittleEndian.PutUint16(s.listpack[4:], uint16(min(s.elements, math.MaxUint16)))
	s.listpack[listpackHead] = byte(s.count) // a number up to nodeEntries is its own encoding

	w.length(16)
	w.rawID(s.id)
	w.raw(s.listpack)
	s.nodes, s.entries, s.count = s.nodes+1, s.entries+uint64(s.count), 0
}

// EndStream ends a stream with the counters and the groups of v. It does not read v.Entries.
func (w *Writer) EndStream(v *StreamValue) {
	s := &w.stream
	if s.count > 0 {
		w.closeNode()
	}
	var nodes [9]byte
	w.Buf = slices.Insert(w.Buf, s.start, appendLength(nodes[:0], s.nodes)...)

	w.length(s.entries)
	w.id(v.Last)
	w.id(v.First)
	w.id(v.Gone)
	w.length(uint64(v.Added))
	w.length(uint64(len(v.Groups)))
	for i := range v.Groups {
		w.group(&v.Groups[i])
	}
}

func (w *Writer) group(g *Group) {
	w.Element(g.Name)
	w.id(g.Last)
	w.length(uint64(g.Read))

	var all []Pending
	for _, c := range g.Consumers {
		all = append(all, c.Pending...)
	}
	slices.SortFunc(all, func(x, y Pending) int { return x.ID.Compare(y.ID) })
	w.length(uint64(len(all)))
	for _, p := range all {
		w.rawID(p.ID)
		w.uint64(uint64(p.Time))
		w.length(uint64(p.Count))
	}

	w.length(uint64(len(g.Consumers)))
	for _, c := range g.Consumers {
		w.Element(c.Name)
		w.uint64(uint64(c.Seen))
		w.length(uint64(len(c.Pending)))
		for _, p := range c.Pending {
			w.rawID(p.ID)
		}
	}
}

func (w *Writer) id(id ID) {
	w.length(id.Ms)
	w.length(id.Seq)
}

func (w *Writer) rawID(id ID) {
	w.Buf = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(w.Buf, id.Ms), id.Seq)
}

// appendNumber appends a number to a listpack. The last byte of an element is its length.
func appendNumber(b []byte, n int64) []byte {
	if uint64(n) < 128 {
		return append(b, byte(n), 1)
	}
	return appendWideNumber(b, n)
}

func appendWideNumber(b []byte, n int64) []byte {
	switch {
	case n >= -4096 && n < 4096:
		return append(b, 0xc0|byte(n>>8)&31, byte(n), 2)
	case n == int64(int16(n)):
		return append(b, 0xf1, byte(n), byte(n>>8), 3)
	case n == n<<40>>40:
		return append(b, 0xf2, byte(n), byte(n>>8), byte(n>>16), 4)
	case n == int64(int32(n)):
		return append(binary.LittleEndian.AppendUint32(append(b, 0xf3), uint32(n)), 5)
	}
	return append(binary.LittleEndian.AppendUint64(append(b, 0xf4), uint64(n)), 9)
}

// appendElement appends a string to a listpack. A string that spells an integer becomes a number.
func appendElement(b, s []byte) []byte {
	if len(s) > 0 && s[0] <= '9' {
		if n, ok := integer(s); ok {
			return appendNumber(b, n)
		}
	}
	start := len(b)
	switch n := len(s); {
	case n < 64:
		return append(append(append(b, 0x80|byte(n)), s...), byte(1+n))
	case n < 4096:
		b = append(b, 0xe0|byte(n>>8), byte(n))
	default:
		b = binary.LittleEndian.AppendUint32(append(b, 0xf0), uint32(n))
	}
	b = append(b, s...)

	// The length has seven bits in each byte. All bytes but the first have the highest bit set.
	n, more := len(b)-start, byte(0)
	for i := backLength(n) - 1; i >= 0; i-- {
		b, more = append(b, byte(n>>(7*i))&127|more), 128
	}
	return b
}
