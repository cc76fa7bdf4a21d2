package command

import (
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Databases are the databases of a store, as planners see them.
type Databases interface {
	// Count returns how many databases clients may select.
	Count() int
	// Keyspace returns the keyspace of a database on a shard, for reading. REQUIRES: the shard's lock
	// is held.
	Keyspace(db, shard int) *state.Keyspace
	// Keys returns the number of keys in all databases. REQUIRES: the locks of all shards are held.
	Keys() int
}

// Select makes db the database of the next commands.
func (c *Ctx) Select(db int) {
	if db != c.DB {
		c.change(db)
	}
}

// change changes the database. While it is not 0, the engine fills Shards before each command, with
// the keyspaces of the shards that the command may touch.
func (c *Ctx) change(db int) {
	if c.DB == 0 {
		c.first = c.Shards
	}
	c.DB = db
	if db == 0 {
		c.Shards = c.first
		return
	}
	if len(c.other) != len(c.first) {
		c.other = make([]*state.Keyspace, len(c.first))
	}
	c.Shards = c.other
}

// Limits returns the bounds for OBJECT ENCODING, which planners also use.
func (c *Ctx) Limits() *state.Limits {
	if c.DB == 0 {
		return &c.Shards[0].Limits
	}
	return &c.first[0].Limits
}

// stored returns the entry of a key in any database, even if its deadline has passed. REQUIRES: the
// key's shard is one that the command may touch.
func (c *Ctx) stored(db int, key []byte) (state.Entry, bool) {
	if db == c.DB {
		_, e, ok := c.find(key)
		return e, ok
	}
	return c.Databases.Keyspace(db, c.ShardOf(key)).Lookup(key)
}

// databaseOf returns the number that an effect of the client's command gets. FUNCTION belongs to no
// database.
func (c *Ctx) databaseOf(op effect.Op) uint16 {
	if op.Keys() == effect.Keyless {
		return 0
	}
	return uint16(c.DB)
}

// planFlushDB plans FLUSHDB [ASYNC|SYNC]. In database 0, while no other database has keys, it does
// the same as FLUSHALL and begins a new generation.
func planFlushDB(c *Ctx) {
	if !flushOptions(c) {
		return
	}
	switch keys := keyCount(c); {
	case c.Databases == nil || c.DB == 0 && keys == c.Databases.Keys():
		c.Emit(effect.FlushAll)
	case keys > 0:
		c.Emit(effect.FlushDB)
	}
	c.W.OK()
}

// planSwapDB plans SWAPDB.
func planSwapDB(c *Ctx) {
	a, badA := c.database(c.Args[1])
	b, badB := c.database(c.Args[2])
	switch {
	case badA != "" && badA != msgDBRange:
		c.W.Error("ERR invalid first DB index")
		return
	case badB != "" && badB != msgDBRange:
		c.W.Error("ERR invalid second DB index")
		return
	case badA != "" || badB != "":
		c.W.Error(msgDBRange)
		return
	}

	// A swap of empty databases changes nothing.
	for i := range c.Shards {
		if a != b && c.Databases.Keyspace(a, i).Len()+c.Databases.Keyspace(b, i).Len() > 0 {
			c.Emit(effect.SwapDB, c.Args[1], c.Args[2])
			c.planned[len(c.planned)-1].Effect.DB = uint16(max(a, b))
			break
		}
	}
	c.W.OK()
}

// ParseDatabase parses the number of a database that clients may select. bad is an error reply, or
// "".
func ParseDatabase(arg []byte, databases int) (db int, bad string) {
	n, bad := int32Arg(arg)
	if bad == "" && (n < 0 || n >= int64(databases)) {
		bad = msgDBRange
	}
	return int(n), bad
}

// DigestIn returns the digest of keys in a database as a part of the digest of all databases, which
// is the sum of these parts. For database 0 it is the digest itself. Parts of several shards add up
// too, because the factor depends only on the database.
func DigestIn(db int, digest uint64) uint64 {
	if db == 0 {
		return digest
	}
	return digest * (mix(uint64(db)) | 1)
}
