package engine

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// A store in memory never starts again, so it needs snapshot sets only as the base of its earlier
// states. Its sets and its log are on the Go heap. It keeps the set before its recent changes, and
// more only for SnapshotPolicy.History.
const (
	// RecentBytes is how much of the newest log a store in memory can always undo.
	RecentBytes = 2 << 20
	// mostUnasked is the size of the keys above which no set is kept without History. A set and the
	// log after it can take twice as much memory as the keys.
	mostUnasked = 64 << 20
	// memoryHistory is the default of SnapshotPolicy.HistoryBytes in memory.
	memoryHistory = 512 << 20
	// historySteps is the number of sets in a full history. The oldest part is dropped at once.
	historySteps = 8
	// generationBytes is the least memory that a generation takes in a shard. Tests that run FLUSHALL
	// again and again log almost nothing else.
	generationBytes = 64 << 10
	// countedBytes is the step in which writers report the growth of a log.
	countedBytes = 32 << 10
)

// memorySets takes and removes the snapshot sets of a store in memory.
type memorySets struct {
	e       *Engine
	history time.Duration
	most    int64 // bytes that the history may take

	grown   atomic.Int64 // bytes of log since the newest set
	step    atomic.Int64 // the next set is due when grown reaches this
	counted [MaxShards]struct{ generation, bytes atomic.Int64 }

	wake, quit, done chan struct{}
}

// startMemorySets returns nil, unless the store lives in memory and has a SnapshotPolicy.
func startMemorySets(e *Engine) (*memorySets, error) {
	p := e.opt.Snapshots
	if !e.opt.Log.Ephemeral || p == nil {
		return nil, nil
	}
	m := &memorySets{
		e: e, history: p.History, wake: make(chan struct{}, 1), quit: make(chan struct{}), done: make(chan struct{}),
	}
	if p.History > 0 {
		m.most = cmp.Or(p.HistoryBytes, memoryHistory)
	}
	m.setStep(0)
	if err := e.Dir().SetPin(windowPin, make([]log.Cursor, len(e.shards))); err != nil {
		return nil, err
	}
	go m.run()
	return m, nil
}

// setStep makes the next set wait for at least as much log as the last set had frames. So sets cost
// no more than the writes between them.
func (m *memorySets) setStep(setBytes int64) {
	m.step.Store(max(RecentBytes, setBytes, m.most/historySteps))
}

// close stops the background work. REQUIRES: the checkpointer is closed.
func (m *memorySets) close() {
	if m != nil {
		close(m.quit)
		<-m.done
	}
}

// pace starts a set when one is due. It delays a writer who is nearly a step ahead, because all
// log up to the next set stays in memory. REQUIRES: the caller holds no locks.
func (m *memorySets) pace(written log.ShardSet) {
	if !m.count(written) || m.grown.Load() < m.step.Load() {
		return
	}
	select {
	case m.wake <- struct{}{}:
	default:
	}
	most := 2*m.step.Load() - RecentBytes/2
	for began := time.Now(); m.grown.Load() >= most && time.Since(began) < longestPause; {
		time.Sleep(time.Millisecond)
	}
}

// count adds the growth of some logs to m.grown, and reports whether there was any.
func (m *memorySets) count(shards log.ShardSet) (grew bool) {
	for ; shards != 0; shards = shards.Rest() {
		l, last := m.e.shards[shards.First()].log(), &m.counted[shards.First()]
		generation, bytes := int64(l.Generation()), l.Bytes()
		if last.generation.Load() != generation {
			last.generation.Store(generation)
			last.bytes.Store(-generationBytes)
		}
		if before := last.bytes.Load(); bytes-before >= countedBytes && last.bytes.CompareAndSwap(before, bytes) {
			m.grown.Add(bytes - before)
			grew = true
		}
	}
	return grew
}

// run is the background work. It also looks by itself, because a replica has no writers.
func (m *memorySets) run() {
	defer close(m.done)
	tick := time.NewTicker(autoPeriod)
	defer tick.Stop()
	seen, looked := int64(0), time.Now()
	for {
		select {
		case <-m.quit:
			return
		case <-m.wake:
		case <-tick.C:
		}
		m.count(m.e.all())
		grown := m.grown.Load()
		if grown == seen && grown < m.step.Load() && time.Since(looked) < ageEvery {
			continue
		}
		seen, looked = grown, time.Now()
		if err := m.look(); err != nil && !errors.Is(err, ErrClosed) {
			m.e.logger.Error("the earlier states of a store in memory can't be kept", "error", err)
		}
	}
}

// look takes a set if one is due, and removes what is no longer needed.
func (m *memorySets) look() error {
	e := m.e
	if err := e.checkpoint.beginPrune(); err != nil { // a full copy must not replace the log meanwhile
		return err
	}
	defer e.checkpoint.endPrune()

	// After a full copy from a primary, a history has no base yet.
	lacksBase := m.history > 0 && e.SaveStatus().Sets == 0 && beginning(e.Dir()) == nil
	if m.grown.Load() < m.step.Load() && !lacksBase {
		return m.prune(true)
	}
	if m.history == 0 && e.KeyStats().UsedBytes > mostUnasked {
		m.grown.Store(0)
		m.setStep(0)
		return m.prune(false)
	}
	_, err := m.write()
	return errors.Join(err, m.prune(true))
}

// WriteSetInMemory writes a set for the full copy of a replica, which must open its files soon.
// ok is false unless the store keeps its sets in memory.
func WriteSetInMemory(e *Engine) (set snapshot.Set, ok bool, err error) {
	if e.memorySets == nil {
		return set, false, nil
	}
	if err := e.checkpoint.beginPrune(); err != nil {
		return set, true, err
	}
	defer e.checkpoint.endPrune()
	set, err = e.memorySets.write()
	return set, true, err
}

// write writes a set at the beginning of new segments, so that all log before it can be dropped.
func (m *memorySets) write() (snapshot.Set, error) {
	e := m.e
	if err := e.Dir().EndSegments(); err != nil {
		return snapshot.Set{}, err
	}
	if e.Dir().Pins()[windowPin] == nil { // the log after the set must still be there when the set is done
		if err := e.Dir().SetPin(windowPin, e.LogTails()); err != nil {
			return snapshot.Set{}, err
		}
	}
	fs, now := e.freeze()
	m.grown.Store(0)
	defer func() {
		for i := range fs {
			e.closeView(i, &fs[i])
		}
	}()

	set, id, err := e.nextSet(now)
	if err == nil {
		err = e.writeShards(&set, id, fs)
	}
	var written SaveStatus
	written.note(&set)
	m.setStep(written.BaseBytes)
	return set, err
}

// prune removes the sets and the log before the oldest set that is needed. Without keepBase it
// removes all sets, and all log outside the feed's window.
func (m *memorySets) prune(keepBase bool) error {
	e, dir := m.e, m.e.Dir()
	sets, unreadable, err := candidates(e.fs, dir)
	if err = errors.Join(err, unreadable); err != nil {
		return err
	}

	// The bases are the states from which the log is complete, oldest first.
	bases := slices.DeleteFunc(slices.Clone(sets), func(c snapshot.Candidate) bool { return !c.Reachable })
	if first := beginning(dir); first != nil {
		bases = slices.Insert(bases, 0, emptyStore(dir, first))
	}
	why := removal.Retention
	for len(bases) > 1 && !m.needsOldest(bases) {
		if m.inHistory(&bases[1]) {
			why = removal.Size
		}
		bases = bases[1:]
	}
	if keepBase && len(bases) > 0 {
		err = dir.SetPin(windowPin, bases[0].Cursors())
	} else {
		bases, err = nil, dir.ClearPin(windowPin)
	}

	var plan []snapshot.Decision
	for _, s := range sets {
		keep := slices.ContainsFunc(bases, func(b snapshot.Candidate) bool { return b.ID == s.ID })
		plan = append(plan, snapshot.Decision{ID: s.ID, Keep: keep})
	}
	_, dropErr := dir.DropUnneeded()
	return errors.Join(err, dropErr, CarryOut(e.gate, why, e.fs, dir.Path(), plan))
}

// needsOldest reports whether the first of at least two bases has to stay.
func (m *memorySets) needsOldest(bases []snapshot.Candidate) bool {
	logAfter := func(c *snapshot.Candidate) int64 {
		return c.AllBytes + int64(c.Generations)*generationBytes*int64(len(m.e.shards))
	}
	next := &bases[1]
	if logAfter(next) < RecentBytes {
		return true
	}

	// As on a disk, the newest set and the log after it don't count.
	size := logAfter(&bases[0]) - logAfter(&bases[len(bases)-1])
	for i := range len(bases) - 1 {
		size += bases[i].Bytes()
	}
	return m.inHistory(next) && size <= m.most
}

// inHistory reports whether the history asks for states before a set.
func (m *memorySets) inHistory(c *snapshot.Candidate) bool {
	return m.history > 0 && m.e.now()-c.TimeMS < m.history.Milliseconds()
}

// setWriter returns the function that runs the writing of a set. Writers may wait for a set in
// memory, so that one must not have a lower priority.
func (e *Engine) setWriter() func(write func(giveWay func())) {
	if e.opt.Log.Ephemeral {
		return func(write func(giveWay func())) { write(func() {}) }
	}
	return inBackground
}
