package command

// Match reports whether s matches a pattern of KEYS or PSUBSCRIBE.
func Match(pattern, s []byte) bool { return glob(pattern, s) }

// glob reports whether s matches pattern, exactly as Redis's stringmatchlen does, including its
// corner cases. Patterns have *, ?, [abc], [^a-z] and \x. After a mismatch only the last * is tried
// again, so the work is at most len(pattern) times len(s).
func glob(pattern, s []byte) bool {
	// Most patterns begin with plain text, and most strings differ there.
	p := 0
	for ; p < min(len(pattern), len(s)-1) && !globSpecial[pattern[p]]; p++ {
		if pattern[p] != s[p] {
			return false
		}
	}

	i := p
	star, mark := -1, 0 // the pattern after the last *, and where in s it is tried
	for p < len(pattern) && i < len(s) || star >= 0 && i < len(s) {
		if p < len(pattern) && pattern[p] == '*' {
			p = skipStars(pattern, p)
			if p == len(pattern) {
				return true
			}
			if n, last := fixedTail(pattern, p); last { // only the end of s can match
				return len(s)-i >= n && matchEach(pattern, p, s[len(s)-n:])
			}
			star, mark = p, nextStart(pattern, p, s, i)
			i = mark
			continue
		}
		if p < len(pattern) {
			if next, ok := matchByte(pattern, p, s[i]); ok {
				p, i = next, i+1
				if i == len(s) {
					p = skipStars(pattern, p)
				}
				continue
			}
		}

		// No match here: let the last * match one byte more.
		if star < 0 {
			return false
		}
		mark = nextStart(pattern, star, s, mark+1)
		p, i = star, mark
	}
	return p == len(pattern) && i == len(s)
}

// globSpecial has the bytes of a pattern that do not stand for themselves.
var globSpecial = [256]bool{'*': true, '?': true, '[': true, '\\': true}

// nextStart returns the first position from i on where s may match pattern[p:], or len(s).
func nextStart(pattern []byte, p int, s []byte, i int) int {
	if b := pattern[p]; !globSpecial[b] {
		for i < len(s) && s[i] != b {
			i++
		}
	}
	return i
}

// fixedTail returns how many bytes pattern[p:] matches. ok is false if that part has a *.
func fixedTail(pattern []byte, p int) (n int, ok bool) {
	for ; p < len(pattern); n++ {
		switch b := pattern[p]; {
		case b == '*':
			return 0, false
		case globSpecial[b]:
			p, _ = matchByte(pattern, p, 0)
		default:
			p++
		}
	}
	return n, true
}

// matchEach reports whether each byte of s matches its element of pattern[p:]. REQUIRES: fixedTail
// returns len(s) for that part.
func matchEach(pattern []byte, p int, s []byte) (ok bool) {
	for _, b := range s {
		if p, ok = matchByte(pattern, p, b); !ok {
			return false
		}
	}
	return true
}

func skipStars(pattern []byte, p int) int {
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p
}

// matchByte matches one byte against the pattern's element at p. next is where the next element
// begins.
func matchByte(pattern []byte, p int, b byte) (next int, ok bool) {
	switch pattern[p] {
	case '?':
		return p + 1, true
	case '[':
		return matchClass(pattern, p+1, b)
	case '\\':
		if p+1 < len(pattern) {
			p++
		}
	}
	return p + 1, pattern[p] == b
}

// matchClass matches a byte against the class whose text begins at p, after its bracket. A class is
// a union of ranges. It need not be closed.
func matchClass(pattern []byte, p int, b byte) (next int, ok bool) {
	inverted := p < len(pattern) && pattern[p] == '^'
	rest := pattern[p+boolInt(inverted):]
	for len(rest) > 0 && rest[0] != ']' {
		var r byteRange
		r, rest = cutRange(rest)
		ok = ok || r.has(b)
	}
	return len(pattern) - max(len(rest)-1, 0), ok != inverted
}

// byteRange has the bytes between two ends, which may come in either order. Bytes count as signed,
// so [a-\xff] has the digits and lacks z.
type byteRange struct{ from, to byte }

func (r byteRange) has(b byte) bool {
	offset := func(end byte) int { return int(int8(b)) - int(int8(end)) }
	return offset(r.from)*offset(r.to) <= 0
}

// cutRange takes \x, x-y or x from the text of a class. Even a bracket can be the y.
func cutRange(class []byte) (r byteRange, rest []byte) {
	first, last := 0, 0
	if len(class) > 1 && class[0] == '\\' {
		first, last = 1, 1
	} else if len(class) > 2 && class[1] == '-' {
		last = 2
	}
	return byteRange{class[first], class[last]}, class[last+1:]
}

// literalPrefix returns the bytes with which every match of pattern begins. whole reports whether
// the pattern has nothing else.
func literalPrefix(pattern []byte) (prefix []byte, whole bool) {
	for i, b := range pattern {
		if globSpecial[b] {
			return pattern[:i], false
		}
	}
	return pattern, true
}
