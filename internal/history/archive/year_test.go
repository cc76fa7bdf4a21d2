package archive_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

const (
	minuteMS = 60_000
	hourMS   = 60 * minuteMS
	dayMS    = 24 * hourMS
)

// aging is a server with tiny segments. The key "now" has the time of its last write.
type aging struct {
	t      *testing.T
	s      *gate.Store
	a      *archive.Archiver
	bucket *bucket
	bornMS int64

	stopTime func() time.Duration // from the next start on; may be nil
}

// newAging starts a server. With segmentBytes 0, it has the default segments.
func newAging(t *testing.T, shards int, segmentBytes int64) *aging {
	clock, disk := &gate.Clock{MS: 1_800_000_000_000}, vfs.NewMem()
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Snapshots: &upkeep.Policy{Keep: 1}, PinFor: archive.Pin,
		Log: log.Options{
			FS: disk, Dir: gate.Dir, Shards: shards, SegmentBytes: segmentBytes, Window: 1, HashSeed: 1, Now: clock.Now,
		},
	})
	must(t, err)
	t.Cleanup(func() { _ = e.Close(false) })
	x := &aging{t: t, s: gate.Over(t, e, disk, clock), bucket: newBucket(), bornMS: clock.Now()}
	x.start()
	return x
}

// start does what a starting server does with its archive.
func (x *aging) start() {
	e := x.s.E
	x.a = archive.New(archive.Source{
		FS: e.FS(), Dir: e.DirAfter, ConsistentPoint: e.ConsistentPoint, Now: e.Now,
		RequestedSets: e.Snapshots().RequestedSets,
	}, archive.Options{Store: x.bucket, StopTime: x.stopTime})
	x.pass()
}

func (x *aging) pass() { must(x.t, x.a.Pass(x.t.Context())) }

// write changes both shards.
func (x *aging) write() { x.s.Do(fmt.Sprintf("MSET now %d a 1 b 1 c 1 d 1 e 1", x.s.Clock.Now())) }

// hour lets an hour go by, with a segment in every 6 minutes, and a snapshot. Each week has a
// flush. A quick hour has fewer writes and no pass.
func (x *aging) hour(quick bool) {
	for minute := 1; minute <= 60; minute++ {
		x.s.Clock.Advance(minuteMS)
		if (x.s.Clock.Now()-x.bornMS)%(7*dayMS) == 6*minuteMS {
			x.s.Do("FLUSHALL")
		}
		if minute%6 == 0 {
			must(x.t, x.s.E.Dir().EndSegments())
		}
		if minute%6 == 0 || !quick {
			x.write()
		}
		if minute == 30 {
			must(x.t, x.s.E.Snapshots().Save())
		}
		if !quick {
			x.pass()
		}
	}
}

// grow lets the archive reach an age.
func (x *aging) grow(days int64) {
	for x.s.Clock.Now() < x.bornMS+days*dayMS {
		x.hour(true)
		x.a.SkipPatrol()
		x.pass()
	}
}

// restore restores a point, and checks the time of its last write.
func (x *aging) restore(p history.Point, wantMS int64) {
	catalog, err := archive.ReadCatalog(x.t.Context(), x.bucket)
	must(x.t, err)
	src, done, err := source.Of(catalog.Open(x.t.Context(), 0))
	must(x.t, err)
	defer done()
	b, err := history.BuildFrom(src, p, nil, nil)
	must(x.t, err)
	defer b.Release()
	x.wantNow(wantMS, func(get *command.Command, args [][]byte, w *resp.Writer) error {
		return (&past.State{Built: b, Point: p}).Read(0, get, args, x.s.E.Limits(), w)
	})
}

func (x *aging) pastAt(p history.Point, wantMS int64) {
	open := func(ctx context.Context, seed uint64) (history.Source, func(), error) {
		return source.Of(archive.OpenOwn(ctx, x.bucket, archive.Owner{Seed: seed, Lineage: x.s.E.Dir().Lineage(0)}))
	}
	x.wantNow(wantMS, func(get *command.Command, args [][]byte, w *resp.Writer) error {
		return (&past.Past{Engine: x.s.E, Archive: open}).At(x.t.Context(), p, 0, get, args, w)
	})
}

func (x *aging) wantNow(ms int64, run func(*command.Command, [][]byte, *resp.Writer) error) {
	var w resp.Writer
	args := bytes.Fields([]byte("GET now"))
	must(x.t, run(command.Lookup(args[0]), args, &w))
	if got := string(w.Buf); !strings.Contains(got, fmt.Sprint(ms)) {
		x.t.Fatalf("the state is that of %q, want %d", got, ms)
	}
}

// cost has requests, bytes moved, and bytes allocated.
type cost [3]float64

var jobs = []string{"an hour of archiving", "restore of the newest state", "restore of a time", "PAST.AT", "a start"}

// measure returns the mean cost of each of the jobs over some hours, in which the head fills and
// empties.
func (x *aging) measure() []cost {
	const hours = 5
	costs, rng := make([]cost, len(jobs)), rand.New(rand.NewPCG(1, 2))
	age := (x.s.Clock.Now() - x.bornMS) / hourMS
	x.hour(false) // the first hour has nothing to delete
	for n := range int64(hours) {
		ms := x.bornMS + (1+rng.Int64N(age-2))*hourMS + n*12*minuteMS
		for i, job := range []func(){
			func() { x.hour(false) },
			func() { x.restore(history.Latest(), x.s.Clock.Now()) },
			func() { x.restore(history.AtTime(ms+minuteMS/2), ms) },
			func() { x.pastAt(history.AtTime(ms+minuteMS/2), ms) },
			x.start,
		} {
			var before, after runtime.MemStats
			runtime.GC() // twice, so that each job begins with empty pools
			runtime.GC()
			was := x.bucket.bill
			runtime.ReadMemStats(&before)
			job()
			runtime.ReadMemStats(&after)
			costs[i][0] += float64(x.bucket.writes+x.bucket.reads-was.writes-was.reads) / hours
			costs[i][1] += float64(x.bucket.bytes-was.bytes) / hours
			costs[i][2] += float64(after.TotalAlloc-before.TotalAlloc) / hours
		}
	}
	return costs
}

// TestYear compares the archive of a day with that of a year. The gate's year has five days. An
// hour of archiving includes its share of the daily check.
func TestYear(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t, "pools drop memory at random")
	days := int64(5)
	if tier.InFull(t) {
		days = 365
	}
	x := newAging(t, shards, 64<<10)
	x.grow(1)
	young := x.measure()
	x.grow(days)
	objects := int64(x.bucket.objects.Len())
	t.Logf("%d objects after %d days", objects, days)
	if objects < 200_000*days/365 {
		t.Error("that is less than 200,000 a year")
	}
	for i, old := range x.measure() {
		for j, unit := range []string{"requests", "bytes", "bytes allocated"} {
			t.Logf("%-28s %-15s %10.0f -> %10.0f  %.2f", jobs[i], unit, young[i][j], old[j], old[j]/young[i][j])
			if young[i][j] == 0 || old[j] > 2*young[i][j] {
				t.Error("that is more than twice as much")
			}
		}
	}
}
