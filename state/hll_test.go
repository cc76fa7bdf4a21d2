package state

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/log/effect"
)

func TestHLLEstimates(t *testing.T) {
	h := NewHLL()
	var r Registers
	for n := 1; n <= 200_000; n++ {
		element := fmt.Appendf(nil, "element %d", n)
		if _, valid := h.Add(element); !valid {
			t.Fatal("damaged")
		}
		if n == 10 || n == 1000 || n == 50_000 || n == 200_000 {
			got, ok := h.Count()
			if e := math.Abs(float64(got) - float64(n)); !ok || e > 1+0.03*float64(n) {
				t.Errorf("%d elements: %d", n, got)
			}
			if !r.Merge(h) || r.Count() != got {
				t.Errorf("%d elements: registers say %d, not %d", n, r.Count(), got)
			}
		}
	}
	if h.Sparse() {
		t.Error("still sparse")
	}
}

// TestHLLForms raises random registers in both forms, and compares them with a plain array.
func TestHLLForms(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 40 {
		sparse, dense := NewHLL(), NewHLL()
		if !dense.ToDense() {
			t.Fatal("damaged")
		}
		var want Registers
		near := r.IntN(hllRegisters)
		for range 1 + r.IntN(2000) {
			i, v := (near+r.IntN(300)*r.IntN(50))%hllRegisters, byte(1+r.IntN(3+r.IntN(60)))
			changed := v > want[i]
			want[i] = max(want[i], v)
			for _, h := range []*HLL{&sparse, &dense} {
				if got, valid := h.raise(i, v); got != changed || !valid {
					t.Fatalf("register %d to %d: %v %v, want %v", i, v, got, valid, changed)
				}
			}
		}
		for _, h := range []HLL{sparse, dense} {
			var got Registers
			if !got.Merge(h) || got != want {
				t.Fatal("registers differ")
			}
		}
		if sparse.Sparse() && len(sparse.Bytes()) > HLLSparseMax {
			t.Fatalf("%d bytes", len(sparse.Bytes()))
		}
		if !sparse.ToDense() || !bytes.Equal(sparse.Bytes(), dense.Bytes()) {
			t.Fatal("made dense, they differ")
		}
	}
}

// TestHLLRaise compares Raise with raising one register after the other, each with a search from
// the first run. The bytes must be equal, because clients can read them.
func TestHLLRaise(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for round := range 60 {
		got, want := NewHLL(), NewHLL()
		for range 3 {
			var union Registers
			width := []int{30, 1000, hllRegisters}[round%3]
			for range r.IntN([]int{20, 300, 3000}[r.IntN(3)]) {
				union[r.IntN(width)] = byte(1 + r.IntN(2+round%4/3*r.IntN(62)))
			}

			wantChange := false
			for register, value := range union {
				if want.last = (runStart{}); value > 0 {
					raised, _ := want.raise(register, value)
					wantChange = wantChange || raised
				}
			}
			if changed, valid := got.Raise(&union); changed != wantChange || !valid || !bytes.Equal(got.b, want.b) {
				t.Fatalf("round %d: changed %v, valid %v, or the bytes differ", round, changed, valid)
			}
			if changed, _ := got.Raise(&union); changed {
				t.Fatalf("round %d: the same registers are raised twice", round)
			}
		}
	}
}

// TestHLLFindRun compares the search with a walk through the runs of random bytes. Such bytes
// seldom have the right number of registers, and may end within a run.
func TestHLLFindRun(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for round := range 200 {
		h := HLL{b: NewHLL().b[:hllHeader]}
		for range r.IntN(300) {
			c := byte(r.Uint32())
			if c>>6 == 1 && r.IntN(1+round) > 0 { // few runs of two bytes
				c &^= 0x40
			}
			h.b = append(h.b, c)
		}

		var run, prev runStart
		for hllHeader+run.at < len(h.b) {
			x, ok := runAt(h.b[hllHeader+run.at:])
			if !ok {
				break
			}
			for _, register := range []int{run.first, run.first + x.n - 1} {
				if got, before, ok := h.findRun(register); !ok || got != run || before != prev {
					t.Fatalf("round %d, register %d: %v after %v, want %v after %v", round, register, got, before, run, prev)
				}
			}
			prev, run = run, runStart{run.at + x.size, run.first + x.n}
		}
		if _, _, ok := h.findRun(run.first); ok {
			t.Fatalf("round %d: a register after the last run is found", round)
		}
	}
}

// FuzzHLL passes arbitrary bytes to every method that takes bytes of a client.
func FuzzHLL(f *testing.F) {
	h := NewHLL()
	for i := range 50 {
		h.Add(fmt.Append(nil, i))
	}
	f.Add(h.Bytes(), []byte("x"))
	f.Add(h.Bytes()[:20], []byte("y"))
	f.Add(append(bytes.Clone(h.Bytes()), 0x7f, 0xff), []byte("z"))
	h.ToDense()
	f.Add(h.Bytes(), []byte("x"))
	f.Fuzz(func(t *testing.T, b, element []byte) {
		h, ok := ParseHLL(b)
		if !ok {
			return
		}
		var r Registers
		_, whole := h.Count()
		if r.Merge(h) != whole {
			t.Fatal("Merge and Count differ about damage")
		}
		if h.Intact() != whole {
			t.Fatal("Intact and Count differ about damage")
		}
		h.Decode()
		c := h.Clone()
		raised, valid := c.Add(element)
		if h.Raises(element) != (raised || !valid) {
			t.Fatal("Raises and Add differ")
		}
		if whole && !valid {
			t.Fatal("Add finds damage that Count does not")
		}
		if _, ok := ParseHLL(c.Bytes()); !ok {
			t.Fatal("no HyperLogLog any more")
		}
		if _, ok := c.Count(); whole && !ok {
			t.Fatal("damaged by Add")
		}
		d := h.Clone()
		changed, valid := d.Raise(&r)
		if whole && (changed || !valid || !d.ToDense()) {
			t.Fatal("Raise or ToDense find damage, or Raise something to raise")
		}
	})
}

func BenchmarkHLLCount(b *testing.B) {
	h := NewHLL()
	for i := range 100_000 {
		h.Add(fmt.Append(nil, i))
	}
	b.ReportAllocs()
	for b.Loop() {
		h.Count()
	}
}

func BenchmarkHLLMerge(b *testing.B) {
	for _, n := range []int{1000, 100_000} {
		h := NewHLL()
		for i := range n {
			h.Add(fmt.Append(nil, i))
		}
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			for b.Loop() {
				var r Registers
				r.Merge(h)
				c := h.Clone()
				c.Raise(&r)
			}
		})
	}
}

func BenchmarkPFAddDense(b *testing.B) {
	ks := New(1)
	args := [][]byte{[]byte("k"), nil}
	e := effect.Effect{Op: effect.PFAdd, Args: args}
	b.ReportAllocs()
	var text [20]byte
	for i := 0; b.Loop(); i++ {
		args[1] = strconv.AppendInt(text[:0], int64(i), 10)
		if _, err := ks.Fold(&e); err != nil {
			b.Fatal(err)
		}
	}
}
