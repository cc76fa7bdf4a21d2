package feed

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/feed/search"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	// shortPass is the most bytes of new frames that a request reads for the tailer.
	shortPass = 256 << 10
	// recentAge is how long frames stay in memory at most. So an idle server gives the memory back,
	// and an erased value goes.
	recentAge = 10 * time.Second
	// pollPeriods is for how many periods of recentAge a consumer that has polled is expected back.
	pollPeriods = 7
)

// errNewGeneration ends a tailer at the end of a generation.
var errNewGeneration = errors.New("feed: a new generation begins")

// tailer reads new frames once for all consumers. It keeps the newest ones in memory, and wakes the
// requests that they concern.
//
// It works in passes, each up to the visible tails. While consumers sleep or poll, a write starts a
// pass. Otherwise writes know nothing of the tailer, and the next request makes the pass.
//
// A tailer serves one generation of one directory. A FLUSHALL, a promotion, a rewind, a full copy
// and any error end it. Its sleepers then read the log by themselves, and one starts the next
// tailer.
//
// Lock order: passing, mu, the locks of a log.
type tailer struct {
	f   *Feed
	dir *log.Dir

	recent  atomic.Pointer[recent] // stored under mu
	ended   atomic.Bool            // stored under mu
	polled  atomic.Int64           // for how many more periods of recentAge it follows for consumers that poll
	asleep  atomic.Int64           // number of sleepers; stored under mu
	read    atomic.Int64           // the sum of Log.Bytes up to which the passes have come
	pending atomic.Int64           // advances of the logs without a pass; who makes it 1 runs the passes

	passing sync.Mutex // held for a pass
	shards  []tailedShard
	woken   []*consumer // no longer sleepers, and called at the end of the pass
	aging   bool        // dropFrames is due

	mu       sync.Mutex
	runs     []run // by shard; written under passing and mu
	sleepers sleepers
}

// tailedShard is what a tailer knows of a shard besides its frames.
type tailedShard struct {
	log    *log.Log
	reader *log.Reader // nil while no frames come
	end    log.Cursor  // of the pass

	// The runs end between transactions if each shard has come to the newest one that it is known to
	// have a part of.
	lastTxn, neededTxn uint64

	watched atomic.Bool // the log will report its next advance
	advance func()      // the log calls it then
	unwatch func()      // guarded by mu; nil before the first time
}

// tailerOf returns the tailer of a directory. If it has none, one starts at the visible tails.
func (f *Feed) tailerOf(dir *log.Dir) *tailer {
	f.starting.Lock()
	defer f.starting.Unlock()

	// Without sleepers, nobody needs the frames that a tailer has missed.
	if t := f.tailer.Load(); t != nil {
		if t.dir == dir && !t.ended.Load() && (t.follows() || t.near()) {
			return t
		}
		t.end()
	}

	n := dir.Shards()
	t := &tailer{f: f, dir: dir, shards: make([]tailedShard, n), runs: make([]run, n)}
	t.sleepers.readers = make([]search.Table[consumers], n)
	t.read.Store(logBytes(t.dir))
	for i := range n {
		s, r := &t.shards[i], &t.runs[i]
		s.log = dir.Log(i)
		s.advance = func() { s.watched.Store(false); t.advanced() }
		s.log.Base() // its first call may read old segments, which an event loop must not do
		r.first = s.log.VisibleTail()
		r.sum, _ = f.sums.before(s.log, r.first) // a checkpoint is valid without a checksum
	}
	t.publish()
	f.tailer.Store(t)
	return t
}

// newest returns all visible frames that are in memory, or nil if it would take long to read the
// missing ones. It first flushes the logs of some shards.
func (f *Feed) newest(dir *log.Dir, shards log.ShardSet, flush func(shard int) (done bool)) *recent {
	t := f.tailer.Load()
	if t == nil || t.dir != dir || t.ended.Load() || !t.near() {
		return nil
	}
	for i := range shards.Each() {
		if !flush(i) {
			return nil
		}
	}
	if v := t.recent.Load(); v.current() {
		return v
	}
	return t.pass()
}

func logBytes(dir *log.Dir) (n int64) {
	for i := range dir.Shards() {
		n += dir.Log(i).Bytes()
	}
	return n
}

// follows reports whether writes start passes.
func (t *tailer) follows() bool {
	return t.asleep.Load() > 0 || (t.polled.Load() > 0 && !t.ended.Load())
}

// expectPoll keeps the index up to date for a while, so that the next poll has nothing to search.
func (t *tailer) expectPoll() {
	if t.polled.Swap(pollPeriods) <= 0 {
		t.advanced()
	}
}

// near reports whether the next pass is a short one.
func (t *tailer) near() bool { return logBytes(t.dir)-t.read.Load() <= shortPass }

// advanced starts a pass, or asks for another one. The caller may hold locks of a log.
func (t *tailer) advanced() {
	if t.pending.Add(1) == 1 {
		go t.follow()
	}
}

// Flushing runs flush, which makes frames visible. If requests sleep, it then makes the tailer's
// pass itself. That takes an event loop less time than to wake a thread for it.
func (f *Feed) Flushing(flush func()) {
	t := f.tailer.Load()
	if t == nil || !t.follows() || !t.pending.CompareAndSwap(0, 1) {
		flush()
		return
	}
	served := int64(1)
	defer func() {
		if t.pending.Add(-served) > 0 {
			go t.follow()
		}
	}()
	flush()
	if n := t.pending.Load(); n > 1 && t.near() {
		t.pass()
		served = n
	}
}

// follow makes passes until no log has advanced during the last one.
func (t *tailer) follow() {
	for n := t.pending.Load(); n > 0; n = t.pending.Add(-n) {
		if t.follows() {
			t.pass()
		}
	}
}

// pass reads up to the visible tails, and returns the frames. It returns nil if the tailer has
// ended, or if a transaction was visible only on some of its shards.
func (t *tailer) pass() (v *recent) {
	t.passing.Lock()
	defer t.passing.Unlock()
	if t.ended.Load() {
		return nil
	}
	err := t.readShards()
	if err == nil {
		err = t.checkWhole()
	}
	if err != nil && !errors.Is(err, errNotYet) {
		t.end()
	}

	t.mu.Lock()
	if err == nil {
		v = t.publish()
	}
	t.watch()
	t.mu.Unlock()

	// The requests are called last, so that they find their frames in memory.
	for _, c := range t.woken {
		c.wake()
	}
	clear(t.woken)
	t.woken = t.woken[:0]

	if !t.aging {
		t.aging = true
		time.AfterFunc(recentAge, t.dropFrames)
	}
	return v
}

// readShards reads the new frames of all shards. REQUIRES: passing held.
func (t *tailer) readShards() error {
	// Ends that are taken at nearly one instant seldom split a transaction.
	for i := range t.shards {
		t.shards[i].end = t.shards[i].log.VisibleTail()
	}
	for i := range t.shards {
		if err := t.readShard(i); err != nil {
			return err
		}
	}
	t.read.Store(min(t.read.Load(), logBytes(t.dir))) // at the start it has counted frames that were not visible
	return t.dir.Err()
}

// readShard reads a shard up to the end of the pass. REQUIRES: passing held.
func (t *tailer) readShard(shard int) error {
	s, at := &t.shards[shard], t.runs[shard].next()
	if at == s.end {
		return nil
	}
	if at.Generation != s.end.Generation {
		return errNewGeneration
	}
	if s.reader == nil {
		var err error
		if s.reader, err = s.log.NewReader(at, log.ReaderOptions{Feed: true, History: true}); err != nil {
			return err
		}
	}

	var recorder *search.Recorder
	if x := t.f.index.Load(); x != nil && x.Dir() == t.dir && t.polled.Load() > 0 {
		recorder = new(x.Recorder(shard))
		defer recorder.Commit()
	}

	r, bytes := s.reader, 0
	for range s.end.Offset - at.Offset {
		f, err := r.Next()
		if err != nil {
			return err
		}
		if f.Op == effect.FlushAll { // its transaction may continue in the next generation
			return errNewGeneration
		}
		if f.GroupFirst && f.Txn != 0 {
			s.lastTxn = f.Txn
			for i := range log.ShardSet(f.Mask).Each() {
				t.shards[i].neededTxn = max(t.shards[i].neededTxn, f.Txn)
			}
		}
		bytes += len(r.Raw())
		t.add(shard, r, f)
		if recorder != nil {
			recorder.Add(f)
		}
	}
	t.read.Add(int64(bytes))
	if bytes > largestRecent { // the reader may have a buffer for a huge frame
		s.closeReader()
	}
	return nil
}

func (s *tailedShard) closeReader() {
	if s.reader != nil {
		s.reader.Close()
		s.reader = nil
	}
}

// add keeps the frame that r has just returned, and takes out the sleepers that it concerns. Both
// happen under one lock, so a request that falls asleep either finds the frame or is found by it.
// REQUIRES: passing held.
func (t *tailer) add(shard int, r *log.Reader, f *log.Frame) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if size := len(r.Raw()); size <= largestRecent {
		t.runs[shard].add(r.Keep(), size, recentBytes/int64(len(t.runs)))
	} else {
		t.runs[shard].restartAfter(f)
	}
	t.sleepers.candidates(shard, f, func(c *consumer) {
		if c.concerns(shard, f) {
			t.remove(c)
			t.woken = append(t.woken, c)
		}
	})
}

// checkWhole returns errNotYet if the pass has ended inside a transaction. REQUIRES: passing held.
func (t *tailer) checkWhole() error {
	for i := range t.shards {
		// The missing part may also lie before the tailer's first frame.
		if s := &t.shards[i]; s.lastTxn < s.neededTxn {
			if err := checkPassed(s.log, s.end, s.neededTxn); err != nil {
				return err
			}
			s.lastTxn = s.neededTxn
		}
	}
	return nil
}

// publish shows the runs to requests. REQUIRES: passing and mu held, or a new tailer.
func (t *tailer) publish() *recent {
	for i := range t.runs {
		t.runs[i].noteEnd(t.dir)
	}
	v := &recent{dir: t.dir, shards: slices.Clone(t.runs)}
	t.recent.Store(v)
	return v
}

// dropFrames empties the memory, and closes the readers.
func (t *tailer) dropFrames() {
	t.passing.Lock()
	defer t.passing.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.aging = t.polled.Add(-1) > 0 && !t.ended.Load(); t.aging {
		time.AfterFunc(recentAge, t.dropFrames)
	}
	for i := range t.shards {
		t.shards[i].closeReader()
	}
	v := &recent{dir: t.dir, shards: slices.Clone(t.recent.Load().shards)}
	for _, runs := range [][]run{t.runs, v.shards} {
		for i, r := range runs {
			if n := len(r.frames); n > 0 {
				runs[i].restartAfter(r.frames[n-1].Frame)
			}
		}
	}
	t.recent.Store(v)
}

// watch asks the logs to report their next frames, if the tailer follows. REQUIRES: mu held.
func (t *tailer) watch() {
	if !t.follows() {
		return
	}
	for i := range t.shards {
		if s := &t.shards[i]; !s.watched.Load() {
			s.watched.Store(true)
			s.unwatch = s.log.OnAdvanceFrom(t.runs[i].next(), s.advance)
		}
	}
}

// admit makes a request a sleeper: its wake is called once. It returns false if the request must
// read again instead, because frames may have come for it since its last read.
func (t *tailer) admit(c *consumer) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended.Load() || t.dir != c.dir {
		return false
	}
	for i := range c.at.shards {
		shard, at := c.firstShard+i, c.at.shards[i].next.Cursor
		r := &t.runs[shard]
		if !at.Less(r.next()) {
			continue
		}
		if !r.has(at) || c.concernsAny(shard, r.from(at.Offset)) {
			return false
		}
	}

	// expire sets and reads these two in the opposite order, so one of both sees the other.
	c.sleepsIn.Store(t)
	if c.expired.Load() {
		c.sleepsIn.Store(nil)
		return false
	}
	t.sleepers.add(c)
	t.asleep.Add(1)
	t.f.blocked.Add(1)
	c.by.Client.note(c, true)
	t.watch()
	return true
}

// remove takes a sleeper out, and moves it past the frames that did not concern it. The caller must
// call its wake. REQUIRES: mu held.
func (t *tailer) remove(c *consumer) {
	t.sleepers.remove(c)
	t.asleep.Add(-1)
	t.f.blocked.Add(-1)
	c.sleepsIn.Store(nil)
	c.skipTo(t.recent.Load())
	c.by.Client.note(c, false)
}

// dismiss wakes a request if it sleeps here.
func (t *tailer) dismiss(c *consumer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.sleepsIn.Load() == t {
		t.remove(c)
		c.wake()
	}
}

// end wakes all sleepers, and admits no more.
func (t *tailer) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended.Swap(true) {
		return
	}
	go t.dropFrames() // it waits for the pass that is under way
	for i := range t.shards {
		if unwatch := t.shards[i].unwatch; unwatch != nil {
			unwatch()
		}
	}
	t.sleepers.each(func(c *consumer) {
		t.remove(c)
		c.wake()
	})
}
