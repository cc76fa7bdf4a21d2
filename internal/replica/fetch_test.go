package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/kevydb/kevy/resp"
)

// TestFetchLeavesNoGarbage asks for the same piece many times, and returns each reply to the pool
// as a connection does.
func TestFetchLeavesNoGarbage(t *testing.T) {
	const position, piece, times = 100, 256 << 10, 200
	e, p := sourceOf(t, 1)
	noise := make([]byte, 2*piece)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	run(t, e, "SET", "k", string(noise))

	l := p.link(t)
	if _, err := l.Offer(nil); err != nil {
		t.Fatal(err)
	}
	stored := make([]byte, piece)
	if _, err := l.files[0].ReadAt(stored, position); err != nil {
		t.Fatal(err)
	}
	var want resp.Writer
	want.Bulk(stored)

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range times {
		var w resp.Writer
		err := l.Fetch([][]byte{[]byte("0"), fmt.Append(nil, position), fmt.Append(nil, piece)}, &w)
		if err != nil || !bytes.Equal(w.Buf, want.Buf) {
			t.Fatalf("got %.30q, %v, want %.30q", w.Buf, err, want.Buf)
		}
		resp.ReturnBuffer(w.Buf)
	}
	runtime.ReadMemStats(&after)

	// Under the race detector, a pool drops a quarter of its buffers.
	if each := (after.TotalAlloc - before.TotalAlloc) / times; each > piece*3/4 {
		t.Errorf("a piece of %d KB allocates %d KB", piece>>10, each>>10)
	}
}
