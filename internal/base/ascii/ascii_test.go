package ascii

import "testing"

func TestOnlyASCIIHasACase(t *testing.T) {
	const text = "@AZ[`az{ ı İ ſ \u212a \xff"
	if got := Lower(text); got != "@az[`az{ ı İ ſ \u212a \xff" || !EqualFold(got, []byte(text)) {
		t.Errorf("Lower: %q", got)
	}
	if got := Upper([]byte(text)); got != "@AZ[`AZ{ ı İ ſ \u212a \xff" || !EqualFold(got, text) {
		t.Errorf("Upper: %q", got)
	}
	for a, b := range map[string]string{"ſ": "s", "\u212a": "k", "@": "`", "a": "ab"} {
		if EqualFold(a, b) {
			t.Errorf("%q equals %q", a, b)
		}
	}
}
