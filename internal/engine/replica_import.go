package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// Loader builds a new state from a Redis primary, which has no kevy log to copy. The store is a
// replica and serves its old state meanwhile. A Loader belongs to one goroutine and ends with
// Finish, LogDifferences or Abandon. While a Loader exists, no snapshots are written.
type Loader struct {
	Origin CopyOrigin // for LogDifferences

	e           *Engine
	replacement *upkeep.Replacement
	fresh       []*keyspaces.Shard
	first       []*state.Keyspace // of database 0, by shard
	memory      loadMemory
}

// NewLoader returns a Loader with an empty state. It returns ErrSaving or ErrRewriting while a
// snapshot is being written. REQUIRES: the store is a replica.
func (e *Engine) NewLoader() (*Loader, error) {
	replacement, err := e.keeper.BeginReplacement()
	if err != nil {
		return nil, err
	}
	l := &Loader{e: e, replacement: replacement, fresh: make([]*keyspaces.Shard, len(e.shards))}
	l.memory.gauge = spare.NewGauge(e.opt.Ceiling)
	for i := range l.fresh {
		l.fresh[i] = keyspaces.NewWith(e.Seed(), e.settings)
		l.fresh[i].BeginBulk()
		l.first = append(l.first, l.fresh[i].First())
	}
	return l, nil
}

// NewCtx returns a context for Run, which plans in the database that the context selects.
func (l *Loader) NewCtx() *command.Ctx { return &command.Ctx{Shards: l.first, Seed: l.e.Seed()} }

// Run plans the command c.Cmd with c.Args on the new state, folds its effects and appends the reply
// to c.W. REQUIRES: the command has a planner that only looks up keys by name.
func (l *Loader) Run(c *command.Ctx) error {
	c.Reset()
	c.Now = l.e.now()
	if c.DB != 0 {
		for i := range c.Shards {
			c.Shards[i] = l.fresh[i].In(c.DB)
		}
	}
	c.Cmd.Plan(c)
	planned := c.Planned()
	for i := range planned {
		if err := l.Fold(&planned[i], c.Now); err != nil {
			return err
		}
	}
	return nil
}

// Fold folds an effect on a shard of the new state. now is the time of the access in unix ms. It
// returns a *MemoryError if the new state does not fit beside the old one.
func (l *Loader) Fold(p *command.Planned, now int64) error {
	k := l.fresh[p.Shard]
	k.SetClock(now)
	if err := l.memory.admit(k, &p.Effect); err != nil {
		return err
	}
	if err := k.Fold(&p.Effect); err != nil {
		return err
	}
	for _, m := range p.Marks {
		m.Set(k.In(int(p.Effect.DB)), &p.Effect)
	}
	return nil
}

// Finish replaces the store's state by the new one. The new state becomes the first snapshot set,
// after which a generation with the cause restore begins on every shard. The parent of that
// generation is the cursor from, which is part of no kevy history. After a crash the store has
// either the old state or the new one.
func (l *Loader) Finish(from log.Cursor) error {
	e := l.e
	defer l.replacement.End()
	lineage := e.Dir().Restored(from)
	at := make([]log.Cursor, len(l.fresh))
	for i, ks := range l.fresh {
		if err := l.memory.endBulk(ks); err != nil {
			keyspaces.ReleaseAll(l.fresh)
			return err
		}
		at[i].Generation = lineage[i][0].Generation
	}

	set, err := e.writeStates(l.fresh, at)
	if err != nil {
		keyspaces.ReleaseAll(l.fresh)
		return err
	}
	base := baseOf(&set, Origin{HashSeed: e.Seed(), LastTxn: e.Dir().LastTxn(), Lineage: lineage}, nil)
	_, err = e.replaceBase(l.replacement, base, l.fresh, true)
	return err
}

// Abandon drops the new state and ends the Loader.
func (l *Loader) Abandon() {
	keyspaces.ReleaseAll(l.fresh)
	l.replacement.End()
}
