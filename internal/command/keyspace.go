package command

import (
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// keyCount returns the number of keys in the client's database, including those whose deadline has
// passed.
func keyCount(c *Ctx) int {
	n := 0
	for _, ks := range c.Shards {
		n += ks.Len()
	}
	return n
}

func planDBSize(c *Ctx) { c.W.Int(int64(keyCount(c) - hiddenCount(c))) }

// hiddenCount returns the number of keys in the client's database that a move hides.
func hiddenCount(c *Ctx) (n int) {
	for _, ks := range c.Shards {
		n += ks.Hidden()
	}
	return n
}

// planFlushAll plans FLUSHALL [ASYNC|SYNC]. An empty store is flushed too, because a flush begins a
// new generation.
func planFlushAll(c *Ctx) {
	if flushOptions(c) {
		c.Emit(effect.FlushAll)
		c.W.OK()
	}
}

// flushOptions checks the options of FLUSHALL and FLUSHDB. If they are wrong, it replies the error
// and returns false.
func flushOptions(c *Ctx) bool {
	if len(c.Args) > 2 || (len(c.Args) == 2 && !isWord(c.Args[1], "sync") && !isWord(c.Args[1], "async")) {
		c.W.Error(msgSyntax)
		return false
	}
	return true
}

// randomTries is how many keys RANDOMKEY draws if their deadlines have passed.
const randomTries = 100

func planRandomKey(c *Ctx) {
	total := keyCount(c)
	if total == hiddenCount(c) {
		c.W.Null()
		return
	}
	draw := c.Rand
	for range randomTries {
		if e, ok := drawKey(c, draw, total); ok && !c.dueMet(e) {
			c.W.Bulk(e.Key())
			return
		}
		draw = mix(draw)
	}

	// Nearly all keys have expired or are hidden. Take the first live one.
	for _, ks := range c.Shards {
		if e, ok := firstLive(c, ks); ok {
			c.W.Bulk(e.Key())
			return
		}
	}
	c.W.Null()
}

// drawKey chooses a shard by its share of the keys, then one of its keys.
func drawKey(c *Ctx, draw uint64, total int) (state.Entry, bool) {
	n := int(draw % uint64(total))
	for _, ks := range c.Shards {
		if n < ks.Len() {
			e, ok := ks.Random(mix(draw))
			return e, ok && !ks.Hides(e.Key())
		}
		n -= ks.Len()
	}
	return state.Entry{}, false
}

// firstLive returns the first key of a keyspace that is neither past its deadline nor hidden.
func firstLive(c *Ctx, ks *state.Keyspace) (first state.Entry, ok bool) {
	ks.AscendPrefix(nil, func(e state.Entry) bool {
		if !c.due(e) && !ks.Hides(e.Key()) {
			first, ok = e, true
		}
		return !ok
	})
	return first, ok
}

// mix returns the next number of a random sequence. It is one step of splitmix64.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
