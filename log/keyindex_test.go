package log

import (
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
)

// keyed is a log with many keys. The key "rare" is in a few frames of all shapes.
type keyed struct {
	t      *testing.T
	l      *Log
	frames int
	want   []Cursor // the frames that concern the key "rare"
}

// write appends n groups of 100 frames. Every second group arrives as bytes, as on a replica.
func (k *keyed) write(n int) {
	k.t.Helper()
	words := [][]byte{[]byte("a"), []byte("b"), []byte("rare"), []byte("c")}
	rare := []*effect.Effect{
		set("rare", "1"), {Op: effect.MSet, Args: words}, {Op: effect.Del, Args: words}, {Op: effect.FlushDB},
	}
	for group := range n {
		if err := k.l.Reserve(100 * 100); err != nil {
			k.t.Fatal(err)
		}
		from := k.l.Tail()
		enc := NewEncoder(0, from, 0)
		begin, add, end := k.l.Begin, k.l.Append, k.l.End
		if group%2 == 1 {
			begin, add, end = enc.Begin, enc.Append, enc.End
		}

		begin(1000, ByClient, 0, 0)
		for i := range uint64(100) {
			e := set(fmt.Sprint("rare", k.frames), "value")
			if k.frames++; k.frames%5050 == 0 {
				e = rare[len(k.want)/2%len(rare)]
				k.want = append(k.want, Cursor{from.Generation, from.Offset + i})
			}
			add(e)
		}
		end()

		var err error
		if len(enc.Buf) > 0 {
			_, err = k.l.AppendRaw(from, enc.Buf)
		}
		if err = errors.Join(err, k.l.Flush()); err != nil {
			k.t.Fatal(err)
		}
	}
}

// read checks that a reader finds the frames of the key. It returns how many frames the reader has
// returned.
func (k *keyed) read(what string) (frames int) {
	k.t.Helper()
	r, err := k.l.NewReader(k.l.Oldest(), ReaderOptions{
		Limit: LimitWritten, Follow: true, Prefixes: [][]byte{[]byte("rare")}, WholeKeys: true,
	})
	if err != nil {
		k.t.Fatal(err)
	}
	defer r.Close()
	var got []Cursor
	f, err := r.Next()
	for ; err == nil; f, err = r.Next() {
		if frames++; !f.Single || string(f.Key) == "rare" {
			got = append(got, f.Cursor)
		}
	}
	if err != io.EOF || !slices.Equal(got, k.want) || r.Cursor() != k.l.Tail() {
		k.t.Errorf("%s: read up to %v: %v\n got %v\nwant %v", what, r.Cursor(), err, got, k.want)
	}
	return frames
}

// TestKeyIndex: a reader of one key gets all frames that concern the key, and passes over most
// others.
func TestKeyIndex(t *testing.T) {
	o := testOptions(vfs.NewMem())
	o.SegmentBytes = 2 * leastIndexed
	o.sealSizes = defaultSealSizes
	o.sealSizes.chunk = 100 << 10
	d, _ := mustOpen(t, o)
	k := &keyed{t: t, l: d.Log(0)}
	check := func(what string) {
		t.Helper()
		if n := k.read(what); n > k.frames*3/4 {
			t.Errorf("%s: %d of %d frames were read", what, n, k.frames)
		}
	}
	k.write(250)
	if err := d.NewGeneration(CauseFlush); err != nil {
		t.Fatal(err)
	}

	// The offsets of an aborted group are used again, for other keys.
	k.l.Begin(1000, ByClient, 0, 0)
	for range 3 * filterKeys {
		k.l.Append(set("aborted", "1"))
	}
	k.l.Abort()
	k.write(250)
	check("raw")

	if err := d.Close(true); err != nil {
		t.Fatal(err)
	}
	d, _ = mustOpen(t, o)
	k.l = d.Log(0)
	k.write(60)
	k.read("after a restart")
	for d.maintainKeyIndex() {
		k.read("while the index is made")
	}
	check("with a new index")

	if n, err := d.Seal(); n == 0 || err != nil {
		t.Fatalf("sealed %d segments: %v", n, err)
	}
	check("sealed")
}

// TestKeyIndexShrinks: a shrunk index keeps its newest filters, and may grow again later.
func TestKeyIndexShrinks(t *testing.T) {
	d, _ := mustOpen(t, testOptions(vfs.NewMem()))
	k := &keyed{t: t, l: d.Log(0)}
	x := &k.l.keys
	k.write(120)
	usual, newest := x.most, x.filters[len(x.filters)-1]
	x.prepend(make([]keyFilter, usual))

	d.ShrinkCache(true)
	if n := len(x.filters); n != usual/smallShare || x.filters[n-1] != newest {
		t.Errorf("%d of %d filters are left, up to %+v", n, usual, x.filters[n-1])
	}
	k.read("with a shrunk index")
	if d.ShrinkCache(false); x.most != usual {
		t.Errorf("room for %d filters, and %d before", x.most, usual)
	}
}

// TestKeyIndexIsBounded: the index drops its oldest filters, and their frames are read again.
func TestKeyIndexIsBounded(t *testing.T) {
	d, _ := mustOpen(t, testOptions(vfs.NewMem()))
	k := &keyed{t: t, l: d.Log(0)}
	x := &k.l.keys
	x.most = 3
	k.write(120)
	if room := x.prepend(make([]keyFilter, 2)); room || len(x.filters) != x.most {
		t.Errorf("%d filters, room for more: %v", len(x.filters), room)
	}
	k.read("with few filters")
	if x.dropBefore(k.l.Tail()); len(x.filters) > 0 {
		t.Errorf("%d filters of dropped frames", len(x.filters))
	}
}

// TestProbes: every key has eight different bits, so no key is much slower to find than others.
func TestProbes(t *testing.T) {
	for i := range 2000 {
		p := probeOf(fmt.Append(nil, i))
		first, a := p.half(0)
		second, b := p.half(1)
		if first == second || bits.OnesCount64(a)+bits.OnesCount64(b) != 8 {
			t.Fatalf("key %d: %+v", i, p)
		}
	}
}
