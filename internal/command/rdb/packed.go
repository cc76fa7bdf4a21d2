package rdb

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
)

// unpack decompresses a string, into buf if that has room for size+shortCopy bytes. LZF makes at
// most 264 bytes from 3, so a greater size is refused before memory is allocated.
func unpack(buf, in []byte, size uint64) ([]byte, bool) {
	if in == nil || size > 88*uint64(len(in)) {
		return nil, false
	}
	if uint64(cap(buf)) < size+shortCopy {
		buf = make([]byte, 0, size+shortCopy)
	}
	out, _, ok := unpackSome(buf[:0], in, size, 0)
	return slices.Clip(out), ok && uint64(len(out)) == size
}

// shortCopy is the fixed length with which short runs and references are copied. It needs no call.
const shortCopy = 8

// unpackSome decompresses in and appends to out, until at most spare bytes of in are left. It fails
// if in is damaged, or if out would get more than size bytes.
func unpackSome(out, in []byte, size uint64, spare int) (more, rest []byte, ok bool) {
	for len(in) > spare && uint64(len(out)) < size {
		c, end := int(in[0]), len(out)
		if in = in[1:]; c < 32 { // c+1 literals
			switch {
			case c < shortCopy && len(in) >= shortCopy:
				out = binary.LittleEndian.AppendUint64(out, binary.LittleEndian.Uint64(in))[:end+c+1]
			case c < len(in):
				out = append(out, in[:c+1]...)
			default:
				return nil, nil, false
			}
			in = in[c+1:]
			continue
		}

		n := c>>5 + 2
		if c>>5 == 7 && len(in) > 0 {
			n, in = n+int(in[0]), in[1:]
		}
		if len(in) == 0 {
			return nil, nil, false
		}
		at := end - c&31<<8 - 1 - int(in[0])
		if in = in[1:]; at < 0 || uint64(end+n) > size {
			return nil, nil, false
		}
		if n <= shortCopy && at+shortCopy <= end {
			out = binary.LittleEndian.AppendUint64(out, binary.LittleEndian.Uint64(out[at:]))[:end+n]
			continue
		}
		for n > 0 { // in parts, because a reference may overlap its own output
			part := out[at:min(at+n, len(out))]
			out, n = append(out, part...), n-len(part)
		}
	}
	return out, in, len(in) <= spare && uint64(len(out)) <= size
}

// listpackReader reads the elements of a listpack.
//
//	listpack = bytes in all (4) | elements (2) | elements | 0xff
//	element  = encoding and data | their length, backwards in 7 bits a byte
type listpackReader struct {
	reader
	said, read int // elements according to the header, and so far
}

// listpackHead is the size of a listpack's header.
const listpackHead = 6

func openListpack(b []byte) (p listpackReader) {
	if len(b) <= listpackHead || uint64(binary.LittleEndian.Uint32(b)) != uint64(len(b)) {
		p.fail()
		return p
	}
	p.b, p.said = b[listpackHead:], int(binary.LittleEndian.Uint16(b[4:]))
	return p
}

// more reports whether an element follows. At the end it checks the number of elements.
func (p *listpackReader) more() bool {
	end := len(p.b) == 1 && p.b[0] == 0xff
	if end && p.said != p.read && p.said != 0xffff {
		p.fail()
	}
	return !end && !p.bad
}

// next reads an element. If text is nil, the element is the number n.
func (p *listpackReader) next() (text []byte, n int64) {
	before := len(p.b)
	text, n = p.element()
	p.take(uint64(backLength(before - len(p.b))))
	p.read++
	return text, n
}

// nextText reads an element as a string.
func (p *listpackReader) nextText() []byte {
	text, n := p.next()
	if text == nil {
		return decimal(n)
	}
	return text
}

// nextNumber reads an element that must be a number, or spell one.
func (p *listpackReader) nextNumber() int64 {
	text, n := p.next()
	if text == nil {
		return n
	}
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		p.fail()
	}
	return n
}

// listpack appends the elements of a listpack to items.
func (r *reader) listpack(items [][]byte, b []byte) [][]byte {
	p := openListpack(b)
	for p.more() {
		items = append(items, p.nextText())
	}
	if p.bad {
		r.fail()
		return nil
	}
	return items
}

// backLength returns how many bytes the length at the end of an element takes. As in Redis, the
// greatest length that fits a number of bytes is written with one byte more, except for the
// smallest size.
func backLength(n int) int {
	switch {
	case n <= 127:
		return 1
	case n < 1<<14-1:
		return 2
	case n < 1<<21-1:
		return 3
	case n < 1<<28-1:
		return 4
	}
	return 5
}

// element does what next does, but does not read the length at the element's end.
func (p *listpackReader) element() (text []byte, n int64) {
	c := p.byte()
	switch {
	case c < 0x80:
		return nil, int64(c)
	case c < 0xc0:
		return p.take(uint64(c & 63)), 0
	case c < 0xe0:
		n = int64(c&31)<<8 | int64(p.byte())
		return nil, n << 51 >> 51
	case c < 0xf0:
		return p.take(uint64(c&15)<<8 | uint64(p.byte())), 0
	case c == 0xf0:
		if b := p.take(4); b != nil {
			return p.take(uint64(binary.LittleEndian.Uint32(b))), 0
		}
	case c <= 0xf4:
		if b := p.take([...]uint64{2, 3, 4, 8}[c-0xf1]); b != nil {
			return nil, signedLE(b)
		}
	default:
		p.fail()
	}
	return nil, 0
}

// ziplist appends the elements of a ziplist to items.
//
//	ziplist = bytes in all (4) | where the last element is (4) | elements (2) | elements | 0xff
//	element = length of the one before (1, or 0xfe and 4) | encoding and data
func (r *reader) ziplist(items [][]byte, b []byte) [][]byte {
	if len(b) < 11 || uint64(binary.LittleEndian.Uint32(b)) != uint64(len(b)) {
		r.fail()
		return nil
	}
	n, said := 0, int(binary.LittleEndian.Uint16(b[8:]))
	p := reader{b: b[10:]}
	for !p.bad && !(len(p.b) == 1 && p.b[0] == 0xff) {
		if p.byte() == 0xfe {
			p.take(4)
		}
		items = append(items, p.ziplistElement())
		n++
	}
	if p.bad || said != n && said != 0xffff {
		r.fail()
		return nil
	}
	return items
}

func (r *reader) ziplistElement() []byte {
	c := r.byte()
	switch {
	case r.bad:
		return nil
	case c < 0x40:
		return r.take(uint64(c))
	case c < 0x80:
		return r.take(uint64(c&63)<<8 | uint64(r.byte()))
	case c < 0xc0:
		if b := r.take(4); b != nil {
			return r.take(uint64(binary.BigEndian.Uint32(b)))
		}
		return nil
	case c > 0xf0 && c < 0xfe:
		return decimal(int64(c&15) - 1)
	}
	size := map[byte]uint64{0xc0: 2, 0xd0: 4, 0xe0: 8, 0xf0: 3, 0xfe: 1}[c]
	b := r.take(size)
	if size == 0 || b == nil {
		r.fail()
		return nil
	}
	return decimal(signedLE(b))
}

// zipmap reads the fields and values of a hash as Redis 2.4 stored it: number (1) | for each field:
// a length and the name, a length, the number of unused bytes (1), the value and the unused bytes |
// 0xff.
func (r *reader) zipmap(b []byte) (items [][]byte) {
	p := reader{b: b}
	for p.byte(); !p.bad && !bytes.Equal(p.b, []byte{0xff}); {
		name := p.take(p.zipmapLength())
		n := p.zipmapLength()
		unused := p.byte()
		items = append(items, name, p.take(n))
		p.take(uint64(unused))
	}
	if p.bad {
		r.fail()
	}
	return items
}

func (r *reader) zipmapLength() uint64 {
	switch c := r.byte(); c {
	case 0xfe:
		if b := r.take(4); b != nil {
			return uint64(binary.LittleEndian.Uint32(b))
		}
	case 0xff:
		r.fail()
	default:
		return uint64(c)
	}
	return 0
}
