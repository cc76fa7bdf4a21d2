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

// matchClass matches one byte against the class that begins at p, after the bracket. A class
// without a closing bracket ends with the pattern.
func matchClass(pattern []byte, p int, b byte) (next int, ok bool) {
	not := p < len(pattern) && pattern[p] == '^'
	if not {
		p++
	}
	match := false
	for ; p < len(pattern) && pattern[p] != ']'; p++ {
		switch {
		case pattern[p] == '\\' && p+1 < len(pattern):
			p++
			match = match || pattern[p] == b
		case p+2 < len(pattern) && pattern[p+1] == '-':
			low, high := int8(pattern[p]), int8(pattern[p+2]) // char is signed in Redis
			if low > high {
				low, high = high, low
			}
			match = match || (int8(b) >= low && int8(b) <= high)
			p += 2
		default:
			match = match || pattern[p] == b
		}
	}
	return min(p+1, len(pattern)), match != not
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
