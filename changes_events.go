package kevy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log/effect"
)

// Now is the position after the newest change. A new consumer passes it to Store.Events.
const Now = feed.Now

// The values of Event.Op.
const (
	OpChange = feed.OpChange // one key has changed
	OpReset  = feed.OpReset  // forget all keys; Event.Reason says why
)

// The values of Event.Reason.
const (
	ReasonFlush = feed.ReasonFlush // FLUSHALL or FLUSHDB: the keys are gone
	ReasonSwap  = feed.ReasonSwap  // SWAPDB: read the keys again
	ReasonGap   = feed.ReasonGap   // changes are missing: read the keys again
)

// NoDB is the Event.DB of a reset that concerns all databases that the consumer follows.
const NoDB = feed.NoDB

// ErrPosition is returned by Store.Events for a text that is not a position.
var ErrPosition = errors.New("kevy: invalid position: want Now or EventBatch.Position")

// Event is the change of one key, or a reset. Servers send the same events with FEED.FOLLOW.
type Event struct {
	Op     string // OpChange or OpReset
	Reason string // of a reset
	Key    []byte // of a change
	// More says that the event's transaction continues in the next batch. Only the last event of a
	// batch can have it, and only in a transaction of more than 4,096 events or 4 MiB.
	More bool

	// Old is what a change has replaced or removed, with EventOptions.WithOld. It is nil if the change
	// was made while Config.OldValues had no prefix of its key.
	Old *OldValue

	// Change has the command, its database, time, cause and author. The command of a change concerns
	// only Key. That of a reset is FLUSHALL, FLUSHDB or SWAPDB. A gap has none.
	Change
	// Shard and Generation say, with Change.Offset, where the command is in the log.
	Shard      int
	Generation uint64
}

// EventBatch is the result of Store.Events.
type EventBatch struct {
	Events []Event
	// Position is where to continue. Store it together with the result of the events. It stays valid
	// over restarts and on every replica.
	Position string
}

// EventOptions select events. The zero value selects all keys of database 0, and does not wait.
type EventOptions struct {
	// Prefixes select the keys that start with one of them.
	Prefixes []string
	// DB is the database to follow. AllDBs follows all databases instead.
	DB     int
	AllDBs bool
	// Count is the most events in a batch: 256 if 0, and at most 4096. A transaction with more events
	// comes in a batch of its own.
	Count int
	// KeysOnly leaves Change.Argv out.
	KeysOnly bool
	// WithOld sets Event.Old.
	WithOld bool
	// Wait makes Events wait until there is an event, or until its context ends.
	Wait bool
}

// Events returns the events after a position, of all shards. An empty batch means that there are no
// newer events. Each key's events come in order, and a batch has whole transactions.
//
// Events continues over a FLUSHALL, a crash and a failover. Where changes are missing, it returns a
// reset with ReasonGap. The errors are ErrPosition, ErrFeedDisabled, ErrClosed and that of ctx.
//
// The batch has a Position after an error too. Store it: it lies after the changes of other keys
// that a wait has passed over. An older position may have left the log by the next start.
func (s *Store) Events(ctx context.Context, position string, o EventOptions) (EventBatch, error) {
	// Close ends a wait, so the store is not kept open.
	if err := s.begin(); err != nil {
		return EventBatch{Position: position}, err
	}
	s.mu.RUnlock()
	if position == Now || strings.HasPrefix(position, "@") { // finding it needs the locks, which an Update may hold
		if err := s.e.AwaitLocks(ctx); err != nil {
			return EventBatch{Position: position}, err
		}
	}

	req := feed.FollowRequest{Position: position, Block: -1, KeysOnly: o.KeysOnly, WithMeta: true, WithOld: o.WithOld}
	req.Count, req.AllDBs = feed.Count(o.Count), o.AllDBs
	for _, p := range o.Prefixes {
		req.Prefixes = append(req.Prefixes, []byte(p))
	}
	if o.Wait {
		req.Block = 0
	}

	var c eventCollector
	next, err := s.feed.Events(ctx, &req, s.follower(o.DB, true), &c)
	reached := EventBatch{Position: cmp.Or(next, position)}
	switch {
	case errors.Is(err, feed.ErrPosition):
		return reached, ErrPosition
	case err != nil && ctx.Err() != nil:
		return reached, ctx.Err()
	case err != nil:
		return reached, publicError(err)
	case c.err != nil:
		return EventBatch{Position: position}, c.err
	}
	return EventBatch{Events: c.events, Position: next}, nil
}

// follower describes a caller of FEED.FOLLOW who holds no lock.
func (s *Store) follower(db int, mayBlock bool) feed.Caller {
	return feed.Caller{
		DB: db, MayBlock: mayBlock, Tails: s.e.Tails,
		MayLack: func(t time.Time) bool { return s.replica != nil && s.replica.MayLack(t) },
	}
}

// eventCollector collects copies of events.
type eventCollector struct {
	events []Event
	err    error
}

// Add implements feed.EventSink.
func (c *eventCollector) Add(e *feed.Event) {
	change := Change{
		Offset: e.Cursor.Offset, TimeMS: e.Meta.TimeMS, Group: e.Meta.First, Txn: e.Meta.Txn, Sum: e.Meta.Sum,
		DB: e.DB, User: e.Meta.User, Client: e.Meta.Client, Command: e.Meta.Command.String(),
	}
	if e.Meta.Address.IsValid() {
		change.Address = e.Meta.Address.String()
	}
	if e.Reason != ReasonGap {
		change.Cause = e.Meta.Cause.String()
	}
	if e.Payload != nil && c.err == nil {
		change.Argv, c.err = effect.DecodeArgv(bytes.Clone(e.Payload), nil)
	}
	c.events = append(c.events, Event{
		Op: e.Op, Reason: e.Reason, Key: bytes.Clone(e.Key), More: e.More, Old: oldValueOf(e.Old),
		Change: change, Shard: e.Shard, Generation: e.Cursor.Generation,
	})
}
