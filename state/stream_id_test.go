package state

import (
	"strconv"
	"testing"
)

// TestParseID checks that both parts of an ID must be what formatting a uint64 gives.
func TestParseID(t *testing.T) {
	parts := []string{
		"", "0", "00", "01", "10", "+1", "1x", "1-1", "18446744073709551609", "18446744073709551615",
		"18446744073709551616", "18446744073709551620", "184467440737095516150",
	}
	canonical := func(s string) bool {
		n, err := strconv.ParseUint(s, 10, 64)
		return err == nil && strconv.FormatUint(n, 10) == s
	}
	for _, ms := range parts {
		for _, seq := range parts {
			text := ms + "-" + seq
			id, ok := parseID([]byte(text))
			if ok != (canonical(ms) && canonical(seq)) || ok && string(id.Append(nil)) != text {
				t.Errorf("%q: %v, %t", text, id, ok)
			}
		}
	}
}
