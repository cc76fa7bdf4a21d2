package engine

import (
	"slices"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Script runs fn with all shards locked. What fn plans through c.Nested becomes one group. fn
// appends the reply to c.W. When fn returns an error, the group is undone and Script returns the
// error. When the log refuses the group, it is undone too, an error replaces the reply and Script
// returns nil.
func (e *Engine) Script(c *command.Ctx, t *Ticket, fn func() error) error {
	if takeLocked(c) == 0 {
		e.lock(e.all())
	}
	c.Now, c.Seed = e.now(), e.Seed()
	defer e.finish(e.all(), c.Now)
	if m := e.markers.limit.Load(); m != nil && c.Cmd != nil && e.turnsAway(m, c, t) {
		return nil
	}

	// The reply waits only for the shards that the script has used. Shard 0 has the libraries.
	read := log.OneShard(0)
	start, w := len(c.W.Buf), c.W
	var failure error
	err := e.inGroup(c, t, func(g *group) error {
		failure = fn()
		read |= g.read
		return failure
	})

	if failure != nil {
		e.noteRead(read, t) // the error may quote a value
		return failure
	}
	if err != nil {
		c.W = w
		e.refuse(c, start, err)
		return nil
	}
	e.noteRead(read, t)
	return nil
}

// nested runs a command of a script; see command.Ctx.Nested.
func (g *group) nested(c *command.Ctx, local func(*command.Ctx) error) error {
	outer := g.script
	g.script, c.InScript = local != nil, local != nil
	defer func() { g.script, c.InScript = outer, outer }()
	return g.run(c, local)
}

// Libraries returns the libraries of functions. REQUIRES: called within a group that holds the
// locks of all shards.
func (e *Engine) Libraries() *state.Libraries { return e.shards[0].dbs.First().Libraries() }

// keepLibraries saves the libraries of functions that ef changes, for rollback.
func (g *group) keepLibraries(sh *shard, ef *effect.Effect) {
	save := func(args ...string) {
		undo := effect.Effect{Op: effect.Function}
		for _, a := range args {
			undo.Args = append(undo.Args, []byte(a))
		}
		g.undo.effects = append(g.undo.effects, command.Planned{Shard: sh.id, Effect: undo})
	}

	// The effect is FLUSH, DELETE name, or LOAD REPLACE code.
	changed := sh.dbs.First().Libraries().List()
	if n := len(ef.Args); n > 1 {
		name := string(ef.Args[n-1])
		if n > 2 {
			name, _ = state.LibraryName(ef.Args[n-1])
		}
		at := slices.IndexFunc(changed, func(l state.Library) bool { return l.Name == name })
		if at < 0 {
			save("DELETE", name)
			return
		}
		changed = changed[at : at+1]
	}
	for _, l := range changed {
		save("LOAD", "REPLACE", l.Code)
	}
}
