package log

// These methods of a Reader are for kevy's own feed, whose index knows which frames it can skip.

// nearFrames is how many frames are cheaper to pass one by one than with a seek.
const nearFrames = 64

// Filters reports whether the reader leaves out frames of its present segment. It is for kevy's own
// feed.
func (r *Reader) Filters() bool { return r.matches.view != nil }

// NextBefore is Next for a frame before an offset, which is at most Limit. If it comes to that
// offset, it returns nil and no error. It is for kevy's own feed.
func (r *Reader) NextBefore(end uint64) (f *Frame, err error) {
	for f == nil && err == nil && r.Cursor().Offset < end {
		r.limit = end
		if err = r.place(r.Cursor()); err == nil {
			f, err = r.try()
		}
	}
	return f, err
}

// SkipTo moves the reader forward to an offset, which is at most Limit. It is for kevy's own feed.
func (r *Reader) SkipTo(offset uint64) error {
	at, to := r.Cursor(), Cursor{r.gen, offset}
	if at == to {
		return nil
	}

	// A reader at its limit may never need the segment.
	limit, _, err := r.bounds()
	near := offset-at.Offset <= nearFrames
	if err == nil && near && offset < limit {
		err = r.place(at) // the segment knows where the consumer's last request has ended
	}
	if err != nil {
		return err
	}
	if r.seg == nil || offset == limit || r.l.find(to) != r.seg {
		r.closeSegment()
		r.off = offset
		return nil
	}

	r.s.end = r.seg.end.Load()
	switch {
	case r.Filters():
		r.s.inGroup = false
		r.moveTo(offset)
	case near, r.handle.view != nil && r.handle.view.index.find(offset).off <= at.Offset:
		for err == nil && r.s.off < offset {
			err = r.s.skip()
		}
	default:
		r.s.ahead = 0
		err = r.seg.seek(&r.s, r.handle, offset, r.s.end, indexEntry{})
	}
	if err != nil {
		return r.seg.noteDamage(endIsDamage(&r.s, err))
	}
	return nil
}
