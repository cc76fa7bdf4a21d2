package engine_test

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// The month's sizes are the defaults divided by 5,000. Segments are a little longer, to save files.
const (
	monthLimit   = 2 << 20
	monthSegment = 32 << 10
	valueBytes   = 2000
	minuteMS     = 60_000
	dayMS        = 24 * hourMS
)

// monthLoad says how a store is used.
type monthLoad struct {
	name   string
	writes func(hour int) int // in an hour of the day; 44 fill the limit in a day
	flush  string             // runs in database 1 each minute
}

var monthLoads = []monthLoad{
	{"quiet", func(hour int) int { return hour % 2 }, ""},
	{"day and night", func(hour int) int { return []int{2, 150, 20}[hour/8] }, ""},
	{"too busy", func(int) int { return 100 }, ""},
	{"FLUSHDB each minute", func(int) int { return 50 }, "FLUSHDB"},
}

// TestMonth runs the engine and the archiver on a fake clock, while an operator interferes. The
// judge is in keep_judge_test.go.
func TestMonth(t *testing.T) {
	tier.Long(t)
	days, seeds := 4, uint64(1)
	if tier.InFull(t) {
		days, seeds = 30, 5
	}
	for _, load := range monthLoads {
		for seed := range seeds {
			t.Run(fmt.Sprint(load.name, "/", seed), func(t *testing.T) { newMonth(t, load, seed).run(days) })
		}
	}
}

// TestLowerLimit lets a history shrink that was written under a much greater limit.
func TestLowerLimit(t *testing.T) {
	tier.Long(t)
	m := newMonth(t, monthLoad{writes: func(int) int { return 100 }}, 0)
	for _, limit := range []int64{4 * monthLimit, monthLimit / 2} {
		p := m.policy
		p.HistoryBytes = limit
		m.setPolicy(p)
		for hour := range 24 {
			m.liveHour(hour)
		}
	}
}

// monthDisk is the real disk without fsync. It counts the open files. A fifth of it is monthLimit.
type monthDisk struct {
	vfs.FS
	open atomic.Int64
}

type monthFile struct {
	vfs.File
	disk *monthDisk
}

func (*monthDisk) Space(string) (vfs.Space, error) {
	return vfs.Space{Total: 5 * monthLimit, Free: 50 << 30}, nil
}
func (*monthDisk) SyncDir(string) error                   { return nil }
func (d *monthDisk) Create(name string) (vfs.File, error) { return d.count(d.FS.Create(name)) }
func (d *monthDisk) Open(name string) (vfs.File, error)   { return d.count(d.FS.Open(name)) }
func (d *monthDisk) OpenReadWrite(name string) (vfs.File, error) {
	return d.count(d.FS.OpenReadWrite(name))
}

func (d *monthDisk) count(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	d.open.Add(1)
	return monthFile{f, d}, nil
}

func (monthFile) Sync() error { return nil }

func (f monthFile) Close() error {
	f.disk.open.Add(-1)
	return f.File.Close()
}

// month is one run of TestMonth.
type month struct {
	*gate.Store
	judge
	t        *testing.T
	load     monthLoad
	rng      *rand.Rand
	restarts bool // a restart would hide a leak, so one seed has none

	disk     *monthDisk
	dir      string
	policy   upkeep.Policy
	bucket   archive.Store
	archiver *archive.Archiver
}

func defaultPolicy() upkeep.Policy {
	return upkeep.Policy{
		GrowthPercent: 100, GrowthMin: 64 << 20 / 5000, GrowthIsDefault: true, Keep: 2, History: 24 * time.Hour,
	}
}

func newMonth(t *testing.T, load monthLoad, seed uint64) *month {
	stream := uint64(crc32.ChecksumIEEE([]byte(os.Getenv("SEED") + load.name)))
	m := &month{
		t: t, load: load, rng: rand.New(rand.NewPCG(seed, stream)), restarts: seed != 1,
		picks: rand.New(rand.NewPCG(stream, seed)),
		disk:  &monthDisk{FS: vfs.OS()}, dir: t.TempDir(), policy: defaultPolicy(),
		bucket: archive.NewFileStore(&monthDisk{FS: vfs.OS()}, t.TempDir()),
	}
	m.open(&gate.Clock{MS: 1_800_000_000_000})
	t.Cleanup(func() { m.Close() })
	m.sinceMS, m.changedMS = m.Clock.Now(), m.Clock.Now()
	m.Do("SET stays 1")
	m.record()
	return m
}

func (m *month) open(clock *gate.Clock) {
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Snapshots: new(m.policy), Chosen: &upkeep.Chosen{Time: true, Size: true, Sets: true},
		Databases: 2, PinFor: archive.Pin,
		Log: log.Options{FS: m.disk, Dir: m.dir, Shards: 2, HashSeed: 7, SegmentBytes: monthSegment, Window: 64 << 20 / 5000},
	})
	noError(m.t, err)
	e.StopHousekeeping()
	m.Store = gate.Over(m.t, e, m.disk, clock)

	// By default an archive keeps everything, and its manifest would grow for the whole month.
	m.archiver = archive.New(archive.Source{
		FS: m.disk, Dir: e.DirAfter, ConsistentPoint: e.ConsistentPoint, Now: e.Now,
		AwaitHorizon: e.Eraser().AwaitHorizon, SaveAtNewSegments: e.Snapshots().SaveAtNewSegments,
		Forgotten: func() ([]log.Cursor, <-chan struct{}) { return e.Eraser().Status().Before, nil },
	}, archive.Options{Store: m.bucket, KeepTime: 36 * time.Hour, MaxAge: e.Eraser().Age})
}

// run lives through the days. In a whole month the first and the last days are calm, so that they
// can be compared.
func (m *month) run(days int) {
	var third usage
	for day := 1; day <= days; day++ {
		calm := day == 1 || (days == 30 && (day <= 3 || day > 26))
		if calm {
			m.setPolicy(defaultPolicy())
		}
		files := 0
		for hour := range 24 {
			if !calm && m.rng.IntN(6) == 0 {
				m.interfere()
			}
			m.liveHour(hour)
			files += m.judgeHour()
		}
		switch {
		case day == 3 && days == 30:
			third = m.measure(files / 24)
		case day == 30:
			m.compare(third, m.measure(files/24))
		}
	}
}

// liveHour writes for an hour, and does the background work.
func (m *month) liveHour(hour int) {
	writes := m.load.writes(hour)
	for minute := range 60 {
		m.Clock.Advance(minuteMS)
		for range (minute+1)*writes/60 - minute*writes/60 {
			m.Do(fmt.Sprintf("SET k%d %s", m.rng.IntN(16), m.newValue()))
			m.logged += valueBytes + log.Overhead
		}
		if m.load.flush != "" {
			m.flush(m.load.flush)
		}
		m.record()
		m.E.Snapshots().SaveIfDue()
		m.judgeRemoval()
	}
	noError(m.t, m.E.Eraser().RemoveExpired())
	noError(m.t, m.archiver.Pass(m.t.Context()))
	noError(m.t, m.E.Eraser().AwaitHorizon())
	_, err := m.E.Pruner().Prune(false, nil)
	noError(m.t, err)
	m.judgeRemoval()

	if m.policy.Rules != nil && m.rng.IntN(2) == 0 {
		m.policy.Rules = nil
		m.setPolicy(m.policy)
	}
}

// newValue returns a value that never repeats, because the judge assumes that the log does not
// compress. On a busy machine a segment may end late, and so become large enough to be sealed. The
// store then expects the whole log to compress as well as that one segment.
func (m *month) newValue() string { return randomText(m.rng.Uint64(), valueBytes) }

func (m *month) flush(command string) {
	for _, line := range []string{"SELECT 1", "SET cached 1", command, "SELECT 0", "SET stays 1"} {
		m.Do(line)
	}
	m.logged += 4 * (log.Overhead + 20)
	m.flushes = append(m.flushes, m.Clock.Now())
}

func (m *month) setPolicy(p upkeep.Policy) {
	if p.History != m.policy.History || p.HistoryBytes != m.policy.HistoryBytes || p.MaxAge != m.policy.MaxAge {
		m.changedMS = m.Clock.Now()
	}
	most := m.E.Snapshots().Status().Space.HistoryMost
	m.policy = p
	m.E.Snapshots().SetPolicy(p)
	if m.E.Snapshots().Status().Space.HistoryMost < most {
		m.noteLongSteps()
	}
	m.judgeRemoval()
}

// interfere does what an operator or an accident might.
func (m *month) interfere() {
	m.Clock.Advance(1)
	p, action := m.policy, m.rng.IntN(12)
	switch action {
	case 0, 1, 2, 3:
		if m.restarts {
			noError(m.t, m.E.Close(action < 2))
			m.open(m.Clock)
		}
	case 4:
		p.Rules = []upkeep.SaveRule{{Seconds: 60, Changes: 1}}
	case 5:
		m.flush([]string{"FLUSHDB", "FLUSHALL"}[m.rng.IntN(2)])
	case 6:
		horizon, err := m.E.Eraser().Forget(m.Cursors(), false)
		noError(m.t, err)
		m.erasedMS, m.changedMS = horizon.TimeMS, horizon.TimeMS
	case 7:
		p.HistoryBytes = monthLimit * (2 + m.rng.Int64N(5)) / 4
	case 8:
		p.History = time.Duration(12+m.rng.IntN(20)) * time.Hour
	case 9:
		limit := time.Duration(32+m.rng.IntN(100)) * time.Hour
		place := retention.Place{Sets: m.E.Pruner().Retained(), Keep: 32 * time.Hour}
		if m.E.Eraser().Age().Check(removal.AgeLimit(limit), m.Clock.Now(), place) == nil {
			p.MaxAge = limit
		}
	default:
		p.History, p.HistoryBytes = 24*time.Hour, 0
	}
	m.events = append(m.events, fmt.Sprintf("%d: action %d", m.Clock.Now(), action))
	m.record()
	m.setPolicy(p)
}
