package lua

import (
	"fmt"
	"math"
	"math/bits"
	"strings"
)

// structField is one letter of a format of the library struct, with the settings before it applied.
type structField struct {
	kind      fieldKind
	letter    byte
	bigEndian bool
	size      int // in bytes; 0 where the data decide
	align     int
}

type fieldKind uint8

const (
	fieldUnknown fieldKind = iota
	fieldSetting           // it has no bytes and no value
	fieldFiller            // a zero byte without a value
	fieldSigned
	fieldUnsigned
	fieldFloat
	fieldChars
	fieldCounted    // "c0": all of a string, or as many bytes as the value before it says
	fieldTerminated // a string with a zero byte after it

	// These are errors when their turn comes, because an earlier field may fail first.
	fieldBadAlignment
	fieldBadSize
)

// structLetters has the meaning of each letter. A number may follow some, in place of the default.
var structLetters = [256]struct {
	kind     fieldKind
	number   int
	numbered bool
}{
	' ': {kind: fieldSetting}, '<': {kind: fieldSetting}, '>': {kind: fieldSetting}, '!': {fieldSetting, 8, true},

	'b': {fieldSigned, 1, false}, 'B': {fieldUnsigned, 1, false},
	'h': {fieldSigned, 2, false}, 'H': {fieldUnsigned, 2, false},
	'i': {fieldSigned, 4, true}, 'I': {fieldUnsigned, 4, true},
	'l': {fieldSigned, 8, false}, 'L': {fieldUnsigned, 8, false}, 'T': {fieldUnsigned, 8, false},
	'f': {fieldFloat, 4, false}, 'd': {fieldFloat, 8, false},
	'c': {fieldChars, 1, true}, 's': {kind: fieldTerminated}, 'x': {fieldFiller, 1, false},
}

const (
	widestInteger   = 32
	structFieldSize = 24
)

// structLib is the library struct. It keeps the newest format, because loops repeat it.
type structLib struct {
	format string
	fields []structField
}

// compile returns the fields of the format in argument 1.
func (l *structLib) compile(c *Call) []structField {
	const longestKept = 256
	switch format := c.String(1); {
	case len(format) > longestKept:
		c.Alloc(len(format) * structFieldSize)
		return appendFields(make([]structField, 0, len(format)), format)
	case format != l.format:
		// A format from ARGV shares the memory of its request.
		l.format, l.fields = strings.Clone(format), appendFields(l.fields[:0], format)
	}
	return l.fields
}

func appendFields(fields []structField, format string) []structField {
	bigEndian, align := false, 1
	for format != "" && format[0] != 0 {
		letter, meaning := format[0], structLetters[format[0]]
		format = format[1:]
		n := meaning.number
		if meaning.numbered && format != "" && isDigit(format[0]) {
			for n = 0; format != "" && isDigit(format[0]); format = format[1:] {
				n = min(10*n+digitOf(format[0]), math.MaxInt32+1)
			}
		}

		f := structField{meaning.kind, letter, bigEndian, n, 1}
		switch {
		case letter == '<' || letter == '>':
			bigEndian = letter == '>'
		case letter == '!':
			f.size, align = 0, n
			if n > math.MaxInt32 || bits.OnesCount(uint(n)) != 1 {
				f.kind, f.align = fieldBadAlignment, n
			}
		case n > math.MaxInt32 || (n > widestInteger && f.kind != fieldChars):
			f.kind = fieldBadSize
		case f.kind != fieldChars:
			f.align = min(n, align)
		case n == 0:
			f.kind = fieldCounted
		}
		fields = append(fields, f)
	}
	return fields
}

// padding returns how many bytes lie between an offset and the field. Redis applies the mask of a
// power of two to any alignment, such as the 3 of "!i3".
func (f *structField) padding(offset int) int {
	if f.size == 0 {
		return 0
	}
	mask := f.align - 1
	return (f.align - offset&mask) & mask
}

// check raises the error of a malformed field.
func (f *structField) check(c *Call) {
	switch {
	case f.kind == fieldUnknown:
		c.ArgError(1, fmt.Sprintf("invalid format option '%s'", []byte{f.letter}))
	case max(f.size, f.align) > math.MaxInt32:
		c.Errorf("integral size overflow")
	case f.kind == fieldBadAlignment:
		c.Errorf("alignment %d is not a power of 2", f.align)
	case f.kind == fieldBadSize:
		c.Errorf("integral size %d is larger than limit of %d", f.size, widestInteger)
	}
}

// byteOffset returns where a number's byte of a significance lies in the field.
func (f *structField) byteOffset(significance int) int {
	if f.bigEndian {
		return f.size - 1 - significance
	}
	return significance
}

// encode writes a number into the field's bytes, which are zero. Integers have 64 bits at most.
func (f *structField) encode(field []byte, x float64) {
	raw := toUint64(x)
	if f.kind == fieldFloat {
		raw = math.Float64bits(x)
		if f.size == 4 {
			raw = uint64(math.Float32bits(float32(x)))
		}
	}
	for i := range min(f.size, 8) {
		field[f.byteOffset(i)] = byte(raw >> (8 * i))
	}
}

func (f *structField) decode(field string) float64 {
	var raw uint64
	for i := range min(f.size, 8) {
		raw |= uint64(field[f.byteOffset(i)]) << (8 * i)
	}
	switch {
	case f.kind == fieldUnsigned:
		return float64(raw)
	case f.kind == fieldFloat && f.size == 4:
		return float64(math.Float32frombits(uint32(raw)))
	case f.kind == fieldFloat:
		return math.Float64frombits(raw)
	}

	// Redis looks for the sign of "i9" where "i1" has it, and in all bits above.
	if sign := uint64(1) << (uint(8*f.size-1) % 64); raw >= sign {
		return -float64(sign - raw%sign)
	}
	return float64(raw)
}
