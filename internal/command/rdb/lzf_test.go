package rdb

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

// compressible returns n bytes of few different letters, with repeated parts.
func compressible(rng *rand.Rand, n int) []byte {
	out := make([]byte, 0, n)
	letters := 1 + rng.IntN(256)
	for len(out) < n {
		if at := len(out); at > 0 && rng.IntN(4) == 0 {
			from := rng.IntN(at)
			out = append(out, out[from:min(at, from+rng.IntN(400))]...)
			continue
		}
		for range 1 + rng.IntN(40) {
			out = append(out, byte(rng.IntN(letters)))
		}
	}
	return out[:n]
}

// pack returns in compressed, or nil if that is not shorter.
func pack(in []byte) []byte {
	if out, ok := appendPacked(nil, in); ok {
		return out
	}
	return nil
}

// TestPack checks that a compressed string is shorter and expands to the original, whatever was
// compressed before.
func TestPack(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	packed := 0
	for i := range 3000 {
		in := compressible(rng, rng.IntN([]int{30, 600, 20000}[i%3]))
		b := pack(in)
		if b == nil {
			continue
		}
		packed++
		if len(b) > len(in)-4 {
			t.Fatalf("%d bytes become %d", len(in), len(b))
		}
		if out, ok := unpack(nil, b, uint64(len(in))); !ok || !bytes.Equal(out, in) {
			t.Fatalf("%d bytes %.100q expand to %.100q", len(in), in, out)
		}
	}
	if packed < 1000 {
		t.Errorf("%d of 3000 were compressed", packed)
	}
}

// TestPackSamples checks which long strings are compressed: not one that would hardly shrink, but
// one whose compressible part comes late, and one with only distant repeats.
func TestPackSamples(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	letters := make([]byte, 1<<20)
	for i := range letters {
		letters[i] = 'a' + byte(rng.IntN(26))
	}
	if b := pack(letters[:sampledFrom-1]); b == nil || len(b) < sampledFrom*7/8 {
		t.Errorf("%d random letters become %d bytes, want a small gain", sampledFrom-1, len(b))
	}
	if b := pack(letters); b != nil {
		t.Errorf("%d random letters were compressed to %d bytes", len(letters), len(b))
	}

	for name, in := range map[string][]byte{
		"late zeros":      append(bytes.Clone(letters), make([]byte, sampleEvery)...),
		"distant repeats": bytes.Repeat(letters[:lzfDistance-100], 20),
	} {
		if out, ok := unpack(nil, pack(in), uint64(len(in))); !ok || !bytes.Equal(out, in) {
			t.Errorf("%s: not compressed, or not to the same bytes", name)
		}
	}
}

// TestPackForgets checks that positions of earlier strings are forgotten after 4 GiB.
func TestPackForgets(t *testing.T) {
	m := lzfMatchers.Get().(*lzfMatcher)
	m.base = 1<<32 - 100
	lzfMatchers.Put(m)
	in := bytes.Repeat([]byte("abcdefgh"), 50)
	want := pack(in)
	for range 5 {
		if got := pack(in); !bytes.Equal(got, want) {
			t.Fatalf("%q, then %q", want, got)
		}
	}
	if out, ok := unpack(nil, want, uint64(len(in))); !ok || !bytes.Equal(out, in) {
		t.Errorf("%q", out)
	}
}

// FuzzPack checks that any string can be compressed, and expands to the original.
func FuzzPack(f *testing.F) {
	f.Add([]byte("abcabcabcabcabcabcabcabcabcabc"))
	f.Add(bytes.Repeat([]byte{0}, 1000))
	f.Fuzz(func(t *testing.T, in []byte) {
		if b := pack(in); b != nil {
			if out, ok := unpack(nil, b, uint64(len(in))); !ok || !bytes.Equal(out, in) {
				t.Fatalf("%q expands to %q", in, out)
			}
		}
	})
}

func BenchmarkPack(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 1))
	letters, records := make([]byte, 100_000), []byte(nil)
	for i := range letters {
		letters[i] = 'a' + byte(rng.IntN(26))
	}
	for i := range 100 {
		records = fmt.Appendf(records, "\x02\x01%c\x01\x00\x01\x92value:%012d\x13\x04\x01", i, i)
	}
	for name, in := range map[string][]byte{"short": letters[:1000], "long": letters, "records": records} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(in)))
			var out []byte
			for b.Loop() {
				out, _ = appendPacked(out[:0], in)
			}
		})
	}
}
