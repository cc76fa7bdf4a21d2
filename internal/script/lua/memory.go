package lua

// Go's collector frees the memory of scripts. This file counts how much they hold, for the limit
// and for collectgarbage, and clears the entries of weak tables.
//
// Every allocation adds its size to used. What is dropped stays counted until used reaches next;
// then collect walks over all that scripts can still reach, and used becomes the size of that.
type memory struct {
	used, limit, next int
	released          int    // used when the stack was last cleared
	weak              bool   // there has been a weak table
	walk              uint32 // number of the newest walk; objects keep it in their field seen
}

const (
	noLimit = int(^uint(0) >> 1)

	// The least that is allocated between two walks: it keeps their cost small beside the script's.
	interval     = 32 << 20
	weakInterval = 1 << 20
)

func (m *memory) init(limit int) {
	m.limit = limit
	if limit == 0 {
		m.limit = noLimit
	}
	m.next = min(m.limit, interval)
}

// MemoryUsed returns how many bytes scripts hold, and what they dropped since the last count.
func (s *State) MemoryUsed() int { return s.used }

// alloc counts n bytes that somebody is about to allocate. It raises an error if they exceed the
// limit.
func (s *State) alloc(n int) {
	s.used += n
	if s.used > s.next {
		s.used -= n
		s.collect()
		if s.used+n > s.limit {
			s.current.unwind(String(noMemory))
		}
		s.used += n
	}
}

// collect counts what scripts can reach.
func (s *State) collect() {
	s.recycled = recycled{}
	s.walk++
	w := walker{st: s, number: s.walk, texts: make(map[*byte]struct{})}
	for _, m := range s.metas {
		w.table(m)
	}
	w.add(threadValue(s.main))
	w.add(threadValue(s.current))
	w.run()
	w.clearWeak()
	s.used = w.size
	rest := max(s.used, interval)
	if s.weak {
		rest = max(s.used, weakInterval)
	}
	if s.limit != noLimit {
		rest = min(rest, max(s.limit-s.used, s.limit/8)) // near the limit, walks must not follow one another
	}
	s.next = s.used + rest
}

// walker finds all objects that a State's scripts can reach.
type walker struct {
	st     *State
	number uint32
	size   int
	todo   []Value // objects whose contents have not been looked at
	weak   []*Table
	texts  map[*byte]struct{} // strings that were counted, except short ones
}

const shortText = 32

// add counts a value, and its contents later.
func (w *walker) add(v Value) {
	if v.isString() {
		if n := len(v.str()); n <= shortText {
			w.size += n
		} else if _, ok := w.texts[v.data()]; !ok {
			w.texts[v.data()] = struct{}{}
			w.size += n
		}
		return
	}
	if seen := objectSeen(v); seen != nil && *seen != w.number {
		*seen = w.number
		w.todo = append(w.todo, v)
	}
}

// objectSeen returns the field seen of an object, or nil for other values.
func objectSeen(v Value) *uint32 {
	switch v.n {
	case nTable:
		return &v.table().seen
	case nFunction:
		return &v.function().seen
	case nUserdata:
		return &v.userdata().seen
	case nThread:
		return &v.thread().seen
	}
	return nil
}

func (w *walker) table(t *Table) {
	if t != nil {
		w.add(t.Value())
	}
}

func (w *walker) run() {
	for len(w.todo) > 0 {
		v := w.todo[len(w.todo)-1]
		w.todo = w.todo[:len(w.todo)-1]
		switch v.n {
		case nTable:
			w.contents(v.table())
		case nFunction:
			w.function(v.function())
		case nUserdata:
			w.size += functionSize
			w.table(v.userdata().meta)
		case nThread:
			w.thread(v.thread())
		}
	}
}

func (w *walker) contents(t *Table) {
	w.size += tableSize + len(t.array)*valueSize
	if !t.hashEmpty() {
		w.size += len(t.nodes) * nodeSize
	}
	w.table(t.meta)
	weakKeys, weakValues := t.weakness()
	if weakKeys || weakValues {
		w.weak = append(w.weak, t)
	}
	if !weakValues {
		for _, v := range t.array {
			w.add(v)
		}
	}
	for i := range t.nodes {
		n := &t.nodes[i]
		if n.val.n == nNil {
			continue
		}
		if !weakKeys {
			w.add(n.key)
		}
		if !weakValues {
			w.add(n.val)
		}
	}
}

// weakness says whether the metatable's __mode makes keys or values weak.
func (t *Table) weakness() (keys, values bool) {
	if t.meta == nil || !t.st.weak {
		return false, false
	}
	mode, _ := t.meta.GetString("__mode").AsString()
	for _, c := range mode {
		keys = keys || c == 'k'
		values = values || c == 'v'
	}
	return keys, values
}

func (w *walker) function(f *Function) {
	w.size += functionSize
	w.table(f.env)
	for _, u := range f.upvals {
		if u.seen != w.number {
			u.seen = w.number
			w.size += upvalueSize
			w.add(*u.v)
		}
	}
}

func (w *walker) thread(t *thread) {
	w.size += threadSize
	w.add(t.function)
	w.table(t.globals)
	for s := t.stack; s != nil; s = s.prev {
		w.size += len(s.slots) * valueSize
	}
	for c := t.frame; c != &t.base; c = c.prev {
		w.size += frameSize
		w.add(c.fn.Value())
		for _, v := range c.args {
			w.add(v)
		}
		if c.isLua() {
			for _, v := range c.regs[:c.fn.code.maxStack] {
				w.add(v)
			}
		} else {
			for _, v := range c.results {
				w.add(v)
			}
		}
	}
}

// clearWeak removes from weak tables the entries whose key or value nothing else holds.
func (w *walker) clearWeak() {
	dropped := func(v Value) bool {
		seen := objectSeen(v)
		return seen != nil && *seen != w.number
	}
	for _, t := range w.weak {
		for i, v := range t.array {
			if dropped(v) {
				t.array[i] = Nil
			}
		}
		for i := range t.nodes {
			if n := &t.nodes[i]; n.val.n != nNil && (dropped(n.key) || dropped(n.val)) {
				n.val = Nil
			}
		}
	}
}

// release lets go of what finished scripts left in the stack, if that may be much.
func (s *State) release() {
	s.joined = nil
	t := s.main
	if t.frame != &t.base || s.used-s.released < releaseAfter && s.used >= s.released {
		return
	}
	s.released, s.recycled = s.used, recycled{}
	clear(t.stack.slots)
	t.spare = nil
	for c := t.base.next; c != nil; c = c.next {
		c.fn, c.args = nil, nil
		clear(c.results[:cap(c.results)])
		if c.depth > keptCalls {
			c.next = nil
		}
	}
}

const (
	releaseAfter = 1 << 20 // bytes
	keptCalls    = 200
)
