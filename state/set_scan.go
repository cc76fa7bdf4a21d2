package state

// SSCAN's positions in a large set are below 2^53. The positions of integers come first, in the
// order of the integers. Each integer between -2^50 and 2^50 has its own position. Beyond that
// range, 4096 integers share one. Then follow the positions of other members: textScan plus the
// 48-bit position of their hash (see Keyspace.Scan). No position depends on which members the set
// has. So a position keeps its meaning while members are added and removed.
const (
	exactBits = 50
	stepBits  = 12

	belowScan = 0
	exactScan = 1 << (63 - stepBits) // belowScan covers 2^63 integers
	aboveScan = exactScan + 2<<exactBits
	textScan  = 3 << 51
	textEnd   = textScan + 1<<(64-positionShift)
)

// scanPosition returns the scan position of n.
func scanPosition(n int64) uint64 {
	switch {
	case n < -1<<exactBits:
		return belowScan + ordinal(n)>>stepBits
	case n < 1<<exactBits:
		return exactScan + uint64(n+1<<exactBits)
	}
	return aboveScan + uint64(n-1<<exactBits)>>stepBits
}

// firstAt returns the first integer at a position below textScan.
func firstAt(p uint64) int64 {
	switch {
	case p < exactScan:
		return min(integer(p<<stepBits), -1<<exactBits)
	case p < aboveScan:
		return int64(p-exactScan) - 1<<exactBits
	}
	return int64((p-aboveScan)<<stepBits) + 1<<exactBits
}

// Scan calls f with members, as Each does, starting at the position cursor. It returns the position
// at which to continue, or 0 at the end. Every member that is present throughout a whole scan is
// visited. One call visits about count members. A small set is visited as a whole.
func (s *Set) Scan(cursor uint64, count int, f func(member []byte)) (next uint64) {
	if !s.large() {
		s.eachPacked(func(m []byte) bool { f(m); return true })
		return 0
	}
	if cursor < textScan {
		if next = s.scanInts(cursor, &count, f); next != 0 {
			return next
		}
		cursor = textScan
	}

	if cursor >= textEnd {
		return 0
	}
	c := seekInts(&s.tree, hashedKeyAt(cursor-textScan))
	for seen, last := 0, uint64(0); ; seen++ {
		r, _, key, ok := c.item()
		switch {
		case !ok:
			return 0
		case count <= 0 && (seen == 0 || key>>positionShift != last):
			return textScan + key>>positionShift
		}
		f(blockString(s.v.a, r))
		last = key >> positionShift
		count--
		c.next()
	}
}

// scanInts does what Scan does for the integers. It subtracts the visited members from count.
func (s *Set) scanInts(cursor uint64, count *int, f func(member []byte)) (next uint64) {
	var w numbers
	from := ordinal(firstAt(cursor))
	c := seekInts(&s.ints, from&^lowMask)
	last := uint64(textScan)
	for {
		r, weight, key, ok := c.item()
		if !ok {
			return 0
		}

		hi, first := key&^lowMask, uint16(0)
		if hi == from&^lowMask {
			first = uint16(from)
		}

		// Stop only between two positions, because integers beyond 2^50 share them.
		if !containerAt(s.v.a, r, weight, key).from(first, func(x uint16) bool {
			n := integer(hi | uint64(x))
			if p := scanPosition(n); p != last {
				if *count <= 0 {
					next = p
					return false
				}
				last = p
			}
			f(w.format(n))
			*count--
			return true
		}) {
			return next
		}
		c.next()
	}
}
