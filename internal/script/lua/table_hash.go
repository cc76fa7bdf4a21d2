package lua

import (
	"math"
	"math/bits"
)

// hashString is the hash function of Redis's C Lua for strings. Unlike the original it reads all
// bytes.
func hashString(s string) uint32 {
	h := uint32(len(s))
	for i := len(s) - 1; i >= 0; i-- {
		h ^= h<<5 + h>>2 + uint32(s[i])
	}
	return h
}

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

// insert adds a key that is not in the table.
//
// The key goes to its own place if the entry there has no value. Otherwise one of the two entries
// moves to the last free node: the old entry if that is not in its own place, else the new one.
func (t *Table) insert(key Value, hash uint32) *Value {
	at := t.place(key, hash)
	n := &t.nodes[at]
	if !n.val.IsNil() || t.hashEmpty() {
		free := t.takeFree()
		if free < 0 {
			t.rehash(key)
			return t.slot(key)
		}
		other := &t.nodes[free]
		if home := t.place(n.key, n.hash); home != at {
			before := &t.nodes[home]
			for int(before.next)-1 != at {
				before = &t.nodes[before.next-1]
			}
			before.next = int32(free) + 1
			*other = *n
			n.next = 0
			n.val = Nil
		} else {
			other.next = n.next
			n.next = int32(free) + 1
			n = other
		}
	}
	n.key, n.hash = key, hash
	return &n.val
}

// takeFree returns the last node that never had a key, or -1.
func (t *Table) takeFree() int {
	for t.free > 0 {
		t.free--
		if t.nodes[t.free].key.IsNil() {
			return t.free
		}
	}
	return -1
}

// rehash chooses new sizes for both parts to make room for key. The array part gets the largest
// size, a power of two, of which more than half is in use. The hash part gets room for all other
// keys.
func (t *Table) rehash(key Value) {
	// used[i] counts the keys above 2^(i-1) and up to 2^i.
	var used [maxTableBits + 1]int
	total, integers := 1, 0
	count := func(key Value) {
		if i := arrayIndex(key); i > 0 && i <= 1<<maxTableBits {
			used[bits.Len(uint(i-1))]++
			integers++
		}
	}
	count(key)
	for i, v := range t.array {
		if !v.IsNil() {
			used[bits.Len(uint(i))]++
			integers++
			total++
		}
	}
	for i := range t.nodes {
		if n := &t.nodes[i]; !n.val.IsNil() {
			count(n.key)
			total++
		}
	}

	size, inArray, sum := 0, 0, 0
	for i := 0; i <= maxTableBits && 1<<i/2 < integers; i++ {
		sum += used[i]
		if used[i] > 0 && sum > 1<<i/2 {
			size, inArray = 1<<i, sum
		}
	}
	t.resize(size, total-inArray)
}

// resize gives the parts new sizes and moves each entry to its place.
func (t *Table) resize(narray, nhash int) {
	old := t.nodes
	dropped := t.array[min(narray, len(t.array)):]
	if narray > len(t.array) {
		t.growArray(narray)
	}
	t.newNodes(nhash)
	if len(dropped) > 0 {
		t.array = append(make([]Value, 0, narray), t.array[:narray]...)
		for i, v := range dropped {
			if !v.IsNil() {
				*t.slot(number(float64(narray + i + 1))) = v
			}
		}
	}
	for i := len(old) - 1; i >= 0; i-- {
		if n := &old[i]; !n.val.IsNil() {
			*t.slot(n.key) = n.val
		}
	}
}

// resizeArray gives the array part a new size and keeps the size of the hash part.
func (t *Table) resizeArray(narray int) {
	nhash := len(t.nodes)
	if t.hashEmpty() {
		nhash = 0
	}
	t.resize(narray, nhash)
}

func (t *Table) growArray(n int) {
	t.st.alloc((n - len(t.array)) * valueSize)
	a := make([]Value, n)
	copy(a, t.array)
	t.array = a
}

func (t *Table) newNodes(n int) {
	if n == 0 {
		t.nodes, t.free = noNodes, 0
		return
	}
	log := bits.Len(uint(n - 1))
	if log > maxTableBits {
		t.st.runtimeError("table overflow")
	}
	t.st.alloc(nodeSize << log)
	t.nodes, t.free = make([]node, 1<<log), 1<<log
}
