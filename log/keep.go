package log

// Small kept frames share their allocations, which saves the garbage collector most of its work.
const (
	slabFrames = 16
	slabBytes  = 4 << 10
)

// slabs is the unused rest of the memory that Keep has allocated.
type slabs struct {
	frames []Frame
	bytes  []byte
}

// Keep returns a copy of the frame that Next has returned, which stays valid. It is for kevy's own
// feed.
func (r *Reader) Keep() *Frame {
	f, raw := r.kept.take(len(r.s.whole))
	copy(raw, r.s.whole)
	*f = r.s.frame
	f.decodeBody(raw)
	f.Key, _ = frameKey(raw)
	return f
}

// take returns memory for a frame of n bytes. A large frame gets its own, because its neighbours in
// a slab would keep it alive.
func (s *slabs) take(n int) (f *Frame, raw []byte) {
	if n > slabBytes/8 {
		return new(Frame), make([]byte, n)
	}
	if len(s.frames) == 0 {
		s.frames = make([]Frame, slabFrames)
	}
	if len(s.bytes) < n {
		s.bytes = make([]byte, slabBytes)
	}
	f, s.frames = &s.frames[0], s.frames[1:]
	raw, s.bytes = s.bytes[:n:n], s.bytes[n:]
	return f, raw
}
