package lua

// A script such as a job queue's defines dozens of local functions each time it runs. The next
// script uses the memory of these functions and their upvalues again.

// mostRecycled is how many objects of one kind are kept for the next script.
const mostRecycled = 256

// recycler hands out objects, and remembers the first ones.
type recycler[T any] struct {
	kept []*T
	used int // kept[used:] are free
}

// take returns an object whose fields the caller must all set.
func (r *recycler[T]) take() *T {
	if r.used == len(r.kept) {
		if r.used == mostRecycled {
			return new(T)
		}
		r.kept = append(r.kept, new(T))
	}
	r.used++
	return r.kept[r.used-1]
}

// recycled has the closures and upvalues that scripts have made since the last Recycle. These
// objects may refer to values that scripts have dropped. So they are forgotten whenever the count
// of memory forgets such values.
type recycled struct {
	functions recycler[Function]
	upvalues  recycler[upvalue]
}

// Recycle lets the next scripts use the memory of the functions that earlier scripts have defined.
// Only a program that knows that no script can reach these functions any more may call it.
func (s *State) Recycle() { s.recycled.functions.used, s.recycled.upvalues.used = 0, 0 }

// MayKeepArgument reports whether a script may still reach a table after the function fn has got it
// as argument n, from 0, and has ended. That is impossible if the table has no metatable, and fn
// only indexes the table or takes its length.
func MayKeepArgument(fn Value, n int) bool {
	f := fn.AsFunction()
	switch {
	case f == nil || f.code == nil:
		return true
	case n >= f.code.params:
		return f.code.vararg
	}
	return f.code.escapes[n]
}
