package command

import (
	"bytes"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// planDel plans DEL and UNLINK. Each shard gets one DEL that names its live keys once.
func planDel(c *Ctx) {
	if len(c.Args) == 2 {
		if _, ok := c.Peek(c.Args[1]); ok {
			c.Emit(effect.Del, c.Args[1])
			c.W.Int(1)
			return
		}
		c.W.Int(0)
		return
	}

	keys := c.Args[1:]
	seen := newRepeats(keys, 1)
	c.homes = c.homes[:0]
	removed := 0
	for i, key := range keys {
		home := -1
		if _, ok := c.Peek(key); ok && seen.first(i) {
			home = c.ShardOf(key)
			removed++
		}
		c.homes = append(c.homes, home)
	}

	c.eachHome(func(shard int) {
		c.beginEffect()
		for i, home := range c.homes {
			if home == shard {
				c.addArg(keys[i])
			}
		}
		c.emitOpen(shard, effect.Del)
	})
	c.W.Int(int64(removed))
}

// eachHome calls f once for every shard in c.homes. f plans an effect on this shard. The shards
// come in the order in which they first appear, so the effects follow the order of the command's
// arguments as far as possible.
func (c *Ctx) eachHome(f func(shard int)) {
	var done uint64
	at := len(c.planned)
	for _, home := range c.homes {
		if home < 0 || done>>home&1 != 0 {
			continue
		}
		done |= 1 << home
		f(home)
	}
	if planned := c.planned[at:]; len(planned) > 1 {
		for i := range planned {
			planned[i].Whole = c.Args
		}
	}
}

func planExists(c *Ctx) {
	n := int64(0)
	for _, key := range c.Args[1:] {
		if _, ok := c.Glance(key); ok {
			n++
		}
	}
	c.W.Int(n)
}

func planTouch(c *Ctx) {
	n := int64(0)
	for _, key := range c.Args[1:] {
		if _, ok := c.Lookup(key); ok {
			n++
		}
	}
	c.W.Int(n)
}

func planType(c *Ctx) {
	e, ok := c.Glance(c.Args[1])
	if !ok {
		c.W.Simple(state.TypeNone.String())
		return
	}
	c.W.Simple(e.Type().String())
}

func planRename(c *Ctx) {
	if runRename(c, false) {
		c.W.OK()
	}
}

func planRenameNX(c *Ctx) {
	if runRename(c, true) {
		c.W.Int(1)
	}
}

// runRename plans a rename. It returns false if the caller must write no reply.
func runRename(c *Ctx, onlyNew bool) bool {
	from, to := c.Args[1], c.Args[2]
	e, ok := c.Lookup(from)
	if !ok {
		c.W.Error(msgNoKey)
		return false
	}
	if bytes.Equal(from, to) {
		if onlyNew {
			c.W.Int(0)
			return false
		}
		return true
	}

	if onlyNew {
		if _, ok := c.Peek(to); ok {
			c.W.Int(0)
			return false
		}
	}
	if c.defersCopy(e, c.DB) {
		return false
	}
	emitCopy(c, e, from, to, c.DB)
	c.Emit(effect.Del, from)
	return true
}

// emitCopy plans the effects that make the key to in the database db equal the live key from. e is
// the entry of from. What to held before is replaced.
func emitCopy(c *Ctx, e state.Entry, from, to []byte, db int) {
	if e.Type() != state.TypeString { // SET replaces any value by itself
		if _, there := c.stored(db, to); there {
			c.Emit(effect.Del, to)
			c.planned[len(c.planned)-1].Effect.DB = uint16(db)
		}
	}
	shard := c.ShardOf(to)
	c.Shards[c.ShardOf(from)].Rebuild(e, func(r effect.Effect) {
		c.spill()
		c.beginEffect()
		at := r.Op.KeyAt()
		c.args = append(append(append(c.args, r.Args[:at]...), to), r.Args[at+1:]...)
		c.emitOpen(shard, r.Op)
		c.planned[len(c.planned)-1].Effect.DB = uint16(db)
	})
	if e.Type() != state.TypeString {
		c.mark(encodingHint(c.Shards[c.ShardOf(from)].Hint(e)))
	}
	if e.Type() == state.TypeStream {
		if times := timesOf(c.Shards[c.ShardOf(from)].Stream(e)); times != nil {
			c.mark(times)
		}
	}
}

// encodingHint is a Mark with the record's hint for OBJECT ENCODING.
type encodingHint byte

// Set sets the hint of the effect's first key.
func (h encodingHint) Set(ks *state.Keyspace, e *effect.Effect) {
	if entry, ok := ks.Lookup(e.Args[e.Op.KeyAt()]); ok {
		ks.SetHint(entry, byte(h))
	}
}

// copyOptions are the options of COPY.
type copyOptions struct {
	db      int
	replace bool
}

var copyGrammar = option.New("DB database", "REPLACE")

func (c *Ctx) parseCopy(args [][]byte) (o copyOptions, bad errorText) {
	o.db = c.DB
	r := copyGrammar.Read(args)
	for bad == "" && r.Next() {
		if r.Word == "DB" {
			o.db, bad = c.database(r.Values[0])
		}
	}
	o.replace = r.Has("REPLACE")
	return o, endOfOptions(&r, bad)
}

func planCopy(c *Ctx) {
	from, to := c.Args[1], c.Args[2]
	o, bad := c.parseCopy(c.Args[3:])
	switch {
	case bad != "":
		c.W.Error(bad)
		return
	case o.db == c.DB && bytes.Equal(from, to):
		c.W.Error(msgSameObject)
		return
	}
	e, ok := c.Lookup(from)
	if !ok {
		c.W.Int(0)
		return
	}
	if old, there := c.stored(o.db, to); there && !c.due(old) && !o.replace {
		c.W.Int(0)
		return
	}
	if c.defersCopy(e, o.db) {
		return
	}
	emitCopy(c, e, from, to, o.db)
	c.W.Int(1)
}

func planMove(c *Ctx) {
	key := c.Args[1]
	db, bad := c.database(c.Args[2])
	if bad == "" && db == c.DB {
		bad = msgSameObject
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}
	e, ok := c.Peek(key)
	if old, there := c.stored(db, key); !ok || there && !c.due(old) {
		c.W.Int(0)
		return
	}
	if c.defersCopy(e, db) {
		return
	}
	emitCopy(c, e, key, key, db)
	c.Emit(effect.Del, key)
	c.W.Int(1)
}
