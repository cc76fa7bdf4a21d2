package lua

import (
	"math"
)

// The order of pairs depends on the hashes of keys, so these are the ones that Lua's authors chose:
// Roberto Ierusalimschy, Luiz Henrique de Figueiredo and Waldemar Celes.

// hashString is Lua 5.1's hash of a string. It begins with the length, and mixes the bytes in from
// the last to the first. Lua skips bytes of a long string; Redis reads them all, and so does kevy.
func hashString(s string) uint32 {
	h := uint32(len(s))
	for i := len(s) - 1; i >= 0; i-- {
		h ^= h<<5 + h>>2 + uint32(s[i])
	}
	return h
}

// hashNumber is Lua 5.1's hash of a number: the sum of the two halves of its bits.
func hashNumber(f float64) uint32 {
	if f == 0 { // 0 and -0 are one key
		return 0
	}
	b := math.Float64bits(f)
	return uint32(b) + uint32(b>>32)
}

func hashValue(key Value) uint32 {
	switch {
	case key.isNumber():
		return hashNumber(key.num())
	case key.isString():
		return hashString(key.str())
	case key.n <= nTrue:
		return uint32(key.n) / uint32(nTrue)
	}
	return objectID(key)
}

// objectID returns a number that identifies a table, function, userdata or thread. C Lua takes the
// address, which changes from run to run; here the order of such keys is the same in each run.
func objectID(v Value) uint32 {
	switch v.n {
	case nTable:
		return v.table().id
	case nFunction:
		return v.function().id
	case nUserdata:
		return v.userdata().id
	case nThread:
		return v.thread().id
	}
	return 0
}

// place returns the position in the hash part where a key belongs: its chain begins there.
func (t *Table) place(key Value, hash uint32) int {
	last := uint32(len(t.nodes) - 1)
	if key.isString() || key.n <= nTrue {
		return int(hash & last)
	}
	return int(hash % (last | 1)) // hashes of numbers have many factors of two
}

func (t *Table) hashEmpty() bool { return &t.nodes[0] == &noNodes[0] }

// arrayIndex returns the key as an integer if it is one that an array part can hold, else 0 or
// less.
func arrayIndex(key Value) int {
	if key.isNumber() {
		f := key.num()
		if i := int(f); float64(i) == f && i <= math.MaxInt32 {
			return i
		}
	}
	return -1
}

// find returns where t[key] lies, or nil if the key is not in the table.
func (t *Table) find(key Value) *Value {
	switch {
	case key.isString():
		return t.findString(key, hashString(key.str()))
	case key.isNumber():
		f := key.num()
		if i := int(f); uint(i-1) < uint(len(t.array)) && float64(i) == f {
			return &t.array[i-1]
		}
		return t.findNumber(f)
	case key.IsNil():
		return nil
	}
	for i := t.place(key, hashValue(key)); ; {
		n := &t.nodes[i]
		if n.key.n == key.n && (key.n <= nTrue || sameObject(n.key, key)) {
			return &n.val
		}
		if n.next == 0 {
			return nil
		}
		i = int(n.next) - 1
	}
}

// findString is find for a string and its hash.
func (t *Table) findString(key Value, hash uint32) *Value {
	for i := hash & uint32(len(t.nodes)-1); ; {
		n := &t.nodes[i]
		if n.key.n == key.n && (sameObject(n.key, key) || n.hash == hash && n.key.str() == key.str()) {
			return &n.val
		}
		if n.next == 0 {
			return nil
		}
		i = uint32(n.next) - 1
	}
}

// findNumber looks for a number in the hash part.
func (t *Table) findNumber(f float64) *Value {
	for i := hashNumber(f) % (uint32(len(t.nodes)-1) | 1); ; {
		n := &t.nodes[i]
		if n.key.isNumber() && n.key.num() == f {
			return &n.val
		}
		if n.next == 0 {
			return nil
		}
		i = uint32(n.next) - 1
	}
}

// slot returns where t[key] lies and adds the key if it is not in the table. The pointer is good
// until the next new key.
func (t *Table) slot(key Value) *Value {
	if key.isString() {
		return t.stringSlot(key, hashString(key.str()))
	}
	t.absent = 0
	if p := t.find(key); p != nil {
		return p
	}
	if key.IsNil() {
		t.st.runtimeError("table index is nil")
	}
	if key.isNumber() && key.num() != key.num() {
		t.st.runtimeError("table index is NaN")
	}
	return t.insert(key.clean(), hashValue(key))
}

// stringSlot is slot for a string and its hash.
func (t *Table) stringSlot(key Value, hash uint32) *Value {
	t.absent = 0
	if p := t.findString(key, hash); p != nil {
		return p
	}
	return t.insert(key, hash)
}
