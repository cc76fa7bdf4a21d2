package decimal

// Int parses an int64 in canonical form, which is exactly the text that formatting the number
// gives. Like Redis, it accepts no plus sign, no leading zeros, no "-0" and no spaces. The number
// is 0 if ok is false.
func Int(b []byte) (n int64, ok bool) {
	if len(b) == 1 && b[0]-'0' <= 9 {
		return int64(b[0] - '0'), true
	}
	return longInt(b)
}

// longInt is Int for all but a single digit.
func longInt(b []byte) (int64, bool) {
	negative := len(b) > 0 && b[0] == '-'
	if negative {
		b = b[1:]
	}
	if len(b) == 0 || len(b) > mostBytes || b[0] == '0' {
		return 0, false
	}

	var n uint64
	for _, c := range b {
		if c-'0' > 9 {
			return 0, false
		}
		n = 10*n + uint64(c-'0')
	}
	switch {
	case negative && n <= 1<<63:
		return -int64(n), true
	case n < 1<<63:
		return int64(n), true
	}
	return 0, false
}
