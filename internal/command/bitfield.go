package command

import (
	"encoding/binary"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

const (
	msgBitType     = "ERR Invalid bitfield type. The types are i1 to i64, and u1 to u63."
	msgBitOverflow = "ERR Invalid OVERFLOW type specified"
	msgBitReadOnly = "ERR BITFIELD_RO only supports the GET subcommand"
)

// These are the OVERFLOW modes of BITFIELD: what happens to a value that does not fit its field.
const (
	overflowWrap = iota
	overflowSat
	overflowFail
)

// fieldOp is one GET, SET or INCRBY of BITFIELD.
type fieldOp struct {
	verb     byte // 'g' GET, 's' SET, 'i' INCRBY
	t        state.BitType
	typeName []byte // such as u8; each type has only one spelling
	off      int64
	value    int64
	overflow int
}

var (
	bitfieldReadGrammar = option.New("GET type offset", "OVERFLOW mode")
	bitfieldGrammar     = bitfieldReadGrammar.With("SET type offset value", "INCRBY type offset increment")
)

// parseBitField appends the operations of BITFIELD to ops. With readOnly it refuses all but GET.
func parseBitField(c *Ctx, ops []fieldOp, readOnly bool) (_ []fieldOp, bad errorText) {
	mode, writes := overflowWrap, false
	r := bitfieldGrammar.Read(c.Args[2:])
	for bad == "" && r.Next() {
		if r.Word == "OVERFLOW" {
			mode, bad = parseOverflow(r.Values[0])
			continue
		}
		var op fieldOp
		op, bad = parseFieldOp(c, r.Word, r.Values)
		op.overflow = mode
		ops = append(ops, op)
		writes = writes || op.verb != 'g'
	}
	if bad = endOfOptions(&r, bad); bad == "" && readOnly && writes {
		bad = msgBitReadOnly
	}
	return ops, bad
}

// parseFieldOp parses the values of GET, SET or INCRBY. word is in upper case.
func parseFieldOp(c *Ctx, word string, values [][]byte) (o fieldOp, bad errorText) {
	t, ok := state.ParseBitType(values[0])
	if !ok {
		return o, msgBitType
	}
	o = fieldOp{verb: word[0] - 'A' + 'a', t: t, typeName: values[0]}
	if o.off, bad = c.bitOffset(values[1], t.Bits); bad != "" || o.verb == 'g' {
		return o, bad
	}
	if o.off+int64(t.Bits) > state.MaxBits {
		return o, msgBitOffset
	}
	o.value, bad = intArg(values[2])
	return o, bad
}

func parseOverflow(b []byte) (int, errorText) {
	switch {
	case isWord(b, "wrap"):
		return overflowWrap, ""
	case isWord(b, "sat"):
		return overflowSat, ""
	case isWord(b, "fail"):
		return overflowFail, ""
	}
	return 0, msgBitOverflow
}

// fit returns base+by as the field stores it. ok is false if the field must stay unchanged
// (OVERFLOW FAIL).
func (o *fieldOp) fit(base, by int64) (value int64, ok bool) {
	var lo, hi int64
	if o.t.Signed {
		hi = 1<<(o.t.Bits-1) - 1
		lo = -hi - 1
	} else {
		hi = 1<<o.t.Bits - 1
	}

	// Compare without adding, because the sum may not fit 64 bits.
	over := base > hi || by > 0 && base > hi-by
	under := base < lo || by < 0 && base < lo-by
	if o.verb == 's' && !o.t.Signed && base < 0 {
		over, under = true, false // a negative number is a huge unsigned one
	}
	switch {
	case !over && !under:
		return base + by, true
	case o.overflow == overflowFail:
		return 0, false
	case o.overflow == overflowSat && over:
		return hi, true
	case o.overflow == overflowSat:
		return lo, true
	}

	// OVERFLOW WRAP: keep the low bits of the sum.
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(base+by))
	return state.BitField(b[:], o.t, int64(64-o.t.Bits)), true
}

// bitWork is the string that a BITFIELD works on: its stored bytes, and the bytes that the
// operations so far have changed.
type bitWork struct {
	base    []byte
	changed map[int64]byte
	size    int64 // size of the string after the operations so far
}

// window returns the bytes of a field, and the position of its first bit within them.
func (w *bitWork) window(t state.BitType, off int64) (part [9]byte, at int64) {
	first, last := off>>3, (off+int64(t.Bits)-1)>>3
	if first < int64(len(w.base)) {
		copy(part[:], w.base[first:])
	}
	for i := first; i <= last && len(w.changed) > 0; i++ {
		if x, ok := w.changed[i]; ok {
			part[i-first] = x
		}
	}
	return part, off & 7
}

func (w *bitWork) get(t state.BitType, off int64) int64 {
	part, at := w.window(t, off)
	return state.BitField(part[:], t, at)
}

// set sets a field. keep says that later operations may read it.
func (w *bitWork) set(t state.BitType, off, value int64, keep bool) {
	last := (off + int64(t.Bits) - 1) >> 3
	w.size = max(w.size, last+1)
	if !keep {
		return
	}
	part, at := w.window(t, off)
	state.SetBitField(&part, t, at, value)
	for i := off >> 3; i <= last; i++ {
		w.changed[i] = part[i-off>>3]
	}
}

var wordSetField, wordOneBit = []byte("SET"), []byte("u1")

// planBitField plans BITFIELD and BITFIELD_RO.
func planBitField(c *Ctx) {
	ops, bad := parseBitField(c, make([]fieldOp, 0, 4), c.Cmd.Name == "bitfield_ro")
	if bad != "" {
		c.W.Error(bad)
		return
	}
	b, exists, ok := stringOf(c, c.Args[1])
	if !ok {
		return
	}
	work := bitWork{base: b, changed: map[int64]byte{}, size: int64(len(b))}
	args := append(make([][]byte, 0, 17), c.Args[1])
	highest := int64(-1) // highest bit that a write names, even if it fails

	c.W.Array(len(ops))
	for i := range ops {
		o := &ops[i]
		old := work.get(o.t, o.off)
		if o.verb == 'g' {
			c.W.Int(old)
			continue
		}
		highest = max(highest, o.off+int64(o.t.Bits)-1)
		value, reply, fits := o.apply(old)
		if !fits {
			c.W.Null()
			continue
		}
		c.W.Int(reply)
		if value != old {
			args = append(args, wordSetField, o.typeName, c.Int(o.off), c.Int(value))
			work.set(o.t, o.off, value, i < len(ops)-1)
		}
	}
	// As in Redis, the string grows to this bit even if no value changed.
	if highest>>3 >= work.size {
		args = append(args, wordSetField, wordOneBit, c.Int(highest), c.Int(0))
	}
	if len(args) > 1 {
		if !exists {
			c.DropExpired(c.Args[1])
		}
		c.Emit(effect.BitField, args...)
	}
}

// apply returns the field's new value and the reply. fits is false if the field must stay
// unchanged.
func (o *fieldOp) apply(old int64) (value, reply int64, fits bool) {
	if o.verb == 'i' {
		value, fits = o.fit(old, o.value)
		return value, value, fits
	}
	value, fits = o.fit(o.value, 0)
	return value, old, fits
}

// bitfieldKeyFlags returns the flags of BITFIELD's key. A request with only GET and OVERFLOW reads
// the key.
func bitfieldKeyFlags(args [][]byte) []string {
	for r := bitfieldReadGrammar.Read(args[min(2, len(args)):]); len(r.Rest) > 0; {
		if !r.Next() {
			return []string{"RW", "access", "update"}
		}
	}
	return []string{"RO", "access"}
}
