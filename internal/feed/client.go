package feed

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/log"
)

// Client is what the feed remembers of a connection between its requests. No reply depends on it.
// The zero value is a client that has read nothing.
type Client struct {
	// How far the client has read. It names the next frame that it wants, so it has all before.
	mu     sync.Mutex
	shards []shardProgress
	last   time.Time // of the newest request

	// The client usually continues at the position of its last reply, which then needs neither parsing
	// nor checking. Only the request under way uses this.
	replied knownPosition

	// The client was far behind, and has not come to the tail since. It stays in the throttled lane,
	// or a crowd that returns together would read its last frames at full speed.
	catchingUp atomic.Bool
}

// knownPosition is a position with its text, which is valid in dir.
type knownPosition struct {
	text string
	at   position
	dir  *log.Dir
}

// recall returns the position of the last reply if it has this text, and forgets it. p may be nil.
func (p *Client) recall(text []byte) (known knownPosition) {
	if p != nil && p.replied.text == string(text) {
		known, p.replied = p.replied, known
	}
	return known
}

type shardProgress struct {
	next log.Cursor
	// counts is false for a shard that the client does not read, and while its request sleeps: no new
	// frame is for it then.
	counts bool
}

// note records where a request stands. p may be nil.
func (p *Client) note(c *consumer, asleep bool) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.shards) < c.firstShard+len(c.at.shards) {
		p.shards = append(p.shards, shardProgress{})
	}
	for i := range c.at.shards {
		p.shards[c.firstShard+i] = shardProgress{c.at.shards[i].next.Cursor, !asleep}
	}
	p.last = c.began
}

// Lag returns how many frames of each shard the client has yet to read, and when it last asked.
// last is zero if the client has never read the feed. Any goroutine may call Lag.
func (p *Client) Lag(dir *log.Dir) (behind []uint64, last time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last.IsZero() {
		return nil, p.last
	}
	behind = make([]uint64, dir.Shards())
	for i, s := range p.shards[:min(len(p.shards), len(behind))] {
		if s.counts {
			behind[i] = framesAfter(dir.Log(i), s.next)
		}
	}
	return behind, p.last
}
