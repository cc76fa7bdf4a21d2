package upkeep

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/engine/snapwriter"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// countedBytes is the step in which writers report the growth of a log.
const countedBytes = 32 << 10

// maxWriteDelay bounds a writer's wait for the next set.
const maxWriteDelay = 100 * time.Millisecond

// MemorySets takes and removes the snapshot sets of a store in memory. These sets and the log are
// on the Go heap.
type MemorySets struct {
	*env
	policy retention.InMemory

	grown   atomic.Int64 // bytes of log since the newest set
	step    atomic.Int64 // the next set is due when grown reaches this
	counted []countedLog // by shard

	due    chan struct{} // wakes the worker
	worker worker
}

// countedLog says how much of a log is part of MemorySets.grown.
type countedLog struct{ generation, bytes atomic.Int64 }

// startMemorySets pins the whole log, and starts the goroutine that takes sets.
func startMemorySets(shared *env) (*MemorySets, error) {
	p, dir := shared.opt.Policy, shared.dir()
	m := &MemorySets{
		env: shared, policy: retention.InMemory{History: p.History, MaxBytes: p.HistoryBytes},
		counted: make([]countedLog, dir.Shards()), due: make(chan struct{}, 1),
	}
	m.setStep(0)
	if err := dir.SetPin(windowPin, make([]log.Cursor, dir.Shards())); err != nil {
		return nil, err
	}
	m.worker.start(m.run)
	return m, nil
}

// setStep makes the next set due after one with so many bytes of frames.
func (m *MemorySets) setStep(setBytes int64) { m.step.Store(m.policy.DueBytes(setBytes)) }

// Throttle starts a set when one is due. It delays a writer who is nearly a step ahead, because all
// log up to the next set stays in memory. The writer passes the store's dir, which saves each write
// a call through Store. REQUIRES: the caller holds no locks.
func (m *MemorySets) Throttle(dir *log.Dir, written log.ShardSet) {
	if !m.count(dir, written) || m.grown.Load() < m.step.Load() {
		return
	}
	select {
	case m.due <- struct{}{}:
	default:
	}
	most := 2*m.step.Load() - retention.RecentBytes/2
	for began := time.Now(); m.grown.Load() >= most && time.Since(began) < maxWriteDelay; {
		time.Sleep(time.Millisecond)
	}
}

// count adds the growth of some logs to m.grown, and reports whether there was any.
func (m *MemorySets) count(dir *log.Dir, shards log.ShardSet) (grew bool) {
	for ; shards != 0; shards = shards.Rest() {
		l, last := dir.Log(shards.First()), &m.counted[shards.First()]
		generation, bytes := int64(l.Generation()), l.Bytes()
		if last.generation.Load() != generation {
			last.generation.Store(generation)
			last.bytes.Store(-retention.GenerationBytes)
		}
		if before := last.bytes.Load(); bytes-before >= countedBytes && last.bytes.CompareAndSwap(before, bytes) {
			m.grown.Add(bytes - before)
			grew = true
		}
	}
	return grew
}

// run is the background work. It also polls by itself, because a replica has no writers.
func (m *MemorySets) run(quit <-chan struct{}) {
	tick := time.NewTicker(pollPeriod)
	defer tick.Stop()
	seen, polled := int64(0), time.Now()
	for {
		select {
		case <-quit:
			return
		case <-m.due:
		case <-tick.C:
		}
		m.count(m.dir(), 1<<len(m.counted)-1)
		grown := m.grown.Load()
		if grown == seen && grown < m.step.Load() && time.Since(polled) < ageEvery {
			continue
		}
		seen, polled = grown, time.Now()
		if err := m.lock.do(unlessSnapshot, m.maintain); err != nil && !errors.Is(err, snapwriter.ErrClosed) {
			m.logger.Error("the earlier states of a store in memory can't be kept", "error", err)
		}
	}
}

// maintain takes a set if one is due, and removes what is no longer needed.
// REQUIRES: the maintenance lock, so that no full copy replaces the log concurrently.
func (m *MemorySets) maintain() error {
	// After a full copy from a primary, a history has no base yet.
	lacksBase := m.policy.History > 0 && m.status.get().Sets == 0 && catalog.Beginning(m.dir()) == nil
	if m.grown.Load() < m.step.Load() && !lacksBase {
		return m.prune(true)
	}
	if !m.policy.KeepsSets(m.store.Usage().KeyBytes) {
		m.grown.Store(0)
		m.setStep(0)
		return m.prune(false)
	}
	_, err := m.write()
	return errors.Join(err, m.prune(true))
}

// Save writes a set for the full copy of a replica, which must open its files soon.
func (m *MemorySets) Save() (set snapshot.Set, err error) {
	err = m.lock.do(unlessSnapshot, func() error {
		set, err = m.write()
		return err
	})
	return set, err
}

// write writes a set at the beginning of new segments, so that all log before it can be dropped.
func (m *MemorySets) write() (snapshot.Set, error) {
	if err := m.dir().EndSegments(); err != nil {
		return snapshot.Set{}, err
	}
	if m.dir().Pins()[windowPin] == nil { // the log after the set must still be there when the set is done
		if err := m.dir().SetPin(windowPin, m.point((*log.Log).Tail)); err != nil {
			return snapshot.Set{}, err
		}
	}
	f, release := m.takeViews()
	defer release()
	m.grown.Store(0)

	set, err := m.opt.Writer.Write(m.dir(), &f.Image)
	var written Status
	written.note(&set)
	m.setStep(written.BaseBytes)
	return set, err
}

// prune removes the sets and the log before the oldest set that is needed. Without keepBase it
// removes all sets, and all log outside the feed's window, unless a repair holds them.
func (m *MemorySets) prune(keepBase bool) error {
	dir := m.dir()
	sets, unreadable, err := catalog.Retained(m.fs, dir)
	if err = errors.Join(err, unreadable); err != nil {
		return err
	}

	start, why := m.policy.Start(sets, m.now())
	if !keepBase || start < 0 {
		start = len(sets)
	}
	for _, hold := range m.repairs.holds(sets) {
		if hold.Set >= 0 {
			start = min(start, hold.Set)
		}
	}
	if start < len(sets) {
		err = dir.SetPin(windowPin, sets[start].Cursors())
	} else {
		err = dir.ClearPin(windowPin)
	}
	_, dropErr := dir.DropUnneeded()

	for i := range sets {
		if s := &sets[i]; s.ID != "" && (i < start || !s.Reachable) {
			err = errors.Join(err, m.removeSet(why, s.ID))
		}
	}
	return errors.Join(err, dropErr)
}
