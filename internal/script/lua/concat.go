package lua

import "github.com/kevydb/kevy/internal/base/longcopy"

// concat executes an mConcat on the registers from first to last: R[first] .. ... .. R[last].
func (t *thread) concat(f *Call, first, last int) Value {
	t.frame = f
	r := f.regs
	for last > first {
		a, b := r[last-1], r[last]
		if !isText(a) || !isText(b) {
			v, ok := t.binaryMeta(metaConcat, a, b)
			if !ok {
				reg := last - 1
				if isText(a) {
					reg, a = last, b
				}
				t.typeError("concatenate", a, reg)
			}
			last--
			r[last] = v
			continue
		}
		// Join as many strings and numbers as there are.
		from := last - 1
		for from > first && isText(r[from-1]) {
			from--
		}
		r[from] = t.join(r[from : last+1])
		last = from
	}
	return r[first]
}

func isText(v Value) bool { return v.n >= nString }

// join returns the text of all values, which are strings and numbers.
//
// A loop that adds to a string again and again would copy it each time. So if the first value is
// the newest result of join, the new text goes into the free memory behind it. The old string does
// not change: it ends where it ended.
func (t *thread) join(values []Value) Value {
	size := 0
	for i, v := range values {
		if v.isNumber() {
			v = String(numberText(v.num()))
			values[i] = v
		}
		size += len(v.str())
	}
	s := t.st
	first := values[0]
	b := s.joined
	if len(b) < growFrom || len(b) != len(first.str()) || &b[0] != first.data() {
		s.alloc(size)
		b = longcopy.AppendString(make([]byte, 0, size), first.str())
	} else if cap(b) < size {
		s.alloc(2 * size)
		b = longcopy.Append(make([]byte, 0, 2*size), b)
	}
	for _, v := range values[1:] {
		b = longcopy.AppendString(b, v.str())
	}
	s.joined = b
	return SharedBytes(b)
}

const growFrom = 64 // shorter strings are copied as fast
