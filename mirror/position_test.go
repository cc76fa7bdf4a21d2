package mirror

import "testing"

// Stored positions have the sum, and a mirror with another one copies everything again. U+1FAE9 is
// a character of Unicode 16.
func TestSumOfScopeIsThatOfTheReleases(t *testing.T) {
	m := Mirror{Prefixes: []string{"user:", "é:", "\U0001fae9:", "\xff"}}
	s := m.scope()
	if got, want := s.sum(), uint32(0x5428f9a2); got != want {
		t.Errorf("the sum is %#x, want %#x", got, want)
	}
}
