package lua

import (
	"strings"
	"testing"
)

// Each of these ids displaces the one before it.
func TestFallingIDsKeepShortChains(t *testing.T) {
	table := New(Options{}).NewTable(0, 0)
	const first, ids = 1_590_000, 50_000
	for i := range ids {
		*table.slot(number(float64(first - i))) = number(1)
	}
	steps := 0
	for i := range ids {
		key := number(float64(first - i))
		n := &table.nodes[table.place(key, hashValue(key))]
		for ; n.key != key; steps++ {
			n = &table.nodes[n.next-1]
		}
	}
	if steps > 10*ids {
		t.Errorf("%d ids take %d steps to find", ids, steps)
	}
}

func TestLongPatternIsCompiledOnce(t *testing.T) {
	s, lib, source := New(Options{}), new(stringLib), strings.Repeat("%d", 200)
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
