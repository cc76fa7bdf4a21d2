package lua

import (
	"strings"
	"testing"
)

// The first three keys share a home, so they take the highest spares. Each of the falling ids then
// has its home in the spare that was taken last.
func TestFallingIDsKeepShortChains(t *testing.T) {
	const first, ids, homes = 1_556_167, 50_000, 1<<16 - 1
	table := New(Options{}).NewTable(0, homes)
	keys := []int{first + 1, first + 1 + homes, first + 1 + 2*homes}
	for i := range ids {
		keys = append(keys, first-i)
	}
	for _, id := range keys {
		*table.slot(number(float64(id))) = number(1)
	}
	for _, id := range keys {
		key, steps := number(float64(id)), 0
		for n := &table.nodes[table.place(key, hashValue(key))]; n.key != key; steps++ {
			n = &table.nodes[n.next-1]
		}
		if steps > 2 {
			t.Fatalf("%d takes %d steps to find", id, steps)
		}
	}
}

func TestLongPatternIsCompiledOnce(t *testing.T) {
	s, lib := New(Options{}), new(stringLib)
	source := strings.Repeat("%d", 200)
	_, err := s.Call(s.NewFunction(func(c *Call) int {
		if first := lib.compiled(c, source); lib.compiled(c, source) != first {
			t.Error("the pattern was compiled again")
		}
		if other := lib.compiled(c, source+"x"); len(other.items) != 201 {
			t.Errorf("another pattern has %d items", len(other.items))
		}
		return 0
	}))
	if err != nil {
		t.Fatal(err)
	}
}
