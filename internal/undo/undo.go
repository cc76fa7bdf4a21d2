package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// Host is the server or embedded store that an undo runs in.
type Host struct {
	Engine *engine.Engine
	// Admit is called before each group is written. It may wait, and its error ends the undo. adds
	// reports that the undo makes the keys grow.
	Admit func(ctx context.Context, adds bool, t *engine.Ticket) error
	// Fits returns an error if the keys may not grow by so many bytes.
	Fits func(grow int64) error
	// Spare returns an error if the process can't spare so many bytes beside its keys. It may be nil.
	Spare func(bytes int64) error
	// Archive is as in package past. It may be nil.
	Archive func(ctx context.Context) (src history.Source, done func(), err error)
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
		r.result.ID = fmt.Sprintf("%d-%04x", host.Engine.Now(), rand.N(1<<16))
	}
	r.begin("searching", 0)
	u.running.Store(r)
	defer u.running.Store(nil)
	defer r.closeArchive()
	defer r.release()

	if err := r.prepare(); err != nil {
		return nil, err
	}
	err := r.write()
	if err != nil && r.result.Keys > 0 && !req.DryRun {
		err = fmt.Errorf("%w (undo %s has stopped after %d keys: send the same command again to finish it)",
			err, r.result.ID, r.result.Keys)
	}
	if err != nil {
		return nil, err
	}
	return &r.result, nil
}

// run is one undo.
type run struct {
	Host
	ctx    context.Context
	req    Request
	ticket *engine.Ticket
	result Result

	dir     *log.Dir
	replays []*replay // by shard; nil where nothing matches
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

	// Files may be dropped from the log while it is read. Then other files have the same state.
	for range 4 {
		r.release()
		r.dir = r.Engine.Dir()
		var h *history.History
		if h, err = history.Live(r.ctx, r.Engine); err != nil {
			return err
		}
		if err = prepare(&source{live: h}); errors.Is(err, history.ErrNoPoint) && r.Archive != nil && !h.FromFirst() {
			err = r.withArchive(h, err, prepare)
		}
		if !errors.Is(err, log.ErrGone) && !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if r.claimed() > 0 || r.req.OneKey || err != nil && !errors.Is(err, history.ErrNoPoint) {
		return err
	}
	if wrong := history.CheckPrefix(r.Engine, r.req.DB, r.req.Prefix); wrong != nil {
		return wrong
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
		return fmt.Errorf("the log has no change of an undo with the ID %s", r.req.ID)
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

// replay selects the matching frames between two points, and replays each shard that has some.
func (r *run) replay(src *source, from, to []log.Cursor) error {
	r.begin("searching", 0)
	selections := make([]*selection, len(from))
	for i := range selections {
		selections[i] = newSelection(r, i)
		defer selections[i].release()
	}
	if err := eachShard(len(from), func(i int) error { return selections[i].read(src, from[i], to[i]) }); err != nil {
		return err
	}
	joinGroups(selections)

	r.begin("reading", 0)
	r.replays = make([]*replay, len(from))
	return eachShard(len(from), func(i int) error {
		if len(selections[i].matching) == 0 {
			return nil
		}
		r.replays[i] = &replay{selection: selections[i], databases: map[int]*database{}}
		return r.replays[i].start(src)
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
		if p != nil {
			n += p.claimed
		}
	}
	return n
}

// release frees the memory of the replays.
func (r *run) release() {
	for _, p := range r.replays {
		if p != nil {
			p.release()
		}
	}
	r.replays = nil
	r.copied.Store(0)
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
