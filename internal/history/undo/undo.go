package undo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/slab"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
)

// Host is the server or embedded store that an undo runs in.
type Host struct {
	*past.Past
	// Memory has the memory that the process can spare beside its keys. nil means no limit.
	Memory *spare.Account
	// Permit returns an error if the caller has lost the permission since the undo was sent. It is
	// asked when the log has been read, and before each group. It may be nil.
	Permit func() error
	// Connect opens the Redis that the store follows, for an undo by the given author.
	Connect func(ctx context.Context, to WriteTo, user, client string) (Remote, error)
	// ClockAheadMS is how far the clock of that Redis is ahead of the store's.
	ClockAheadMS int64
}

// Undoer runs the undos of one store, one at a time. The zero value is ready for use. It is safe
// for concurrent use.
type Undoer struct {
	once    sync.Once
	turn    chan struct{} // holds a token while an undo runs
	running atomic.Pointer[run]
	last    lastSearch // belongs to the holder of the token
}

// Progress says how far an undo is. It is the reply of PAST.PROGRESS.
type Progress struct {
	ID    string `resp:"id,null"`
	Phase string `resp:"phase"` // searching, reading or writing
	Done  int64  `resp:"done"`  // frames while searching and reading, keys while writing
	Total int64  `resp:"total"` // 0 if unknown
}

// Progress returns how far the running undo is. ok is false if none runs.
func (u *Undoer) Progress() (p Progress, ok bool) {
	r := u.running.Load()
	if r == nil {
		return p, false
	}
	now := r.phase.Load()
	return Progress{r.id, now.name, now.done.Load(), now.total}, true
}

// Undo takes back the changes that req selects. It adds to t what must be safe before the result is
// shown. If it fails after its first group, the error says so, and the same request finishes the
// job.
func (u *Undoer) Undo(ctx context.Context, host Host, req Request, t *engine.Ticket) (*Result, error) {
	if err := req.check(); err != nil {
		return nil, err
	}
	req.sortKeys()
	if req.ByField {
		req.OnConflict = Merge
	}

	// "EXCEPT lock:*" would leave out nothing, and bring back all locks.
	for _, prefix := range req.Except {
		if !bytes.HasSuffix(prefix, []byte("*")) {
			continue
		}
		if err := history.CheckPrefix(host.Engine, req.DB, prefix); err != nil {
			return nil, err
		}
	}
	points := []history.Point{req.Until}
	if req.Since != nil {
		points = append(points, *req.Since)
	}
	if err := host.AwaitTimes(ctx, points...); err != nil {
		return nil, err
	}
	u.once.Do(func() { u.turn = make(chan struct{}, 1) })
	select {
	case u.turn <- struct{}{}:
		defer func() { <-u.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	r := &run{Host: host, ctx: ctx, req: req, ticket: t, last: &u.last}
	r.result.OnConflict, r.result.ByField = req.OnConflict, req.ByField
	if !req.DryRun {
		r.result.ID = cmp.Or(req.NewID, NewID(host.Engine.Now()))
	}
	r.id = r.result.ID
	r.begin("searching", 0)
	u.running.Store(r)
	defer u.running.Store(nil)

	if req.WriteTo != nil {
		if err := r.connect(); err != nil {
			return nil, err
		}
		defer r.remote.Close()
	}

	// In a cluster it is normal that only some groups have matching changes.
	err := r.undoInRoom(ctx)
	if none, ok := errors.AsType[noMatchError](err); ok && r.result.Slots != nil {
		r.result.NoMatch = string(none)
		return &r.result, nil
	}
	if errors.Is(err, engine.ErrSlotGone) {
		err = predecessor.ErrMoved
	}
	if err != nil && r.result.Evicted > 0 {
		err = fmt.Errorf("%w. Redis has evicted %d keys meanwhile", err, r.result.Evicted)
	}
	if err != nil && r.result.Keys > 0 && !req.DryRun {
		err = fmt.Errorf("%w (undo %s has stopped after %d keys: send the same command again to finish it)",
			err, r.result.ID, r.result.Keys)
	}
	if err != nil {
		return nil, err
	}
	r.report.close()
	r.fileReceipt()
	return &r.result, nil
}

// NewID returns an ID for an undo that begins at a time, in unix ms.
func NewID(nowMS int64) string { return fmt.Sprintf("%d-%04x", nowMS, rand.N(1<<16)) }

// noMatchError says that the log has nothing to undo.
type noMatchError string

func (e noMatchError) Error() string { return string(e) }

func errNoID(id string) error {
	return noMatchError("the log has no change of an undo with the ID " + id)
}

// run is one undo.
type run struct {
	Host
	ctx       context.Context // of the present pass
	claim     *spare.Claim
	room      *past.Room
	req       Request
	ticket    *engine.Ticket
	remote    Remote // nil: the undo is written into the store
	result    Result
	report    *report           // fills in the result while keys are written
	onlyPaths []*rules.OnlyPath // those of the request that no other one covers
	examined  examination
	last      *lastSearch
	legs      uint64  // how many have been built
	rewindMS  int64   // if not 0, the replays begin before this time; see prepareRewinding
	passes    *passes // nil while the undo tries all keys at once

	dir     *log.Dir
	closers []func() // see closeArchive
	prepared

	// Other goroutines read these.
	id    string
	phase atomic.Pointer[phase]
}

// prepared is what prepare finds, for the keys of one pass.
type prepared struct {
	replays      []*replay // of the shards where something matches
	transactions []*transaction
	decisions    []rules.Transaction // at the numbers of the transactions
	tiedBytes    int64               // about the memory for the plans of their keys
	tiedKey      []byte              // one of these keys
	replaced     int64               // exactGrowth finds this; see past.Room.Approve
	writers      writers
	uncounted    bool // see selection

	cutTransactions int64
	cutFlush        bool
	firstMS, lastMS int64 // of the matching frames

	memory rules.Memory
	plans  slab.Of[keyPlan]
}

// phase is a stage of a run's progress.
type phase struct {
	name  string
	total int64
	done  atomic.Int64
}

// begin starts a phase. Passes have phases of their own, so that the user sees one job.
func (r *run) begin(name string, total int64) {
	if r.passes == nil {
		r.phase.Store(&phase{name: name, total: total})
	}
}

// countFrames counts progress, unless the phase is that of writing.
func (r *run) countFrames(n int64) {
	if now := r.phase.Load(); now.name != "writing" {
		now.done.Add(n)
	}
}

// countKeys counts progress in the phase of writing.
func (r *run) countKeys(n int64) {
	if now := r.phase.Load(); now.name == "writing" {
		now.done.Add(n)
	}
}

// atOnce undoes all keys in one pass.
func (r *run) atOnce() error {
	if err := r.prepareAndExplain(); err != nil {
		return err
	}
	grow, err := r.inspect()
	if err == nil {
		err = r.approve(r.tracked(), grow)
	}
	if err != nil {
		return err
	}
	r.begin("writing", r.tracked())
	return r.write(grow)
}

// prepareAndExplain calls prepare, and adds the writers to the result.
func (r *run) prepareAndExplain() error {
	err := r.prepare()
	r.writers.explain(&r.req, &r.result)
	r.result.CutTransactions, r.result.CutFlush = r.cutTransactions, r.cutFlush

	// A name seems to match nobody. Only the frames can confirm that, and tell who has written
	// instead.
	if err == nil && len(r.result.UnknownNames) > 0 && r.uncounted && !r.req.countAll {
		r.result.UnknownNames, r.result.Writers = nil, nil
		r.req.countAll = true
		return r.prepareAndExplain()
	}
	return err
}

// prepare finds the matching changes and replays the log. It changes nothing.
func (r *run) prepare() (err error) {
	once := r.prepareSpan
	if r.req.Since == nil && r.req.ID == "" {
		once = r.prepareNewest
	}
	if m := r.Engine.Marker(); m != nil {
		once = func(src *source) error { return r.prepareInCluster(src, m) }
	}
	prepare := func(src *source) error { return r.prepareRewinding(src, once) }

	// The archive is opened only if the directory does not go back far enough.
	err = r.WithDirectory(r.ctx, func(h *history.History) error {
		r.release() // what an earlier try has built
		r.dir = h.Dir()
		err := prepare(&source{live: h})
		if errors.Is(err, history.ErrNoPoint) && !h.FromFirst() {
			return r.req.adviseRestore(err, r.withArchive(h, err, prepare))
		}
		return err
	})

	if r.passes != nil || r.tracked() > 0 || (err != nil && !errors.Is(err, history.ErrNoPoint)) {
		return err
	}
	return cmp.Or(r.checkPrefixes(), err)
}

// checkPrefixes is for an undo that has found nothing. The reason may be a prefix that was meant as
// a pattern.
func (r *run) checkPrefixes() error {
	for _, prefix := range r.req.Prefixes {
		if wrong := history.CheckPrefix(r.Engine, r.req.DB, prefix); wrong != nil {
			return noMatchError(wrong.Error())
		}
	}
	return nil
}

// prepareRewinding calls prepare, and again with replays that begin earlier as long as that is
// needed. Earlier undos may have taken back changes that are older than the first matching one, and
// a key's history is read without these.
func (r *run) prepareRewinding(src *source, prepare func(*source) error) error {
	works, last := r.passes.rewound()
	for r.rewindMS = works; ; {
		err := prepare(src)
		if r.rewindMS != works && errors.Is(err, history.ErrNoPoint) && !src.isPartial() {
			// That history is gone. The writes of those undos count as somebody else's.
			r.release()
			r.rewindMS, last = works, true
			continue
		}
		if err != nil {
			return err
		}

		lacksMS, err := r.survey()
		if err != nil || last || rules.Earlier(lacksMS, r.rewindMS) == r.rewindMS {
			return err
		}
		r.release()
		works, r.rewindMS = r.rewindMS, lacksMS
	}
}

// prepareSpan prepares the undo of the matching changes between two points.
func (r *run) prepareSpan(src *source) error {
	since, until, err := r.req.span(src)
	if err != nil {
		return err
	}
	if r.passes == nil {
		r.result.setSpan(&since, &until, r.Engine.Now())
	}
	if err := r.replay(src, since.Cursors, until.Cursors); err != nil {
		return err
	}
	return r.checkID()
}

// checkID returns an error if the request names an undo of which nothing was found.
func (r *run) checkID() error {
	if r.req.ID != "" && r.passes == nil && r.tracked() == 0 {
		return errNoID(r.req.ID)
	}
	return nil
}

// prepareNewest prepares the undo of the newest matching command that has changed something.
func (r *run) prepareNewest(src *source) error {
	until, err := either(src, func(h *history.History) (history.Resolved, error) { return h.Resolve(r.req.Until) })
	if err != nil {
		return err
	}
	for ends := until.Cursors; ; {
		if ends == nil { // the point "empty"
			return errReversed
		}
		before, after, err := src.newest(r.req.pattern(), ends)
		if err != nil {
			return err
		}
		r.result.setCommand(&before, after)
		if err := r.replay(src, before.Cursors, after); err != nil || r.tracked() > 0 {
			return err
		}

		// It was a flush without keys to delete.
		r.release()
		ends = before.Cursors
	}
}

// leg is the stretch of one log that an undo replays. Outside a cluster there is one leg.
type leg struct {
	from, to []log.Cursor // frames between them can match
	start    []log.Cursor // where a rewound replay begins; nil if not before from
	sinceMS  int64        // when the keys arrived in this log; 0 if they have always been here
	end      []log.Cursor // where the keys have left for another group; nil if they are still here

	slots     *slot.Set // of the keys; nil: any
	inherited []*replay // those of the leg before, in the group that had the keys
}

// replay selects the matching frames between two points, and replays each shard that has some.
func (r *run) replay(src *source, from, to []log.Cursor) (err error) {
	if r.replays, err = r.build(src, &leg{from: from, to: to}); err != nil {
		return err
	}
	return catchUpAll(r.replays, src, nil)
}

// build selects the matching frames of a leg. It returns a replay for each shard that has some, or
// that may inherit keys. The caller releases the replays, also after an error.
func (r *run) build(src *source, l *leg) (replays []*replay, err error) {
	r.begin("searching", 0)
	r.legs++
	l.start = nil
	if r.rewindMS > l.sinceMS && len(l.inherited) == 0 {
		if l.start, err = cursorsOf(src, history.AtTime(r.rewindMS-1)); err != nil {
			return nil, err
		}
	}

	selections := make([]*selection, len(l.from))
	for i := range selections {
		selections[i] = newSelection(r, i, l)
	}
	search := func() error {
		read := func(i int) error { return selections[i].read(src, l.from[i], l.to[i]) }
		if r.passes != nil {
			return r.passes.search(selections, read)
		}
		defer joinShares(selections, math.MaxUint64)
		return eachShard(len(l.from), read)
	}
	remember := r.last.recall(src, selections)
	if err = search(); err == nil && r.passes.searchesAll() {
		remember()
	}
	if err == nil && r.req.Whole && slices.ContainsFunc(selections, (*selection).isCut) {
		r.widen(selections, l)
		err = search()
	}

	r.addTransactions(selections)
	for _, s := range selections {
		r.writers.add(s.writers)
		r.uncounted = r.uncounted || s.uncounted
		if !s.hasKeys(src) && len(l.inherited) == 0 {
			s.release()
			continue
		}
		p := &replay{selection: s, databases: map[int]*database{}}
		replays = append(replays, p)
		if l.end != nil {
			p.end = &l.end[s.shard]
		}
	}
	if err != nil {
		return replays, err
	}

	r.begin("reading", 0)
	return replays, eachShard(len(replays), func(i int) error { return replays[i].open(src) })
}

// catchUpAll lets new replays inherit the tracked keys of older ones, and replays their frames.
func catchUpAll(replays []*replay, src *source, inherited []*replay) error {
	for _, old := range inherited {
		if err := old.handOn(replays, src.live); err != nil {
			return err
		}
	}
	err := eachShard(len(replays), func(i int) error {
		p := replays[i]
		defer p.selection.release()
		if err := p.scan(src); err != nil {
			return err
		}
		return p.catchUp(p.step)
	})
	for _, p := range replays {
		p.run.firstMS, p.run.lastMS = rules.Earlier(p.run.firstMS, p.firstMS), max(p.run.lastMS, p.lastMS)
	}
	return err
}

// eachShard calls f for n shards. It leaves about half of the threads to the clients.
func eachShard(n int, f func(shard int) error) error {
	errs, next := make([]error, n), atomic.Int64{}
	var wg sync.WaitGroup
	for range (runtime.GOMAXPROCS(0) + 1) / 2 {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if errs[i] = f(i); errs[i] != nil {
					next.Store(int64(n))
				}
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// tracked returns the number of keys that matching changes have touched.
func (r *run) tracked() int64 { return trackedBy(r.replays) }

func trackedBy(replays []*replay) (n int64) {
	for _, p := range replays {
		for _, d := range p.databases {
			n += d.tracked
		}
	}
	return n
}

// release frees the replays, and forgets what they have found.
func (r *run) release() {
	releaseAll(r.replays)
	r.prepared = prepared{writers: writers{}}
	r.claim.Free()
}

func releaseAll(replays []*replay) {
	for _, p := range replays {
		p.release()
	}
}

// progressStep is the number of frames after which progress is counted and the context is checked.
const progressStep = 4096

// step counts progress. It returns an error if the undo is to end.
func (r *run) step() error {
	r.countFrames(progressStep)
	return context.Cause(r.ctx)
}
