package kevy

// LPush inserts elements at the head of a list, one after the other, and returns the new length.
// The last element given becomes the first of the list.
func (c Commands) LPush(key string, elements ...[]byte) (int64, error) {
	return count(c, elements, "LPUSH", key)
}

// RPush appends elements to the tail of a list and returns the new length.
func (c Commands) RPush(key string, elements ...[]byte) (int64, error) {
	return count(c, elements, "RPUSH", key)
}

// LPop removes and returns the first element of a list. ok is false if the list is empty.
func (c Commands) LPop(key string) (element []byte, ok bool, err error) { return c.value("LPOP", key) }

// RPop removes and returns the last element of a list. ok is false if the list is empty.
func (c Commands) RPop(key string) (element []byte, ok bool, err error) { return c.value("RPOP", key) }

// LPopN removes and returns up to n elements from the head of a list.
func (c Commands) LPopN(key string, n int64) ([][]byte, error) { return c.values("LPOP", key, n) }

// RPopN removes and returns up to n elements from the tail of a list, beginning with the last.
func (c Commands) RPopN(key string, n int64) ([][]byte, error) { return c.values("RPOP", key, n) }

// End is an end of a list.
type End string

// The ends of a list.
const (
	Head End = "LEFT"
	Tail End = "RIGHT"
)

// LMove takes the element at one end of the list src, inserts it at an end of dst and returns it.
// ok is false if src is empty.
//
// LMove makes a reliable queue: a worker moves a job to a list of its own, and removes the job when
// the work is done. If the worker crashes, the job is still in the worker's list.
func (c Commands) LMove(src, dst string, from, to End) (element []byte, ok bool, err error) {
	return c.value("LMOVE", src, dst, string(from), string(to))
}

// LLen returns the length of a list.
func (c Commands) LLen(key string) (int64, error) { return c.integer("LLEN", key) }

// LIndex returns the element at a position. A negative position counts from the end: -1 is the last
// element. ok is false if there is no element at that position.
func (c Commands) LIndex(key string, i int64) (element []byte, ok bool, err error) {
	return c.value("LINDEX", key, i)
}

// LPos returns the position of the first element that is equal to the given one. ok is false if
// there is none.
func (c Commands) LPos(key string, element []byte) (i int64, ok bool, err error) {
	v, err := c.Do("LPOS", key, element)
	i, ok = v.(int64)
	return i, ok, err
}

// LRange returns the elements from position start to stop, both inclusive. A negative position
// counts from the end.
func (c Commands) LRange(key string, start, stop int64) ([][]byte, error) {
	return c.values("LRANGE", key, start, stop)
}

// LSet replaces the element at a position. It fails if there is none.
func (c Commands) LSet(key string, i int64, element []byte) error {
	return c.done("LSET", key, i, element)
}

// LInsertBefore inserts an element before the first one that is equal to pivot. It returns the new
// length, -1 if there is no such element, or 0 if there is no list.
func (c Commands) LInsertBefore(key string, pivot, element []byte) (int64, error) {
	return c.integer("LINSERT", key, "BEFORE", pivot, element)
}

// LInsertAfter inserts an element after the first one that is equal to pivot. It returns what
// LInsertBefore returns.
func (c Commands) LInsertAfter(key string, pivot, element []byte) (int64, error) {
	return c.integer("LINSERT", key, "AFTER", pivot, element)
}

// LRem removes elements that are equal to the given one, and returns how many it removed. A
// positive n removes the first n such elements. A negative n removes the last -n. An n of 0 removes
// all.
func (c Commands) LRem(key string, n int64, element []byte) (int64, error) {
	return c.integer("LREM", key, n, element)
}

// LTrim keeps only the elements from position start to stop, both inclusive.
func (c Commands) LTrim(key string, start, stop int64) error {
	return c.done("LTRIM", key, start, stop)
}
