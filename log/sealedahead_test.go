package log

import (
	"math/rand/v2"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/crashfs"
)

// flushedThrice returns a directory of two shards with four segments each. Its manifest on disk
// names only the generation of the first ones.
func flushedThrice(t *testing.T) (*Dir, *crashfs.FS) {
	t.Helper()
	disk := crashfs.New()
	o := testOptions(disk)
	o.Shards, o.sealSizes = 2, tinySeals
	d, _ := mustOpen(t, o)
	stopCommitters(d)
	for range 3 {
		put(t, d.Log(0), 10)
		put(t, d.Log(1), 10)
		flushOnce(t, d)
	}
	return d, disk
}

// sealForArchive seals a segment of the first shard, as the archive does.
func sealForArchive(t *testing.T, d *Dir, number uint64) {
	t.Helper()
	if err := d.SealSegment(0, number); err != nil || !d.Log(0).SegmentList()[number-1].Sealed {
		t.Fatalf("segment %d is not sealed: %v", number, err)
	}
}

func TestSealSegmentWaitsForTheManifest(t *testing.T) {
	for seed := range uint64(10) {
		d, disk := flushedThrice(t)
		sealForArchive(t, d, 1+seed%3)
		if got := recoveredTail(t, disk.Crash(rand.New(rand.NewPCG(seed, 0)))); got != d.Log(0).Tail() {
			t.Errorf("after a power failure the log ends at %v, want %v", got, d.Log(0).Tail())
		}
	}
}

func TestManifestOlderThanASealedSegment(t *testing.T) {
	for _, sealed := range [][]uint64{{1}, {2}, {3}, {1, 2}, {1, 2, 3}} {
		d, disk := flushedThrice(t)
		put(t, d.Log(0), 5)
		d.unsynced.unpublished.Store(0) // so sealing publishes no manifest, as in an older release
		for _, number := range sealed {
			sealForArchive(t, d, number)
		}

		// A tool and a start find all frames.
		killed := disk.KillClone()
		_, seen, err := OpenReadOnly(killed, "data")
		if err != nil {
			t.Fatalf("sealed %v: %v", sealed, err)
		}
		next, rec := mustOpen(t, testOptions(killed))
		for i, l := range d.logs {
			if seen.Shards[i].Found != l.Tail() || rec.Shards[i].Found != l.Tail() {
				t.Errorf("sealed %v: a tool finds %v, a start %v, want %v",
					sealed, seen.Shards[i].Found, rec.Shards[i].Found, l.Tail())
			}
		}

		// The start has made the frames durable.
		for seed := range uint64(10) {
			if got := recoveredTail(t, killed.Crash(rand.New(rand.NewPCG(seed, 0)))); got != next.Log(0).Tail() {
				t.Errorf("sealed %v: after a power failure the log ends at %v, want %v", sealed, got, next.Log(0).Tail())
			}
		}
	}
}
