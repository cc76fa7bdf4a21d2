package kevy

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log"
)

var (
	// ErrFeedDisabled is returned by the methods of the change feed if the store was opened without
	// Config.Feed.
	ErrFeedDisabled = feed.ErrOff
	// ErrCursorAhead is returned for a cursor of the current generation that lies after the newest
	// change.
	ErrCursorAhead = errors.New("kevy: feed cursor ahead of stream")
)

// ResyncError says that changes can no longer be read from a cursor. Either the cursor's generation
// is over (after a FLUSHALL, a crash or RestorePoint), or the changes after the cursor have left
// the feed's window.
//
// A consumer that gets this error must read the keys again. Then it continues from Generation and
// Tail. Servers reply FEEDRESYNC in this case.
type ResyncError struct {
	Generation uint64
	Tail       uint64
}

// Error implements error.
func (e *ResyncError) Error() string {
	return fmt.Sprintf("kevy: FEEDRESYNC %d %d: rebuild, then resume there", e.Generation, e.Tail)
}

// Change is one change of the data: its place in the feed, its time and cause, and the Redis
// command. [log.Change] describes the fields in full:
//
//	Argv                   the outcome as a command, such as SET n 8
//	Command                what the client has sent, such as INCR
//	DB, TimeMS, Cause      the database, the time in unix ms, and "client", "expired" or the like
//	User, Client, Address  the author
//	Offset, Sum            the place in the feed, and its checksum
//	Group, Txn             which changes belong to one transaction
type Change = log.Change

// Batch is the result of one read of the change feed.
type Batch struct {
	Changes []Change
	Next    log.Cursor // where to continue
	Sum     uint32     // checksum of the change before Next; 0 if not known; see FeedPosition
}

// FeedPosition is a cursor with the checksum of the change before it.
//
// The checksum detects a directory that was replaced by an older copy and then written to. Such a
// directory has other changes at the same cursors. A consumer that continues from a FeedPosition
// then gets a *ResyncError instead of a gap.
type FeedPosition struct {
	Cursor log.Cursor
	Sum    uint32 // 0 if not known: then nothing is checked
}

// Position returns the position after the batch, for ChangesFrom and FollowFrom.
func (b *Batch) Position() FeedPosition { return FeedPosition{b.Next, b.Sum} }

// ErrSeveralShards is returned by the change feed methods of a Store with several shards. Each
// shard has its own change feed: see Store.Shard.
var ErrSeveralShards = errors.New("kevy: the store has several shards: each has its own changes")

// FeedShards returns how many shards the store has.
func (s *Store) FeedShards() int {
	if s.e == nil { // the zero value
		return 0
	}
	return s.e.Shards()
}

// Shard is the change feed of one shard. Each key belongs to one shard, and there is no order
// between changes of different shards. All methods are safe for concurrent use.
type Shard struct {
	s   *Store
	n   int
	all bool  // of all databases
	err error // returned by every method, if there is no such shard
}

// Shard returns the change feed of shard n. Shards are numbered from 0. If there is no shard n,
// each method of the result returns an error.
func (s *Store) Shard(n int) Shard {
	if n < 0 || n >= s.FeedShards() {
		return Shard{err: fmt.Errorf("kevy: shard %d of a store that has %d", n, s.FeedShards())}
	}
	return Shard{s: s, n: n}
}

// AllDBs returns the shard's change feed of all databases. Change.DB says to which one a change
// belongs. Without AllDBs the feed has the changes of database 0. The cursors are the same.
//
// A FLUSHDB or SWAPDB in the feed concerns only the keys of this shard. Without AllDBs, a read that
// reaches a SWAPDB of database 0 fails with a *ResyncError. The reason is that the feed of database
// 0 never had the keys that were swapped in.
func (d Shard) AllDBs() Shard {
	d.all = true
	return d
}

// filter returns the filter of a request. limit is at most 4096.
func (d Shard) filter(limit int, prefixes [][]byte) feed.Filter {
	return feed.Filter{Count: min(max(limit, 1), 4096), Prefixes: prefixes, AllDBs: d.all}
}

// only returns the store's single shard. If there are several, each method of the result fails.
func (s *Store) only() Shard {
	if s.FeedShards() > 1 {
		return Shard{err: ErrSeveralShards}
	}
	return Shard{s: s}
}

// enter returns an error, or keeps the store open until the caller calls d.s.mu.RUnlock.
func (d Shard) enter() error {
	if d.err != nil {
		return d.err
	}
	return d.s.enter()
}

// begin is enter for methods that wait or need the keys.
func (d Shard) begin() error {
	if d.err != nil {
		return d.err
	}
	return d.s.begin()
}

// ChangesTail returns the cursor after the newest change: a new consumer starts there. It fails
// with ErrSeveralShards if the store has several shards. Inside a View it returns the cursor of the
// View's moment.
func (s *Store) ChangesTail() (log.Cursor, error) { return s.only().ChangesTail() }

// ChangesTail returns the cursor after the shard's newest change.
func (d Shard) ChangesTail() (log.Cursor, error) {
	if err := d.enter(); err != nil {
		return log.Cursor{}, err
	}
	defer d.s.mu.RUnlock()
	if !d.s.cfg.Feed {
		return log.Cursor{}, ErrFeedDisabled
	}
	if view := d.s.viewOfCaller(); view != nil {
		_, tails := view.Tails()
		return tails[d.n], nil
	}
	return d.s.e.Dir().Log(d.n).Tail(), nil
}

// ChangesSince returns the changes from a cursor on. An empty batch means that there are no newer
// changes.
//
// A batch has up to limit changes, and limit is at most 4096. It also ends after about 4 MiB. It
// has at least one change if there is one.
//
// With prefixes, a change of a single key is left out if the key starts with none of them. Changes
// of several keys are always returned.
//
// The errors are *ResyncError, ErrCursorAhead, ErrFeedDisabled and ErrSeveralShards.
func (s *Store) ChangesSince(cursor log.Cursor, limit int, prefixes ...[]byte) (Batch, error) {
	return s.only().ChangesSince(cursor, limit, prefixes...)
}

// ChangesSince does the same as Store.ChangesSince, for one shard.
func (d Shard) ChangesSince(cursor log.Cursor, limit int, prefixes ...[]byte) (Batch, error) {
	if err := d.enter(); err != nil {
		return Batch{}, err
	}
	defer d.s.mu.RUnlock()
	return d.s.changes(context.Background(), feed.Request{
		Shard: uint64(d.n), Cursor: cursor, Sum: new(uint32), Filter: d.filter(limit, prefixes), Block: -1,
	})
}

// ChangesFrom does the same as ChangesSince, and also checks the position's checksum.
func (s *Store) ChangesFrom(at FeedPosition, limit int, prefixes ...[]byte) (Batch, error) {
	return s.only().ChangesFrom(at, limit, prefixes...)
}

// ChangesFrom does the same as Store.ChangesFrom, for one shard.
func (d Shard) ChangesFrom(at FeedPosition, limit int, prefixes ...[]byte) (Batch, error) {
	if err := d.enter(); err != nil {
		return Batch{}, err
	}
	defer d.s.mu.RUnlock()
	return d.s.changes(context.Background(), feed.Request{
		Shard: uint64(d.n), Cursor: at.Cursor, Sum: &at.Sum, Filter: d.filter(limit, prefixes), Block: -1,
	})
}

// Follow yields the changes from a cursor on, and then waits for new ones. The sequence ends when
// the loop breaks or after an error, which is yielded last. When ctx ends, that error is ctx.Err().
//
// To continue later, remember the cursor's generation and Change.Offset+1. Do so for the Change
// that comes with an error too. It has no Argv, and stands for the last change that the prefixes
// have left out. An older cursor may have left the feed's window by the next start.
func (s *Store) Follow(ctx context.Context, cursor log.Cursor, prefixes ...[]byte) iter.Seq2[Change, error] {
	return s.only().Follow(ctx, cursor, prefixes...)
}

// Follow does the same as Store.Follow, for one shard.
func (d Shard) Follow(ctx context.Context, cursor log.Cursor, prefixes ...[]byte) iter.Seq2[Change, error] {
	return d.FollowFrom(ctx, FeedPosition{Cursor: cursor}, prefixes...)
}

// FollowFrom does the same as Follow, and also checks the position's checksum. To continue later,
// remember Change.Sum too.
func (s *Store) FollowFrom(ctx context.Context, at FeedPosition, prefixes ...[]byte) iter.Seq2[Change, error] {
	return s.only().FollowFrom(ctx, at, prefixes...)
}

// FollowFrom does the same as Store.FollowFrom, for one shard.
func (d Shard) FollowFrom(ctx context.Context, at FeedPosition, prefixes ...[]byte) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		for at := at; ; {
			b, err := d.wait(ctx, feed.Request{
				Cursor: at.Cursor, Sum: &at.Sum, Filter: d.filter(256, prefixes), Block: 0,
			})
			if err != nil {
				if b.Next.Generation == at.Cursor.Generation && b.Next.Offset > at.Cursor.Offset {
					at = b.Position()
				}
				yield(Change{Offset: at.Cursor.Offset - 1, Sum: at.Sum}, err) // at offset 0, adding 1 gives 0 again
				return
			}
			for _, c := range b.Changes {
				if !yield(c, nil) {
					return
				}
			}
			at = b.Position()
		}
	}
}

// wait reads changes and may block. It does not keep the store open meanwhile: Close ends the wait.
func (d Shard) wait(ctx context.Context, req feed.Request) (Batch, error) {
	if err := d.begin(); err != nil {
		return Batch{}, err
	}
	d.s.mu.RUnlock()
	req.Shard = uint64(d.n)
	b, err := d.s.changes(ctx, req)
	if cerr := ctx.Err(); cerr != nil && err != nil {
		return b, cerr
	}
	return b, err
}

// changes reads a batch and translates the errors.
func (s *Store) changes(ctx context.Context, req feed.Request) (Batch, error) {
	c := collector{req: &req}
	next, err := s.feed.Since(ctx, &req, &c)
	if err == nil {
		err = c.err
	}
	if err != nil && req.Block == 0 && len(c.changes) == 0 && c.err == nil {
		return Batch{Next: next}, publicError(err) // the wait has passed over the changes before next
	}
	if err != nil {
		return Batch{}, publicError(err)
	}
	b := Batch{Changes: c.changes, Next: next}
	if req.Sum != nil {
		b.Sum = *req.Sum
	}
	return b, nil
}

// publicError translates errors of the feed and the log into those of this package.
func publicError(err error) error {
	var resync *log.ResyncError
	switch {
	case errors.As(err, &resync):
		return &ResyncError{Generation: resync.Generation, Tail: resync.Tail}
	case errors.Is(err, log.ErrAhead):
		return ErrCursorAhead
	case errors.Is(err, feed.ErrDisabled):
		return ErrFeedDisabled
	case errors.Is(err, log.ErrClosed):
		return ErrClosed
	}
	if reply, ok := errors.AsType[feed.Error](err); ok {
		return Error(reply)
	}
	return err
}

// collector collects copies of the matching frames.
type collector struct {
	req     *feed.Request
	changes []Change
	bytes   int
	err     error
}

// collectBytes is the size at which a batch ends.
const collectBytes = 4 << 20

// Add implements feed.Sink.
func (c *collector) Add(f *log.Frame) (full bool) {
	if !c.req.Matches(f) {
		return len(c.changes) > 0 && c.enough(f)
	}
	change, err := f.Change()
	if err != nil {
		c.err = err
		return true
	}
	c.changes = append(c.changes, change)
	c.bytes += len(f.Payload)
	return c.enough(f)
}

// enough reports whether the batch may end after f. With req.WithMeta it may only end between
// groups, as in FEED.READ.
func (c *collector) enough(f *log.Frame) bool {
	return (f.GroupLast || !c.req.WithMeta) && (len(c.changes) >= c.req.Count || c.bytes >= collectBytes)
}

// Frames implements feed.Sink.
func (c *collector) Frames() int { return len(c.changes) }
