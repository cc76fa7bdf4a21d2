package vector

import (
	"bytes"
	"math/bits"
	"math/rand/v2"
	"testing"
)

// everyWay runs a test with each set of assembly routines that the processor has, and with none.
func everyWay(t *testing.T, test func(t *testing.T, random func(n int) []byte)) {
	avx2, avx512 := hasAVX2, hasAVX512
	defer func() { hasAVX2, hasAVX512 = avx2, avx512 }()
	for _, name := range []string{"AVX-512", "AVX2", "portable"} {
		hasAVX2, hasAVX512 = avx2 && name != "portable", avx512 && name == "AVX-512"
		r := rand.NewChaCha8([32]byte{1})
		t.Run(name, func(t *testing.T) {
			test(t, func(n int) []byte {
				b := make([]byte, n+n%7)
				_, _ = r.Read(b)
				return b[n%7:] // at any alignment
			})
		})
	}
}

// sizes returns all lengths around the first blocks, and one of more than a step.
func sizes() (all []int) {
	for n := range 400 {
		all = append(all, n)
	}
	return append(all, 4<<20+333)
}

func TestOnesCount(t *testing.T) {
	everyWay(t, func(t *testing.T, random func(int) []byte) {
		for _, n := range sizes() {
			b, want := random(n), int64(0)
			for _, x := range b {
				want += int64(bits.OnesCount8(x))
			}
			if got := OnesCount(b); got != want {
				t.Fatalf("%d bytes: %d, want %d", n, got, want)
			}
			if got := OnesCount(bytes.Repeat([]byte{0xff}, n)); got != 8*int64(n) {
				t.Fatalf("%d bytes of ones: %d", n, got)
			}
		}
	})
}

func TestCombine(t *testing.T) {
	everyWay(t, func(t *testing.T, random func(int) []byte) {
		for i, n := range sizes() {
			x, y := random(n+1), random(n+2)
			for op := And; op <= Nor && (n < 1000 || op == And); op++ {
				want := bytes.Clone(x) // the last byte must stay as it is
				for k, a := range x[:n] {
					want[k] = [...]byte{a & y[k], a | y[k], a ^ y[k], a &^ y[k], ^(a | y[k])}[op]
				}
				dst := bytes.Clone(x)
				Combine(op, dst[:n], [][]byte{x, dst}[i%2], y)
				if !bytes.Equal(dst, want) {
					t.Fatalf("operation %d on %d bytes is wrong", op, n)
				}
			}
		}
	})
}

func TestRun(t *testing.T) {
	for _, x := range []byte{0, 0xff} {
		b := bytes.Repeat([]byte{x}, 20_000)
		for n := 0; n < len(b); n += 1 + n/200 {
			if got := Run(b[:n], x); got != n {
				t.Fatalf("%d equal bytes: %d", n, got)
			}
			b[n] ^= 0x10
			if got := Run(b, x); got != n {
				t.Fatalf("another byte at %d: %d", n, got)
			}
			b[n] = x
		}
	}
}

func TestMaxSixes(t *testing.T) {
	everyWay(t, func(t *testing.T, random func(int) []byte) {
		for n := 0; n < 600; n += 4 {
			dst, packed := random(n+1), random(n/4*3)
			for i := range dst {
				dst[i] &= 63
			}
			want := bytes.Clone(dst)
			for i := range n {
				var v byte
				for bit := range 6 {
					at := 6*i + bit
					v |= packed[at/8] >> (at % 8) & 1 << bit
				}
				want[i] = max(want[i], v)
			}
			if MaxSixes(dst[:n], packed); !bytes.Equal(dst, want) {
				t.Fatalf("%d numbers: %v, want %v", n, dst, want)
			}
		}
	})
}

func TestPackSixes(t *testing.T) {
	everyWay(t, func(t *testing.T, random func(int) []byte) {
		for n := 0; n < 600; n += 4 {
			want, numbers := random(n/4*3+8), make([]byte, n)
			MaxSixes(numbers, want)
			got := append(random(n/4*3), want[n/4*3:]...) // the last bytes must stay
			if PackSixes(got, numbers); !bytes.Equal(got, want) {
				t.Fatalf("%d numbers: %v, want %v", n, got, want)
			}
		}
	})
}

func BenchmarkVector(b *testing.B) {
	const n = 120_000
	dst, x, y := make([]byte, n), bytes.Repeat([]byte{1}, n), bytes.Repeat([]byte{2}, n)
	for name, f := range map[string]func(){
		"OnesCount": func() { OnesCount(x) },
		"Combine":   func() { Combine(Or, dst, x, y) },
		"Run":       func() { Run(x, 1) },
		"MaxSixes":  func() { MaxSixes(dst, x) },
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(n)
			for b.Loop() {
				f()
			}
		})
	}
}
