package oldvalue

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// The default and the largest limit for the size of one old value, in bytes.
const (
	DefaultMaxSize = 1 << 20
	MostMaxSize    = 128 << 20
)

// mostPerFrame is how many bytes of old values a frame can have. Values beyond that are omitted: a
// reader holds a whole frame in memory, also that of a DEL of a million keys.
const mostPerFrame = 2 * MostMaxSize

// Recorder says which old values are recorded, and encodes them. It is safe for concurrent use.
type Recorder struct {
	prefixes [][]byte
	maxSize  int64
}

// NewRecorder returns a recorder for the keys with one of the prefixes. Values of more than maxSize
// bytes are omitted. It returns nil if there are no prefixes.
func NewRecorder(prefixes []string, maxSize int64) *Recorder {
	if len(prefixes) == 0 {
		return nil
	}
	r := &Recorder{maxSize: maxSize}
	for _, p := range prefixes {
		r.prefixes = append(r.prefixes, []byte(p))
	}
	return r
}

// Covers reports whether the old values of a key are recorded.
func (r *Recorder) Covers(key []byte) bool {
	return slices.ContainsFunc(r.prefixes, func(p []byte) bool { return bytes.HasPrefix(key, p) })
}

// Record returns log.Frame.Old for an effect that is about to be folded into ks. The result uses
// the memory of buf. It is empty if the recorder covers no key of the effect.
func (r *Recorder) Record(buf []byte, ks *state.Keyspace, e *effect.Effect) []byte {
	c := collector{buf: buf[:0], maxSize: r.maxSize, room: roomBeside(e)}
	if key, single := e.SingleKey(); single {
		if r.Covers(key) {
			c.record(ks, key, e)
		}
		return c.buf
	}

	pairs, covered := repeats{args: e.Args, step: 2}, false
	for i := range e.NumKeys() {
		key, _ := e.OnKey(i)
		if !r.Covers(key) {
			c.buf = append(c.buf, tagUnrecorded)
			continue
		}
		covered = true

		// An MSET can name a key twice. The second value then replaces the first.
		if e.Op == effect.MSet {
			if at := pairs.earlier(2 * i); at >= 0 {
				c.begin(state.TypeString, state.NoDeadline)
				c.add(e.Args[at+1])
				c.end()
				continue
			}
		}
		c.record(ks, key, e)
	}
	if !covered {
		return c.buf[:0]
	}
	return c.buf
}

// roomBeside returns how many bytes of old values fit into the frame of an effect. Each argument
// counts with room for a record that omits its value.
func roomBeside(e *effect.Effect) int64 {
	room := int64(log.MaxPayload - 2*log.MaxUndo)
	for _, a := range e.Args {
		room -= int64(len(a)) + 24
	}
	return min(room, mostPerFrame)
}

// repeats finds the names that an effect has more than once: keys, fields, members or IDs.
type repeats struct {
	args [][]byte // every step-th one is a name
	step int
	last map[string]int
}

// fewNames is the largest number of names that are compared one by one.
const fewNames = 16

// earlier returns the index of the last name before args[i] that equals it, or -1. REQUIRES: i
// grows from call to call, and equal names are all passed.
func (r *repeats) earlier(i int) int {
	if len(r.args) <= fewNames*r.step {
		for at := i - r.step; at >= 0; at -= r.step {
			if bytes.Equal(r.args[at], r.args[i]) {
				return at
			}
		}
		return -1
	}
	if r.last == nil {
		r.last = make(map[string]int)
	}
	at, found := r.last[string(r.args[i])]
	if r.last[string(r.args[i])] = i; !found {
		return -1
	}
	return at
}

// eachName calls f with the fields, members or IDs that an effect names, each of them once.
func eachName(e *effect.Effect, f func(name []byte)) {
	first, step := e.Op.NamesAt()
	if step == 0 {
		return
	}
	names := repeats{args: e.Args[first:], step: step}
	for i := 0; i < len(names.args); i += step {
		if names.earlier(i) < 0 {
			f(names.args[i])
		}
	}
}

// collector encodes the records of one frame.
type collector struct {
	buf     []byte
	maxSize int64 // of one value
	room    int64 // for all records

	// These are about the record that is being made.
	start   int   // where it begins in buf
	size    int64 // bytes of its texts; an empty one counts as 1
	items   int64 // that add has seen
	total   int64 // items that the value has, if add may not see all
	omitted bool
}

// countedItems is how many items of an omitted value are measured. The size of the others is
// estimated, so that the deletion of a huge key holds its shard's lock only briefly.
const countedItems = 1 << 16

// begin begins a record with a value.
func (c *collector) begin(t state.Type, deadline int64) {
	c.start, c.size, c.items, c.total, c.omitted = len(c.buf), 0, 0, 0, false
	c.buf = append(c.buf, tagValue, 0, 0, 0, 0, byte(t))
	c.number(deadline)
}

// add adds the texts of an item, and reports whether it wants more items.
func (c *collector) add(texts ...[]byte) (more bool) {
	before := c.size
	for _, text := range texts {
		c.size += int64(max(len(text), 1))
	}
	c.items++
	encoded := c.size - before + int64(len(texts))*binary.MaxVarintLen32
	if c.omitted = c.omitted || c.size > c.maxSize || int64(len(c.buf))+encoded > c.room; c.omitted {
		return c.items < countedItems
	}
	for _, text := range texts {
		c.number(int64(len(text)))
		c.buf = append(c.buf, text...)
	}
	return true
}

// number adds a number to the record.
func (c *collector) number(n int64) {
	if !c.omitted {
		c.buf = binary.AppendUvarint(c.buf, uint64(n))
	}
}

// end ends the record that begin has begun.
func (c *collector) end() {
	if !c.omitted {
		binary.LittleEndian.PutUint32(c.buf[c.start+1:], uint32(len(c.buf)-c.start-valueHeader))
		return
	}
	if c.total > c.items {
		c.size += c.size / c.items * (c.total - c.items)
	}
	c.buf = binary.AppendUvarint(append(c.buf[:c.start], tagOmitted), uint64(c.size))
}
