package engine_test

import (
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"sort"
	"strings"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/log"
)

// judge has what TestMonth has done. It knows nothing of the planner. Times are unix ms.
type judge struct {
	instants []instant // of the last two days
	logged   int64     // about the bytes of all frames so far
	flushes  []int64
	events   []string

	// picks chooses the states to read. Its draws depend on when segments end, so they must not change
	// what the operator does with a seed.
	picks *rand.Rand
	// longSteps are the times that divide the history from before the limit was last lowered.
	longSteps []int64

	sinceMS   int64 // history_since at the last look
	erasedMS  int64 // the last PAST.FORGET
	changedMS int64 // that, or the last change of a setting of history
}

// instant is the state at a time, which lasts until the next instant.
type instant struct {
	ms, logged int64
	digest     string
}

func (m *month) record() {
	now := m.Clock.Now()
	m.instants = append(m.instants, instant{now, m.logged, m.Digest()})
	for m.instants[0].ms < now-2*dayMS {
		m.instants = m.instants[1:]
	}
	for len(m.flushes) > 0 && m.flushes[0] < now-2*dayMS {
		m.flushes = m.flushes[1:]
	}
}

// at returns the state of a time, or else the oldest one that the judge remembers.
func (j *judge) at(ms int64) instant {
	return j.instants[max(0, sort.Search(len(j.instants), func(i int) bool { return j.instants[i].ms > ms })-1)]
}

func (j *judge) flushedIn(fromMS, toMS int64) bool {
	return slices.ContainsFunc(j.flushes, func(ms int64) bool { return fromMS < ms && ms <= toMS })
}

// noteLongSteps remembers where history can begin, now that the limit has been lowered.
func (m *month) noteLongSteps() {
	m.longSteps = nil
	for _, set := range m.E.Pruner().Retained() {
		m.longSteps = append(m.longSteps, set.TimeMS)
	}
	m.longSteps = append(m.longSteps, m.Clock.Now())
}

// longStepIn returns the bytes of the last long step that lies between two times, or 0.
func (j *judge) longStepIn(fromMS, toMS int64) (bytes int64) {
	for i := 1; i < len(j.longSteps); i++ {
		if begin, end := j.longSteps[i-1], j.longSteps[i]; fromMS <= begin && end <= toMS {
			bytes = j.at(end).logged - j.at(begin).logged
		}
	}
	return bytes
}

func (m *month) fail(format string, args ...any) {
	m.t.Helper()
	m.t.Fatalf("at %d: %s\n%+v\n%+v\nafter %q", m.Clock.Now(), fmt.Sprintf(format, args...), m.policy,
		m.E.Snapshots().Status().Space, m.events[max(0, len(m.events)-8):])
}

// judgeRemoval checks what has left the exact history since the last look.
func (m *month) judgeRemoval() {
	s, oldMS := m.E.Snapshots().Status().Space, m.sinceMS
	m.sinceMS = s.HistoryFromMS
	keepFromMS := m.Clock.Now() - m.policy.History.Milliseconds()
	if m.sinceMS <= max(oldMS, keepFromMS, m.erasedMS) {
		return
	}

	// A step can only go as a whole. One that was taken under a limit of 8 MB is more than half of
	// the log that fits into 1 MB, so each removal may miss both bounds by one such step.
	before, after := m.logged-m.at(oldMS).logged, m.logged-m.at(m.sinceMS).logged
	rest := after + m.longStepIn(oldMS, m.sinceMS)

	// History is above its limit when a flush has been exempt, or when the limit was lowered.
	excused := m.changedMS == m.Clock.Now() || m.flushedIn(oldMS, m.sinceMS)
	if rest < s.HistoryMost/2 || (before-rest > before/4 && !excused) {
		m.fail("the exact history falls from %d to %d bytes", before, after)
	}
	if m.policy.HistoryBytes == 0 && m.flushedIn(max(oldMS, keepFromMS, m.changedMS), m.sinceMS) {
		m.fail("the state before a flush has gone")
	}
}

// judgeHour checks the directory and reads from it. It returns the number of files.
func (m *month) judgeHour() (files int) {
	s := m.E.Snapshots().Status().Space
	now, keepMS := m.Clock.Now(), m.policy.History.Milliseconds()
	settled := now-m.changedMS > 2*dayMS

	// Beside the limit there are two sets, the log after them, and the first and last segments.
	files, bytes := m.countFiles()
	exempt := m.policy.HistoryBytes == 0 && m.flushedIn(now-keepMS*5/4, now)
	if bytes > s.HistoryMost*9/8+10*monthSegment {
		if !exempt || (settled && m.load.flush != "" && now-m.sinceMS > keepMS*5/4) {
			m.fail("the directory has %d bytes", bytes)
		}
	}

	// Moments are taken from the snapshots that there are, and a night has none.
	oldestMS := slices.Min(append(slices.Clone(s.Moments), m.sinceMS))
	if len(s.Moments) > 8 || oldestMS < m.erasedMS || (settled && s.HistoryCut == "size" && now-oldestMS < keepMS/2) {
		m.fail("the oldest state is of %d", oldestMS)
	}
	if settled && m.load.name == "too busy" && s.HistoryNeeded < m.logged-m.at(now-keepMS).logged {
		m.fail("the needed size is less than the log of the keep time")
	}
	m.judgeErasure()

	h, err := history.Live(m.t.Context(), m.E)
	noError(m.t, err)
	fromMS := max(m.sinceMS, m.instants[0].ms)
	m.read(h, fromMS+m.picks.Int64N(now-fromMS+1))
	if len(s.Moments) > 0 {
		if ms := s.Moments[m.picks.IntN(len(s.Moments))]; ms >= m.instants[0].ms {
			m.read(h, ms)
		}
	}
	if m.picks.IntN(24) == 0 {
		m.readArchive(max(m.erasedMS, m.instants[0].ms, now-m.picks.Int64N(6*hourMS)))
	}
	return files
}

// judgeErasure checks that nothing is kept or reported as pending, once its time is over.
func (m *month) judgeErasure() {
	if s := m.E.Eraser().Status(); s.Before != nil &&
		(!s.Done || !log.AtOrAfter(m.archiver.Status().Forgotten, s.Before)) {
		m.fail("PAST.FORGET is pending: %+v", s)
	}
	limitMS, now := m.policy.MaxAge.Milliseconds(), m.Clock.Now()
	if limitMS == 0 {
		return
	}
	tooOld := false
	for shard := range 2 {
		ms := m.E.Dir().Log(shard).Stats().OldestMS
		tooOld = tooOld || (ms != 0 && now-ms > limitMS*5/4)
	}
	pending, err := m.E.Eraser().Overdue()
	late := now-m.changedMS > limitMS/4
	if err != nil || (tooOld && !pending) || (late && (pending || m.archiver.Status().Overdue)) {
		m.fail("too old: %v, pending: %v, %v", tooOld, pending, err)
	}
}

func (m *month) read(h *history.History, ms int64) {
	b, err := h.Build(history.AtTime(ms), nil, nil)
	if err != nil {
		m.fail("the state of %d: %v", ms, err)
	}
	defer b.Release()
	if _, sum := b.Digest(nil, ms); !strings.Contains(m.at(ms).digest, sum) {
		m.fail("the state of %d has the digest %s, and had %q", ms, sum, m.at(ms).digest)
	}
}

func (m *month) readArchive(ms int64) {
	fsys, dir, err := archive.OpenFS(m.t.Context(), m.bucket)
	noError(m.t, err)
	defer fsys.Close()
	h, err := history.Open(history.Source{FS: fsys, Dir: dir})
	noError(m.t, err)
	defer h.Close()
	m.read(h, ms)
}

// countFiles measures the directory. The log's goroutine may remove a file meanwhile.
func (m *month) countFiles() (files int, bytes int64) {
	noError(m.t, filepath.Walk(m.dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			files++
			bytes += info.Size()
		}
		return nil
	}))
	return files, bytes
}

// usage has the amount of each resource.
type usage map[string]int64

// fillBuffers seals large segments and reads them. An open directory allocates its buffers for
// sealing at the first such segment, and caches the chunks that were read last. The month has these
// segments only by chance, so both would look like growth if they came after day 3.
func (m *month) fillBuffers() {
	const cachedChunks = 4 // in a shrunk cache
	m.E.Dir().ShrinkCache(true)
	defer m.E.Dir().ShrinkCache(false)
	for range cachedChunks {
		m.Do("SET padding " + strings.Repeat("x", 200<<10)) // it compresses to nearly nothing
		m.Do("DEL padding")
		noError(m.t, m.E.Dir().EndSegments())
	}
	_, err := m.E.Dir().Seal()
	noError(m.t, err)
	m.changedMS = m.Clock.Now() // the padding misleads the estimate of how well the log compresses

	h, err := history.Live(m.t.Context(), m.E)
	noError(m.t, err)
	m.read(h, m.Clock.Now())
}

// measure returns the least of a few samples, so that background work does not count.
func (m *month) measure(files int) usage {
	m.fillBuffers()
	u := usage{"files": int64(files), "descriptors": math.MaxInt64, "goroutines": math.MaxInt64, "heap": math.MaxInt64}
	for range 5 {
		runtime.GC()
		var mem runtime.MemStats
		runtime.ReadMemStats(&mem)
		u["descriptors"] = min(u["descriptors"], m.disk.open.Load())
		u["goroutines"] = min(u["goroutines"], int64(runtime.NumGoroutine()))
		u["heap"] = min(u["heap"], int64(mem.HeapAlloc))
	}
	return u
}

// compare checks that a busy store has not grown.
func (m *month) compare(third, last usage) {
	m.t.Logf("day 3: %v; day 30: %v", third, last)
	for name := range third {
		if m.load.name != "quiet" && last[name]*10 > third[name]*12 {
			m.t.Errorf("%s: %d on day 3, and %d on day 30", name, third[name], last[name])
		}
	}
}
