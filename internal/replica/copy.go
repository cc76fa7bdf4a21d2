package replica

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// fetch is a full copy that is being received. It survives a lost connection, and its files survive
// the process. Bytes that have arrived are not requested again as long as the primary has the
// snapshot set.
type fetch struct {
	boot  *engine.Bootstrap
	files []vfs.File // files of the shards that have begun
	sizes []int64    // how many bytes of each file have arrived
}

// document sends a command with do, and decodes the JSON document in the reply into to.
func document(do func(time.Duration, ...string) (any, error), limit time.Duration, to any, args ...string) error {
	v, err := do(limit, args...)
	if err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	text, ok := v.(string)
	if !ok {
		return fmt.Errorf("%s: the reply is no document", args[0])
	}
	if err := json.Unmarshal([]byte(text), to); err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	return nil
}

// hello introduces the replica and returns what the primary says about itself.
func (r *Replica) hello(c *client.Conn) (*Hello, error) {
	// If the user may not send REPLCONF, the capabilities follow the format, each after a "+".
	plain := strconv.Itoa(Format)
	format := plain
	names, refusal := r.announce(c)
	if isReply(refusal) {
		format += "+" + strings.Join(names, "+")
	} else if refusal != nil {
		return nil, refusal
	}

	// The primary checks the format and the shards too. A newer one may accept what this version
	// cannot follow.
	host, port := r.o.Announce()
	h, n := new(Hello), r.o.Engine.Shards()
	ask := func(format string) error {
		return document(c.Do, r.greetingTime(), h, "REPL.HELLO", format, strconv.Itoa(n), r.o.ID, port, host)
	}
	err := ask(format)
	if format != plain && replied(err, "ERR replication format") { // an older primary
		err = ask(plain)
	}

	// After a refusal such as "max number of clients reached", the primary closes the connection.
	if err != nil && !isReply(err) && refusal != nil {
		return nil, fmt.Errorf("REPLCONF: %s (then %w)", refusal.Error(), err)
	}
	if err != nil {
		return nil, err
	}
	if h.Format != Format || h.Shards != n || len(h.Lineage) != n || len(h.Tails) != n {
		return nil, fmt.Errorf("the source speaks format %d and has %d shards, this kevy format %d and %d shards: it "+
			"can't be followed", h.Format, h.Shards, Format, n)
	}

	// A node gives up frames only for the history of the primary that the record names.
	if node := r.o.Node; node != nil && h.Term != node.Term {
		return nil, fmt.Errorf("it is not the primary of epoch %d", node.Term.Epoch)
	}
	r.primaryFormat.Store(int64(h.DataFormat))
	return h, nil
}

// announce tells the primary the replica's capabilities, and returns them, also with an error. A
// primary ignores those that it does not know.
func (r *Replica) announce(c *client.Conn) (names []string, err error) {
	names = append(dataformat.All().Names(), capaPush)
	if wish := r.wish(); wish < dataformat.Newest() {
		capability, _ := wishWords(wish)
		names = append(names, capability)
	}
	if r.o.Node != nil {
		names = append(names, CapaRounds)
	}
	request := []string{"REPLCONF"}
	for _, name := range names {
		request = append(request, "capa", name)
	}

	_, err = c.Do(r.greetingTime(), request...)
	return names, err
}

// copyAll replaces the store's data by a copy of the primary's. If fork is not nil, it has a
// cursor for each shard: the frames after it are first copied to the quarantine folder.
func (r *Replica) copyAll(ctx context.Context, c *client.Conn, fork []log.Cursor) error {
	// The copy is stored beside this store's own newest set, so it must have another id.
	r.copied = true
	o := new(Offer)
	args := []string{"REPL.SNAPSHOT"}
	if id, _ := r.o.Engine.Dir().Snapshot(); id != "" {
		args = append(args, id)
	}

	if r.full {
		args = append(args, freshSet)
	}

	// A set of which parts have arrived, perhaps before a restart, is the cheapest one to complete.
	left, err := r.o.Engine.LeftBootstraps() // includes the copy that is being received now
	if err != nil {
		return err
	}
	for _, id := range left {
		args = append(args, begunPrefix+id)
	}
	if err := document(c.DoLong, r.o.Timeout(), o, args...); err != nil { // the primary may have to write the set first
		return err
	}
	if len(o.Set.Shards) != r.o.Engine.Shards() || len(o.Lineage) != len(o.Set.Shards) {
		return fmt.Errorf("the source offers a snapshot of %d shards", len(o.Set.Shards))
	}

	origin := engine.Origin{HashSeed: o.Seed, LastTxn: o.LastTxn, Lineage: o.Lineage, Sums: o.Sums}
	lacked := origin.Lacks(r.o.Engine.Dir(), fork != nil)
	if err := r.o.Engine.Pruner().CheckRoomForCopy(&o.Set, lacked); err != nil {
		return err
	}

	// Clients read the old data while the files arrive.
	if slices.Contains(left, o.Set.ID) {
		r.o.Logger.Info("replication: continuing the full resync", "set", o.Set.ID)
	}
	if err := r.begin(o); err != nil {
		return err
	}
	r.note(func(s *Status) { s.Syncing, s.SyncTotal = true, o.Set.Bytes() })
	if err := r.fetchAll(ctx, c, o); err != nil {
		return err
	}

	// Put the copy in the place of the old data. A copy that fails here is deleted: fetching its rest
	// again would not mend it.
	boot := r.boot.boot
	if err := r.boot.close(); err != nil {
		return errors.Join(err, r.abandon())
	}
	if node := r.o.Node; node != nil {
		r.tear()
		if err := node.BeforeCopy(); err != nil {
			return errors.Join(err, r.abandon())
		}
	}
	kept, err := boot.Finish(origin, fork)
	if short, ok := errors.AsType[*engine.MemoryError](err); ok {
		err = fmt.Errorf("%w: the full resync: %w: raise that limit", ErrRefused, short)
	}
	if err != nil {
		return errors.Join(err, r.abandon())
	}

	r.boot = nil
	r.o.Logger.Info("replication: the full resync is in place", "set", o.Set.ID, "keys", o.Set.Keys(),
		"bytes", o.Set.Bytes(), "kept", kept)
	r.note(func(s *Status) {
		s.Syncing, s.FullCopies, s.Quarantined = false, s.FullCopies+1, append(s.Quarantined, kept...)
	})
	return nil
}

// begin prepares to receive the offered set. If this set is already being received, it continues.
func (r *Replica) begin(o *Offer) error {
	if r.boot != nil && r.boot.boot.Set().ID == o.Set.ID && r.boot.boot.Set().Bytes() == o.Set.Bytes() {
		return nil
	}
	r.dropFetch()
	boot, err := r.o.Engine.BeginBootstrap(o.Set)
	if err != nil {
		return err
	}
	r.boot = &fetch{boot: boot}
	r.note(func(s *Status) { s.SyncBytes = 0 })
	return nil
}

// filePiece is a part of a shard's file. Each is a request of its own, so a lost connection costs
// little.
type filePiece struct{ shard, at, size int64 }

// missingPieces opens the files of a copy, and returns what they lack.
func (r *Replica) missingPieces(o *Offer) (missing []filePiece, err error) {
	x := r.boot
	for shard, whole := range o.Set.Shards {
		// The file may have a part from an earlier start.
		if shard == len(x.files) {
			file, have, err := x.boot.Create(shard)
			if err != nil {
				return nil, err
			}
			x.files, x.sizes = append(x.files, file), append(x.sizes, have)
			r.note(func(s *Status) { s.SyncBytes, s.Resumed = s.SyncBytes+have, s.Resumed+have })
		}
		for at := x.sizes[shard]; at < whole.Bytes; at += pieceBytes {
			missing = append(missing, filePiece{int64(shard), at, min(pieceBytes, whole.Bytes-at)})
		}
	}
	return missing, nil
}

// fetchAll requests the rest of the offered files. It keeps several requests under way.
func (r *Replica) fetchAll(ctx context.Context, c *client.Conn, o *Offer) error {
	missing, err := r.missingPieces(o)
	if err != nil {
		return err
	}
	number := func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
	unasked, underWay := missing, int64(0)

	var b []byte
	for _, p := range missing {
		for ; len(unasked) > 0 && underWay < fetchAhead; unasked = unasked[1:] {
			c.Queue([]byte("REPL.FETCH"), number(unasked[0].shard), number(unasked[0].at), number(unasked[0].size))
			underWay += unasked[0].size
		}
		if err := cmp.Or(ctx.Err(), c.Flush(r.o.Timeout())); err != nil {
			return err
		}
		if b, err = c.BulkInto(b); err != nil {
			return err
		}
		underWay -= p.size

		if n := int64(len(b)); n != p.size {
			return fmt.Errorf("the snapshot of shard %d has %d bytes, not %d", p.shard, p.at+n, o.Set.Shards[p.shard].Bytes)
		}
		if _, err := r.boot.files[p.shard].WriteAt(b, p.at); err != nil {
			return err
		}
		r.boot.sizes[p.shard] += p.size
		r.note(func(s *Status) { s.SyncBytes, s.LastIO = s.SyncBytes+p.size, time.Now() })
	}
	return nil
}

// close syncs and closes the files.
func (x *fetch) close() (err error) {
	for _, file := range x.files {
		err = errors.Join(err, file.Sync(), file.Close())
	}
	x.files = nil
	return err
}

// suspend keeps the received part of a full copy for a later connection, or the next start.
func (r *Replica) suspend() {
	if x := r.boot; x != nil {
		r.boot = nil
		if err := x.close(); err != nil {
			r.o.Logger.Warn("replication: the parts of an unfinished full resync may be incomplete", "error", err)
		}
		x.boot.Suspend()
	}
}

// abandon deletes the received part of a full copy.
func (r *Replica) abandon() error {
	x := r.boot
	r.boot = nil
	return errors.Join(x.close(), x.boot.Abandon())
}

// dropFetch deletes the received part of a full copy, if there is one. It logs an error.
func (r *Replica) dropFetch() {
	if r.boot == nil {
		return
	}
	if err := r.abandon(); err != nil {
		r.o.Logger.Warn("replication: can't remove the parts of an unfinished full resync", "error", err)
	}
}
