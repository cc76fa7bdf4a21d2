package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/kevydb/kevy/log"
)

// Status is the state of an Archiver, for INFO.
type Status struct {
	State State
	Cause error  // why State is not StateOK
	Place string // address of the archive
	CutMS int64  // unix ms: the archive has all frames up to this time; 0 if it has none
	// Greatest possible age of the oldest missing frame; 0 if none is missing, -1 if the archive is
	// empty.
	LagMS     int64
	LagBytes  int64        // uncompressed size of the missing frames
	Ends      []log.Cursor // cursor of each shard where the archive ends
	Segments  int          // number of segments in the archive
	Sets      int
	LastSet   string
	Bytes     int64  // size of its objects, without retired ones
	Shipped   uint64 // bytes sent since the start
	Passes    uint64
	Failures  uint64
	InRow     uint64 // failures since the last successful pass
	LastOK    int64  // unix ms of the last successful pass; 0 if none
	Err       error  // of the last pass, or of a transfer that hangs in the current one
	History   int    // history that this server's directory continues; 0 if not known yet
	Current   int    // history that is restored by default
	Lost      int    // objects that are missing or cut and could not be sent again, and older closed ones
	CheckedMS int64  // unix ms when the head was last compared with a listing
	Standby   bool   // another server keeps the archive up to date
	// Forgotten is the point before which the archive has nothing of this store; nil if there is none.
	Forgotten   []log.Cursor
	LockMS      int64 // the lock that is stored in the archive
	ForgetWaits bool  // a PAST.FORGET waits for that lock
	Overdue     bool  // the archive may have a value that history-max-age has ended

	// KeepsVersions says that the bucket keeps what kevy deletes, as old versions.
	KeepsVersions bool
	Encrypted     bool
	// CleanupErr is why objects that are no longer needed could not be deleted the last time.
	CleanupErr error
	// RestoredMS is when the server has restored its directory at its start, or 0.
	RestoredMS int64

	store  Store
	forget string    // describes the PAST.FORGET that the lock has delayed, if any
	man    *manifest // nil if it was not read yet
	own    *history  // of this store, or nil
	nowMS  int64
}

// DescribeForget says what the archive loses if everything before a point is forgotten.
func (s *Status) DescribeForget(ctx context.Context, before []log.Cursor) string {
	if s.own == nil || len(before) != len(s.own.Shards) {
		return unknownLoss
	}
	return s.man.describeForget(newPager(ctx, s.store), s.own, before, s.nowMS)
}

// CheckForget refuses a request that the archive would take for a cancelled one. recorded is the
// directory's point of the earlier requests, which never moves back.
func (s *Status) CheckForget(before, recorded []log.Cursor) error {
	if s.own == nil || before == nil || !log.AtOrAfter(recorded, before) || !s.man.isCancelled(s.own, recorded) {
		return nil
	}
	return errors.New("an operator has cancelled a PAST.FORGET that covers this point, so the archive would erase " +
		"nothing. Name a point after forget_before in INFO, such as 'latest' after another write")
}

// Status returns the current state. It may be called by any goroutine.
func (a *Archiver) Status() Status {
	a.mu.Lock()
	s := a.status
	s.Ends = slices.Clone(a.ends)
	v, judged := a.verdict, a.judged
	a.mu.Unlock()
	if err := a.stalled(); err != nil {
		s.Err = err
	}
	if s.Ends == nil {
		s.LagMS = -1
	}

	dir := a.src.Dir(nil)
	if s.Err != nil {
		v = verdict{StateFailing, s.Err}
	} else if dir != judged {
		v = unchecked
	} else if v.state == StateOK && cmp.Or(s.own, s.man.current()).empty() && hasFrames(dir) {
		v = unsent
	}
	s.State, s.Cause = v.state, v.cause
	s.nowMS = a.src.Now()
	if limit := a.o.MaxAge().Limit; limit > 0 {
		s.Overdue = s.man == nil || (s.own != nil && s.man.isOverdue(s.own, limit, s.nowMS))
	}

	// The lag is computed now and not by a pass, so that it grows while passes fail or hang.
	for i, end := range s.Ends {
		if i >= dir.Shards() {
			break
		}
		if l := dir.Log(i); end.Less(l.Tail()) && !isNew(dir) {
			s.LagMS = max(1, a.src.Now()-s.CutMS)
			s.LagBytes += behind(l, end)
		}
	}
	return s
}

// behind returns approximately how many raw bytes a log has after a cursor.
func behind(l *log.Log, end log.Cursor) (n int64) {
	found := false
	for _, g := range l.SegmentList() {
		switch {
		case found:
			n += g.RawBytes - log.HeaderBytes
		case g.Start.Generation == end.Generation && end.Offset <= g.End:
			found = true
			// Assume frames of equal size. The exact position would need a read of the segment.
			if frames := int64(g.End - g.Start.Offset); frames > 0 {
				n += (g.RawBytes - log.HeaderBytes) * int64(g.End-end.Offset) / frames
			}
		}
	}
	return n
}

func (a *Archiver) noteUploaded(n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.status.Shipped += uint64(n)
}

// noteCleanup records the result of some deletions, and warns when they begin to fail.
func (a *Archiver) noteCleanup(err error) {
	a.mu.Lock()
	before := a.status.CleanupErr
	a.status.CleanupErr = err
	a.mu.Unlock()
	if err != nil && before == nil {
		a.o.Logger.Warn("objects that the archive no longer needs can't be deleted, and cost money; uploads go on",
			"archive", a.o.Store.String(), "error", err)
	}
}

// noteResult records the result of a pass.
func (a *Archiver) noteResult(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := &a.status
	s.Passes++
	s.Err = err
	if err == nil {
		s.LastOK, s.InRow = a.src.Now(), 0
	} else if !errors.Is(err, log.ErrClosed) {
		s.Failures++
		s.InRow++
	}
}

// noteManifest copies the verdict on the manifest into the status, with the sizes and cursors of
// one history.
func (a *Archiver) noteManifest() {
	// INFO describes the history that this server writes. A replica that stands by writes none, so it
	// shows the one that its primary writes, or else the one that a restore would use.
	h := a.own
	if h == nil {
		h = a.followed()
	}
	v := a.judge(h)
	if v.state == StateAmbiguous && a.verdict.state != StateAmbiguous {
		a.o.Logger.Error("the archive is ambiguous", "archive", a.o.Store.String(), "error", v.cause)
	}
	forget, restoredMS := a.describeDeferred(h), a.restoredMS()
	closed := 0
	if h != nil {
		closed = a.noteOlderClosed(h)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.verdict, a.judged = v, a.dir
	s := &a.status
	s.man, s.own = a.man, h
	s.store, s.forget = a.o.Store, forget
	s.RestoredMS = restoredMS
	if s.Encrypted && encryptionOf(a.o.Store) == nil {
		s.Encrypted = false
		a.o.Logger.Warn("the archive is not encrypted: it was begun without a key, and archive-key-file has an empty "+
			"value. To encrypt it, begin at a new URL", "archive", a.o.Store.String())
	}
	if !s.KeepsVersions && a.o.Store.KeepsVersions() {
		s.KeepsVersions = true
		a.o.Logger.Warn("the bucket keeps old versions, so retention frees no space and erased values remain, "+
			"until a lifecycle rule of yours expires these versions", "archive", a.o.Store.String())
	}
	s.CheckedMS, s.LockMS = a.checked.atMS, a.man.LockMS
	s.ForgetWaits = h != nil && a.man.waitingForgets(h) != nil
	if h = cmp.Or(h, a.man.current()); h == nil {
		return
	}

	if h.ID != s.History || h.CutMS > s.CutMS { // noteComplete may have come further than the manifest
		s.CutMS = h.CutMS
	}
	s.History, s.Current = h.ID, a.man.Current
	s.Standby = a.own == nil
	all, paged := h.content().totals(), h.paged()[firstShard:]
	s.Bytes, s.Lost = all.Bytes, len(a.lostObjects(h))+a.patrol.lost(h)+closed
	s.Segments = 0
	for i := range h.Shards {
		s.Segments += len(h.Shards[i].Segments) + int(paged[i].To-paged[i].From)
	}
	s.Sets, s.LastSet = all.Sets, ""
	if n := len(h.Sets); n > 0 {
		s.LastSet = h.Sets[n-1].ID
	}

	a.ends, s.Forgotten = nil, nil
	if h.startable() { // nothing can be restored before the first snapshot set is there
		a.ends = h.ends()
	}
	if h.Forgotten != nil && h.Forgotten.Done && a.man.staleForks(h) == nil {
		s.Forgotten = h.Forgotten.Before
	}
}

// describeDeferred describes the PAST.FORGET of h's store that the lock has delayed. h may be nil.
func (a *Archiver) describeDeferred(h *history) string {
	if h == nil {
		return ""
	}
	if waiting := a.man.waitingForgets(h); waiting != nil { // perhaps in the history before a restore
		h = waiting[0]
	}
	if h.Deferred == nil {
		return ""
	}
	return a.man.describeForget(a.pages, h, h.Deferred.Before, a.src.Now())
}

// restoredMS returns Status.RestoredMS.
func (a *Archiver) restoredMS() int64 {
	if first := a.dir.Lineage(0)[0]; first.Cause == log.CauseRestore {
		if _, automatic := a.restoredUntil(first.Generation); automatic {
			return first.TimeMS
		}
	}
	return 0
}

// noteComplete records that the archive has all frames up to a time. The manifest does not say so,
// because there were no new frames.
func (a *Archiver) noteComplete(ms int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.status.CutMS = ms
}

// size returns the total size of objects.
func size(objects []object) (n int64) {
	for _, o := range objects {
		n += o.Size
	}
	return n
}
