package upkeep

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/engine/snapwriter"
	"github.com/kevydb/kevy/snapshot"
)

var (
	// ErrSaving is returned while another snapshot is being written. The text is Redis's.
	ErrSaving = errors.New("ERR Background save already in progress")
	// ErrRewriting is returned while a snapshot is being written in order to shorten the log. The
	// text is Redis's.
	ErrRewriting = errors.New("ERR Background append only file rewriting already in progress")
	// ErrNoDirectory is returned by snapshots of a store that lives in memory only.
	ErrNoDirectory = errors.New("ERR this store has no directory: it lives in memory only")
)

// Snapshotter takes the snapshots of a store, one at a time: on request, and when its Policy says
// that one is due.
type Snapshotter struct {
	*env
	pruner         *Pruner
	maxGenerations atomic.Int64
	restMS         atomic.Int64 // unix ms until which the log must grow more before a set is due: see restTimes

	// The rest is used only within status.update.
	keysBefore               int64 // the writer's count when the newest snapshot began
	requested, runsRequested bool  // of the next set and the running one: see RequestSet
	requestedSets            []string
}

// load describes the sets that the store has started with.
func (sn *Snapshotter) load() {
	sn.status.update(func(s *Status) { s.LastMS = sn.now() })
	if !sn.changesFiles() {
		return
	}
	if id, _ := sn.dir().Snapshot(); id != "" {
		if set, err := snapshot.ReadSet(sn.fs, sn.dir().Path(), id); err == nil {
			sn.status.update(func(s *Status) { s.note(&set) })
		}
	}
	sn.countSets()
}

// Status returns the state of snapshots, history and disk space.
func (sn *Snapshotter) Status() (status Status) {
	sn.status.update(func(s *Status) {
		s.Keys = sn.opt.Writer.KeysWritten() - sn.keysBefore
		status = *s
	})
	return status
}

// Save writes and publishes a snapshot set. Then it removes the old sets and log segments that the
// policy and the feed window don't need. It returns when the set is durable. Writers continue
// meanwhile.
func (sn *Snapshotter) Save() error { return sn.saveNow(unlessSnapshot, true) }

// SaveAfter is Save, but first waits for a snapshot that is being written.
func (sn *Snapshotter) SaveAfter() error { return sn.saveNow(afterSnapshot, true) }

// SaveForNode is SaveAfter for the full copy of another node of the replica group. The set may have
// frames that are not committed, because their commit may need that very node.
func (sn *Snapshotter) SaveForNode() error { return sn.saveNow(afterSnapshot, false) }

func (sn *Snapshotter) saveNow(mode lockMode, committed bool) error {
	if err := sn.begin(SaveData, mode); err != nil {
		return err
	}
	return sn.save(committed)
}

// BGSave starts a snapshot and does not wait for its end. While sets are being removed, it waits
// before it starts.
func (sn *Snapshotter) BGSave(kind SaveKind) error {
	if err := sn.begin(kind, unlessSnapshot); err != nil {
		return err
	}
	go func() { _ = sn.save(true) }() // an error is logged and is in Status
	return nil
}

// SaveAtNewSegments ends the newest segment of each shard, and then takes a snapshot. So the new
// set needs no segment with a frame from before the call.
func (sn *Snapshotter) SaveAtNewSegments() error {
	// The last frames of an old primary may never be committed. Its set would be written in vain.
	if err := sn.store.AwaitCommit(); err != nil {
		return err
	}
	if err := sn.endSegments(); err != nil {
		return err
	}
	return sn.SaveAfter()
}

// endSegments ends the newest segment of each shard. The lock keeps a rewind or a full copy away.
func (sn *Snapshotter) endSegments() error {
	return sn.lock.do(afterSnapshot, func() error {
		if sn.dir().EndSegments() == nil {
			return nil
		}
		// A steady stream of transactions over several shards can be in the way.
		return sn.store.EndSegments()
	})
}

// begin acquires the maintenance lock for a snapshot. save releases it.
func (sn *Snapshotter) begin(kind SaveKind, mode lockMode) error {
	if sn.opt.InMemory {
		return ErrNoDirectory
	}
	busy := ErrSaving
	if kind == RewriteLog {
		busy = ErrRewriting
	}

	return sn.lock.beginSnapshot(mode, busy, func() error {
		if sn.store.State().Copying {
			return keyspaces.ErrCopying
		}
		sn.status.update(func(s *Status) {
			s.Running, s.Kind = true, kind
			s.StartedMS = sn.now()
			s.KeysTotal, s.Locked = 0, 0
			s.ByKind[kind].Scheduled = false
			sn.requested, sn.runsRequested = false, sn.requested
			sn.keysBefore = sn.opt.Writer.KeysWritten()
		})
		return nil
	})
}

// save writes a set and records the result. With committed, it publishes only a committed state.
// REQUIRES: begin has succeeded.
func (sn *Snapshotter) save(committed bool) error {
	set, err := sn.writeSetSafely(committed)
	sn.end(&set, err)
	if sn.opt.AfterSave != nil {
		sn.opt.AfterSave()
	}

	s := sn.status.get()
	switch {
	case err == nil:
		sn.logger.Info("snapshot published", "set", set.ID, "keys", set.Keys(), "bytes", set.Bytes(),
			"ms", s.ByKind[s.Kind].TookMS)
	case !errors.Is(err, snapwriter.ErrClosed):
		sn.logger.Error("snapshot failed; the one before is kept", "error", err, "failures", s.Failures)
	}
	return err
}

// writeSetSafely is writeSet with a panic turned into an error. Writing a set only reads, so the
// state is intact.
func (sn *Snapshotter) writeSetSafely(committed bool) (set snapshot.Set, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("engine: panic while a snapshot was written: %v", p)
			sn.logger.Error("panic while a snapshot was written", "panic", p, "stack", string(debug.Stack()))
		}
	}()
	return sn.writeSet(committed)
}

// writeSet writes a snapshot set of all shards, publishes it and makes recovery start from it.
func (sn *Snapshotter) writeSet(committed bool) (set snapshot.Set, err error) {
	if err := sn.store.Err(); err != nil {
		return set, err
	}
	f, release := sn.takeViews()
	defer release()
	if f.Copying {
		return set, keyspaces.ErrCopying
	}
	f.Pace = sn.opt.Pacer.Begin(pace.Job{What: "snapshot", Keys: f.Keys(), Optional: sn.mayGiveUp()})
	defer f.Pace.End()

	// The files are written while the commit is awaited. On a node, the commit needs the rest of a
	// round, which can make the views keep more memory than there is.
	if committed {
		f.Approval = sn.watchCommit()
	}

	sn.status.update(func(s *Status) { s.KeysTotal = int64(f.Keys()) })
	f.Digest = sn.opt.DigestSets
	if set, err = sn.opt.Writer.Write(sn.dir(), &f.Image); err != nil {
		return set, err
	}
	if err := sn.dir().SetSnapshot(set.ID, set.Cursors()); err != nil {
		return set, err
	}
	f.Saved()

	// The set is in use. If something old can't be removed, the snapshot has not failed.
	sn.pruner.pruneNow()
	return set, nil
}

// watchCommit returns a channel that gets one result: that of the commit of all that is in the logs
// now, or ErrUncommitted if a Replacement begins first.
func (sn *Snapshotter) watchCommit() <-chan error {
	result := make(chan error, 1)
	var once sync.Once
	decide := func(err error) (first bool) {
		once.Do(func() {
			result <- err
			first = true
		})
		return first
	}

	if sn.opt.InGroup {
		sn.lock.allowCancel(func() bool { return decide(ErrUncommitted) })
	}
	go func() { decide(sn.store.AwaitCommit()) }()
	return result
}

// mostGivenUp is how many snapshots in a row a node gives up for lack of memory. The next one must
// finish, or the log would grow for ever.
const mostGivenUp = 3

// mayGiveUp reports whether the next snapshot may end early to save memory. Only a replica in a
// group needs that, because it can't make its writer wait for long.
func (sn *Snapshotter) mayGiveUp() bool {
	s := sn.status.get()
	return sn.opt.InGroup && sn.store.State().Replica && s.Failures < mostGivenUp && !s.Space.Tight
}

// end records the result of the running snapshot, and releases the maintenance lock.
func (sn *Snapshotter) end(set *snapshot.Set, err error) {
	sets, bytes := catalog.Size(sn.fs, sn.dir().Path())
	sn.lock.endSnapshot(func() {
		sn.status.update(func(s *Status) {
			s.Sets, s.SetBytes = sets, bytes
			sn.record(s, set, err)
		})
	})
	sn.wake()
}

// record enters the result of the running snapshot into s.
func (sn *Snapshotter) record(s *Status, set *snapshot.Set, err error) {
	k, now := &s.ByKind[s.Kind], sn.now()
	s.Running = false
	k.Tried, k.Err = true, err
	k.TookMS = now - s.StartedMS

	if err != nil {
		s.Failures++
		s.RetryMS = now + backoff(s.Failures).Milliseconds()
		// A missing commit, a full copy and short memory are no reason for stop-writes-on-bgsave-error.
		passing := errors.Is(err, keyspaces.ErrCopying) || errors.Is(err, snapwriter.ErrGivenUp)
		if !passing && !errors.Is(err, ErrUncommitted) {
			k.Failures++
		}
		return
	}

	s.note(set)
	if sn.runsRequested {
		sn.requestedSets = append(sn.requestedSets[max(0, len(sn.requestedSets)-keptRequests):], set.ID)
	}
	sn.restMS.Store(now + restTimes*k.TookMS)
	s.Count++
	k.Count++
	s.Failures, s.RetryMS = 0, 0
	for i := range s.ByKind {
		s.ByKind[i].Failures = 0
	}
}

// keptRequests is about how many ids RequestedSets returns.
const keptRequests = 64

// RequestSet records that a client has asked for the set that begins next.
func (sn *Snapshotter) RequestSet() { sn.status.update(func(*Status) { sn.requested = true }) }

// RequestedSets returns the ids of the newest such sets. An archive takes them whatever they cost.
func (sn *Snapshotter) RequestedSets() (ids []string) {
	sn.status.update(func(*Status) { ids = slices.Clone(sn.requestedSets) })
	return ids
}
