package undo

import (
	"errors"
	"fmt"
	"iter"

	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Remote is a Redis that the store follows, and that an undo is written into. No lock keeps Redis's
// clients away, so each group is an optimistic transaction: Watch, then Commit.
type Remote interface {
	// Now returns Redis's time at the last Watch, or at the start, in unix ms.
	Now() int64
	// ClockAhead returns how far Redis's clock is ahead of the store's, in ms.
	ClockAhead() int64
	// Fits returns an error if Redis has no room for keys that take so many bytes in the store.
	Fits(grow int64) error
	// Check returns an error unless the store knows all that has happened to the keys since sinceMS.
	Check(keys iter.Seq[[]byte], sinceMS int64) error
	// Watch begins a group. When it returns, the log has every earlier change of the keys.
	Watch(keys []RemoteKey) error
	// WatchStreams extends Watch to the consumer groups of some of its keys. When it returns, the log
	// has every earlier change of those groups.
	WatchStreams(keys []RemoteKey) error
	// Commit writes the group as a whole. It returns ErrChanged if a key has changed since Watch.
	Commit(writes []RemoteWrite) error
	// Lanes returns how many groups should be under way at once.
	Lanes() int
	// WatchEach and CommitEach are Watch and Commit for several groups, which succeed or fail one by
	// one. A group may have no writes.
	WatchEach(groups [][]RemoteKey) error
	CommitEach(groups [][]RemoteWrite) []error
	// Evicted returns how many keys Redis has evicted since the start, or 0 if it does not say.
	Evicted() int64
	// Close disconnects.
	Close()
}

// ErrChanged says that a Remote has written nothing of a group, because another client came first.
var ErrChanged = errors.New("a watched key has changed")

// ErrUnwatched says that a Remote has refused WatchStreams. Such streams count as busy.
var ErrUnwatched = errors.New("kevy can't watch the consumer groups of a stream")

// ErrUncounted says that a Remote has refused a write with a Delta. Such a counter counts as busy.
var ErrUncounted = errors.New("kevy can't add to a counter while others change it")

// ErrAlone says that a Remote has written nothing of a group, and takes it only by Commit.
var ErrAlone = errors.New("the group must be written alone")

// RemoteKey names a key of a Remote.
type RemoteKey struct {
	DB  int
	Key []byte
}

// RemoteWrite is the undo of one key.
type RemoteWrite struct {
	RemoteKey
	Found   rules.Key // what the effects apply to
	Effects []effect.Effect
	Record  [][]byte // its pieces; see rules.Plan.Writes
	// Delta takes the place of Effects for a key that is not watched.
	Delta *rules.Delta
}

// WriteTo has the options of a request whose undo is written into a Remote.
type WriteTo struct {
	RunID          string // of the Redis that the caller means
	User, Password string
	// AfterCopy allows an undo that an earlier one may have done in part before a full copy.
	AfterCopy bool
}

// CauseBusy is the cause of a conflict for a key that Redis's clients never left alone for long
// enough.
const CauseBusy Cause = "busy"

// mostWatched is the most keys that one transaction may have. Redis compares each key of a WATCH
// with all that the connection watches already.
const mostWatched = 8192

// parseWriteTo reads WRITETO, WRITEUSER, WRITEPASSWORD and AFTERCOPY.
func (q *Request) parseWriteTo(options map[string][]byte) error {
	to := WriteTo{
		RunID: string(options["writeto"]), User: string(options["writeuser"]), Password: string(options["writepassword"]),
	}
	_, to.AfterCopy = options["aftercopy"]
	if _, given := options["writeto"]; given {
		q.WriteTo = &to
	} else if to != (WriteTo{}) {
		return errors.New("syntax error: WRITEUSER, WRITEPASSWORD and AFTERCOPY go only with WRITETO")
	}
	return nil
}

// connect opens the Remote of a request with WriteTo.
func (r *run) connect() (err error) {
	user, client := r.req.authorNames(r.result.ID)
	if r.remote, err = r.Connect(r.ctx, *r.req.WriteTo, user, client); err != nil {
		return err
	}
	r.Past = new(*r.Past)
	r.Fits, r.ClockAheadMS = r.remote.Fits, r.remote.ClockAhead()
	return nil
}

// now returns the time by which TTLs are judged.
func (r *run) now() int64 {
	if r.remote != nil {
		return r.remote.Now()
	}
	return r.Engine.Now() + r.ClockAheadMS
}

// checkRemote refuses an undo that can't be written into the Remote.
func (r *run) checkRemote() error {
	if r.remote == nil || r.tracked() == 0 {
		return nil
	}
	for _, tx := range r.transactions {
		if len(tx.keys) > mostWatched {
			return fmt.Errorf("a transaction has changed %d keys, and undoing more than %d at once would block Redis: "+
				"nothing was changed. Undo it key by key with PARTIAL (--partial)", len(tx.keys), mostWatched)
		}
	}
	var sinceMS int64
	for _, p := range r.replays {
		sinceMS = rules.Earlier(sinceMS, p.firstMS)
	}
	return r.remote.Check(r.trackedKeys, sinceMS)
}

// trackedKeys yields the keys that matching changes have touched, some of them twice.
func (r *run) trackedKeys(yield func([]byte) bool) {
	more := true
	visit := func(key []byte) bool {
		more = more && yield(key)
		return more
	}
	for _, p := range r.replays {
		for _, d := range p.databases {
			d.Former.AscendFrom(nil, func(entry state.Entry) bool { return visit(entry.Key()) })
			d.timelines.ascend(nil, visit)
		}
	}
}
