package stablequote

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"
)

func TestString(t *testing.T) {
	if got, want := String("a\"\n\xffé😀\U0001fae9"), `"a\"\n\xffé😀\U0001fae9"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The sum is that of strconv.Quote in Go 1.26, which has Unicode 15.
func TestEveryCharacter(t *testing.T) {
	const want = "43460c814caca9055af7a71b085e6205c04368606859e4e2f15c24e6cee19a0c"
	h := sha256.New()
	for r := range unicode.MaxRune + 1 {
		h.Write([]byte(String(string(r))))
	}
	if got := fmt.Sprintf("%x", h.Sum(nil)); got != want {
		t.Errorf("the sum is %s, want %s", got, want)
	}
}
