package command_test

import (
	"math/rand/v2"
	"testing"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// TestInPieces checks that small effects give the same key as one SET, in the same memory.
func TestInPieces(t *testing.T) {
	value := make([]byte, 5_000_003)
	rand.NewChaCha8([32]byte{}).Read(value)
	set := &effect.Effect{Op: effect.Set, DB: 3, Args: [][]byte{[]byte("k"), value, []byte("PXAT"), []byte("7")}}
	whole, divided := state.New(1), state.New(1)
	defer whole.Release()
	defer divided.Release()
	if _, err := whole.Fold(set); err != nil {
		t.Fatal(err)
	}

	command.InPieces(func(e *effect.Effect, last bool) bool {
		_, err := divided.Fold(e)
		size := len(e.Args[len(e.Args)-1])
		if err != nil || e.DB != set.DB || last != (e.Op == effect.PExpireAt) || size > threshold.PieceBytes {
			t.Errorf("%s of %d bytes in database %d, last %v: %v", e.Op, size, e.DB, last, err)
		}
		return true
	})(set, true)

	_, want := whole.Digest(nil, 0)
	if _, got := divided.Digest(nil, 0); got != want {
		t.Error("the pieces give another key")
	}
	a, _ := whole.Lookup(set.Args[0])
	b, _ := divided.Lookup(set.Args[0])
	if divided.Size(b) != whole.Size(a) {
		t.Errorf("the key takes %d bytes, want %d", divided.Size(b), whole.Size(a))
	}
}
