package summary

import (
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/keyshape"
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// The limits of a slice.
const (
	mostRows  = 2048
	mostPorts = 128 // of a row
	// mostShapes is for each scope and command, so that a flood of SETs leaves room for the DELs.
	mostShapes = 64
	// rowsPerLeast is how many rows a slice of the least size may have.
	rowsPerLeast = 32
)

// Builder makes the summary of successive frames of one segment. Its memory has a bound, except for
// the encoded result. Not safe for concurrent use.
type Builder struct {
	encoded []byte // the slices that have ended

	slice    Slice
	bytes    int // of the slice's frames
	mustRead bool
	inGroup  bool
	rows     []openRow
	byID     map[string]int // indexes of rows
	shapes   map[shapeClass]map[string]bool

	id     []byte // memory for an element of byID
	effect effect.Effect
}

type shapeClass struct {
	command log.Command
	scope   Scope
}

// openRow is a row of the slice that has not ended.
type openRow struct {
	Row
	// The majority vote of Boyer and Moore: leader has made lead more changes than the other ports,
	// since it has taken the lead.
	leader uint16
	lead   int64
}

// NewBuilder returns a builder that continues a summary. It begins a new one if that is nil.
func NewBuilder(encoded []byte) *Builder {
	// The slices of an older version are valid in this one.
	encoded = append([]byte{version}, encoded[min(1, len(encoded)):]...)
	return &Builder{encoded: encoded, byID: map[string]int{}, shapes: map[shapeClass]map[string]bool{}}
}

// Add adds the next frame.
func (b *Builder) Add(f *log.Frame) {
	s := &b.slice
	if b.bytes == 0 {
		*s = Slice{From: f.Cursor, FirstMS: f.TimeMS}
	}

	// A flush or a marker concerns keys that it does not name. A time that decreases would be damage.
	layout := f.Op.Keys()
	if layout == effect.NoKeys || layout == effect.Keyless || f.Continued || f.TimeMS < s.LastMS {
		b.mustRead = true
	}
	s.To = log.Cursor{Generation: f.Cursor.Generation, Offset: f.Cursor.Offset + 1}
	s.LastMS, s.LastTxn = max(s.LastMS, f.TimeMS), max(s.LastTxn, f.Txn)
	if !b.mustRead {
		b.count(f)
	}

	b.bytes += log.Overhead + len(f.Payload)
	b.inGroup = !f.GroupLast
	if b.bytes >= threshold.SliceBytes*max(rowsPerLeast, len(b.rows))/rowsPerLeast {
		b.endSlice()
	}
}

// count adds a frame to the rows of its keys.
func (b *Builder) count(f *log.Frame) {
	for b.slice.tickOf(f.TimeMS) >= ticks {
		b.doubleTicks()
	}
	if f.Single {
		b.countKey(f, f.Key, 1, harm.Weight(f))
		return
	}
	if f.Effect(&b.effect) != nil {
		b.mustRead = true // the reader reports the damage
		return
	}
	frames := int64(1)
	harm.EachKey(&b.effect, f.Undo, func(key []byte, weight int64) {
		b.countKey(f, key, frames, weight)
		frames = 0
	})
}

// doubleTicks makes the ticks twice as long.
func (b *Builder) doubleTicks() {
	b.slice.tickShift++
	for i := range b.rows {
		t := &b.rows[i].ticks
		for k := range ticks / 2 {
			t[k] = t[2*k] + t[2*k+1]
		}
		clear(t[ticks/2:])
	}
}

func (b *Builder) countKey(f *log.Frame, key []byte, frames, weight int64) {
	r := b.rowOf(f, key)
	if r == nil || r.Weight+weight > math.MaxUint32 {
		b.mustRead = true
		return
	}
	r.Frames += frames
	r.Changes++
	r.Weight += weight
	r.LastMS = f.TimeMS
	r.ticks[b.slice.tickOf(f.TimeMS)] += uint32(weight)
	if n := len(r.Prefix); n > len(key) || r.Prefix != string(key[:n]) {
		r.Prefix = keyshape.Parts(keyshape.Common(r.Prefix, key))
	}
	if !f.Single {
		r.Flags |= SeveralKeys | Grouped
	} else if !f.GroupFirst || !f.GroupLast || f.Txn != 0 {
		r.Flags |= Grouped
	}
	r.addPort(f.Address().Port())
}

func (r *openRow) addPort(port uint16) {
	switch {
	case r.lead == 0:
		r.leader, r.lead = port, 1
	case r.leader == port:
		r.lead++
		return // the port is listed
	default:
		r.lead--
	}

	switch at, listed := slices.BinarySearch(r.Ports, port); {
	case listed || r.Has(ManyPorts): // nothing is new
	case len(r.Ports) == mostPorts:
		r.Ports = nil
		r.Flags |= ManyPorts
	default:
		r.Ports = slices.Insert(r.Ports, at, port)
	}
}

// rowOf returns the row with the finest scope that has room for a key of a frame, or nil.
func (b *Builder) rowOf(f *log.Frame, key []byte) *openRow {
	user, client := f.Author()
	ip := f.Address().Addr()
	id := append(b.id[:0], byte(f.Cause), byte(f.Op), byte(f.Command), byte(f.Command>>8), byte(f.DB), byte(f.DB>>8),
		byte(len(user)), byte(len(client)), byte(ip.BitLen()), byte(noteOf(f)))
	id, _ = ip.AppendBinary(append(append(id, user...), client...)) // it never fails

	for scope := Fine; scope <= AnyKey; scope++ {
		b.id = scope.appendShape(append(id, byte(scope)), key)
		shape := b.id[len(id)+1:]
		if i, ok := b.byID[string(b.id)]; ok {
			return &b.rows[i]
		}
		if len(b.rows) < mostRows && b.admits(shapeClass{f.Command, scope}, shape) {
			b.byID[string(b.id)] = len(b.rows)
			prefix := keyshape.Parts(string(key[:min(len(key), keyshape.Longest)]))
			b.rows = append(b.rows, openRow{Kind: kindOf(f, shape, scope), Prefix: prefix, FirstMS: f.TimeMS})
			return &b.rows[len(b.rows)-1]
		}
	}
	return nil
}

// admits reports whether the slice has a shape or has room for it, and then notes the shape.
func (b *Builder) admits(class shapeClass, shape []byte) bool {
	known := b.shapes[class]
	if known == nil {
		known = map[string]bool{}
		b.shapes[class] = known
	}
	if len(known) < mostShapes {
		known[string(shape)] = true
	}
	return known[string(shape)]
}

// endSlice encodes the slice, unless it is empty or ends within a group.
func (b *Builder) endSlice() {
	if b.bytes == 0 || b.inGroup {
		return
	}
	for i := 0; i < len(b.rows) && !b.mustRead; i++ {
		r := &b.rows[i]
		if 3*r.lead > r.Changes {
			r.Flags |= Led
		}
		b.slice.Rows = append(b.slice.Rows, r.Row)
	}
	b.encoded = b.slice.append(b.encoded)

	b.bytes, b.mustRead = 0, false
	b.rows = b.rows[:0]
	clear(b.byID)
	clear(b.shapes)
}

// Ended returns the summary of the slices that have ended. Another builder can continue it.
func (b *Builder) Ended() []byte { return b.encoded }

// Finish returns the summary of all frames.
func (b *Builder) Finish() []byte {
	b.endSlice()
	return b.encoded
}
