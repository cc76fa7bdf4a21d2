package rules

// changeList is the changes of a key, of which some may stand for a series. A change's index counts
// each save of a series, so it may be higher than the change's place in the list. The last change
// is never a series.
type changeList []Change

// number gives the changes from a place on their indexes.
func (l changeList) number(from int) {
	for i := max(from, 1); i < len(l); i++ {
		l[i].hidden = l[i-1].hidden
		if s := l[i-1].series; s != nil {
			l[i].hidden += s.count - 1
		}
	}
}

// hasSeries reports whether a change stands for a series.
func (l changeList) hasSeries() bool { return l.len() > len(l) }

// len returns the index after the last change.
func (l changeList) len() int {
	if len(l) == 0 {
		return 0
	}
	return len(l) + l[len(l)-1].hidden
}

// placeOf returns the place of the change with an index, or that of its series.
func (l changeList) placeOf(index int) int {
	if l[len(l)-1].hidden == 0 {
		return index
	}
	low, high := 0, len(l)-1
	for low < high {
		if middle := (low + high + 1) / 2; middle+l[middle].hidden <= index {
			low = middle
		} else {
			high = middle - 1
		}
	}
	return low
}

// at returns the change with an index, or the one that stands for its series.
func (l changeList) at(index int) *Change { return &l[l.placeOf(index)] }

// each yields the changes, with the saves of each series in its place.
func (l changeList) each(yield func(*Change) bool) {
	for i := range l {
		for c := range l[i].each {
			if !yield(c) {
				return
			}
		}
	}
}

// exactly returns the change with an index, also from within a series. The result is valid until
// the next call. A series can only be read forward, so ask for rising indexes.
func (t *trial) exactly(index int) *Change {
	place := t.changes.placeOf(index)
	c := &t.changes[place]
	if c.series == nil {
		return c
	}
	if t.reader == nil {
		t.reader = new(seriesReader)
	}
	r, wanted := t.reader, index-place-c.hidden+1
	if r.series != c.series || r.read > wanted {
		r.start(c)
	}
	for r.read < wanted {
		r.next()
	}
	return &r.save[0]
}
