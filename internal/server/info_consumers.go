package server

import (
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/log"
)

// maxConsumers is how many consumers of the change feed INFO lists.
const maxConsumers = 100

// consumer is how far a client has read the change feed. A client names the next frame that it
// wants, so it has all frames before that one.
type consumer struct {
	next map[int]log.Cursor // by shard, from the newest FEED.READ or FEED.FOLLOW
	last time.Time          // when that was; zero if the client has read nothing
}

// noteConsumer remembers from where on a FEED.READ wants frames. Wrong arguments are ignored.
func (s *session) noteConsumer(args [][]byte) {
	var n [3]uint64
	for i := range n {
		var err error
		if n[i], err = strconv.ParseUint(string(args[1+i]), 10, 64); err != nil {
			return
		}
	}
	if n[0] < uint64(s.srv.eng.Shards()) {
		s.noteCursors(int(n[0]), log.Cursor{Generation: n[1], Offset: n[2]})
	}
}

// noteFollower is noteConsumer for the position of a FEED.FOLLOW.
func (s *session) noteFollower(position []byte) {
	if cursors := feed.Cursors(position); len(cursors) == s.srv.eng.Shards() {
		s.noteCursors(0, cursors...)
	}
}

// noteCursors remembers the consumer's cursors in successive shards, from the shard first on.
func (s *session) noteCursors(first int, cursors ...log.Cursor) {
	s.pub.mu.Lock()
	defer s.pub.mu.Unlock()
	if s.pub.consumer.next == nil {
		s.pub.consumer.next = make(map[int]log.Cursor)
	}
	for i, c := range cursors {
		s.pub.consumer.next[first+i] = c
	}
	s.pub.consumer.last = time.Now()
}

// feedLag returns how many frames of each shard come after the client's position in the change
// feed, and when the client last asked. last is zero if the client has never read the feed. Any
// goroutine may call feedLag.
func (s *session) feedLag() (behind []uint64, last time.Time) {
	s.pub.mu.Lock()
	defer s.pub.mu.Unlock()
	c, dir := &s.pub.consumer, s.srv.eng.Dir()
	if c.last.IsZero() {
		return nil, c.last
	}

	// Offsets restart with each generation. Positions count on, so they compare across a flush.
	behind = make([]uint64, dir.Shards())
	for shard, at := range c.next {
		lineage := dir.Lineage(shard)
		tail := replica.Position(lineage, dir.Log(shard).Tail())
		behind[shard] = tail - min(tail, replica.Position(lineage, at))
	}
	return behind, c.last
}

// plainValue replaces the characters that would end a value in a consumer's line.
var plainValue = strings.NewReplacer(",", "_", "=", "_").Replace

// consumers writes a line for each connected client that reads the change feed.
func (r *report) consumers() {
	listed := 0
	for _, s := range r.srv.clients.all() {
		byShard, last := s.feedLag()
		if last.IsZero() {
			continue
		}
		i, behind := s.info(), uint64(0)
		for _, n := range byShard {
			behind += n
		}
		r.text("consumer", listed, ":id=", i.ID, ",addr=", i.Addr, ",name=", plainValue(i.Name), ",user=",
			plainValue(i.User), ",frames_behind=", behind, ",last_read=", seconds(r.now.Sub(last)), "\r\n")
		if listed++; listed == maxConsumers {
			return
		}
	}
}
