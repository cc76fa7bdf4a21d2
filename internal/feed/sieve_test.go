package feed

import (
	"bytes"
	"testing"
)

// TestSieve changes each byte of a key, for prefixes of each length.
func TestSieve(t *testing.T) {
	key := []byte("application:user:12345")
	for length := range len(key) + 1 {
		s := newSieve([][]byte{[]byte("other:"), key[:length]})
		for changed := range key {
			other := bytes.Clone(key)
			other[changed] ^= 0x80
			frames := []keptFrame{{head: headOf(other), alone: true}, {head: headOf(other)}}
			for _, s := range []sieve{s, s[1:]} {
				if got, want := s.skip(frames), bit(changed < min(length, 16)); got != want {
					t.Errorf("the prefix %q skips %d frames of %q, want %d", key[:length], got, other, want)
				}
			}
		}
	}
}
