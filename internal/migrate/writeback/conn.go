package writeback

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// conn is a connection to Redis that sends its commands in pipelines.
type conn struct {
	client *client.Conn
	close  func()
	db     int      // the selected database, or -1 if that is not known
	verbs  []string // of the queued commands
	args   [][]byte // memory for a command
	broken error    // why the replies no longer match the commands

	sent time.Time     // when the last commands left
	trip time.Duration // the shortest round trip
}

// open connects and logs in, unless limit ends first. The connection ends with the undo's context.
func (r *redis) open(limit context.Context) (*conn, error) {
	c, err := r.endpoint.Connect(limit)
	if err != nil {
		return nil, fmt.Errorf("connecting to Redis: %w", err)
	}
	stop := context.AfterFunc(r.ctx, c.Close)
	return &conn{client: c, close: func() { stop(); c.Close() }}, nil
}

// openAnother returns a further connection, or nil unless Redis serves it within a few round trips.
// A full proxy accepts connections and lets them wait, with those of the application behind them.
func (r *redis) openAnother() *conn {
	limit, cancel := context.WithTimeout(r.ctx, 10*r.conn.trip+200*time.Millisecond)
	defer cancel()
	c, err := r.open(limit)
	if err != nil {
		return nil
	}
	inTime := context.AfterFunc(limit, c.close)
	c.queue("UNWATCH")
	if _, err := c.flush(); !inTime() || err != nil {
		c.close()
		return nil
	}
	return c
}

func (c *conn) queue(verb string, args ...[]byte) {
	c.verbs = append(c.verbs, verb)
	c.args = append(append(c.args[:0], []byte(verb)), args...)
	c.client.Queue(c.args...)
}

// use queues a SELECT, unless the database is selected.
func (c *conn) use(db int) {
	if c.db != db {
		c.queue("SELECT", number(int64(db)))
		c.db = db
	}
}

// send sends the queued commands, and leaves their replies to flush.
func (c *conn) send() {
	if c.broken == nil {
		c.sent, c.broken = time.Now(), c.client.Flush(replyLimit)
	}
}

// flush sends the queued commands, and returns their replies. It fails if Redis has refused one.
func (c *conn) flush() (replies []any, err error) {
	verbs := c.verbs
	c.verbs = nil
	c.send()
	replies = make([]any, len(verbs))
	for i := 0; i < len(verbs) && c.broken == nil; i++ {
		replies[i], c.broken = c.client.Skip()
	}
	if c.broken != nil {
		return nil, fmt.Errorf("the connection to Redis has failed: %w", c.broken)
	}
	took := time.Since(c.sent)
	c.trip = min(cmp.Or(c.trip, took), took)
	return replies, firstRefusal(verbs, replies)
}

// firstRefusal returns the first error among the replies to some commands.
func firstRefusal(verbs []string, replies []any) error {
	for i, reply := range replies[:min(len(replies), len(verbs))] {
		if refusal, refused := reply.(client.Error); refused {
			return fmt.Errorf("the Redis server has refused %s: %w", verbs[i], refusal)
		}
	}
	return nil
}

func number(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
