package log

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/vfs"
)

// TestNearTime: the cursor is shortly before the end of the frames up to a time.
func TestNearTime(t *testing.T) {
	o := testOptions(vfs.NewMem())
	o.sealSizes, o.SegmentBytes = tinySeals, 4<<20
	d, _ := mustOpen(t, o)
	l, start := d.Log(0), d.Log(0).Tail()
	const frames, eachMS, size = 7000, 70, 100
	for i := range int64(frames) {
		l.Begin(1+i/eachMS, ByClient, 0, 0)
		l.Append(set("k", strings.Repeat("v", size)))
		l.End()
	}
	if err := d.NewGeneration(CauseFlush); err != nil {
		t.Fatal(err)
	}
	check := func(segment string, within int) {
		t.Helper()
		for ms := range uint64(frames/eachMS + 1) {
			near, ok := l.NearTime(start, int64(ms))
			if end := ms * eachMS; !ok || near.Offset > end || end-near.Offset > uint64(within/size) {
				t.Errorf("%s: time %d ends at offset %d: %v, %v", segment, ms, end, near, ok)
			}
		}
	}

	check("raw", seekGranule)
	l.find(start).index.end(0)
	check("raw, without a seek index", seekGranule)
	if _, err := d.Seal(); err != nil {
		t.Fatal(err)
	}
	check("sealed", tinySeals.chunk)
}
