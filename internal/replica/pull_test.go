package replica

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// liveBytes returns the size of the heap without garbage and pooled buffers.
func liveBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestIdleLinkHoldsLittle lets a link catch up on 16 shards. Afterwards it keeps neither the frames
// of its last reply nor a buffer for each shard, and still gets new frames.
func TestIdleLinkHoldsLittle(t *testing.T) {
	e, p := sourceOf(t, 16)
	_, at := e.Tails()
	l := p.link(t)
	pull := func() {
		t.Helper()
		args := [][]byte{fmt.Append(nil, maxReply), []byte("0")}
		for _, c := range at {
			args = append(args, fmt.Append(nil, c.Generation), fmt.Append(nil, c.Offset))
		}
		l.Pull(t.Context(), args, Output{Writer: new(resp.Writer)})
		for _, part := range l.parts {
			at[part.shard] = log.Cursor{Generation: part.gen.Generation, Offset: part.next}
		}
		if _, tails := e.Tails(); fmt.Sprint(at) != fmt.Sprint(tails) {
			t.Fatalf("the link is at %v, and the log ends at %v", at, tails)
		}
	}

	for i := range 160 {
		run(t, e, "SET", fmt.Sprint("k", i), strings.Repeat("v", 20<<10))
	}
	before := liveBytes()
	pull()
	if kept := liveBytes() - before; kept > 2<<20 {
		t.Errorf("the link keeps %d KB", kept>>10)
	}
	run(t, e, "SET", "k", "v")
	pull()
}
