package script

import (
	"container/list"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/script/lua"
)

// program is a script in the cache. chunk is read-only. fn belongs to the holder of all shard
// locks.
type program struct {
	text  string
	sha   string
	flags flags
	needs needs
	chunk *lua.Chunk

	fn lua.Value
	of *interp // that fn was made for

	place *list.Element // in cache.recent; nil for a script of SCRIPT LOAD
}

// size returns about how much memory a cached script takes.
func (p *program) size() int64 {
	const fixed = 300 // the program, its function, and its places in the maps
	return int64(fixed + len(p.text) + len(p.sha) + p.chunk.Size())
}

// mostOfEval is how many scripts that only EVAL has brought are kept, as in Redis 7.4. Programs
// that put values into the text of their scripts would else fill the memory. Scripts of SCRIPT
// LOAD stay until SCRIPT FLUSH.
const mostOfEval = 500

// cache has the scripts that EVALSHA finds. It is safe at any time.
type cache struct {
	mu      sync.Mutex
	bySHA   map[string]*program
	byText  map[string]*program
	recent  list.List    // the scripts that may go, the one that was used last at the end
	bytes   atomic.Int64 // changed under mu
	epoch   atomic.Int64 // grows with each clear
	evicted int64
}

func (c *cache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bySHA, c.byText = make(map[string]*program), make(map[string]*program)
	c.bytes.Store(0)
	c.recent.Init()
	c.epoch.Add(1)
}

// has reports whether there is a script with this digest, in any case of letters.
func (c *cache) has(sha []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lookUp(sha) != nil
}

// text returns the text of the script with this digest.
func (c *cache) text(sha []byte) (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.lookUp(sha); p != nil {
		return p.text, true
	}
	return "", false
}

// lookUp needs the mutex.
func (c *cache) lookUp(sha []byte) *program {
	if p, ok := c.bySHA[string(sha)]; ok {
		return p
	}
	return c.bySHA[ascii.Lower(sha)]
}

// find returns the script with this digest, which counts as used, or nil.
func (c *cache) find(sha []byte) *program {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.lookUp(sha)
	c.used(p)
	return p
}

// findText is find for the text of a script.
func (c *cache) findText(text []byte) *program {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.byText[string(text)]
	c.used(p)
	return p
}

func (c *cache) used(p *program) {
	if p != nil && p.place != nil {
		c.recent.MoveToBack(p.place)
	}
}

// add puts a new script into the cache and takes out what is too much.
func (c *cache) add(p *program) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byText[p.text] != nil {
		return // somebody else was faster
	}
	c.insert(p)
	p.place = c.recent.PushBack(p)
	for c.recent.Len() > mostOfEval {
		old := c.recent.Remove(c.recent.Front()).(*program)
		delete(c.bySHA, old.sha)
		delete(c.byText, old.text)
		c.bytes.Add(-old.size())
		c.evicted++
	}
}

func (c *cache) insert(p *program) {
	c.bySHA[p.sha], c.byText[p.text] = p, p
	c.bytes.Add(p.size())
}

// keep has a script, which add has just taken, stay until the cache is cleared.
func (c *cache) keep(p *program) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch cached := c.byText[p.text]; {
	case cached == nil:
		c.insert(p) // it is gone already
		p.place = nil
	case cached.place != nil:
		c.recent.Remove(cached.place)
		cached.place = nil
	}
}
