package lua

// metaEvent is an operation that a metatable can define.
type metaEvent uint8

const (
	metaIndex metaEvent = iota
	metaNewIndex
	metaEq
	metaLen
	metaCall
	metaAdd
	metaSub
	metaMul
	metaDiv
	metaMod
	metaPow
	metaUnm
	metaConcat
	metaLt
	metaLe
	metaCount

	metaCached = metaAdd // a Table remembers which of the events before this one it lacks
)

// metaKey is the name of an event as a key.
type metaKey struct {
	name Value
	hash uint32
}

var metaKeys = makeMetaKeys()

func makeMetaKeys() (keys [metaCount]metaKey) {
	for i, name := range [metaCount]string{
		"__index", "__newindex", "__eq", "__len", "__call",
		"__add", "__sub", "__mul", "__div", "__mod", "__pow", "__unm", "__concat", "__lt", "__le",
	} {
		keys[i] = metaKey{String(name), hashString(name)}
	}
	return keys
}

const maxMetaLoop = 100 // the longest chain of __index or __newindex

// metamethod returns what the metatable t defines for an event, or nil.
func (t *Table) metamethod(e metaEvent) Value {
	if t.absent>>e&1 != 0 {
		return Nil
	}
	k := &metaKeys[e]
	if p := t.findString(k.name, k.hash); p != nil && p.n != nNil {
		return *p
	}
	if e < metaCached {
		t.absent |= 1 << e
	}
	return Nil
}

// Metatable returns the metatable of any value, or nil.
func (s *State) Metatable(v Value) *Table {
	switch v.n {
	case nTable:
		return v.table().meta
	case nUserdata:
		return v.userdata().meta
	}
	return s.metas[v.Kind()]
}

// SetKindMetatable sets the metatable that all values of a kind share. Tables and userdata have
// their own.
func (s *State) SetKindMetatable(k Kind, t *Table) { s.metas[k] = t }

// metamethod returns what v's metatable defines for an event, or nil.
func (s *State) metamethod(v Value, e metaEvent) Value {
	if m := s.Metatable(v); m != nil {
		return m.metamethod(e)
	}
	return Nil
}

// callMeta calls a metamethod and returns its first result.
func (t *thread) callMeta(handler Value, args ...Value) Value {
	stack := t.stack
	at := t.top(len(args))
	at[0] = handler
	copy(at[1:], args)
	t.call(at, len(args))
	t.unwindStack(stack)
	if len(t.open) == 0 {
		return Nil
	}
	return t.open[0]
}

// callable returns the function that a call of fv, which is none, runs: its metamethod, which gets
// fv as an argument before the others. reg is the register that has fv.
func (t *thread) callable(fv Value, args *window, nargs, reg int) (Value, int) {
	handler := t.st.metamethod(fv, metaCall)
	if handler.n != nFunction {
		t.typeError("call", fv, reg)
	}
	all := args.values(nargs + 1)
	copy(all[1:], all)
	all[0] = fv
	return handler, nargs + 1
}
