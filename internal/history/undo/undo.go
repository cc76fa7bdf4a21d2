package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/former"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/log"
)

// Host is the server or embedded store that an undo runs in.
type Host struct {
	*past.Past
	// Spare returns an error if the process can't spare so many bytes beside its keys. It may be nil.
	Spare func(bytes int64) error
}

// Undoer runs the undos of one store, one at a time. The zero value is ready for use. It is safe
// for concurrent use.
type Undoer struct {
	once    sync.Once
	turn    chan struct{} // holds a token while an undo runs
	running atomic.Pointer[run]
}

// Progress says how far an undo is.
type Progress struct {
	ID          string
	Phase       string // searching, reading or writing
	Done, Total int64  // frames while searching and reading, keys while writing; Total is 0 if unknown
}

// Progress returns how far the running undo is. ok is false if none runs.
func (u *Undoer) Progress() (p Progress, ok bool) {
	r := u.running.Load()
	if r == nil {
		return p, false
	}
	now := r.phase.Load()
	return Progress{r.result.ID, now.name, now.done.Load(), now.total}, true
}

// Undo takes back the changes that req selects. It adds to t what must be safe before the result is
// shown. If it fails after its first group, the error says so, and the same request finishes the
// job.
func (u *Undoer) Undo(ctx context.Context, host Host, req Request, t *engine.Ticket) (*Result, error) {
	if err := req.check(); err != nil {
		return nil, err
	}
	u.once.Do(func() { u.turn = make(chan struct{}, 1) })
	select {
	case u.turn <- struct{}{}:
		defer func() { <-u.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	r := &run{Host: host, ctx: ctx, req: req, ticket: t}
	if !req.DryRun {
		r.result.ID = cmp.Or(req.NewID, NewID(host.Engine.Now()))
	}
	r.begin("searching", 0)
	u.running.Store(r)
	defer u.running.Store(nil)
	defer r.closeArchive()
	defer r.release()

	// In a cluster it is normal that only some groups have matching changes.
	err := r.prepare()
	if none, ok := errors.AsType[noMatchError](err); ok && r.result.Slots != nil {
		r.result.NoMatch = string(none)
		return &r.result, nil
	}
	if err != nil {
		return nil, err
	}
	if err = r.write(); errors.Is(err, engine.ErrSlotGone) {
		err = former.ErrMoved
	}
	if err != nil && r.result.Keys > 0 && !req.DryRun {
		err = fmt.Errorf("%w (undo %s has stopped after %d keys: send the same command again to finish it)",
			err, r.result.ID, r.result.Keys)
	}
	if err != nil {
		return nil, err
	}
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
	ctx    context.Context
	req    Request
	ticket *engine.Ticket
	result Result

	dir     *log.Dir
	replays []*replay // of the shards where something matches
	closers []func()  // see closeArchive

	phase  atomic.Pointer[phase]
	copied atomic.Int64 // bytes of the keys that the replays have built
}

// phase is a part of a run's progress.
type phase struct {
	name  string
	total int64
	done  atomic.Int64
}

// begin starts a phase.
func (r *run) begin(name string, total int64) { r.phase.Store(&phase{name: name, total: total}) }

// advance counts frames or keys of the present phase.
func (r *run) advance(n int64) { r.phase.Load().done.Add(n) }

// prepare finds the matching changes and replays the log. It changes nothing.
func (r *run) prepare() (err error) {
	prepare := r.prepareSpan
	if r.req.Since == nil && r.req.ID == "" {
		prepare = r.prepareNewest
	}
	if m := r.Engine.Marker(); m != nil {
		prepare = func(src *source) error { return r.prepareInCluster(src, m) }
	}

	err = r.WithDirectory(r.ctx, func(h *history.History) error {
		r.release() // what an earlier try has built
		r.dir = h.Dir()
		err := prepare(&source{live: h})
		if errors.Is(err, history.ErrNoPoint) && !h.FromFirst() {
			return r.withArchive(h, err, prepare)
		}
		return err
	})
	if r.claimed() > 0 || r.req.OneKey || err != nil && !errors.Is(err, history.ErrNoPoint) {
		return err
	}
	if wrong := history.CheckPrefix(r.Engine, r.req.DB, r.req.Prefix); wrong != nil {
		return noMatchError(wrong.Error())
	}
	return err
}

// prepareSpan prepares the undo of the matching changes between two points.
func (r *run) prepareSpan(src *source) error {
	since, until, err := r.req.span(src)
	if err != nil {
		return err
	}
	r.result.setSpan(&since, &until, r.Engine.Now())
	if err := r.replay(src, since.Cursors, until.Cursors); err != nil {
		return err
	}
	if r.req.ID != "" && r.claimed() == 0 {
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
		if err := r.replay(src, before.Cursors, after); err != nil {
			return err
		}
		if r.claimed() > 0 {
			r.result.setCommand(&before, after)
			return nil
		}

		// It was a flush without keys to delete.
		r.release()
		ends = before.Cursors
	}
}

// leg is the part of one log that an undo replays. Outside a cluster there is one leg.
type leg struct {
	from, to []log.Cursor // frames between them can match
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
// that may inherit claims. The caller releases the replays, also after an error.
func (r *run) build(src *source, l *leg) (replays []*replay, err error) {
	r.begin("searching", 0)
	selections := make([]*selection, len(l.from))
	for i := range selections {
		selections[i] = newSelection(r, i, l)
	}
	err = eachShard(len(l.from), func(i int) error { return selections[i].read(src, l.from[i], l.to[i]) })
	joinGroups(selections)
	for _, s := range selections {
		if len(s.matching) == 0 && len(l.inherited) == 0 {
			s.release()
			continue
		}
		p := &replay{selection: s, databases: map[int]*database{}}
		if replays = append(replays, p); l.end != nil {
			p.end = &l.end[s.shard]
		}
	}
	if err != nil {
		return replays, err
	}

	r.begin("reading", 0)
	return replays, eachShard(len(replays), func(i int) error { return replays[i].open(src) })
}

// catchUpAll lets new replays inherit the claims of older ones, and replays their frames.
func catchUpAll(replays []*replay, src *source, inherited []*replay) error {
	for _, old := range inherited {
		if err := old.handOn(replays, src.live); err != nil {
			return err
		}
	}
	return eachShard(len(replays), func(i int) error {
		p := replays[i]
		defer p.selection.release()
		err := p.catchUp(p.step)
		for _, d := range p.databases {
			p.claimed += d.left()
		}
		return err
	})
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

// claimed returns the number of keys that matching changes have touched.
func (r *run) claimed() (n int64) {
	for _, p := range r.replays {
		n += p.claimed
	}
	return n
}

// release frees the memory of the replays.
func (r *run) release() {
	releaseAll(r.replays)
	r.replays = nil
	r.copied.Store(0)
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
	r.advance(progressStep)
	return context.Cause(r.ctx)
}

// spare returns an error if the process has no memory for the copied keys and for more bytes.
func (r *run) spare(more int64) error {
	if r.Spare == nil {
		return nil
	}
	return r.Spare(r.copied.Load() + more)
}
