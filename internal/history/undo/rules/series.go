package rules

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/kevydb/kevy/internal/base/slab"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// series is saves of a key that follow each other, each kept as its difference from an earlier one.
// Nothing is lost, so the rules decide as they would without it.
//
// One Change stands for the whole series. It answers the questions that all saves of a series
// answer alike: see fitsSeries. Its Role is Matching if that of any save is.
type series struct {
	count int
	// differences has for each save the number of its base, and how its packed form differs from that
	// base. The save then takes the base's place.
	differences []byte
}

// IsSeries reports whether the change stands for a series of saves.
func (c *Change) IsSeries() bool { return c.series != nil }

// fitsSeries reports whether the change may be part of a series. It must be a plain write of texts
// or of a TTL, to a key that exists before and after. Transactions are decided change by change, so
// the matching ones stay out.
func (c *Change) fitsSeries() bool {
	switch c.Effect.Op {
	case effect.Set, effect.HSet, effect.PExpireAt, effect.HPExpireAt, effect.Persist:
	default:
		return false
	}
	byClient := (c.Role == Other || c.Role == Matching) && !c.ByUndo() && !c.Copied && !c.Swapped
	plain := c.Condition == log.NoCondition && !c.increments() && !c.movesKey() && !c.movesElement()
	return byClient && plain && c.existed && c.exists && c.Transaction == 0 && c.series == nil
}

// seriesHead is the size of the fields that follow the packed Change of a series: the number of
// its saves, the size of their differences, and its role. They are updated as the series grows.
const seriesHead = 8 + 8 + 1

// putSeriesHead writes those fields to the start of b.
func putSeriesHead(b []byte, count, size int, role Role) {
	binary.LittleEndian.PutUint64(b, uint64(count))
	binary.LittleEndian.PutUint64(b[8:], uint64(size))
	b[16] = byte(role)
}

// packSeries appends the series that the change stands for.
func (c *Change) packSeries(b []byte) []byte {
	var head [seriesHead]byte
	putSeriesHead(head[:], c.series.count, len(c.series.differences), c.Role)
	return append(append(b, head[:]...), c.series.differences...)
}

// unpackSeries reads what packSeries has written, and returns the bytes after it.
func (c *Change) unpackSeries(b []byte) (rest []byte) {
	end := seriesHead + binary.LittleEndian.Uint64(b[8:])
	c.series = &series{count: int(binary.LittleEndian.Uint64(b)), differences: b[seriesHead:end:end]}
	c.Role = Role(b[16])
	return b[end:]
}

// seriesWriter adds saves to the series at the end of some packed changes.
type seriesWriter struct {
	headAt int // where the fields of putSeriesHead are
	count  int
	role   Role
	bases  []seriesBase
}

// seriesBase is the last save of one shape. In "HSET s cart ... seen 1, HSET s seen 2, EXPIRE s
// 60", each of the three is most like the last one of its own shape.
type seriesBase struct {
	op     effect.Op
	width  int // the logarithm of the number of its arguments
	packed []byte
	misses int // the number of saves in a row that had little in common with their base
}

// Comparing a save with its base is slow if they have no bytes in common, as with encrypted
// sessions. After maxMisses such saves in a row, only one save in retryEvery is compared.
const maxMisses, retryEvery = 3, 16

// emptySeries returns a packed series without saves. first will be its first one.
func emptySeries(first *Change) []byte {
	// The effect only has to name the key. PERSIST has no other argument, and is of no type.
	c := Change{
		ID: first.ID, Effect: effectOn(first.Key(), effect.Persist), existed: true, exists: true, series: &series{},
	}
	return c.Pack(nil)
}

// add appends the difference of the next save to b. packed is the save's packed form.
func (w *seriesWriter) add(b []byte, c *Change, packed []byte) []byte {
	op, width := c.Effect.Op, bits.Len(uint(len(c.Effect.Args)))
	n := slices.IndexFunc(w.bases, func(base seriesBase) bool { return base.op == op && base.width == width })
	if n < 0 {
		n, w.bases = len(w.bases), append(w.bases, seriesBase{op: op, width: width})
	}
	base := &w.bases[n]
	if base.misses >= maxMisses && base.misses%retryEvery != 0 {
		base.packed = base.packed[:0]
	}
	start := len(b)
	b = packDifference(packNumbers(b, uint64(n)), base.packed, packed)
	base.packed = append(base.packed[:0], packed...)
	if base.misses++; len(b)-start < max(len(packed)*3/4, min(len(packed), 2*nearBytes)) {
		base.misses = 0
	}

	w.count++
	if c.Role == Matching {
		w.role = Matching
	}
	return b
}

// updateHead brings the fields of the series up to date, with which the packed changes end.
func (w *seriesWriter) updateHead(packed []byte) {
	putSeriesHead(packed[w.headAt:], w.count, len(packed)-w.headAt-seriesHead, w.role)
}

// seriesReader unpacks the saves of a series, oldest first.
type seriesReader struct {
	series *series
	key    []byte
	rest   unpacker
	read   int       // the number of saves so far
	save   [1]Change // the last of them
	bases  [][]byte
	spare  []byte
	args   slab.Of[[]byte]
}

// start goes to the start of the series that c stands for.
func (r *seriesReader) start(c *Change) {
	r.series, r.key = c.series, c.Key()
	r.rest, r.read = c.series.differences, 0
}

// next returns the next save, which is valid until the following call.
func (r *seriesReader) next() *Change {
	// The first save of a shape copies nothing, so a base from an earlier series does no harm.
	n := int(r.rest.number())
	if n == len(r.bases) {
		r.bases = append(r.bases, nil)
	}
	r.bases[n], r.spare = r.rest.difference(r.spare, r.bases[n]), r.bases[n]

	r.args.Reset()
	r.save[0].Unpack(r.bases[n], r.key, &r.args)
	r.save[0].inSeries = true
	r.read++
	return &r.save[0]
}

// each yields the saves of the series that c stands for, or else c itself. A save is valid during
// the call.
func (c *Change) each(yield func(*Change) bool) {
	if c.series == nil {
		yield(c)
		return
	}
	r := new(seriesReader)
	for r.start(c); r.read < c.series.count && yield(r.next()); {
	}
}

// any reports whether f is true of a change that c.each yields.
func (c *Change) any(f func(*Change) bool) bool {
	for one := range c.each {
		if f(one) {
			return true
		}
	}
	return false
}
