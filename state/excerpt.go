package state

// Excerpt is a view of a few keys, in the form of a keyspace. So code that reads a keyspace under
// its lock can read these keys without the lock, while they change. One goroutine at a time may
// look up keys in it and read their values. Nothing else may be done with it.
type Excerpt struct {
	Keyspace
	owner *Keyspace
	epoch uint64
}

// Excerpt freezes the given keys, in constant time for each. Close the excerpt when done: until
// then it keeps memory as a View does.
func (ks *Keyspace) Excerpt(keys [][]byte) *Excerpt {
	x := &Excerpt{Limits: ks.Limits, seed: ks.seed, a: ks.a, idx: newIndex(ks.a, ks.seed), owner: ks}
	var hashes []uint64
	for _, key := range keys {
		h := Hash(ks.seed, key)
		if r := ks.idx.find(h, key); r != 0 && x.idx.find(h, key) == 0 {
			x.idx.insert(h, r)
			hashes = append(hashes, h)
		}
	}
	x.epoch = ks.a.Pin()
	ks.a.Narrow(x.epoch, hashes...)
	return x
}

// Close ends the excerpt. REQUIRES: the lock of the keyspace that it was taken from.
func (x *Excerpt) Close() {
	x.a.Unpin(x.epoch)
	if x.owner.idx.a == x.a { // else a flush has freed the whole arena
		x.idx.free()
	}
}

// Elements returns the number of elements of a collection, or 1 for a string.
func (e Entry) Elements() int {
	if k := e.Type().ops(); k != nil {
		return k.len(valueAt(e.a, e.ref))
	}
	return 1
}
