package kevytest_test

import (
	"bytes"
	"errors"
	"strconv"
	"testing"

	"github.com/kevydb/kevy"
)

// TestStoreOnWindows maps and unmaps memory for values of many sizes. It is here because the tests
// of package kevy send signals, and don't compile for Windows.
func TestStoreOnWindows(t *testing.T) {
	if _, err := kevy.Open(kevy.DefaultConfig().WithDir("data")); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("a directory: %v", err)
	}
	s, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for round := range 3 {
		s.FlushAll()
		for bits := range 24 {
			key, value := strconv.Itoa(bits%5), bytes.Repeat([]byte{byte(round)}, 1<<bits)
			s.Set(key, value)
			if got, _, err := s.Get(key); !bytes.Equal(got, value) {
				t.Fatalf("%d bytes: got %d, %v", len(value), len(got), err)
			}
		}
	}
	if err := s.Update(func(*kevy.Tx) error { return s.Set("k", nil) }); !errors.Is(err, kevy.ErrInTx) {
		t.Errorf("the store inside its transaction: %v", err)
	}
}
