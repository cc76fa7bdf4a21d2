package command

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestBitOpBitByBit compares each operation with its definition, on strings of different lengths.
func TestBitOpBitByBit(t *testing.T) {
	// first is a bit of the first string, and n is how many of the other strings have the bit.
	definitions := map[string]func(first bool, n, others int) bool{
		"AND":   func(first bool, n, others int) bool { return first && n == others },
		"OR":    func(first bool, n, _ int) bool { return first || n > 0 },
		"XOR":   func(first bool, n, _ int) bool { return first != (n%2 == 1) },
		"NOT":   func(first bool, _, _ int) bool { return !first },
		"DIFF":  func(first bool, n, _ int) bool { return first && n == 0 },
		"DIFF1": func(first bool, n, _ int) bool { return !first && n > 0 },
		"ANDOR": func(first bool, n, _ int) bool { return first && n > 0 },
		"ONE":   func(first bool, n, _ int) bool { return boolInt(first)+n == 1 },
	}
	r, h := rand.New(rand.NewPCG(3, 3)), newHarness(t, 2)
	for round := range 60 {
		keys, values, most := []string{"a", "b", "c", "d"}[:1+round%4], [][]byte{}, 0
		for _, key := range keys {
			b := make([]byte, r.IntN([]int{1, 20, 400, 9000}[r.IntN(4)]))
			for i := range b {
				b[i] = byte(r.Uint32())
			}
			h.run("SET", key, string(b))
			values, most = append(values, b), max(most, len(b))
		}

		for op, bit := range definitions {
			if strings.HasPrefix(h.run(append([]string{"BITOP", op, "out"}, keys...)...), "-ERR BITOP "+op+" must") {
				continue
			}
			want := make([]byte, most)
			for at := range int64(8 * most) {
				n := 0
				for _, b := range values[1:] {
					n += int(bitAt(b, at))
				}
				want[at/8] |= byte(boolInt(bit(bitAt(values[0], at) == 1, n, len(keys)-1))) << (7 - at%8)
			}
			if h.run("GETRANGE", "out", "0", "-1") != fmt.Sprintf("$%d\r\n%s\r\n", most, want) {
				t.Fatalf("round %d: %s of %d strings is wrong", round, op, len(keys))
			}
		}
	}
}

func TestBitPlannersDoNotAllocate(t *testing.T) {
	h := newHarness(t, 2)
	h.run("SET", "bits", strings.Repeat("x", 100_000))
	h.run("PFADD", "sparse", "a", "b")
	h.run("PFADD", "dense", "c")
	h.run("PFDEBUG", "TODENSE", "dense")
	for _, request := range []string{
		"BITOP AND out bits bits", "BITFIELD bits INCRBY u16 8 3 GET u8 8",
		"PFADD sparse a", "PFADD sparse new", "PFMERGE out sparse dense",
	} {
		args := fields(request)
		if n := testing.AllocsPerRun(200, func() { h.plan(args) }); n > 0 {
			t.Errorf("%s: %v allocations", request, n)
		}
	}
}
