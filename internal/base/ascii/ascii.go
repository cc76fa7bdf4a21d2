// Package ascii compares and converts the keywords of requests. As in Redis, only A to Z have a
// case. Package strings follows Unicode, whose rules disagree with each other: "prefıx", with a
// dotless i, becomes PREFIX in ToUpper, and differs from it in EqualFold.
package ascii

// Text is a string or its bytes.
type Text interface{ ~string | ~[]byte }

// EqualFold reports whether two texts differ at most in the case of ASCII letters.
func EqualFold[A, B Text](a A, b B) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if lower(a[i]) != lower(b[i]) {
			return false
		}
	}
	return true
}

// Lower returns text with its ASCII letters in lower case.
func Lower[T Text](text T) string { return switchCase(string(text), 'A') }

// Upper returns text with its ASCII letters in upper case.
func Upper[T Text](text T) string { return switchCase(string(text), 'a') }

const (
	letters = 26
	caseBit = 'a' - 'A'
)

func lower(c byte) byte {
	if c-'A' < letters {
		return c | caseBit
	}
	return c
}

// switchCase switches the case of the letters of the alphabet that begins with first.
func switchCase(text string, first byte) string {
	var changed []byte
	for i := range len(text) {
		if text[i]-first >= letters {
			continue
		}
		if changed == nil {
			changed = []byte(text)
		}
		changed[i] ^= caseBit
	}
	if changed == nil {
		return text
	}
	return string(changed)
}
