package state

// positionShift is what a hash loses to become a scan position: a position is the top 48 bits of a
// hash.
const positionShift = 16

// Scan visits keys in the order of their hashes, beginning at the 48-bit position cursor. It
// returns the position at which to continue, or 0 at the end. A position means the same at any size
// of the keyspace and after a restart. Scan returns only positions whose low 24 bits are 0, so that
// they have a short spelling.
//
// Every key that is present throughout a whole scan is visited. A key is visited twice only if the
// keyspace changes its size during the scan. One call visits about count keys, and reads about ten
// slots per wanted key plus one or two tables at most. f must not fold.
func (ks *Keyspace) Scan(cursor uint64, count int, f func(Entry)) (next uint64) {
	x := &ks.idx
	h := cursor << positionShift
	seen, slots := 0, 0
	for {
		t, from := x.tableOf(h)
		d := t.depth()
		last, sparse := ^uint64(0), t.len() < t.slots()/8

		// Visit the table from the cursor's home on. Stop only where the top 24 bits of the hashes
		// change: those are the table's d bits, and tag>>d.
		for i := t.home(from); i < t.slots()-1; i++ {
			s := t.at(i)
			tag := s >> tagPos
			if s == 0 && sparse {
				i = t.lastEmpty(i)
			}
			if s == 0 || tag < from {
				continue
			}
			if seen >= count && seen > 0 && tag>>d != last {
				return (h>>(64-d)<<(64-d) | tag>>d<<tagShift) >> positionShift
			}
			f(Entry{x.a, refOf(s)})
			last = tag >> d
			seen++
		}

		// Continue with the first hash of the next table. After the last one, h wraps to 0.
		slots += t.slots()
		if h = (h>>(64-d) + 1) << (64 - d); h == 0 {
			return 0
		}
		if seen >= count || slots > 10*count+(2<<tableLog) {
			return h >> positionShift
		}
	}
}

// lastEmpty returns a slot near the end of the run of empty slots that begins at slot i. All slots
// up to that one are empty. A small keyspace has a few records in a table of the ordinary size.
func (t table) lastEmpty(i int) int {
	at := i * t.width()
	for ; at+64 <= len(t.b); at += 64 {
		b := (*[64]byte)(t.b[at:])
		if le.Uint64(b[:])|le.Uint64(b[8:])|le.Uint64(b[16:])|le.Uint64(b[24:])|
			le.Uint64(b[32:])|le.Uint64(b[40:])|le.Uint64(b[48:])|le.Uint64(b[56:]) != 0 {
			break
		}
	}
	for at+8 <= len(t.b) && le.Uint64(t.b[at:]) == 0 {
		at += 8
	}
	return max(i, int(uint32(at)/uint32(t.width()))-1)
}

// randomProbes is how many random slots Random tries in a table before it takes the next record
// that it finds.
const randomProbes = 64

// Random returns a key chosen by rnd. The top bits choose a table, then random slots are tried
// until one has a record. The choice is fair because a table's number of keys is about proportional
// to its share of the hashes.
func (ks *Keyspace) Random(rnd uint64) (Entry, bool) {
	if ks.idx.n == 0 {
		return Entry{}, false
	}
	t := ks.idx.randomTable(rnd)
	return Entry{ks.a, refOf(t.at(t.randomSlot(rnd)))}, true
}

// Sample appends up to n different keys to dst, chosen by rnd, and prefetches them. They are
// neighbours in the order of their hashes, so finding them takes about as long as one Random.
func (ks *Keyspace) Sample(dst []Entry, n int, rnd uint64) []Entry {
	if ks.idx.n == 0 {
		return dst
	}
	t := ks.idx.randomTable(rnd)
	n = min(n, t.len())
	for i, last := t.randomSlot(rnd), t.slots()-1; n > 0; i = (i + 1) & last {
		if i != last && t.at(i) != 0 {
			e := Entry{ks.a, refOf(t.at(i))}
			e.Prefetch()
			dst, n = append(dst, e), n-1
		}
	}
	return dst
}

// randomTable returns the table with records that rnd chooses. REQUIRES: the index is not empty.
func (x *index) randomTable(rnd uint64) table {
	at := int(rnd >> (x.shift & 63))
	for {
		if t := x.dir[at].table(x.a); t.len() > 0 {
			return t
		}
		if at++; at == len(x.dir) {
			at = 0
		}
	}
}

// randomSlot returns the slot with a record that rnd chooses. REQUIRES: the table is not empty.
func (t table) randomSlot(rnd uint64) int {
	i, last := 0, t.slots()-1
	for probe := 0; ; probe++ {
		if probe < randomProbes {
			rnd = rnd*6364136223846793005 + 1442695040888963407
			i = int(rnd>>32) & last
		} else {
			i = (i + 1) & last
		}
		if i != last && t.at(i) != 0 {
			return i
		}
	}
}
