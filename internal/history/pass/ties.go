package pass

// Ties has the keys that must be in one pass, such as those of a transaction. It knows them by
// their hashes: a collision only ties more keys than needed. Each key points towards the leader of
// its set (union-find), and is in the range of that leader.
type Ties map[uint64]uint64

// tieBytes is about the memory of one key in Ties, while the map grows.
const tieBytes = 40

// Join ties some keys together. It returns how much memory that has taken.
func (t Ties) Join(hashes []uint64) (bytes int64) {
	before := len(t)
	for _, h := range hashes {
		if first, other := t.shorten(hashes[0]), t.shorten(h); first != other {
			t[first], t[other] = first, first
		}
	}
	return int64(len(t)-before) * tieBytes
}

// Flatten makes each key point to its leader. Call it after the last Join.
func (t Ties) Flatten() {
	for h := range t {
		t.shorten(h)
	}
}

// shorten returns the leader of a key, and lets the keys on the way point to it.
func (t Ties) shorten(h uint64) uint64 {
	leader := t.leader(h)
	for h != leader {
		h, t[h] = t[h], leader
	}
	return leader
}

// leader returns the leader of a key. A key that is tied to no other is its own.
func (t Ties) leader(h uint64) uint64 {
	for {
		next, tied := t[h]
		if !tied || next == h {
			return h
		}
		h = next
	}
}
