package rdb

import (
	"bufio"
	"bytes"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/kevydb/kevy/internal/base/threshold"
)

// TestStringPieces checks that the pieces of a string, damaged or not, give what a whole read
// gives.
func TestStringPieces(t *testing.T) {
	defer func(usual int) { threshold.PieceBytes = usual }(threshold.PieceBytes)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 100 {
		threshold.PieceBytes = 100 + rng.IntN(10_000)
		payload := Append(nil, &Value{Kind: String, Text: compressible(rng, 90_000+i)}, Redis, i%5 > 0)
		switch i % 4 {
		case 1:
			payload[1+rng.IntN(len(payload)-1)]++
		case 2:
			payload = payload[:1+rng.IntN(len(payload))]
		}
		whole := reader{b: payload}
		want := whole.value().Text

		var got []byte
		r := reader{file: &source{in: bufio.NewReader(bytes.NewReader(payload))}, pieces: func(p *Piece) bool {
			if p.Offset != int64(len(got)) || p.Offset+int64(len(p.Text)) > p.Size {
				t.Errorf("string %d: %d bytes at %v follow %d bytes", i, len(p.Text), p.Place, len(got))
			}
			got = append(got, p.Text...)
			return true
		}}
		last := r.value().Text
		if r.bad != whole.bad || (!r.bad && !bytes.Equal(append(got, last...), want)) || !r.inPieces {
			t.Errorf("string %d: %d bytes, bad %v; want %d, %v", i, len(got)+len(last), r.bad, len(want), whole.bad)
		}
	}
}

// A buffer for each piece would make the peak of memory depend on when the collector runs.
func TestStringPiecesShareABuffer(t *testing.T) {
	const size = 32 << 20
	text := compressible(rand.New(rand.NewPCG(1, 2)), size)
	for _, packed := range []bool{false, true} {
		in := bufio.NewReader(bytes.NewReader(Append(nil, &Value{Kind: String, Text: text}, Redis, packed)))
		r := reader{file: &source{in: in}, pieces: func(*Piece) bool { return true }}

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r.value()
		runtime.ReadMemStats(&after)
		if made := after.TotalAlloc - before.TotalAlloc; r.bad || made > size/4 {
			t.Errorf("packed %t: %d bytes were allocated, bad %t", packed, made, r.bad)
		}
	}
}
