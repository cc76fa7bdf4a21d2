package mirror

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	// blockTime is how long one read waits for a change. After that time a dead connection is
	// noticed, and the position moves over changes of other keys.
	blockTime = 2 * time.Second
	// settlePause is the pause before asking again for frames that are not visible yet.
	settlePause = 5 * time.Millisecond
	// tailEvery is the time between two requests of the tail.
	tailEvery = time.Second
	// leastShare is how many keys a scan asks for at least, however many shards a cluster has.
	leastShare = 128
)

// worker mirrors one shard.
type worker struct {
	m      *Mirror
	shard  int
	shards int // 0 while the shards are being counted
	src    feed.Source
	scope  scope
	pos    position
	share  int // in a cluster: among how many shards the keys of one part are divided

	scopeSum uint32 // for the position of each batch

	backoff retry.Backoff
	tail    log.Cursor // newest position of the shard, as last reported
	tailDue time.Time  // when to ask for the tail again
	told    bool       // Ready has been called for this copy

	leftovers *leftovers // shared by the workers of a store
	mixed     bool       // a change may have built on a key of another store
}

// worker returns the mirror of one shard.
func (m *Mirror) worker(shard, shards int) *worker {
	w := &worker{m: m, shard: shard, shards: shards, scope: m.scope()}
	w.scopeSum = w.scope.sum()
	if m.Store != nil {
		w.src = m.Store.MirrorSource()
	} else {
		servers := m.servers()
		dial := func(ctx context.Context) (*client.Conn, error) { return m.dial(ctx, servers) }
		w.src = &feedclient.Client{Dial: dial, WantShards: shards}
	}
	return w
}

// close closes the connection to the server, if there is one.
func (w *worker) close() {
	if s, ok := w.src.(*feedclient.Client); ok {
		s.Close()
	}
}

// filter returns the filter for reads of the feed.
func (w *worker) filter() feed.Filter {
	return feed.Filter{Count: w.m.ask(), Prefixes: w.scope.prefixes, AllDBs: w.scope.allDBs, Slots: w.scope.slots}
}

// read reads whole groups from the worker's position on, all of the same generation. It waits up to
// block for a change.
func (w *worker) read(ctx context.Context, block time.Duration) (feed.Changes, error) {
	if block == 0 {
		block = -1 // at 0 the feed would wait for ever
	}
	sum := w.pos.sum
	return w.src.Read(ctx, &feed.Request{
		Filter: w.filter(), Shard: uint64(w.shard), Cursor: w.pos.cursor, Sum: &sum, Block: block, Lineage: true,
		WithMeta: true,
	})
}

// run mirrors until ctx ends or an error occurs that trying again cannot solve.
func (w *worker) run(ctx context.Context) error {
	defer w.close()
	for {
		switch err := w.persist(ctx, func() error { return w.step(ctx) }); {
		case err == nil:
		case errors.Is(err, feed.ErrLost):
			w.m.logger().Warn("mirror: the feed can't be resumed: copying the keys again", "shard", w.shard,
				"cursor", w.pos.cursor, "error", err)
			w.startOver(err)
		default:
			return err
		}
	}
}

// step follows the feed, or copies the next keys. A replica that is behind the mirror lacks its
// position too, so a loss counts only once the replica has caught up.
func (w *worker) step(ctx context.Context) (err error) {
	clean := w.leftovers.confirm(w.shard)
	if w.pos.done {
		err = w.follow(ctx)
	} else {
		err = w.copy(ctx)
	}
	if server, ok := w.src.(*feedclient.Client); ok && errors.Is(err, feed.ErrLost) {
		return cmp.Or(server.CheckCurrent(ctx), err)
	}
	if err != nil || !w.pos.done {
		return err
	}
	clean()
	return w.settleMove(ctx)
}

// persist calls f until f succeeds or returns a permanent error. The pauses between the calls grow.
func (w *worker) persist(ctx context.Context, f func() error) error {
	for {
		err := f()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		if w.m.Store != nil || !passing(err) {
			if w.backoff.Failing() {
				w.m.logger().Info("mirror: the store answers again", "shard", w.shard)
			}
			w.backoff.Reset()
			w.note(func(s *Status) { s.Err = nil })
			return err
		}

		if !w.backoff.Failing() {
			w.m.logger().Warn("mirror: the store does not answer: trying again", "shard", w.shard, "error", err)
		}
		w.note(func(s *Status) { s.Err = err })
		_ = w.backoff.Wait(ctx)
	}
}

// note changes the shard's status. While the shards are being counted there is no status yet.
func (w *worker) note(f func(s *Status)) {
	if w.shards > 0 {
		w.m.setStatus(w.shard, f)
	}
}

// passing reports whether an error of a step may disappear by itself.
func passing(err error) bool {
	_, own := errors.AsType[*applyError](err)
	return !own && !errors.Is(err, errMirror) && feedclient.Temporary(err)
}

// errMirror is the class of errors for data that this version cannot mirror.
var errMirror = errors.New("mirror: unknown data")

// follow reads the next changes and applies them.
func (w *worker) follow(ctx context.Context) error {
	if time.Now().After(w.tailDue) {
		tail, err := w.src.Tail(ctx, w.shard)
		if err != nil {
			return err
		}
		w.note(func(s *Status) { s.Tail = tail })
		w.tail, w.tailDue = tail, time.Now().Add(tailEvery)
	}

	if !w.told && !w.mixed && !w.pos.cursor.Less(w.tail) {
		w.told = true
		if w.m.Ready != nil {
			w.m.Ready(w.shard)
		}
	}

	b, err := w.read(ctx, blockTime)
	if err != nil {
		return err
	}
	return w.deliver(ctx, b)
}

// copy copies the next part of the keys, beginning at the edge.
//
// The scan shows its keys at a newer cursor than the keys before the edge. So copy first applies
// the changes up to that cursor to the keys before the edge. Changes of other keys are skipped,
// because the scan contains their result.
func (w *worker) copy(ctx context.Context) error {
	if !w.pos.known() {
		w.note(func(s *Status) { s.Copies++ })
		w.warn(ctx)
	}
	w.told, w.tailDue = false, time.Time{}

	from := w.pos.edge
	got, to, err := w.scan(ctx, from)
	if err != nil {
		return err
	}

	if w.pos.known() {
		if reached, err := w.reach(ctx, got.Cursor); err != nil || !reached {
			return err
		}
		if w.pos.edge.Before(from) { // there was a SWAPDB meanwhile
			return nil
		}
	}

	b := Batch{Reset: &KeyRange{From: from.Key, To: to.Key, DB: from.DB, ToDB: to.DB}}
	if b.Changes, err = w.rebuild(&got); err != nil {
		return fmt.Errorf("%w: shard %d at %s: %w", errMirror, w.shard, got.Cursor, err)
	}
	return w.apply(ctx, &b, position{cursor: got.Cursor, done: to.First(), edge: to, moved: w.pos.moved})
}

// scan reads the keys from a place on. next is the place to continue with, or the first one if
// there are no more keys.
func (w *worker) scan(ctx context.Context, from feed.Place) (got feed.Keys, next feed.Place, err error) {
	req := feed.ScanRequest{Filter: w.filter(), Shard: uint64(w.shard), Start: from.Key}
	req.Count = max(req.Count/max(w.share, 1), min(req.Count, leastShare))
	if w.scope.allDBs {
		req.Start = from.Text()
	}
	if got, err = w.src.Scan(ctx, &req); err != nil {
		return got, next, err
	}
	if w.scope.allDBs {
		next, err = feed.ParsePlace(got.Next)
		return got, next, err
	}
	return got, feed.Place{Key: got.Next}, nil
}

// warn logs a warning if the copy may lack databases that the user expects. Errors are left to the
// copy that follows.
func (w *worker) warn(ctx context.Context) {
	if w.scope.allDBs {
		if s, ok := w.src.(*feedclient.Client); ok && w.shard == 0 && !s.SelectsAll(ctx) {
			w.m.logger().Warn("mirror: the user may not select every database, and only those that it may select are " +
				"copied: give it the permission +select")
		}
		return
	}

	req := feed.ScanRequest{Filter: w.filter(), Shard: uint64(w.shard), Start: feed.Place{DB: 1}.Text()}
	req.Count, req.AllDBs = 1, true
	for len(req.Start) > 0 {
		got, err := w.src.Scan(ctx, &req)
		if err != nil {
			return
		}
		if len(got.Frames) > 0 {
			w.m.logger().Warn("mirror: the store has keys in other databases, and only those of database 0 are mirrored: see "+
				"Mirror.AllDBs", "shard", w.shard, "database", got.DB)
			return
		}
		req.Start = got.Next
	}
}

// rebuild turns the frames of a scan into changes. A key that does not begin with a SET is deleted
// first. The key may be left over from another shard of an earlier server, and then the reset did
// not remove it.
func (w *worker) rebuild(got *feed.Keys) (changes []log.Change, err error) {
	changes = slices.Grow(changes, len(got.Frames))
	add := func(argv ...[]byte) {
		changes = append(changes, log.Change{
			Offset: got.Cursor.Offset, Group: got.Cursor.Offset, Argv: argv, Cause: "rebuild", DB: w.pos.edge.DB,
		})
	}

	if w.pos.edge.First() && w.shard == 0 && w.scope.functions {
		add([]byte("FUNCTION"), []byte("FLUSH"))
	}
	var last []byte // the key of the frame before
	some := false
	for _, argv := range got.Frames {
		if argv, err = w.scope.cut(argv, func([]byte) bool { return true }); err != nil {
			return nil, err
		}
		if argv == nil {
			continue
		}
		e, _ := effect.FromArgv(argv) // cut has parsed argv without an error
		if key, ok := e.SingleKey(); ok && (!some || !bytes.Equal(key, last)) {
			if last, some = key, true; e.Op != effect.Set {
				add([]byte("DEL"), key)
			}
		}
		add(argv...)
	}
	return changes, nil
}

// reach applies the changes up to the cursor to. It returns false if the shard's history skips that
// cursor.
func (w *worker) reach(ctx context.Context, to log.Cursor) (bool, error) {
	block := time.Duration(0)
	for w.pos.cursor != to {
		at := w.pos.cursor
		if to.Less(at) {
			return false, nil
		}

		b, err := w.read(ctx, block)
		if err != nil {
			return false, err
		}
		if b.Next.Generation == to.Generation && b.Next.Offset > to.Offset {
			b = until(b, to)
		}

		if err := w.deliver(ctx, b); err != nil {
			return false, err
		}

		// Nothing new: the frames up to the cursor are not visible yet. Wait a moment.
		if block = 0; w.pos.cursor == at {
			block = settlePause
		}
	}
	return true, nil
}

// until returns the part of b before the cursor c. c lies between two groups.
func until(b feed.Changes, c log.Cursor) feed.Changes {
	for i := range b.Changes {
		if b.Changes[i].Offset >= c.Offset {
			return feed.Changes{Changes: b.Changes[:i], Next: c, Sum: sumBefore(&b, i, c)}
		}
	}
	return feed.Changes{Changes: b.Changes, Next: c, Sum: sumBefore(&b, len(b.Changes), c)}
}

// sumBefore returns the checksum of the frame before c, if that frame is the one before change i.
// Otherwise it returns 0, which means not known.
func sumBefore(b *feed.Changes, i int, c log.Cursor) uint32 {
	if i > 0 && b.Changes[i-1].Offset+1 == c.Offset {
		return b.Changes[i-1].Sum
	}
	return 0
}

// deliver applies the changes of a read. A group that empties or exchanges databases gets a batch
// of its own.
func (w *worker) deliver(ctx context.Context, b feed.Changes) error {
	for {
		at := slices.IndexFunc(b.Changes, func(c log.Change) bool { return wide(&c) != effect.Invalid })
		if at < 0 {
			return w.changes(ctx, b, nil)
		}

		// Apply what came before the group.
		group := b.Changes[at].Group
		first := slices.IndexFunc(b.Changes, func(c log.Change) bool { return c.Group == group })
		if first > 0 {
			before := until(b, log.Cursor{Generation: b.Next.Generation, Offset: group})
			if err := w.changes(ctx, before, nil); err != nil {
				return err
			}
		}

		// Then the group. It ends where the next one begins.
		end := at + 1
		for end < len(b.Changes) && b.Changes[end].Group == group {
			end++
		}
		own := feed.Changes{Changes: b.Changes[first:end], Next: b.Next, Sum: b.Sum}
		if end < len(b.Changes) {
			own.Next.Offset = b.Changes[end].Group
			own.Sum = sumBefore(&b, end, own.Next)
		}
		if err := w.replace(ctx, own); err != nil || end == len(b.Changes) {
			return err
		}
		b.Changes = b.Changes[end:]
	}
}

// wide returns FlushAll, FlushDB or SwapDB if the change is one of these, and otherwise Invalid.
func wide(c *log.Change) effect.Op {
	for _, op := range []effect.Op{effect.FlushAll, effect.FlushDB, effect.SwapDB} {
		if strings.EqualFold(string(c.Argv[0]), op.String()) {
			return op
		}
	}
	return effect.Invalid
}

// replace applies a group with a FLUSHALL, FLUSHDB or SWAPDB.
//
// A FLUSHALL is the last frame of its generation. It becomes a reset of all keys, and of the other
// changes of its group only those of function libraries count. A FLUSHDB becomes a reset of its
// database, and what the group did there before does not count. After a SWAPDB, or if the group
// empties several databases, the databases are copied again from the first of them on.
func (w *worker) replace(ctx context.Context, b feed.Changes) error {
	all, again := false, false
	last := make(map[int]int) // for each database that is replaced: the last change that does it
	for i := range b.Changes {
		switch c := &b.Changes[i]; wide(c) {
		case effect.FlushAll:
			all = true
		case effect.FlushDB:
			last[c.DB] = i
		case effect.SwapDB:
			again = true
			for _, arg := range c.Argv[1:] {
				db, err := strconv.Atoi(string(arg))
				if err != nil {
					return fmt.Errorf("%w: %q", errMirror, c.Argv)
				}
				last[db] = i
			}
		default:
		}
	}

	own := feed.Changes{Next: b.Next, Sum: b.Sum}
	for i := range b.Changes {
		c := &b.Changes[i]
		at, replaced := last[c.DB]
		function := strings.EqualFold(string(c.Argv[0]), effect.Function.String())
		if function || !all && wide(c) == effect.Invalid && (!replaced || i > at) {
			own.Changes = append(own.Changes, *c)
		}
	}

	if all {
		return w.changes(ctx, own, &KeyRange{})
	}
	first := slices.Min(slices.Collect(maps.Keys(last)))
	switch {
	case !again && len(last) == 1 && w.scope.allDBs:
		return w.changes(ctx, own, &KeyRange{DB: first, ToDB: first + 1})
	case !again && len(last) == 1:
		return w.changes(ctx, own, &KeyRange{})
	}
	if from := (feed.Place{DB: first}); w.pos.covers(from.DB, from.Key) {
		w.pos.done, w.pos.edge = false, from
		w.note(func(s *Status) { s.Copies++ })
	}
	return w.changes(ctx, own, nil)
}

// changes applies the changes of keys that have been copied already.
func (w *worker) changes(ctx context.Context, b feed.Changes, reset *KeyRange) error {
	if b.Next == w.pos.cursor && len(b.Changes) == 0 {
		w.pos.sum = b.Sum // the checksum may not have been known before
		return nil
	}

	out := Batch{Reset: reset, Changes: b.Changes[:0:len(b.Changes)]}
	for _, c := range b.Changes {
		argv, err := w.scope.cut(c.Argv, func(key []byte) bool { return w.pos.covers(c.DB, key) })
		if err != nil {
			return fmt.Errorf("%w: shard %d, frame %d:%d: %w", errMirror, w.shard, b.Next.Generation, c.Offset, err)
		}
		if argv != nil {
			c.Argv = argv
			out.Changes = append(out.Changes, c)
		}
	}

	w.noteMixing(out.Changes)
	next := w.pos
	next.cursor, next.sum = b.Next, b.Sum
	return w.apply(ctx, &out, next)
}

// apply passes a batch to the user. next is the position after the batch.
func (w *worker) apply(ctx context.Context, b *Batch, next position) error {
	next.shards, next.scope = w.shards, w.scopeSum
	b.Shard, b.Cursor, b.Rebuilding, b.Position = w.shard, next.cursor, !next.done, next.String()
	if !next.done {
		b.Edge, b.EdgeDB = append([]byte(nil), next.edge.Key...), next.edge.DB
	}
	n := uint64(len(b.Changes))
	if err := w.m.apply(ctx, b); err != nil {
		return err
	}
	w.pos = next
	w.note(func(s *Status) {
		s.Cursor, s.Rebuilding = next.cursor, !next.done
		s.Changes += n
	})
	return nil
}
