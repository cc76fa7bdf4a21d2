// Package livecopy copies a running server into a new data directory, and can keep the copy up to
// date. kevy restore --from redis:// uses it.
//
// Package mirror reads the source: first all keys with FEED.SCAN, then the changes with FEED.READ.
// Everything enters the new directory through its log (engine.Ingest), with one group for each
// batch. So the copy always has complete groups of each shard of the source.
//
// The directory begins with generations of the cause "restore", whose parents are generations of
// the source. As long as it has no snapshot it cannot be opened as a store. The first snapshot is
// taken when all keys are copied. So an incomplete copy is never mistaken for a complete one. A
// copy that is ended cleanly while it follows the source can be continued later (record.go).
package livecopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/mirror"
	"github.com/kevydb/kevy/state"
)

// Options say what to copy and where to.
type Options struct {
	// From says how to reach the server (Addr, User, Password, Dial, Prefixes, Logger). Run sets
	// the other fields.
	From *mirror.Mirror
	FS   vfs.FS // file system of To; nil means the operating system's
	// To is the new data directory, which must be empty or not exist. It may also be the directory
	// of an earlier copy that was ended cleanly while it followed the source. Then this copy is
	// continued.
	To string
	// Follow keeps the copy up to date until ctx ends.
	Follow bool
	// Memory ends the copy with a *spare.ShortError before its keys exceed the memory. It may be nil.
	Memory *spare.Gauge
	// Resumed, if not nil, is called when an earlier copy is continued. Its arguments describe what
	// the copy has.
	Resumed func(keys int, digest string)
	// Based, if not nil, is called when the copy is complete and the directory can be opened. For a
	// continued copy it is called when the copy has caught up.
	Based func(keys int, digest string)
}

// Result describes the copy.
type Result struct {
	To     string       `json:"to"`
	Source []log.Cursor `json:"source"` // for each shard of the source: the first frame that is not in the copy
	New    []log.Cursor `json:"new"`    // for each shard of the copy: where it continues
	Keys   int          `json:"keys"`
	Digest string       `json:"digest"` // in the format of PREFIX.DIGEST; includes keys past their deadline
	Copies int          `json:"copies"` // number of copies begun, counted for each shard
}

// While the copy follows the source, it takes a new snapshot when its log has grown by
// growthPercent of the last one, and both together exceed growthMin bytes. Then the older log is
// deleted.
const (
	growthPercent = 100
	growthMin     = 64 << 20
)

// errEnough ends the mirror when the copy is complete and Options.Follow is false.
var errEnough = errors.New("livecopy: the copy is complete")

// Run makes a copy or continues an earlier one. Without Follow it returns when every shard has all
// changes that its feed had when its keys were copied.
//
// If ctx ends after the copy is complete, Run returns no error. If ctx ends earlier, or if the copy
// fails before, Run deletes everything in o.To. It never deletes an earlier copy that it has
// continued. Finally Run reads the directory again to verify it.
//
// A copy that has followed the source, or was itself continued, can be continued later.
func Run(ctx context.Context, o Options) (*Result, error) {
	if o.FS == nil {
		o.FS = vfs.OS()
	}

	c, err := begin(ctx, &o)
	if err != nil {
		return nil, err
	}
	defer c.release()

	e := c.e
	err = c.mirror(ctx)
	if !c.usable() {
		return nil, errors.Join(err, e.Close(false), engine.RemoveStore(o.FS, o.To, c.existed))
	}

	if errors.Is(err, errEnough) || ctx.Err() != nil {
		err = nil
	}

	r := &Result{To: o.To}
	r.Keys, r.Digest = e.Digest()
	if r.Keys == 0 && !c.resumed && len(o.From.Prefixes) == 1 {
		if wrong := history.MeantAsPattern([]byte(o.From.Prefixes[0])); wrong != nil {
			return nil, errors.Join(wrong, e.Close(false), engine.RemoveStore(o.FS, o.To, c.existed))
		}
	}
	for _, s := range o.From.Status() {
		r.Source = append(r.Source, s.Cursor)
		r.Copies += s.Copies
	}
	r.New = c.tails()

	err = errors.Join(err, e.Snapshots().SaveAfter())
	if o.Follow || c.resumed {
		err = errors.Join(err, c.remember())
	}
	if err := errors.Join(err, e.Close(true)); err != nil {
		return r, err
	}
	return r, history.CheckCopy(o.FS, o.To, r.Keys, r.Digest, nil)
}

// begin creates the directory, or opens that of an earlier copy.
func begin(ctx context.Context, o *Options) (*copier, error) {
	tails, err := o.From.Tails(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.From.Addr, err)
	}
	if c, err := resume(o); c != nil || err != nil {
		return c, err
	}
	if err := engine.CheckEmpty(o.FS, o.To); err != nil {
		return nil, err
	}

	existed := engine.Exists(o.FS, o.To)
	e, _, err := engine.Open(engine.Options{
		Logger: o.From.Logger,
		Log:    log.Options{FS: o.FS, Dir: o.To, Shards: len(tails), RestoredFrom: tails},

		NoActiveExpiry: true, // the source expires keys and sends the DELs
	})
	if err != nil {
		return nil, err
	}
	c := newCopier(o, e)
	c.existed = existed
	return c, nil
}

func newCopier(o *Options, e *engine.Engine) *copier {
	return &copier{o: o, e: e, ready: make(map[int]bool)}
}

// copier applies the batches of the mirror.
type copier struct {
	o *Options
	e *engine.Engine

	// tracks has the keys of each shard of the source. In the copy these keys lie on other shards,
	// but a reset removes the keys of one shard of the source.
	tracks    []*keyspaces.Shard
	effects   []effect.Effect
	positions []string // by shard of the source

	resumed bool // an earlier copy is continued
	existed bool // the directory existed before, and was empty
	cancel  context.CancelCauseFunc

	mu    sync.Mutex
	ready map[int]bool // shards whose keys are all copied
	done  bool         // all shards were ready at the same time
}

// mirror runs the mirror until the copy is finished.
func (c *copier) mirror(ctx context.Context) error {
	ctx, c.cancel = context.WithCancelCause(ctx)
	defer c.cancel(nil)
	m := c.o.From
	m.Apply, m.Ready, m.Load, m.Save = c.apply, c.copied, c.load, c.save
	m.Functions, m.AllDBs = true, true
	if c.resumed && c.o.Resumed != nil {
		c.o.Resumed(c.e.Digest())
	}
	if c.resumed && c.o.Follow {
		c.boundLog()
	}
	return m.Run(ctx)
}

// load implements Mirror.Load.
func (c *copier) load(_ context.Context, shard int) (position string, err error) {
	if shard < len(c.positions) {
		position = c.positions[shard]
	}
	return position, nil
}

// save implements Mirror.Save.
func (c *copier) save(_ context.Context, shard int, position string) error {
	for len(c.positions) <= shard {
		c.positions = append(c.positions, "")
	}
	c.positions[shard] = position
	return nil
}

// boundLog turns on automatic snapshots, so that the log cannot grow without limit.
func (c *copier) boundLog() {
	c.e.Snapshots().SetPolicy(upkeep.Policy{GrowthPercent: growthPercent, GrowthMin: growthMin})
}

// usable reports whether the directory can be opened as a store.
func (c *copier) usable() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.done || c.resumed
}

// copied implements Mirror.Ready. When all shards are copied, it takes the first snapshot.
func (c *copier) copied(shard int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready[shard] = true
	for i, s := range c.o.From.Status() {
		if s.Rebuilding || !c.ready[i] {
			return
		}
	}
	if c.done {
		return
	}

	if !c.resumed {
		if err := c.e.Snapshots().SaveAfter(); err != nil {
			c.cancel(err)
			return
		}
	}

	c.done = true
	if c.o.Based != nil {
		c.o.Based(c.e.Digest())
	}
	if !c.o.Follow {
		c.cancel(errEnough)
		return
	}
	c.boundLog()
}

// track returns the keys of a shard of the source.
func (c *copier) track(shard int) *keyspaces.Shard {
	for len(c.tracks) <= shard {
		c.tracks = append(c.tracks, keyspaces.New(1))
	}
	return c.tracks[shard]
}

func (c *copier) release() {
	for _, ks := range c.tracks {
		ks.Release()
	}
}

// apply implements Mirror.Apply.
func (c *copier) apply(_ context.Context, b *mirror.Batch) error {
	keys := c.track(b.Shard)
	c.effects = c.effects[:0]

	// A reset becomes a DEL for each key of this shard in the range.
	if b.Reset != nil {
		for db, ks := range keys.All() {
			from := b.Reset.From
			if db != b.Reset.DB {
				from = nil
			}
			ks.AscendFrom(from, func(e state.Entry) bool {
				in := b.Reset.Has(db, e.Key())
				if in {
					del := effect.Effect{Op: effect.Del, DB: uint16(db), Args: [][]byte{bytes.Clone(e.Key())}}
					c.effects = append(c.effects, del)
				}
				return in
			})
		}
	}

	for i := range b.Changes {
		e, err := effect.FromArgv(b.Changes[i].Argv)
		if err != nil {
			return err
		}
		e.DB = uint16(b.Changes[i].DB)
		c.effects = append(c.effects, e)
		if err := c.o.Memory.Expect(keyspaces.LoadBytes(&e)); err != nil {
			return err
		}
	}

	if len(c.effects) == 0 {
		return nil
	}
	if err := c.e.Ingest(c.effects); err != nil {
		return fmt.Errorf("shard %d up to %s: %w", b.Shard, b.Cursor, err)
	}
	return c.follow(keys)
}

// follow updates the tracked keys after effects were applied. A key belongs to the shard that has
// changed it last, because another server at the same address may distribute the keys differently.
// A collection that has become empty stays tracked. This costs only memory for its key.
func (c *copier) follow(shard *keyspaces.Shard) (err error) {
	fold := func(ks *keyspaces.Shard, e effect.Effect) {
		if ferr := ks.Fold(&e); ferr != nil {
			err = ferr
		}
	}
	for i := range c.effects {
		gone, db := c.effects[i].Op == effect.Del, c.effects[i].DB
		c.effects[i].EachKey(func(key []byte) {
			for _, ks := range c.tracks {
				if ks != shard || gone {
					fold(ks, effect.Effect{Op: effect.Del, DB: db, Args: [][]byte{key}})
				}
			}
			if !gone {
				fold(shard, effect.Effect{Op: effect.Set, DB: db, Args: [][]byte{key, nil}})
			}
		})
	}
	return err
}
