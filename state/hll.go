package state

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/kevydb/kevy/internal/base/vector"
)

// HLL is a HyperLogLog in the format that Redis keeps in a string, byte for byte. Redis's
// hyperloglog.c describes the format. It has 16384 registers of 6 bits, either dense or as runs:
//
//	header = "HYLL", encoding (0 dense, 1 sparse), 3 zero bytes, cached count u64
//	         (top bit: not valid)
//	sparse = 00zzzzzz           z+1 registers are 0
//	         01zzzzzz zzzzzzzz  z+1 registers are 0
//	         1vvvvvxx           x+1 registers are v+1
//
// kevy never stores a cached count, because a command that reads the count must not write.
//
// The algorithm is by Philippe Flajolet, Eric Fusy, Olivier Gandouet and Frederic Meunier. A part
// of an element's hash chooses a register, which keeps the longest run of zeros seen in the rest.
type HLL struct {
	b     []byte
	limit int // longest sparse form in bytes; 0: HLLSparseMax

	// last is the start of a run before the register that was raised last. A search for a later
	// register begins there, so raising registers in their order reads the runs once.
	last runStart
}

// runStart is where a run of the sparse form begins: after this many bytes of runs, and with this
// register.
type runStart struct{ at, first int }

const (
	hllP         = 14
	hllRegisters = 1 << hllP
	hllQ         = 64 - hllP
	hllValues    = 64 // a register has 6 bits
	hllHeader    = 16
	hllDenseSize = hllHeader + (hllRegisters*6+7)/8
	hllDense     = 0
	hllSparse    = 1
	hllValMax    = 32 // greatest value of a run in the sparse form
	hllValLen    = 4  // most registers in a run with a value
	hllZeroLen   = 64 // most registers in a one-byte run of zeros
	hllSeed      = 0xadc83b19
	hllStale     = 0x80 // in the last byte of the cached count: the count is not valid
)

// HLLSparseMax is Redis's default of hll-sparse-max-bytes. Folds always use it, because they depend
// on no setting.
const HLLSparseMax = 3000

// HLLDenseSize is the length of a HyperLogLog in the dense form.
const HLLDenseSize = hllDenseSize

// NewHLL returns an empty HyperLogLog in the sparse form.
func NewHLL() HLL {
	b := make([]byte, hllHeader+2, 64)
	copy(b, "HYLL")
	b[4] = hllSparse
	n := hllRegisters - 1
	b[hllHeader], b[hllHeader+1] = 0x40|byte(n>>8), byte(n)
	b[hllHeader-1] = hllStale
	return HLL{b: b}
}

// ParseHLL reads the value of a key. ok is false if the value is not a HyperLogLog. h aliases b, so
// clone h before you change it.
func ParseHLL(b []byte) (h HLL, ok bool) {
	if len(b) < hllHeader || !bytes.HasPrefix(b, []byte("HYLL")) || b[4] > hllSparse {
		return HLL{}, false
	}
	return HLL{b: b}, b[4] == hllSparse || len(b) == hllDenseSize
}

// Clone returns a copy that may be changed.
func (h HLL) Clone() HLL { return HLL{b: bytes.Clone(h.b), limit: h.limit} }

// Limit returns h with another limit for its sparse form: n bytes instead of HLLSparseMax.
func (h HLL) Limit(n int) HLL { return HLL{b: h.b, limit: n} }

// sparseMax returns the longest sparse form in bytes.
func (h *HLL) sparseMax() int {
	if h.limit > 0 {
		return h.limit
	}
	return HLLSparseMax
}

// Bytes returns the string to store.
func (h HLL) Bytes() []byte { return h.b }

// Sparse reports whether the registers are stored as runs.
func (h HLL) Sparse() bool { return h.b[4] == hllSparse }

// hllPlace returns an element's register and the least value that the element gives it.
func hllPlace(element []byte) (register int, value byte) {
	h := murmur64(element, hllSeed)
	return int(h & (hllRegisters - 1)), byte(1 + bits.TrailingZeros64(h>>hllP|1<<hllQ))
}

// Add adds an element. changed reports whether a register changed. valid is false if the runs are
// damaged.
func (h *HLL) Add(element []byte) (changed, valid bool) {
	register, value := hllPlace(element)
	return h.raise(register, value)
}

// Raises reports whether adding an element would change a register or find damaged runs.
func (h HLL) Raises(element []byte) bool {
	register, value := hllPlace(element)
	if !h.Sparse() {
		return denseAt(h.b[hllHeader:], register) < value
	}
	run, _, ok := h.findRun(register)
	if !ok {
		return true
	}
	r, _ := runAt(h.b[hllHeader+run.at:])
	return r.value < value
}

// Intact reports whether h has each register exactly once. Then no change of h finds damage.
func (h HLL) Intact() bool {
	if !h.Sparse() {
		return true
	}
	last, _, ok := h.findRun(hllRegisters - 1)
	if !ok {
		return false
	}
	r, _ := runAt(h.b[hllHeader+last.at:])
	return last.first+r.n == hllRegisters && hllHeader+last.at+r.size == len(h.b)
}

// raise sets a register to value if it is lower.
func (h *HLL) raise(register int, value byte) (changed, valid bool) {
	if !h.Sparse() {
		changed, valid = h.raiseDense(register, value), true
	} else {
		changed, valid = h.raiseSparse(register, value)
	}
	if changed {
		h.b[hllHeader-1] |= hllStale
	}
	return changed, valid
}

// denseAt returns register i of the dense form.
func denseAt(regs []byte, i int) byte {
	at, shift := i*6/8, i*6&7
	v := uint(regs[at]) >> shift
	if at+1 < len(regs) {
		v |= uint(regs[at+1]) << (8 - shift)
	}
	return byte(v & 63)
}

func setDense(regs []byte, i int, v byte) { setSix(regs[i*6/8:], uint(i*6&7), v) }

// setSix writes the six bits of v into b, beginning at bit shift. Bit 0 is the lowest bit of b[0].
func setSix(b []byte, shift uint, v byte) {
	b[0] = b[0]&^(63<<shift) | v<<shift
	if shift > 2 {
		b[1] = b[1]&^(63>>(8-shift)) | v>>(8-shift)
	}
}

func (h *HLL) raiseDense(register int, value byte) bool {
	regs := h.b[hllHeader:]
	if denseAt(regs, register) >= value {
		return false
	}
	setDense(regs, register, value)
	return true
}

// hllRun is one run of the sparse form.
type hllRun struct {
	value byte
	n     int // registers
	size  int // bytes
}

// runAt decodes the run at the start of b. ok is false if b ends within the run.
func runAt(b []byte) (r hllRun, ok bool) {
	switch c := b[0]; {
	case c&0x80 != 0:
		return hllRun{c>>2&31 + 1, int(c&3) + 1, 1}, true
	case c&0x40 == 0:
		return hllRun{0, int(c&63) + 1, 1}, true
	case len(b) > 1:
		return hllRun{0, int(c&63)<<8 | int(b[1]) + 1, 2}, true
	}
	return r, false
}

// findRun returns the run that has a register, and the run before. The first run counts as its own
// predecessor. ok is false if the runs end too early.
func (h *HLL) findRun(register int) (run, prev runStart, ok bool) {
	runs := h.b[hllHeader:]
	if h.last.at > 0 {
		if r, _ := runAt(runs[h.last.at:]); register >= h.last.first+r.n {
			run = h.last
		}
	}
	for prev = run; run.at < len(runs); {
		if n := eightRuns(runs[run.at:]); n > 0 && register >= run.first+n {
			run = runStart{run.at + 8, run.first + n}
			prev = runStart{run.at - 1, run.first - int(runLengths[runs[run.at-1]])}
			continue
		}

		c := runs[run.at]
		next := runStart{run.at + 1, run.first + int(runLengths[c])}
		if runLengths[c] == 0 {
			r, ok := runAt(runs[run.at:])
			if !ok {
				break
			}
			next = runStart{run.at + r.size, run.first + r.n}
		}
		if register < next.first {
			return run, prev, true
		}
		prev, run = run, next
	}
	return run, prev, false
}

// eightRuns returns the number of registers in the first eight runs of b. It returns 0 unless there
// are eight runs of one byte each.
func eightRuns(b []byte) int {
	const ones, evenOnes = 0x0101010101010101, 0x0001000100010001
	if len(b) < 8 {
		return 0
	}
	w := le.Uint64(b)
	if w<<1&^w&(0x80*ones) != 0 {
		return 0
	}
	w &= 0x3f*ones - w>>7&ones*0x3c // only the lengths: two bits in a run with a value, else six
	return 8 + int((w+w>>8)&(0xff*evenOnes)*evenOnes>>48)
}

// runLengths has the number of registers of each run of one byte, and 0 for the first byte of a
// longer run. With it, a search has no branch on the two kinds of short runs, which alternate
// irregularly.
var runLengths = func() (lengths [256]byte) {
	for c := range lengths {
		r, _ := runAt([]byte{byte(c)})
		lengths[c] = byte(r.n)
	}
	return lengths
}()

// promote converts the registers to the dense form and raises one of them.
func (h *HLL) promote(register int, value byte) (changed, valid bool) {
	if !h.ToDense() {
		return false, false
	}
	return h.raiseDense(register, value), true
}

// ToDense converts the registers to the dense form. It returns false if the runs are damaged.
func (h *HLL) ToDense() bool {
	if !h.Sparse() {
		return true
	}
	d := make([]byte, hllDenseSize)
	copy(d, h.b[:hllHeader])
	d[4] = hllDense
	ok := h.Each(func(register int, value byte) { setDense(d[hllHeader:], register, value) })
	if ok {
		h.b = d
	}
	return ok
}

// Each calls f with every register that is not 0. It returns false if the runs are damaged.
func (h HLL) Each(f func(register int, value byte)) bool {
	if !h.Sparse() {
		for i := range hllRegisters {
			if v := denseAt(h.b[hllHeader:], i); v > 0 {
				f(i, v)
			}
		}
		return true
	}

	first := 0
	for b := h.b[hllHeader:]; len(b) > 0; {
		r, ok := runAt(b)
		if !ok || first+r.n > hllRegisters {
			return false
		}
		for i := 0; r.value > 0 && i < r.n; i++ {
			f(first+i, r.value)
		}
		first += r.n
		b = b[r.size:]
	}
	return first == hllRegisters
}

// Registers are the registers of a union of HyperLogLogs.
type Registers [hllRegisters]byte

// Merge raises each register to that of h if h's is greater. It returns false if h is damaged.
func (r *Registers) Merge(h HLL) bool {
	if h.Sparse() {
		return h.Each(func(register int, value byte) { r[register] = max(r[register], value) })
	}
	vector.MaxSixes(r[:], h.b[hllHeader:])
	return true
}

// Raise raises each register of h to that of r if r's is greater. changed reports whether a
// register changed. valid is false if h is damaged.
func (h *HLL) Raise(r *Registers) (changed, valid bool) {
	// Raise one register at a time while the form is sparse: the runs must become those of Redis.
	for register := vector.Run(r[:], 0); register < hllRegisters && h.Sparse(); {
		raised, valid := h.raise(register, r[register])
		if !valid {
			return changed, false
		}
		changed = changed || raised
		register += 1 + vector.Run(r[register+1:], 0)
	}
	if !h.Sparse() {
		changed = h.raiseAllDense(r) || changed
	}
	h.b[hllHeader-1] |= hllStale
	return changed, true
}

// raiseAllDense does what Raise does, for the dense form.
func (h *HLL) raiseAllDense(r *Registers) (changed bool) {
	var have Registers
	have.Merge(*h)
	want := *r
	want.Merge(*h)
	if have == want {
		return false
	}
	vector.PackSixes(h.b[hllHeader:], want[:])
	return true
}

// Dense writes a dense HyperLogLog with the registers r to dst, which has HLLDenseSize bytes. old
// gives the header, and may be the zero HLL. changed reports whether old has another form or other
// registers.
func (r *Registers) Dense(dst []byte, old HLL) (changed bool) {
	clear(dst[:hllHeader])
	copy(dst, "HYLL")
	copy(dst[:hllHeader], old.b)
	dst[4] = hllDense
	dst[hllHeader-1] |= hllStale
	vector.PackSixes(dst[hllHeader:], r[:])
	return old.b == nil || old.Sparse() || !bytes.Equal(old.b[hllHeader:], dst[hllHeader:])
}

// murmur64 returns Austin Appleby's MurmurHash64A of key, read as little-endian words.
func murmur64(key []byte, seed uint64) uint64 {
	const m, r = 0xc6a4a7935bd1e995, 47
	h := seed ^ uint64(len(key))*m
	for ; len(key) >= 8; key = key[8:] {
		k := binary.LittleEndian.Uint64(key) * m
		k ^= k >> r
		h = (h ^ k*m) * m
	}
	if len(key) > 0 {
		var last [8]byte
		copy(last[:], key)
		h = (h ^ binary.LittleEndian.Uint64(last[:])) * m
	}
	h ^= h >> r
	h *= m
	return h ^ h>>r
}

// Decode lists the runs of the sparse form as PFDEBUG DECODE shows them.
func (h HLL) Decode() (string, bool) {
	var out []byte
	for b := h.b[hllHeader:]; len(b) > 0; {
		r, ok := runAt(b)
		if !ok {
			return "", false
		}
		if len(out) > 0 {
			out = append(out, ' ')
		}
		switch {
		case r.value > 0:
			out = fmt.Appendf(out, "v:%d,%d", r.value, r.n)
		case r.size == 1:
			out = fmt.Appendf(out, "z:%d", r.n)
		default:
			out = fmt.Appendf(out, "Z:%d", r.n)
		}
		b = b[r.size:]
	}
	return string(out), true
}
