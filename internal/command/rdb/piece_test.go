package rdb

import (
	"bufio"
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"runtime"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

// Garbage of the value's size would make the peak of memory depend on when the collector runs.
func TestPiecesShareMemory(t *testing.T) {
	tier.Long(t)
	items := make([][]byte, 80_000)
	for i := range items {
		items[i] = fmt.Appendf(nil, "%0200d", i)
	}
	stream := new(StreamValue)
	for i := 0; i < len(items); i += 2 {
		stream.Entries = append(stream.Entries, Entry{ID{uint64(i + 1), 0}, items[i : i+2]})
	}
	all := bytes.Join(items, nil)

	for _, v := range []Value{
		{Kind: List, Items: items},
		{Kind: Set, Items: items},
		{Kind: Hash, Items: items},
		{Kind: ZSet, Items: items, Scores: make([]float64, len(items))},
		{Kind: Stream, Stream: stream},
	} {
		for _, plain := range []bool{false, true} {
			in, sum := bufio.NewReader(bytes.NewReader(Append(nil, &v, Redis, plain))), crc32.NewIEEE()
			r := reader{file: &source{in: in}, pieces: func(p *Piece) bool { writeTexts(sum, &p.Value); return true }}

			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			last := r.value()
			runtime.ReadMemStats(&after)
			if writeTexts(sum, &last); r.bad || sum.Sum32() != crc32.ChecksumIEEE(all) {
				t.Errorf("kind %v, plain %t: the pieces differ from the value, bad %t", v.Kind, plain, r.bad)
			}
			if made := after.TotalAlloc - before.TotalAlloc; made > uint64(len(all)/2) {
				t.Errorf("kind %v, plain %t: %d bytes were allocated for %d", v.Kind, plain, made, len(all))
			}
		}
	}
}

// writeTexts writes the strings of a collection in their order. An entry has one field.
func writeTexts(w io.Writer, v *Value) {
	for _, item := range v.Items {
		w.Write(item)
	}
	if v.Stream != nil {
		for _, e := range v.Stream.Entries {
			w.Write(e.Fields[0])
			w.Write(e.Fields[1])
		}
	}
}
