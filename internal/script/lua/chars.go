package lua

// charClass is a set of the character classes that C's ctype.h knows, in the locale "C".
type charClass uint16

const (
	classAlpha charClass = 1 << iota
	classCntrl
	classDigit
	classLower
	classPunct
	classSpace
	classUpper
	classHex
	classZero
	classAlnum = classAlpha | classDigit
)

// charClasses has the classes of each byte.
var charClasses = makeCharClasses()

func makeCharClasses() (t [256]charClass) {
	for i := range t {
		c := byte(i)
		lower := c | 0x20
		letter := lower >= 'a' && lower <= 'z'
		digit := c >= '0' && c <= '9'
		for _, x := range []struct {
			in    bool
			class charClass
		}{
			{letter, classAlpha},
			{letter && c == lower, classLower},
			{letter && c != lower, classUpper},
			{digit, classDigit},
			{digit || lower >= 'a' && lower <= 'f', classHex},
			{c < ' ' || c == 0x7f, classCntrl},
			{c == ' ' || c >= '\t' && c <= '\r', classSpace},
			{c > ' ' && c < 0x7f && !letter && !digit, classPunct},
			{c == 0, classZero},
		} {
			if x.in {
				t[i] |= x.class
			}
		}
	}
	return t
}

// charIs reports whether c is in one of the classes.
func charIs(c byte, class charClass) bool { return charClasses[c]&class != 0 }

func isSpace(c byte) bool { return charIs(c, classSpace) }
func isDigit(c byte) bool { return charIs(c, classDigit) }
func isAlpha(c byte) bool { return charIs(c, classAlpha) }
func isAlnum(c byte) bool { return charIs(c, classAlnum) }

// patternClass returns the class that a letter stands for behind a % in a pattern, 0 if it stands
// for itself.
func patternClass(letter byte) charClass {
	switch letter | 0x20 {
	case 'a':
		return classAlpha
	case 'c':
		return classCntrl
	case 'd':
		return classDigit
	case 'l':
		return classLower
	case 'p':
		return classPunct
	case 's':
		return classSpace
	case 'u':
		return classUpper
	case 'w':
		return classAlnum
	case 'x':
		return classHex
	case 'z':
		return classZero
	}
	return 0
}
