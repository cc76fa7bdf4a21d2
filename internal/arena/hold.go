package arena

// hold is the state of Hold.
type hold struct {
	open    bool
	marked  []*uint64 // the words of the pages' bitmaps that mark blocks allocated during the hold
	freed   []Ref     // older blocks that were freed during the hold
	journal journal
}

// keptHold is the length up to which the lists of a hold are reused.
const keptHold = 1 << 10

// Hold keeps the blocks that exist now until EndHold. During a hold, Hold does nothing.
//
// Unlike a frozen block, a held block may be overwritten after Save.
func (a *Arena) Hold() { a.hold.open = true }

// EndHold ends the hold and frees the blocks that only the hold has kept.
func (a *Arena) EndHold() {
	h := &a.hold
	h.open = false
	if a.retired {
		a.unmapIfUnused()
		return
	}

	for _, word := range h.marked {
		*word = 0
	}
	for _, r := range h.freed {
		a.Free(r)
	}
	h.journal.reset()
	h.marked, h.freed = h.marked[:0], h.freed[:0]
	if cap(h.marked) > keptHold || cap(h.freed) > keptHold {
		*h = hold{}
	}
}

// Held reports whether a hold is open that began after the block was allocated.
func (a *Arena) Held(r Ref) bool { return a.hold.open && !a.home(r).unheld.has(r) }

// markUnheld records that the block was allocated during the hold.
func (a *Arena) markUnheld(r Ref) {
	p := a.home(r)
	if p.unheld == nil {
		p.unheld = new(blockSet)
	}
	word, bit := p.unheld.place(r)
	if *word == 0 {
		a.hold.marked = append(a.hold.marked, word)
	}
	*word |= bit
}
