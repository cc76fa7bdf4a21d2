package command

import (
	"fmt"
	"slices"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

const (
	msgNotHLL     = "WRONGTYPE Key is not a valid HyperLogLog string value."
	msgCorruptHLL = "INVALIDOBJ Corrupted HLL object detected"
	msgNoSuchKey  = "ERR The specified key does not exist"
)

// hllOf returns the HyperLogLog of a key. ok is false if hllOf has replied an error.
func hllOf(c *Ctx, key []byte) (h state.HLL, exists, ok bool) {
	b, exists, ok := stringOf(c, key)
	if !ok || !exists {
		return h, exists, ok
	}
	if h, ok = state.ParseHLL(b); !ok {
		c.W.Error(msgNotHLL)
	}
	return h, true, ok
}

// sparseMax returns the setting hll-sparse-max-bytes. HLL.Limit takes 0 for the default, so 0
// becomes 1. No sparse form is that short either.
func (c *Ctx) sparseMax() int { return max(1, c.Limits().SparseBytes) }

func planPFAdd(c *Ctx) {
	h, exists, ok := hllOf(c, c.Args[1])
	if !ok {
		return
	}

	switch {
	case exists && !slices.ContainsFunc(c.Args[2:], h.Raises):
		c.W.Int(0)
	case exists && (!h.Sparse() || c.sparseMax() == state.HLLSparseMax && h.Intact()):
		c.Emit(effect.PFAdd, c.Args[1:]...)
		c.W.Int(1)
	default:
		addToCopy(c, h, exists)
	}
}

// addToCopy plans a PFADD that creates the key or changes a sparse HyperLogLog. It adds the
// elements to a copy, to find damage and to have the result.
func addToCopy(c *Ctx, h state.HLL, exists bool) {
	if exists {
		h = h.Clone()
	} else {
		h = state.NewHLL()
	}
	h = h.Limit(c.sparseMax())
	for _, element := range c.Args[2:] {
		if _, valid := h.Add(element); !valid {
			c.W.Error(msgCorruptHLL)
			return
		}
	}

	if c.sparseMax() != state.HLLSparseMax { // a fold uses the default, so log the result
		setKeepingDeadline(c, c.Args[1], h.Bytes())
	} else {
		c.DropExpired(c.Args[1])
		c.Emit(effect.PFAdd, c.Args[1:]...)
	}
	c.W.Int(1)
}

// union merges the HyperLogLogs of keys into r. dense says that at least one has the dense form. ok
// is false if union has replied an error.
func union(c *Ctx, keys [][]byte, r *state.Registers) (dense, ok bool) {
	for _, key := range keys {
		h, exists, ok := hllOf(c, key)
		switch {
		case !ok:
			return dense, false
		case !exists:
			continue
		case !r.Merge(h):
			c.W.Error(msgCorruptHLL)
			return dense, false
		}
		dense = dense || !h.Sparse()
	}
	return dense, true
}

func planPFCount(c *Ctx) {
	keys := c.Args[1:]
	place, content := c.cachedCount(keys)
	if place != nil && place.content == content {
		for _, key := range keys {
			c.Lookup(key) // counts the access
		}
		c.W.Uint(place.count)
		return
	}

	n, ok := countUnion(c, keys)
	if !ok {
		return
	}
	if place != nil {
		*place = cachedCount{content, n}
	}
	c.W.Uint(n)
}

// countUnion estimates the number of elements in the HyperLogLogs of keys. ok is false if
// countUnion has replied an error.
func countUnion(c *Ctx, keys [][]byte) (n uint64, ok bool) {
	if len(keys) > 1 {
		var r state.Registers
		if _, ok := union(c, keys, &r); !ok {
			return 0, false
		}
		return r.Count(), true
	}
	h, exists, ok := hllOf(c, keys[0])
	if !ok || !exists {
		return 0, ok
	}
	if n, ok = h.Count(); !ok {
		c.W.Error(msgCorruptHLL)
	}
	return n, ok
}

func planPFMerge(c *Ctx) {
	dst := c.Args[1]
	var r state.Registers
	dense, ok := union(c, c.Args[1:], &r)
	if !ok {
		return
	}
	// union has already recorded dst as missed, if it does not exist. Do not record it twice.
	missed := c.missed
	h, exists, _ := hllOf(c, dst)
	c.missed = missed

	// As in Redis, the result is dense if one of the sources is.
	if dense {
		if out := c.buffer(state.HLLDenseSize); r.Dense(out, h) {
			setKeepingDeadline(c, dst, out)
		}
		c.W.OK()
		return
	}

	if exists {
		h = h.Clone()
	} else {
		h = state.NewHLL()
	}
	h = h.Limit(c.sparseMax())
	raised, valid := h.Raise(&r)
	if !valid {
		c.W.Error(msgCorruptHLL)
		return
	}

	if raised || !exists {
		setKeepingDeadline(c, dst, h.Bytes())
	}
	c.W.OK()
}

// setKeepingDeadline plans a SET that keeps the key's deadline.
func setKeepingDeadline(c *Ctx, key, value []byte) {
	if e, ok := c.Peek(key); ok {
		if ms, has := e.Deadline(); has {
			c.Emit(effect.Set, key, value, []byte("PXAT"), c.Int(ms))
			return
		}
	}
	c.Emit(effect.Set, key, value)
}

func planPFSelfTest(c *Ctx) { c.W.OK() }

func planPFDebug(c *Ctx) {
	h, exists, ok := hllOf(c, c.Args[2])
	switch {
	case !ok:
		return
	case !exists:
		c.W.Error(msgNoSuchKey)
		return
	}
	switch sub := c.Args[1]; {
	case isWord(sub, "getreg"):
		pfRegisters(c, h)
	case isWord(sub, "encoding"):
		if h.Sparse() {
			c.W.Simple("sparse")
		} else {
			c.W.Simple("dense")
		}
	case isWord(sub, "decode"):
		pfDecode(c, h)
	case isWord(sub, "todense"):
		pfToDense(c, h)
	default:
		c.W.Error(fmt.Sprintf("ERR Unknown PFDEBUG subcommand '%s'", sub))
	}
}

func pfRegisters(c *Ctx, h state.HLL) {
	const registers = 16384
	var reg [registers]byte
	if !h.Each(func(i int, v byte) { reg[i] = v }) {
		c.W.Error(msgCorruptHLL)
		return
	}
	c.W.Array(registers)
	for _, v := range reg {
		c.W.Int(int64(v))
	}
}

func pfDecode(c *Ctx, h state.HLL) {
	if !h.Sparse() {
		c.W.Error("ERR HLL encoding is not sparse")
		return
	}
	text, ok := h.Decode()
	if !ok {
		c.W.Error(msgCorruptHLL)
		return
	}
	c.W.BulkString(text)
}

func pfToDense(c *Ctx, h state.HLL) {
	if !h.Sparse() {
		c.W.Int(0)
		return
	}
	h = h.Clone()
	if !h.ToDense() {
		c.W.Error(msgCorruptHLL)
		return
	}
	setKeepingDeadline(c, c.Args[2], h.Bytes())
	c.W.Int(1)
}
