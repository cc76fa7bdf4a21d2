package arena

// cohort has blocks of one page that were allocated in its epoch or later. The cohorts of a page
// are a list, the newest first.
//
// A free leaves the block in its cohort. That stays true, because the next block in the same place
// is allocated later still.
type cohort struct {
	older  *cohort
	epoch  uint64
	blocks blockSet
}

// maxCohorts bounds the cohorts of a page. With more open pins than that, a freed block may wait
// for a pin that does not see it.
const maxCohorts = 8

// born returns the epoch in which a block was allocated, or an earlier one. Pins up to that epoch
// do not see the block.
func (a *Arena) born(r Ref) uint64 {
	for c := a.home(r).cohorts; c != nil; c = c.older {
		if c.blocks.has(r) {
			return c.epoch
		}
	}
	return 0
}

// markBorn records that the block was allocated after the newest pin.
//
// Invariant: only Pin freezes a block. So the cohorts of a page are merged only when all its blocks
// are frozen anyway. Folds rely on this: they keep a writable block while they allocate others.
func (a *Arena) markBorn(r Ref) {
	p := a.home(r)
	if p.cohorts == nil || p.cohorts.epoch < a.pins.newest {
		p.cohorts = a.pins.addCohort(p.cohorts)
	}
	word, bit := p.cohorts.blocks.place(r)
	*word |= bit
}

// addCohort returns a list that begins with an empty cohort of the present epoch. It merges the
// cohorts that no open pin tells apart, and drops those that all open pins see.
func (p *pins) addCohort(list *cohort) *cohort {
	var unused *cohort
	n := 0
	for link := &list; *link != nil; {
		c := *link
		switch blind := p.upTo(c.epoch); { // so many pins do not see c
		case blind == 0:
			*link, unused = nil, c
		case c.older != nil && p.upTo(c.older.epoch) == blind:
			*link, unused = c.mergeDown(), c
		default:
			link = &c.older
			n++
		}
	}
	if n == maxCohorts {
		unused = list
		list = list.mergeDown()
	}

	if unused == nil {
		unused = new(cohort)
	}
	*unused = cohort{older: list, epoch: p.epoch}
	return unused
}

// mergeDown adds the blocks of c to the next older cohort, and returns that one.
func (c *cohort) mergeDown() *cohort {
	for i, word := range &c.blocks {
		c.older.blocks[i] |= word
	}
	return c.older
}
