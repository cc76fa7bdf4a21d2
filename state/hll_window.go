package state

import "slices"

// The same registers can be cut into runs in many ways. GET shows the bytes, and a replayed PFADD
// must give them again, so the runs are cut as in Redis, where Salvatore Sanfilippo designed them:
//
//  1. The run with the raised register becomes up to three: before it, itself, and after it.
//  2. If that makes the string longer, and longer than its limit, the form becomes dense.
//  3. Counted from the run before these, each of the next five runs joins its predecessor if they
//     have the same value other than 0, and one run can hold both.

// hllWindow has the runs that one change can touch, decoded.
type hllWindow struct {
	runs  [6]hllRun
	n     int
	added int // also those that have joined another
}

// add appends a run by rule 3.
func (w *hllWindow) add(r hllRun) {
	w.added++
	if last := &w.runs[max(w.n-1, 0)]; r.value > 0 && r.value == last.value && last.n+r.n <= hllValLen {
		last.n += r.n
		return
	}
	w.runs[w.n] = r
	w.n++
}

// addNew appends a run of n registers unless n is 0, and returns its size in bytes.
func (w *hllWindow) addNew(value byte, n int) (size int) {
	if n == 0 {
		return 0
	}
	size = 1
	if n > hllZeroLen {
		size = 2
	}
	w.add(hllRun{value, n, size})
	return size
}

// addStored appends runs from b while they are whole and the window has room. It returns how many
// bytes it has read.
func (w *hllWindow) addStored(b []byte) (read int) {
	for read < len(b) && w.added < len(w.runs) {
		r, ok := runAt(b[read:])
		if !ok {
			break
		}
		w.add(r)
		read += r.size
	}
	return read
}

// encode appends the runs. One that was stored in two bytes keeps them, however short it is.
func (w *hllWindow) encode(dst []byte) []byte {
	for _, r := range w.runs[:w.n] {
		switch {
		case r.value > 0:
			dst = append(dst, 0x80|(r.value-1)<<2|byte(r.n-1))
		case r.size == 2:
			dst = append(dst, 0x40|byte((r.n-1)>>8), byte(r.n-1))
		default:
			dst = append(dst, byte(r.n-1))
		}
	}
	return dst
}

// raiseSparse is raise for the sparse form.
func (h *HLL) raiseSparse(register int, value byte) (changed, valid bool) {
	if value > hllValMax {
		return h.promote(register, value)
	}
	found, before, ok := h.findRun(register)
	if !ok {
		return false, false
	}
	h.last = before
	from, at := hllHeader+before.at, hllHeader+found.at
	old, _ := runAt(h.b[at:])
	if old.value >= value {
		return false, true
	}

	var w hllWindow
	w.addStored(h.b[from:at])
	ahead := register - found.first
	growth := w.addNew(old.value, ahead) + w.addNew(value, 1) + w.addNew(old.value, old.n-ahead-1) - old.size
	if growth > 0 && len(h.b)+growth > h.sparseMax() {
		return h.promote(register, value)
	}
	to := at + old.size + w.addStored(h.b[at+old.size:])

	var room [2 * len(w.runs)]byte
	h.b = slices.Replace(h.b, from, to, w.encode(room[:0])...)
	return true, true
}
