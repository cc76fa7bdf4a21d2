// Package mirror keeps another system in sync with a kevy store: a table, a search index, a cache
// or another store. It first copies the keys, and then follows the change feed (CDC). It reads the
// feed of a server, or of a store that is open in the same program.
//
// # What programs use
//
//   - [Mirror] says what to copy, and [Mirror.Run] does it. The type's documentation says what a
//     program has to do.
//   - [Batch] is what Mirror.Apply gets, and [KeyRange] the keys that a batch replaces.
//   - [WithoutTTL] prepares a change for another Redis or kevy.
//   - [Mirror.Status] says how far the mirror is behind.
//
// A program that needs only the changes, and no copy, is simpler with FEED.FOLLOW or with
// kevy.Store.Events.
//
// A cluster appears as one shard, because a key changes its group without a batch, and a reset
// removes keys by shard. The price: a flush or a gap in one group copies all groups again.
//
// # Files
//
// shard.go has the steps of copying and following. position.go records the progress of a shard.
// leftovers.go deals with the keys of an earlier store.
// cluster.go, cluster_copy.go and cluster_position.go have the same for a cluster.
package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/log"
)

// ErrFeedDisabled is returned by Run if the store or the server has no change feed. It is the same
// error as kevy.ErrFeedDisabled.
var ErrFeedDisabled = feed.ErrOff

// Store is an embedded store. *kevy.Store implements it.
type Store interface{ MirrorSource() feed.Source }

// Mirror keeps another system in sync with a store. This is the shortest mirror that works:
//
//	apply := func(ctx context.Context, b *mirror.Batch) error {
//		if b.Reset != nil {
//			forget(b.Shard, b.Reset) // every key of this shard in the range
//		}
//		for _, c := range b.Changes {
//			write(b.Shard, c.Argv) // SET user:1 Ada, DEL user:1, ...
//		}
//		return nil
//	}
//	m := mirror.Mirror{Addr: "127.0.0.1:6379", Prefixes: []string{"user:"}, Apply: apply}
//	err := m.Run(ctx)
//
// Run first copies all keys with FEED.SCAN while writes continue, and then follows the change feed.
// If the feed can no longer be read from the mirror's position, Run makes a new copy by itself.
// This happens when the server's history was replaced (a restore, a loss of power), or when the
// mirror was away for longer than the feed's window. After a FLUSHALL or a crash whose history
// continues, no new copy is needed. When the connection breaks, Run connects again, with growing
// pauses.
//
// Run waits for a replica or follower that has never had its primary's data. One whose link is down
// serves its last state, unless it has replica-serve-stale-data no; then Status has the error.
//
// # What Apply sees
//
// Apply gets a sequence of batches for each shard. A batch does one of two things:
//
//   - Reset is nil: apply Changes, in order. Changes may be empty. Then only the position has
//     moved.
//   - Reset is a range of keys: remove every key of this shard in the range. Then apply Changes,
//     which create the keys again as they are at Cursor.
//
// A copy is a sequence of batches with Reset. Their ranges follow each other from the first key to
// the last. Batches with changes may come between them. A FLUSHALL is a Reset of all keys.
//
// After every batch the mirror's keys are exactly as the shard had them at Cursor, and no command,
// transaction or script is half applied on the shard. While Rebuilding is true, this only holds for
// the keys before Edge. Keys from Edge on are old or missing, and come with a later batch.
//
// Changes are plain Redis commands with a definite outcome (SET, DEL, HSET, RPUSH, APPEND,
// PEXPIREAT...). They contain only keys with one of the Prefixes: from a command with several keys,
// the other keys are removed.
//
// The target must not expire keys or hash fields by its own clock: each expiry comes as a DEL or an
// HDEL. To run the changes on another Redis or kevy.Store, pass each Argv through [WithoutTTL].
//
// Apply is called by one goroutine at a time. It may keep the batch and everything in it. If Apply
// returns an error, Run ends and returns that error.
//
// # Several shards
//
// A key stays in the same shard as long as the store is not replaced by another. A program can't
// tell the shard from the key's name. If there are several shards, store the shard of the last
// batch with each key, so that a Reset can find the keys of its shard. There is no order between
// shards, and a transaction over several shards arrives in parts.
//
// Another store, such as a follower on a new volume, spreads the keys differently. Until all shards
// are copied, a key can then be missing or have old elements, and a shard may be copied twice.
//
// # Several databases
//
// With AllDBs, Change.DB says to which database a change belongs, and KeyRange.Has whether a key of
// a database is in the range of a Reset. Keep the database with each key, because the same key can
// be in several databases. To run the changes on another server, send SELECT before them. A target
// that has only one database can't use AllDBs.
//
// A FLUSHDB is a Reset of the keys of one database. After a SWAPDB, Run copies the lower of the two
// databases again, and all databases with a higher number.
//
// # A cluster
//
// If Addr names any node of a cluster, Run mirrors all replica groups as the one shard 0, with one
// position. A key whose slot moves keeps the order of its changes, and the move itself makes no
// change. After a flush or a gap in one group, Run copies the keys of all groups again; the old
// keys stay until their Reset. Function libraries are those of one group.
//
// A cursor of a cluster stands for a time on this program's clock. It can only be compared with the
// cursors of Tails and Status. The offsets of changes are those of their groups' shards.
//
// The positions of a single server stay valid when it becomes the first group. From then on its
// keys change in batches of shard 0. A later copy also resets the previous shards, in batches
// without a position.
//
// # At least once
//
// Batch.Position is an opaque string. Return it from Load to continue after that batch. There
// are two ways to store the position:
//
//   - In the same transaction as the work of Apply: then every change is applied exactly once.
//   - Afterwards, with Save: then some changes may come again after a crash. This does no harm with
//     SET, DEL, HSET, SADD and ZADD. APPEND and RPUSH must not be applied twice. If your data has
//     them, return "" from Load to begin with a new copy.
type Mirror struct {
	// Addr is the host:port of a server. It may be a list, separated by commas, such as the nodes of
	// a replica group. The mirror then reads from the primary, and finds the next one after a
	// failover. One node of a cluster is enough for all its groups. Set either Addr or Store.
	Addr string
	// Store is an open *kevy.Store with the change feed enabled.
	Store Store

	// User and Password are sent to the server with AUTH, if Password is not empty.
	User, Password string
	// Dial replaces the function that connects to the server, for TLS or other sockets.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	// Prefixes restrict the mirror to keys that start with one of them. Without prefixes all keys
	// are mirrored. If the prefixes are not those of the position that Load returns, Run makes a
	// new copy.
	Prefixes []string
	// Slots restricts the mirror to the keys of some hash slots, such as "0-99,200", and to the one
	// replica group that Addr names. The mirror then has the keys that this group has, so a move of
	// slots shows as new or deleted keys. "0-16383" mirrors one whole group of a cluster.
	Slots string
	// AllDBs mirrors all databases that the user may select. Without it only database 0 is mirrored.
	// Logger gets a warning if that may leave keys out. See "Several databases".
	AllDBs bool
	// Functions adds the function libraries, as the changes FUNCTION LOAD REPLACE, FUNCTION DELETE
	// and FUNCTION FLUSH on shard 0. A copy begins with FUNCTION FLUSH.
	Functions bool

	// Apply receives the batches.
	Apply func(ctx context.Context, b *Batch) error
	// Load returns the last stored position of a shard, or "" if there is none. If Load is nil,
	// every Run begins with a new copy.
	Load func(ctx context.Context, shard int) (position string, err error)
	// Save stores the position of a shard. It is called after each Apply. Leave it nil if Apply
	// stores Batch.Position itself, or if positions are not stored.
	Save func(ctx context.Context, shard int, position string) error

	// Ready, if not nil, is called when a shard's copy is complete and has all changes up to the
	// feed's tail at that time. It is called once for each copy, also if the copy was complete when
	// Run began. It may be called for several shards at the same time.
	Ready func(shard int)

	// Logger receives messages for operators, such as lost connections and new copies. nil discards
	// them.
	Logger *slog.Logger

	count    int // tests only: how many keys or frames to request at a time
	applying sync.Mutex
	mu       sync.Mutex
	status   []Status   // guarded by mu
	wanted   log.Cursor // guarded by mu: what Tails has last returned for a cluster
}

// KeyRange is the range of keys from From (inclusive) to To (exclusive). If To is empty, the range
// has no end.
//
// With Mirror.AllDBs the range can span several databases. It begins in database DB at the key
// From, and ends in database ToDB before the key To. Between them it has all keys of all
// databases. It has no end if both To is empty and ToDB is 0.
type KeyRange struct {
	From, To []byte
	DB, ToDB int
}

// Has reports whether a key of a database is in the range.
func (r *KeyRange) Has(db int, key []byte) bool {
	at, to := feed.Place{DB: db, Key: key}, feed.Place{DB: r.ToDB, Key: r.To}
	return !at.Before(feed.Place{DB: r.DB, Key: r.From}) && (to.First() || at.Before(to))
}

// Contains reports whether key is in the range of a mirror without AllDBs.
func (r *KeyRange) Contains(key []byte) bool {
	return bytes.Compare(r.From, key) <= 0 && (len(r.To) == 0 || bytes.Compare(key, r.To) < 0)
}

// Batch is one step of one shard. See Mirror.
type Batch struct {
	Shard int
	// Reset, if not nil, is a range of keys. They must be removed before Changes are applied.
	Reset *KeyRange
	// Changes are whole groups, in order. Changes that belong to a Reset have the cause "rebuild",
	// the offset of Cursor and no time.
	Changes []log.Change
	// Cursor is the shard's position after the batch.
	Cursor log.Cursor
	// Rebuilding reports whether a copy is still incomplete: the keys from Edge on come later. Edge
	// is a key of database EdgeDB.
	Rebuilding bool
	Edge       []byte
	EdgeDB     int
	// Position is the string that Load must return to continue after this batch.
	Position string
}

// Status is the state of one shard of a Mirror.
type Status struct {
	Cursor     log.Cursor // position after the last applied batch
	Rebuilding bool       // a copy is incomplete
	Tail       log.Cursor // newest position of the store's shard, asked about once a second
	Copies     int        // number of copies begun since Run
	Changes    uint64     // number of changes applied since Run
	Err        error      // why the store cannot be reached at the moment
}

// Behind returns how many frames of the feed are not applied yet. known is false if the number
// cannot be computed: during a copy, while the store cannot be reached, or if Cursor and Tail are
// of different generations.
func (s *Status) Behind() (frames uint64, known bool) {
	if s.Rebuilding || s.Err != nil || s.Tail.Generation != s.Cursor.Generation || s.Tail.Generation == 0 {
		return 0, false
	}
	return max(s.Tail.Offset, s.Cursor.Offset) - s.Cursor.Offset, true
}

// Status returns the state of each shard. It is safe for concurrent use.
func (m *Mirror) Status() []Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]Status(nil), m.status...)
}

func (m *Mirror) setStatus(shard int, f func(s *Status)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f(&m.status[shard])
}

// validate checks Slots, and that exactly one of Addr and Store is set.
func (m *Mirror) validate() error {
	if (m.Store == nil) == (m.Addr == "") {
		return errors.New("mirror: set either Addr or Store")
	}
	if _, err := slot.ParseSet(m.Slots); err != nil {
		return fmt.Errorf("mirror: Slots: %w", err)
	}
	return nil
}

func (m *Mirror) logger() *slog.Logger {
	if m.Logger == nil {
		return slog.New(slog.DiscardHandler)
	}
	return m.Logger
}

// ask returns how many keys or frames to request at a time.
func (m *Mirror) ask() int {
	if m.count > 0 {
		return m.count
	}
	return defaultCount
}

// servers returns the servers of Addr.
func (m *Mirror) servers() *feedclient.Servers {
	s := new(feedclient.Servers)
	for addr := range strings.SplitSeq(m.Addr, ",") {
		s.List = append(s.List, client.Endpoint{
			Addr: strings.TrimSpace(addr), User: m.User, Password: m.Password, Dial: m.Dial,
		})
	}
	return s
}

// Run mirrors the store until ctx ends, until Apply, Load or Save returns an error, or until the
// store refuses for good (feed disabled, no permission, store closed). It returns the reason. Only
// one Run of a Mirror may be active at a time.
func (m *Mirror) Run(ctx context.Context) error {
	if m.Apply == nil {
		return errors.New("mirror: Apply is nil")
	}
	if err := m.validate(); err != nil {
		return err
	}
	var reached []position
	for had := 0; ; {
		n, err := m.countShards(ctx)
		if err == nil {
			reached, err = m.runShards(ctx, n, had)
			had = max(had, n)
		}
		if errors.Is(err, feedclient.ErrCluster) {
			err = m.runCluster(ctx, reached)
		}

		if own, ok := errors.AsType[*applyError](err); ok {
			return own.err
		}

		// With another number of shards the keys are distributed differently: start again.
		if !errors.Is(err, feedclient.ErrShardsChanged) {
			return err
		}
		m.logger().Warn("mirror: the store has another number of shards: copying the keys again")
	}
}

// countShards asks how many shards the store has, and repeats the question until the store answers.
func (m *Mirror) countShards(ctx context.Context) (n int, err error) {
	w := m.worker(0, 0)
	defer w.close()
	err = w.persist(ctx, func() error {
		// A new follower knows its number before it has any key, and load would reset the other shards.
		if _, err := w.src.Tail(ctx, 0); err != nil {
			return err
		}
		n, err = w.src.Shards(ctx)
		return err
	})
	return n, err
}

// Tails returns the newest position of each shard's feed. A batch whose Cursor is at or after this
// position contains all writes made before the call. Tails asks the store once and does not try
// again after an error.
func (m *Mirror) Tails(ctx context.Context) ([]log.Cursor, error) {
	if err := m.validate(); err != nil {
		return nil, err
	}
	w := m.worker(0, 0)
	defer w.close()
	n, err := w.src.Shards(ctx)
	if errors.Is(err, feedclient.ErrCluster) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.wanted = timeCursor(time.Now())
		return []log.Cursor{m.wanted}, nil
	}
	tails := make([]log.Cursor, n)
	for i := 0; i < n && err == nil; i++ {
		tails[i], err = w.src.Tail(ctx, i)
	}
	return tails, err
}

// awaited returns the cursor of a cluster for which a caller of Tails may be waiting.
func (m *Mirror) awaited() log.Cursor {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.wanted
}

// runShards mirrors n shards until one of them ends, and returns their positions. had is the number
// of shards before, in this Run.
func (m *Mirror) runShards(ctx context.Context, n, had int) (reached []position, err error) {
	m.mu.Lock()
	m.status = make([]Status, n)
	m.mu.Unlock()

	workers, shared := make([]*worker, n), &leftovers{cleanIn: make([]int, n)}
	for i := range workers {
		workers[i] = m.worker(i, n)
		workers[i].leftovers = shared
	}
	if err := m.load(ctx, workers, had); err != nil {
		return nil, err
	}

	// The first shard that ends stops the others.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	for _, w := range workers {
		wg.Go(func() { cancel(w.run(ctx)) })
	}
	wg.Wait()
	for _, w := range workers {
		reached = append(reached, w.pos)
	}
	return reached, context.Cause(ctx)
}

// load reads the stored positions into the workers. It also resets shards that no longer exist.
func (m *Mirror) load(ctx context.Context, workers []*worker, had int) error {
	n := len(workers)
	for i, w := range workers {
		if m.Load == nil {
			break
		}
		text, err := m.Load(ctx, i)
		if err != nil {
			return err
		}
		p, err := parsePosition(text)
		if err != nil {
			return fmt.Errorf("mirror: shard %d: Load: %w", i, err)
		}

		had = max(had, p.shards)
		// A position counts only for the same number of shards, prefixes and libraries.
		if p.shards == n && (p.scope == w.scopeSum || w.scope.extend(&p)) {
			w.pos = p
			w.note(func(s *Status) { s.Cursor, s.Rebuilding = p.cursor, !p.done })
		}
	}

	// A move that was interrupted may have mixed keys. Another number of shards begins a move.
	for _, w := range workers {
		if w.pos.moved {
			w.mixed = true
			w.leftovers.suspect()
		} else if !w.pos.known() && had != 0 && had != n {
			w.startOver(feedclient.ErrShardsChanged)
		}
	}

	for i := n; i < had; i++ {
		gone := Batch{Shard: i, Reset: &KeyRange{}}
		if err := m.apply(ctx, &gone); err != nil {
			return err
		}
	}
	return nil
}

// apply passes a batch to Apply, and then its position to Save.
func (m *Mirror) apply(ctx context.Context, b *Batch) error {
	m.applying.Lock()
	defer m.applying.Unlock()
	shard, position := b.Shard, b.Position // read now: Apply may change the batch
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := m.Apply(ctx, b); err != nil {
		return &applyError{err}
	}
	if m.Save != nil {
		if err := m.Save(ctx, shard, position); err != nil {
			return &applyError{err}
		}
	}
	return nil
}

// applyError marks an error of the user's functions, which ends Run.
type applyError struct{ err error }

func (e *applyError) Error() string { return e.err.Error() }
func (e *applyError) Unwrap() error { return e.err }

// defaultCount is how many keys or frames a mirror requests at a time.
const defaultCount = 4096
