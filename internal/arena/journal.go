package arena

import "iter"

// journal has the bytes that were overwritten in held blocks.
type journal struct {
	patches []patch
	newest  map[Ref]int // the newest patch of each block, counted from 1
	text    []byte      // memory of the patches
}

// patch is what a block had at an offset.
type patch struct {
	off      int
	from, to int // in text
	previous int // the patch of the same block before this one, counted from 1; 0: none
}

// Save lets the caller overwrite n bytes at off in a block that is not frozen. If the block is
// held, Save keeps a copy of these bytes until the end of the hold: see Saved.
func (a *Arena) Save(r Ref, off, n int) {
	if n <= 0 || !a.Held(r) {
		return
	}
	j := &a.hold.journal
	if j.newest == nil {
		j.newest = map[Ref]int{}
	}
	j.patches = append(j.patches, patch{off: off, from: len(j.text), to: len(j.text) + n, previous: j.newest[r]})
	j.text = append(j.text, a.Bytes(r, off+n)[off:]...)
	j.newest[r] = len(j.patches)
}

// Saved yields the offsets and bytes that Save has kept of a block, the newest first. Writing them
// in this order gives the content at the start of the hold. The loop's body may call Save.
func (a *Arena) Saved(r Ref) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		j := &a.hold.journal
		for i := j.newest[r]; i != 0; i = j.patches[i-1].previous {
			if p := j.patches[i-1]; !yield(p.off, j.text[p.from:p.to:p.to]) {
				return
			}
		}
	}
}

// reset empties the journal. It keeps the memory of a short one.
func (j *journal) reset() {
	const fewPatches = 64
	if len(j.patches) > fewPatches || len(j.text) > keptHold {
		*j = journal{}
		return
	}
	clear(j.newest)
	j.patches, j.text = j.patches[:0], j.text[:0]
}
