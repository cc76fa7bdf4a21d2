package relay

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/log"
)

// errBehind says that the server has an older state than the sink. A replica catches up.
var errBehind = errors.New("the sink has changes that the server has not got yet")

// copyID names an event of a copy. Many keys are copied at one cursor, so it has a hash of the key.
type copyID struct {
	id

	hash uint64 // 0 for the id of a change
}

// newCopyID returns the id of a key's first event. begun is that of the progress. A key that is
// copied twice at one cursor gets two ids, because consumers may drop the ids that they know.
func (r *reader) newCopyID(shard int, at log.Cursor, db int, key []byte, begun int) copyID {
	rest := binary.LittleEndian.AppendUint64(make([]byte, 0, 16), uint64(db)<<32|uint64(begun))
	rest = binary.LittleEndian.AppendUint64(rest, uint64(r.state.Epoch))
	return copyID{id{Shard: shard, Cursor: at}, xxh3.HashSeed(rest, xxh3.Hash(key)) | 1<<63}
}

// beginCopy makes the state that of a new copy. The caller flushes the batch next.
func (r *reader) beginCopy() {
	r.state.Copy = &progress{Reset: r.cfg.Emit != sink.Documents}
	r.state.Epoch = max(time.Now().UnixMilli(), r.state.Epoch+1)
	r.tracker.update(func(s *Status) { s.Copies++ })
}

// copied reports whether the sink has the key of a change, or needs no copy of it.
func (r *reader) copied(e *feedclient.Event) bool {
	// In a cluster, a slot outside the current pass is copied completely or not at all.
	if pass := r.state.Pass; r.groups != nil && (pass == nil || !pass.HasKey(e.Key)) {
		return !r.uncopied.HasKey(e.Key)
	}

	// A copy goes through the shards in turn, and through each shard by database and key.
	p := r.state.Copy
	if p == nil || e.Shard != p.Shard {
		return p == nil || e.Shard < p.Shard
	}
	at := feed.Place{Key: e.Key}
	if r.filter.AllDBs {
		at.DB = e.DB
	}
	return at.Before(p.place())
}

// copyChunk takes the next step of the copy: its reset, the scan of one chunk, or its end.
func (r *reader) copyChunk(ctx context.Context) error {
	p, cursors := r.state.Copy, r.state.cursors()
	switch {
	case r.chunk != nil: // the last chunk still waits for the feed
		return nil
	case p.Reset: // the consumer drops its keys before it gets the first copied one
		r.batch.addCopyReset(id{Cursor: cursors[0]}, r.cfg.DB, r.state.Epoch, r.state.Pass)
		r.state.Copy = new(progress)
		return r.flush(ctx)
	case p.Shard == len(cursors) && r.groups != nil: // all shards of the group are scanned
		return r.endPass(ctx)
	case p.Shard == len(cursors): // all shards are scanned, so documents of an older epoch are gone
		if r.cfg.Emit == sink.Documents {
			r.batch.addSweep(id{Cursor: cursors[0]}, r.state.Epoch)
		}
		r.state.Copy = nil
		r.cfg.Log.Info("the keys are copied", "keys", p.Keys)
		return r.flush(ctx)
	}

	// Scan only after a reply of the feed has confirmed the history. Another history may have another
	// number of shards, and FEED.SCAN would not say so.
	if r.generations == nil {
		return nil
	}
	req := feed.ScanRequest{Filter: r.filter, Shard: uint64(p.Shard), Start: p.Key}
	req.Slots = r.state.Pass
	if r.filter.AllDBs {
		req.Start = p.place().Text()
	}
	if r.cfg.Emit == sink.Documents {
		return r.copyDocuments(ctx, &req)
	}
	return r.scanChunk(ctx, &req)
}

// scanChunk reads the next chunk of a copy of changes.
func (r *reader) scanChunk(ctx context.Context, req *feed.ScanRequest) (err error) {
	p := r.state.Copy
	r.chunk = &chunk{shard: p.Shard}

	// A key that was sent in part is deleted first. It may have changed, or be gone.
	if p.Begun > 0 {
		r.chunk.add([][]byte{[]byte("DEL"), p.Key})
	}
	r.chunk.Keys, err = r.scan(ctx, req, r.chunk.add)
	return err
}

// scan sends FEED.SCAN, and passes each command that creates a key to f.
func (r *reader) scan(ctx context.Context, req *feed.ScanRequest, f func(argv [][]byte)) (feed.Keys, error) {
	got, err := r.server.ScanEach(ctx, req, func(argv [][]byte) {
		if !isLibrary(argv) {
			f(argv)
		}
	})
	if err == nil && got.Cursor.Less(r.state.reach()[req.Shard]) {
		err = errBehind
	}
	return got, ofServer("FEED.SCAN", err)
}

// keyAfter returns the lowest key above key.
func keyAfter(key []byte) []byte { return slices.Concat(key, []byte{0}) }

// after returns the progress after a chunk with so many keys.
func (r *reader) after(p *progress, got *feed.Keys, keys int) *progress {
	next := feed.Place{Key: got.Next}
	if r.filter.AllDBs {
		next, _ = feed.ParsePlace(got.Next) // the server's own text
	}
	if next.First() {
		return &progress{Shard: p.Shard + 1, Keys: p.Keys + uint64(keys)}
	}
	return &progress{Shard: p.Shard, DB: next.DB, Key: next.Key, Keys: p.Keys + uint64(keys)}
}

// copyDocuments sends the keys of the next chunk as they are now. It uses only their names.
func (r *reader) copyDocuments(ctx context.Context, req *feed.ScanRequest) error {
	// A key can take several commands, which come in a row.
	p := r.state.Copy
	var keys [][]byte
	got, err := r.scan(ctx, req, func(argv [][]byte) {
		if key := keyOf(argv); keys == nil || !bytes.Equal(key, keys[len(keys)-1]) {
			keys = append(keys, bytes.Clone(key))
		}
	})
	if err != nil {
		return err
	}

	// Each document has the progress after its key, so that a commit can end at any of them.
	db, now := max(got.DB, r.cfg.DB), time.Now().UnixMilli()
	for i, key := range keys {
		next := &progress{Shard: p.Shard, DB: p.DB, Key: keyAfter(key), Keys: p.Keys + uint64(i+1)}
		at := r.newCopyID(p.Shard, got.Cursor, db, key, 0)
		r.documents.list = append(r.documents.list, document{db: db, key: key, id: at, timeMS: now, copied: next})
	}
	if err := r.sendDocuments(ctx); err != nil {
		return err
	}

	// The scan has also covered the places after the last key, perhaps up to the end of the shard.
	r.step(id{}, r.after(p, &got, len(keys)))
	return nil
}

// reachChunk sends the chunk that waits, if the feed of its shard has come up to it. The feed has
// delivered all changes before the cursor at.
func (r *reader) reachChunk(ctx context.Context, at log.Cursor) error {
	c := r.chunk
	if at.Less(c.Cursor) {
		return nil
	}
	r.chunk = nil
	if at.Generation != c.Cursor.Generation { // the chunk may be of a history that is lost
		return nil
	}
	return r.sendChunk(ctx, c)
}

// sendChunk sends the commands of a chunk.
func (r *reader) sendChunk(ctx context.Context, c *chunk) error {
	// The chunk contains all changes before its cursor, so these count as sent.
	from, mark := r.state.Copy, id{Shard: c.shard, Cursor: c.Cursor}
	db, now := max(c.DB, r.cfg.DB), time.Now().UnixMilli()

	keys, index := 0, 0
	for argv, last := range c.commands() {
		// A key that was sent in part before gets other ids this time.
		key, begun := keyOf(argv), 0
		if bytes.Equal(key, from.Key) {
			begun = from.Begun
		}
		at := r.newCopyID(c.shard, c.Cursor, db, key, begun)
		at.Index = index
		if err := r.makeRoom(ctx); err != nil {
			return err
		}
		r.batch.addCopied(at, db, key, argv, now)

		// The progress stays at a key until its last command is sent.
		p := &progress{Shard: c.shard, DB: from.DB, Key: key, Begun: begun + 1}
		index++
		if last {
			p.Key, p.Begun = keyAfter(key), 0
			keys, index = keys+1, 0
		}
		p.Keys = from.Keys + uint64(keys)
		r.step(mark, p)
	}

	// The scan has also covered the places after the last key, perhaps up to the end of the shard.
	r.step(mark, r.after(from, &c.Keys, keys))
	return nil
}
