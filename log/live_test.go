package log

import (
	"io/fs"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/vfs"
)

// watched is a file system that records each access to a file or directory. One chosen access waits
// until act is done. act runs when everything else that can continue has done so.
type watched struct {
	vfs.FS
	mu    sync.Mutex
	looks []string
	at    string // the access that waits; "": none
	nth   int    // its number among accesses with the same name
	act   func()
}

func (w *watched) look(what, name string) {
	what += " " + name
	w.mu.Lock()
	w.looks = append(w.looks, what)
	hit := what == w.at && w.nth == 0
	if what == w.at {
		w.nth--
	}
	w.mu.Unlock()
	if hit {
		time.Sleep(time.Millisecond) // of the bubble: all others are blocked then
		w.act()
	}
}

func (w *watched) ReadDir(name string) ([]string, error) {
	w.look("list", name)
	return w.FS.ReadDir(name)
}

func (w *watched) Stat(name string) (fs.FileInfo, error) {
	w.look("stat", name)
	return w.FS.Stat(name)
}

func (w *watched) Open(name string) (vfs.File, error) {
	w.look("open", name)
	return w.FS.Open(name)
}

// TestReadWhileSegmentsEnd opens a directory for reading while another process uses it. At every
// access to its files, one after the other, the writer continues: it appends groups over several
// shards, ends segments of one shard or of all, and begins a generation. In a second pass it also
// seals the ended segments. What is opened must be undamaged, and must have all parts of each group
// or none.
func TestReadWhileSegmentsEnd(t *testing.T) {
	blockDecoder() // its channels must belong to no bubble
	const shards = 4
	for _, rolled := range []uint64{0b0001, 0b0010, 0b1000, 0b0110, 0b1111, 0b10000, 0b11111} {
		looks := readWhile(t, shards, rolled, false, "", 0)
		seen := map[string]int{}
		for _, l := range looks {
			readWhile(t, shards, rolled, false, l, seen[l])
			readWhile(t, shards, rolled, true, l, seen[l])
			seen[l]++
		}
	}
}

// putAll appends a group over all shards, and flushes it.
func putAll(t *testing.T, d *Dir, txn uint64) {
	t.Helper()
	for _, l := range d.logs {
		l.Begin(1000, ByClient, txn, 1<<len(d.logs)-1)
		l.Append(set("key", "value"))
		l.End()
	}
	for _, l := range d.logs {
		if err := l.Flush(); err != nil {
			t.Error(err)
		}
	}
}

// readWhile returns the accesses. rolled has a bit for each shard that ends a segment, and one more
// for a new generation.
func readWhile(t *testing.T, shards int, rolled uint64, seal bool, at string, nth int) (looks []string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		mem := crashfs.New()
		o := testOptions(mem)
		o.Shards, o.sealSizes = shards, tinySeals
		d, _ := mustOpen(t, o)
		txn := uint64(0)
		group := func() {
			txn++
			putAll(t, d, txn)
		}
		group()
		w := &watched{FS: mem, at: at, nth: nth}
		w.act = func() {
			for i := range shards {
				group()
				if rolled&(1<<i) == 0 {
					continue
				}
				if err := d.Log(i).roll(); err != nil {
					t.Error(err)
				}
			}
			if rolled&(1<<shards) != 0 {
				if err := d.NewGeneration(CauseFlush); err != nil {
					t.Error(err)
				}
			}
			group()
			if !seal {
				return
			}
			if _, err := d.Seal(); err != nil {
				t.Error(err)
			}
		}
		ro, rec, err := Examine(w, o.Dir)
		if err != nil {
			t.Fatalf("at %s: %v", at, err)
		}
		defer ro.Close(false) //nolint:errcheck // only read
		for i, s := range rec.Shards {
			if len(s.Damage) > 0 || s.Stray != nil {
				t.Errorf("at %s: shard %d: damage %v, stray %v", at, i, s.Damage, s.Stray)
			}
		}
		mustBeWhole(t, ro)
		if at != "" && txn == 1 {
			t.Errorf("at %s: the writer has not gone on", at)
		}
		looks = w.looks
		if err := d.Close(false); err != nil {
			t.Error(err)
		}
	})
	return looks
}

// TestNewestSegmentGrowsAndIsSealed: a read-only Dir reads exactly the frames that it has found,
// although the writer has since filled their segment and sealed it.
func TestNewestSegmentGrowsAndIsSealed(t *testing.T) {
	o := testOptions(vfs.NewMem())
	o.sealSizes, o.SegmentBytes = tinySeals, 4<<20
	d, _ := mustOpen(t, o)
	start := d.Log(0).Tail()

	// The read-only logs end before the first frame, and in the middle and at the end of chunks.
	var logs []*Log
	for range 60 {
		ro, _, err := OpenReadOnly(o.FS, o.Dir)
		if err != nil {
			t.Fatal(err)
		}
		logs = append(logs, ro.Log(0))
		put(t, d.Log(0), 2)
	}
	if err := d.Log(0).roll(); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Seal(); err != nil || there(o.FS, segmentPath(1)) {
		t.Fatalf("the raw segment is still there: %v", err)
	}

	prefixes := [][]byte{[]byte("key:")}
	for groups, l := range logs {
		for _, options := range []ReaderOptions{
			{}, {Once: true}, {Background: true}, {Prefixes: prefixes}, {Prefixes: prefixes, Groups: true},
		} {
			if frames, end := readAll(t, l, start, options); frames != 2*groups || end != l.Tail() {
				t.Errorf("%d groups, %+v: %d frames up to %v", groups, options, frames, end)
			}
		}
		if near, ok := l.NearTime(start, math.MaxInt64); !ok || l.Tail().Less(near) {
			t.Errorf("the log ends at %v, but NearTime returns %v, %v", l.Tail(), near, ok)
		}
	}
}
