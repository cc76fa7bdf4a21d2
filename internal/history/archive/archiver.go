package archive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// Pin is the name of the retention pin that keeps frames in the log until the archive has them.
const Pin = "archive"

const (
	defaultInterval = time.Minute
	defaultGrace    = time.Hour
	defaultStale    = 24 * time.Hour
	firstRetry      = time.Second
	longestRetry    = 5 * time.Minute
	swapTries       = 20 // how often a writer tries to replace a manifest that others are writing too
)

// Source is the directory that is archived.
type Source struct {
	FS vfs.FS
	// Dir returns the open directory. If closed is not nil, Dir waits for the directory that
	// replaces it and returns that one: a replica gets a new directory with a full copy. If nothing
	// replaces it, Dir returns closed.
	Dir func(closed *log.Dir) *log.Dir
	// ConsistentPoint returns a consistent point: a cursor for each shard. It waits until the logs
	// are durable up to there.
	ConsistentPoint func() ([]log.Cursor, error)
	Now             func() int64 // milliseconds since 1970
	// SetBackFrom returns the greatest time from which Now was set back, or 0. It may be nil.
	SetBackFrom func() int64
	// Describe returns the number of keys, and the id of the store's cluster or "". It may be nil.
	Describe func() (keys int, cluster string)
	// Gaps returns the times in which the store has not followed its Redis. It may be nil.
	Gaps func() []Gap
	// IsReplica reports whether the server is a replica of a kevy. nil means that it is not. Such a
	// replica leaves the archive to its primary, as long as somebody keeps the archive up to date.
	IsReplica func() bool
	// HasPrimary reports whether the server is a replica of a kevy or a Redis. It may be nil.
	HasPrimary func() bool
	// Leads is set on a node of a replica group, and replaces IsReplica. It reports whether the node
	// is the primary and has a lease. Only that node writes the archive.
	Leads func() bool
	// CommittedPoint returns the newest consistent point that the node has committed as the primary,
	// or nil. Finish sends the frames before that point even without a lease. It may be nil.
	CommittedPoint func() (point []log.Cursor, ms int64)
	// RequestedSets returns the ids of the newest sets that SAVE or BGSAVE have made. Other sets are
	// sent only within a budget. If RequestedSets is nil, all sets are sent.
	RequestedSets func() []string
	// Forgotten returns the point before which the archive must keep nothing, or nil. changed is
	// closed when there is a new point. Forgotten may be nil.
	Forgotten func() (before []log.Cursor, changed <-chan struct{})
	// AwaitHorizon returns when the directory has a snapshot set that needs nothing from before that
	// point. SaveAtNewSegments begins new segments and takes a snapshot. Forgotten needs both.
	AwaitHorizon, SaveAtNewSegments func() error
}

// Options configure an Archiver. For most fields zero means the default.
type Options struct {
	Store Store
	// Folder is set in a cluster. It is the store of GroupURL, and is used instead of Store unless
	// the directory continues a history in Store.
	Folder   Store
	Interval time.Duration // time between passes; 0 means one minute
	// StopTime returns the shutdown timeout (see steps.go). nil means no timeout.
	StopTime func() time.Duration
	// KeepTime is the age up to which every point stays restorable. KeepSets is the smallest number
	// of snapshot sets to keep. If both are 0, nothing is removed.
	KeepTime time.Duration
	KeepSets int
	LockTime time.Duration // no moment of this age or younger is removed, by any writer
	Grace    time.Duration // how long objects stay after the archive has dropped them; 0 means one hour
	// MaxAge returns history-max-age, which overrides KeepTime and KeepSets. A replica learns of its
	// primary's limit at any time. MaxAge may be nil.
	MaxAge func() retention.Age
	// Stale is the age from which objects and uploads that no manifest names are deleted. An
	// interrupted writer has left them. 0 means one day.
	Stale  time.Duration
	Writer string // identifies this writer, also after a restart: host and directory
	Logger *slog.Logger
}

// Archiver copies a directory's history to a store. Status and Flush may be called by any
// goroutine. The other methods must not be called at the same time.
type Archiver struct {
	src      Source
	o        Options
	dir      *log.Dir  // in use by the current pass
	man      *manifest // last read or written manifest; nil if not read yet
	version  string    // of the object that contains man
	own      *history  // history in man that the directory continues; nil if not found yet
	stopping bool      // see Finish
	guarded  bool      // warnUnguarded has asked the store
	pages    *pager    // of the current pass
	vacancy  vacancy

	startedMS int64 // unix ms of New
	gate      *removal.Gate
	checked   inventory
	read      lastRead
	patrol    patrol
	tried     map[string]error // the objects of the head on which the key was tried: nil, or why it does not fit
	triedAll  bool             // a standby has tried the key on all of them once
	warnedOf  int              // closed objects of older states, when they were last counted
	broken    map[int]int64    // histories that have lost too much to be continued: BeganMS by id

	top, folder Store // Options.Store and Options.Folder; o.Store is one of them

	before []log.Cursor  // Source.Forgotten at the start of the current pass
	age    retention.Age // Options.MaxAge at that time
	erased []log.Cursor  // the point that this archiver has seen erased, in any of its histories

	orphans map[string]unnamedObject // objects that no manifest names, by their plain names
	skipped map[string]bool          // snapshot sets that cannot be archived
	raw     map[rawID]bool           // segments that need not or cannot be compressed
	shifts  map[int]shift            // for each shard: position of its newest segment in the archive
	sweptAt time.Time                // of the last look for objects of interrupted writers

	logsAt    time.Time // when the pass or uploadLogs last began
	renewedAt time.Time // the same, or when renewLease last ended
	drafting  bool      // see draft
	logsSent  bool      // the last pass has uploaded the log, even if it has failed afterwards
	postponed error     // if not nil, a pass uploads only the log, and then returns this: see Run

	stalled func() error  // reports a call of the store that hangs
	due     chan struct{} // has an element when Run should begin a pass at once
	backlog chan struct{} // see watchBacklog
	rate    atomic.Int64  // bytes a second that the link has last taken; 0 if unknown

	mu      sync.Mutex
	status  Status
	ends    []log.Cursor // of the published manifest; nil if nothing can be restored
	verdict verdict      // on the last manifest
	judged  *log.Dir     // the directory that the verdict is about
}

// New returns an Archiver. A new archive has no frames that the log has deleted before the first
// pass, because only then the retention pin is set.
func New(src Source, o Options) *Archiver {
	if o.Interval == 0 {
		o.Interval = defaultInterval
	}
	if o.Grace == 0 {
		o.Grace = defaultGrace
	}
	if o.Stale == 0 {
		o.Stale = defaultStale
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.MaxAge == nil {
		o.MaxAge = func() retention.Age { return retention.Age{} }
	}
	watched := &watchedStore{Store: o.Store, now: src.Now}
	o.Store = watched
	a := &Archiver{
		src: src, o: o, top: watched, stalled: watched.stalled, due: make(chan struct{}, 1),
		startedMS: src.Now(), gate: removal.NewGate(o.Logger), broken: make(map[int]int64), pages: new(pager),
		patrol: patrol{atMS: src.Now()}, read: lastRead{err: errUnread}, backlog: make(chan struct{}),
		tried: make(map[string]error),
	}
	if o.Folder != nil {
		folder := &watchedStore{Store: o.Folder, now: src.Now}
		a.folder, a.o.Store = folder, folder
		a.stalled = func() error { return errors.Join(folder.stalled(), watched.stalled()) }
	}
	a.status.Place = a.o.Store.String()
	a.status.Encrypted = encryptionOf(a.o.Store) != nil
	return a
}

// Run archives until ctx ends. It makes a pass in each interval. After a failure it tries again,
// with growing pauses. If the log was uploaded and a later step failed, the log is still uploaded
// in each interval.
func (a *Archiver) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	backoff := retry.Backoff{Shortest: firstRetry, Longest: longestRetry}
	var forget <-chan struct{}
	var retryAt time.Time
	defer func() { a.postponed = nil }()
	defer a.gate.Flush()
	go a.watchRole(ctx)
	go a.watchBacklog(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			if !time.Now().Before(retryAt) {
				a.postponed = nil
			}
		case <-forget:
			a.postponed = nil
		case <-a.backlog:
			// The log can't wait for the interval.
		case <-a.due:
			a.postponed = nil
		}

		_, forget = a.forgottenPoint()
		err := a.Pass(ctx)
		switch {
		case ctx.Err() != nil || errors.Is(err, log.ErrClosed) && a.src.Dir(a.dir) == a.dir:
			return // a closed directory ends the archiver, unless a replica's full copy replaces it
		case err == nil:
			backoff.Reset()
			a.postponed = nil
			timer.Reset(a.interval())
		case a.onlySentLogs():
			timer.Reset(min(a.interval(), time.Until(retryAt)))
		default:
			// The pause is random, so that servers that share a store don't retry at the same moment.
			wait := backoff.Next()
			a.o.Logger.Error("the archive can't be updated; the server keeps the log for it",
				"archive", a.o.Store.String(), "error", err, "retry_in", wait.Round(time.Millisecond).String())
			retryAt = time.Now().Add(wait)
			if a.logsSent {
				a.postponed, wait = err, min(wait, a.interval())
			}
			timer.Reset(wait)
		}
	}
}

// onlySentLogs reports whether the last pass has uploaded the log, and left out the other steps.
func (a *Archiver) onlySentLogs() bool { return a.logsSent && a.postponed != nil }

// Pass brings the archive up to date once.
func (a *Archiver) Pass(ctx context.Context) error {
	var err error
	for range 5 { // another server may write at the same time
		if err = a.passWithHorizon(ctx); err == nil {
			break
		}
		a.man, a.own = nil, nil // it is not known how far the pass came, so read the manifest again
		if !errors.Is(err, errMoved) {
			break
		}
	}
	if a.onlySentLogs() {
		err = a.postponed
	}
	a.noteResult(err)
	return err
}

// Finish is the last Pass before a server stops. It compresses no segments: this happens after the
// next start.
func (a *Archiver) Finish(ctx context.Context) error {
	a.stopping = true
	a.rate.Store(0) // the link may have become slower since it was measured
	defer a.gate.Flush()
	return a.Pass(ctx)
}

// FinishBy repeats Finish until the archive has the newest frames. ctx limits the first attempt,
// and the deadline also limits the others. It returns an error only if frames are missing.
func (a *Archiver) FinishBy(ctx context.Context, deadline time.Time) error {
	err := a.Finish(ctx)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	backoff := retry.Backoff{Longest: time.Second}
	for ; err != nil; err = a.Finish(ctx) {
		// A pass can fail after the upload, for example at an erasure that the bucket refuses.
		if s := a.Status(); s.CutMS > 0 && s.LagMS == 0 {
			a.o.Logger.Warn("the archive has all frames, but its last pass has failed", "error", err)
			return nil
		}
		if errors.Is(err, errNeedsLease) || backoff.Wait(ctx) != nil {
			return err
		}
	}
	return nil
}

// Flush makes Run begin a pass. It returns when the archive has all frames up to now, or when ctx
// ends.
func (a *Archiver) Flush(ctx context.Context) {
	now := a.src.Now()
	time.Sleep(time.Millisecond) // the pass must begin in a later millisecond
	a.hurry()
	for ctx.Err() == nil {
		// A cluster is restored to the oldest time of its groups' manifests. So a group without new
		// frames must still publish the time, or the last writes of the others would be left out.
		s := a.Status()
		timeIsDue := a.folder != nil && s.own != nil && s.Err == nil && s.own.CutMS <= now
		if (s.LagMS == 0 || s.CutMS > now) && !timeIsDue {
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// hurry makes Run begin a pass as soon as it can.
func (a *Archiver) hurry() {
	select {
	case a.due <- struct{}{}:
	default:
	}
}

// errMoved ends a pass that is based on an outdated manifest. The next pass reads the manifest
// again.
var errMoved = errors.New("archive: others write to it all the time")

// pass does one pass: manifest, check, logs, snapshot sets, compression, retention, pages.
func (a *Archiver) pass(ctx context.Context) error {
	a.logsAt, a.renewedAt = time.Now(), time.Now()
	a.logsSent = false

	// The limit is read first: that of a new primary must not meet the old directory.
	a.age = a.o.MaxAge()

	// A replica gets a new directory with a full copy. What was known about the old one is void.
	if dir := a.src.Dir(nil); dir != a.dir {
		a.dir, a.own, a.skipped, a.raw, a.shifts = dir, nil, make(map[string]bool), make(map[rawID]bool), make(map[int]shift)
		a.checked.atMS = 0
	}

	if err := a.choosePlace(ctx); err != nil {
		return err
	}
	a.pages = a.pages.renewed(ctx, a.o.Store)
	a.before, _ = a.forgottenPoint()
	changed, err := a.refresh(ctx)
	if err != nil {
		return err
	}
	if err := a.checkIfDue(ctx); err != nil {
		return err
	}

	// A replica that stands by sends nothing. It only keeps the log that the archive lacks, in case
	// it is promoted. The lease is checked after the manifest was read. So a primary that was replaced
	// never takes the frames of its successor for another history.
	h := a.followed()
	if current := a.man.current(); h == nil && current != nil && current.empty() {
		a.checkReadable(ctx, current) // judge accepts it for an empty store
	}
	a.checkReadable(ctx, h)
	standsBy, err := a.standsBy(ctx, h, changed)
	if err != nil {
		return err
	}
	if standsBy {
		a.own = nil

		// The writer answers for the objects that come later.
		if !a.triedAll {
			if err := a.checkKeys(ctx, h); err != nil {
				return err
			}
			a.triedAll = h != nil && len(a.untried(h)) == 0
		}
		a.noteManifest()
		if err := a.pinStandby(h, changed); err != nil || !a.stopping {
			return err
		}
		return a.uploadCommitted(ctx, h)
	}

	if err := a.join(ctx); err != nil || a.own == nil {
		return err
	}
	return a.write(ctx)
}

// write is the part of a pass that only the writer of a history does.
func (a *Archiver) write(ctx context.Context) error {
	if err := a.claim(ctx); err != nil {
		return err
	}
	if err := a.mend(ctx); err != nil {
		return err
	}

	// List the sets before the logs are copied: then the archived logs reach all of them.
	sets, err := a.localSets()
	if err != nil {
		return err
	}

	if err := a.uploadLogs(ctx); err != nil {
		return err
	}
	a.logsSent = true
	if errors.Is(a.read.err, errUnread) { // the history has just got its first objects
		a.checkReadable(ctx, a.own)
	}
	if err := a.checkKeys(ctx, a.own); err != nil || a.postponed != nil {
		return err
	}
	if err := a.mend(ctx); err != nil { // these checks may have found damage
		return err
	}

	// An unreadable set must not stop retention. It is reported at the end.
	var unread error
	for i, id := range sets {
		if !a.wantsSet(id, i == len(sets)-1) {
			continue
		}
		err := a.uploadSet(ctx, id)
		if e, ok := errors.AsType[*unreadError](err); ok {
			unread = errors.Join(unread, e)
		} else if err != nil {
			return err
		}
	}

	// Compression comes after the sets: the directory keeps segments for the archive, but no sets.
	if !a.stopping {
		if err := a.compress(ctx); err != nil {
			return err
		}
	}

	if err := a.settleLosses(ctx); err != nil {
		return err
	}
	a.noteManifest()
	return errors.Join(unread, a.removeOld(ctx), a.pages.err)
}

// removeOld ends a pass: it removes what the archive must not keep, or need not keep.
func (a *Archiver) removeOld(ctx context.Context) error {
	if err := a.storeLock(ctx); err != nil {
		return err
	}

	// Forgetting comes first, because what retention drops stays for the grace time.
	noHorizon := a.forget(ctx)
	if noHorizon != nil && !errors.Is(noHorizon, errNoHorizon) {
		return noHorizon
	}
	if err := a.forgetInherited(ctx); err != nil {
		return err
	}
	if err := a.limitAge(ctx); err != nil {
		return err
	}
	if err := a.retain(ctx); err != nil && !errors.Is(err, errLocked) {
		return err
	}
	if err := a.dropInherited(ctx); err != nil {
		return err
	}
	if err := a.shrinkHead(ctx); err != nil {
		return err
	}
	if err := a.removeRetired(ctx); err != nil {
		return errors.Join(noHorizon, err)
	}
	if err := a.sweep(ctx); err != nil {
		return errors.Join(noHorizon, err)
	}
	return errors.Join(noHorizon, a.checkPages(ctx))
}

// refresh brings a.man up to date with the store. changed reports that another server has written
// the manifest since this archiver last read or wrote it. A replica takes that as a sign that its
// primary is alive. changed is false for the first read, which has nothing to compare with.
func (a *Archiver) refresh(ctx context.Context) (changed bool, err error) {
	// The head seldom changes unexpectedly, so ask only for its version first.
	if a.man != nil {
		version, err := a.o.Store.Version(ctx, manifestName)
		if err != nil || version == a.version {
			return false, err
		}
	}

	first := a.man == nil
	m, version, err := loadManifest(ctx, a.o.Store)
	if err != nil {
		return false, err
	}

	// List the objects after a start or a failed pass, which may have left uploads that can be reused.
	// Without a manifest, the list tells a new archive from one that has lost its manifest.
	if first || m == nil {
		a.checked.atMS = 0
		if err := a.findUnnamed(ctx, m); err != nil {
			return false, err
		}
	}
	if m == nil {
		m = &manifest{}
	}

	// If the other server has changed the history that this directory continues, join must check
	// again whether the directory still continues it.
	if a.own != nil && !equal(m.at(a.own.ID), a.own) {
		a.own = nil
	}
	a.man, a.version = m, version
	return !first, nil
}

// publish writes h to the manifest, in the place of the history with the same id. gone are objects
// that h no longer uses. Other histories stay as they are in the newest manifest. If another writer
// has changed this history, publish returns errMoved.
func (a *Archiver) publish(ctx context.Context, h *history, gone []object) error {
	// A promoted replica lacks the file, and leaves what its primary has recorded.
	if dir := a.dir.Path(); vfs.HasRecord(a.src.FS, path.Join(dir, sidefile.Followed)) {
		h.Cutover = sidefile.Cutover(a.src.FS, dir, a.dir.Follower())
	}
	return a.change(ctx, func(m *manifest) *manifest {
		h.Writer, h.OwnedUntilMS = a.o.Writer, a.src.Now()+leaseMS(a.interval())
		h.include(a.dir)
		next := a.place(m, h)
		next.retire(a.src.Now(), gone)
		return next
	}, h)
}

// change replaces the manifest by the result of edit. If another writer was faster, change calls
// edit again with the newer manifest. Afterwards a.own is the history with the id of own.
func (a *Archiver) change(ctx context.Context, edit func(*manifest) *manifest, own *history) error {
	for range swapTries {
		// A history that is not published yet does not protect the objects that it shares.
		if a.man.at(own.ID) == nil && !a.man.hasShared(a.pages, own) {
			return fmt.Errorf("%w: objects that history %d shares with others were removed from %s", errMoved, own.ID, a.o.Store)
		}

		err := a.swap(ctx, edit(a.man), own)
		if !errors.Is(err, ErrChanged) {
			return err
		}

		// Another writer was faster. The edit can be repeated on its manifest only if that writer has
		// left this history alone.
		newer, version, err := loadManifest(ctx, a.o.Store)
		if err != nil {
			return err
		}
		if newer == nil || !equal(a.man.at(own.ID), newer.at(own.ID)) {
			return fmt.Errorf("%w: history %d of %s", errMoved, own.ID, a.o.Store)
		}
		a.man, a.version = newer, version
	}
	return errMoved
}

// swap replaces a.man by m in the store. It returns ErrChanged if another writer was faster.
func (a *Archiver) swap(ctx context.Context, m *manifest, own *history) error {
	if a.pages.err != nil { // m may rest on a page that was not read
		return a.pages.err
	}

	// A new history can share an object that was retired. That object must not be deleted.
	live := m.live()
	m.Retired = deleteRetired(m.Retired, func(name string) bool { return live[name] })
	m.LockMS = max(a.man.LockMS, a.o.LockTime.Milliseconds())

	version, err := swapManifest(ctx, a.o.Store, m, a.version)
	if err != nil {
		return err
	}
	a.man, a.version = m, version
	a.own = m.at(own.ID)
	a.noteManifest()
	return nil
}

// deleteRetired returns the list without the objects for which drop returns true.
func deleteRetired(list []retired, drop func(name string) bool) (kept []retired) {
	for _, r := range list {
		if !drop(r.Name) {
			kept = append(kept, r)
		}
	}
	return kept
}
