package archive_test

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// since returns what was added to a bill.
func (b bill) since(was bill) bill {
	return bill{
		b.writes - was.writes, b.deletes - was.deletes, b.reads - was.reads,
		b.bytes - was.bytes, b.uploaded - was.uploaded, b.setBytes - was.setBytes,
	}
}

// checkTraffic checks the bill of a busy server that has written so many bytes of raw log. most
// limits the ratio of its uploads to these.
func (b bill) checkTraffic(t *testing.T, raw int64, most float64) {
	t.Helper()
	up, down := float64(b.uploaded-b.setBytes)/float64(raw), float64(b.bytes-b.uploaded)/float64(b.uploaded)
	t.Logf("uploads are %.2f times the raw log, plus snapshots; downloads are %.2f%% of the uploads", up, 100*down)
	if up < 1 || up > most || down > 0.02 {
		t.Errorf("want 1 to %.1f times, and at most 2%%", most)
	}
}

// rawBytes returns the size of the log that the archive lacks.
func (x *aging) rawBytes() int64 { return x.a.Status().LagBytes }

// TestBusyShardSendsEachByteOnce has the parts of the guide's load with 16 shards.
func TestBusyShardSendsEachByteOnce(t *testing.T) {
	const passes = 80 // more parts than the reader's cache has entries
	x, raw := newAging(t, 1, 0), int64(0)
	for range passes {
		x.s.Clock.Advance(minuteMS)
		x.s.Do(fmt.Sprintf("MSET now %d k %0300000d", x.s.Clock.Now(), 0))
		_, err := x.s.E.ConsistentPoint()
		must(t, err)
		raw += x.rawBytes()
		x.pass()
	}
	x.bucket.checkTraffic(t, raw, 1.3)

	was := x.bucket.bill
	x.restore(history.Latest(), x.s.Clock.Now())
	if b := x.bucket.since(was); b.bytes > raw*11/10 || b.reads > passes+10 {
		t.Errorf("a restore of %d bytes fetches %d, in %d requests", raw, b.bytes, b.reads)
	}
}

// TestCostOfAMonth prints the table of the backup guide. It measures some hours, and scales them.
// Those of a busy server fill a segment of each shard.
func TestCostOfAMonth(t *testing.T) {
	tier.Full(t)
	stopTime := time.Duration(config.Default().ShutdownTimeout) * time.Second
	for _, load := range []struct{ shards, perHour, hours, mbit int }{
		{2, 1, 48, 100},
		{16, 1, 48, 100},
		{2, 3_600_000, 1, 100},
		{16, 3_600_000, 2, 100},
		{2, 3_600_000, 1, 10},
		{16, 3_600_000, 2, 10},
	} {
		name := fmt.Sprintf("%d shards, %d writes an hour, %d Mbit", load.shards, load.perHour, load.mbit)
		t.Run(name, func(t *testing.T) {
			x := newAging(t, load.shards, 0)
			x.stopTime = func() time.Duration { return stopTime }
			x.start()
			measureMonth(x, load.perHour, load.hours, int64(load.mbit)*1e6/8)
		})
	}
}

// measureMonth has a link of rate bytes a second.
func measureMonth(x *aging, perHour, hours int, rate int64) {
	t, rng := x.t, rand.New(rand.NewPCG(1, 2))
	set := func(key int) { x.s.Do(fmt.Sprintf("SET session:%d %084d%016x", key, key, rng.Uint64())) }
	const keys = 100_000
	for key := range keys {
		set(key)
	}
	must(t, x.s.E.Snapshots().Save())
	x.pass()

	// Millions of writes are too slow under the race detector. The archiver's work depends on the
	// bytes of the log, so one long write then stands for 99, and compresses about as well. The next
	// write replaces it, which keeps the snapshots at their size.
	write, isBusy := set, perHour > 1
	if isBusy && !tier.InFull(t) {
		perHour /= 100
		source, random := rand.NewChaCha8([32]byte{}), make([]byte, 2500)
		write = func(key int) {
			_, _ = source.Read(random) // never fails
			x.s.Do(fmt.Sprintf("SET session:%d %s%s", key, strings.Repeat("0", 11_660), hex.EncodeToString(random)))
			set(key)
		}

		// The archiver estimates its lag from a segment's mean frame, so the keys' short ones stay apart.
		must(t, x.s.E.Dir().EndSegments())
		x.pass()
	}

	was, wasBytes := x.bucket.bill, x.a.Status().Bytes
	var raw int64
	most := 1.3
	for second, passedAt := 1, 0; second <= hours*3600; second++ {
		x.s.Clock.Advance(1000)
		for range perHour*second/3600 - perHour*(second-1)/3600 {
			write(rng.IntN(keys))
		}
		if second%3600 == 0 {
			must(t, x.s.E.Snapshots().Save())
		}

		// As Run does: a pass a minute after the last one, or earlier if a step of the log waits.
		_, err := x.s.E.ConsistentPoint()
		must(t, err)
		early := x.a.IsBacklogged(rate)
		if early {
			most = 1.4 // each pass sends the manifest, which also names more parts
		}
		if early || second == passedAt+60 || second == hours*3600 {
			raw, passedAt = raw+x.rawBytes(), second
			x.pass()
		}
	}

	// Over a month, nearly all segments are compressed, and nearly all retired objects are deleted.
	if isBusy {
		must(t, x.s.E.Dir().EndSegments())
		for key := range 200 {
			set(key)
		}
		x.pass()
	}
	x.s.Clock.Advance(hourMS)
	x.pass()

	b, scale := x.bucket.since(was), int64(30*24/hours)
	t.Logf("raw log %d MB, stored %d MB, uploaded %d MB, downloaded %d MB, %d PUTs, %d DELETEs, %d other requests",
		raw*scale/1e6, (wasBytes+(x.bucket.size()-wasBytes)*scale)/1e6, b.uploaded*scale/1e6,
		(b.bytes-b.uploaded)*scale/1e6, (b.writes-b.deletes)*scale, b.deletes*scale, b.reads*scale)
	if isBusy {
		b.checkTraffic(t, raw, most)
	}
	if st := x.a.Status(); st.State != archive.StateOK || st.LagMS != 0 {
		t.Errorf("%+v", st)
	}
	if sets := x.a.Status().Sets; !isBusy && sets > 2+hours/24 {
		t.Errorf("a quiet server has sent %d sets", sets)
	}
}

// TestManyFlushes checks that the work of a pass grows no faster than its segments, and that the
// sets between them let the head stay small.
func TestManyFlushes(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t, "pools drop memory at random")
	allocated := func(flushes int) uint64 {
		x := newAging(t, shards, 0)
		for range flushes {
			x.write()
			x.s.Do("FLUSHALL")
		}
		x.s.E.Snapshots().RequestSet()
		must(t, x.s.E.Snapshots().Save())

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		x.pass()
		runtime.ReadMemStats(&after)
		if sets, head := x.a.Status().Sets, len(content(t, x.bucket, "ARCHIVE")); sets == 0 || head > 50_000 {
			t.Errorf("after %d flushes: %d sets, and a head of %d bytes", flushes, sets, head)
		}
		return (after.TotalAlloc - before.TotalAlloc) / uint64(flushes)
	}
	few, many := allocated(100), allocated(400)
	t.Logf("bytes allocated for each flush: %d of 100, and %d of 400", few, many)
	if many > 2*few {
		t.Error("that is more than twice as much")
	}
}

// Each flush ends a segment in every shard. The archiver must forget those that leave the disk.
func TestGoneSegmentsAreForgotten(t *testing.T) {
	x := newAging(t, shards, 0)
	for range 20 {
		x.write()
		x.s.Do("FLUSHALL")
		x.pass()
	}
	x.hour(false)

	onDisk := 0
	for shard := range shards {
		onDisk += len(x.s.E.Dir().Log(shard).SegmentList())
	}
	if n := x.a.RememberedSegments(); n > onDisk {
		t.Errorf("the archiver remembers %d segments, and the directory has %d", n, onDisk)
	}
}
