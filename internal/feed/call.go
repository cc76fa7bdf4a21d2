package feed

import (
	"context"
	"time"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// Call is a FEED.READ or FEED.FOLLOW of a client. An event loop answers it with Try if the frames
// are in memory, and the call then needs no goroutine to wait. Run answers any call.
//
// A call has ended when it is answered. Otherwise the caller must Abandon it.
type Call struct {
	*consumer

	command command
	goal    goal
	err     error     // the reply, if the request is wrong
	slept   time.Time // when Try has left it asleep; zero: it is awake
}

// command is what differs between the two commands.
type command interface {
	// cost returns the bytes of recent frames that the request has to read. ok is false if it needs
	// the log.
	cost(v *recent) (bytes int64, ok bool)
	// fits reports whether the request's nth cursor can have this checksum before it.
	fits(dir *log.Dir, n int, sum uint32) bool
	// replyFrom writes the reply from recent frames, unless it finds nothing and waits for more.
	replyFrom(v *recent, w *resp.Writer) (done bool, err error)
	// reply writes the reply, with all the reading and waiting that this takes.
	reply(ctx context.Context, w *resp.Writer) error
}

// Outcome is the result of Call.Try.
type Outcome int

// The outcomes.
const (
	Answered Outcome = iota
	Asleep           // wake will be called once; then try again
	Deferred         // the call needs the disk or much time: use Run
)

// What an event loop reads for consumers before it leaves the rest to goroutines, in bytes of
// recent frames. So writers wait a few milliseconds at most.
const (
	callBudget = 256 << 10
	turnBudget = 8 << 20
)

// Try answers the call from memory, or lets it sleep. spent adds up the work of the loop's turn.
// wake may be called by any goroutine, also before Try returns. It must not block or use the feed.
func (c *Call) Try(w *resp.Writer, spent *int64, wake func()) Outcome {
	start := len(w.Buf)
	if !c.slept.IsZero() {
		c.err = c.by.waited(c.slept, c.filter)
		c.slept = time.Time{}
	}

	for c.err == nil {
		dir := c.f.dir()
		v := c.f.newest(dir, c.unflushed(dir), c.f.flusher.TryFlush)
		if v == nil || (c.dir != nil && c.dir != dir) {
			return Deferred
		}
		cost, ok := c.command.cost(v)
		if (!ok || cost > callBudget) && c.skipByIndex(v) {
			cost, ok = 0, true
		}
		if !ok || cost > callBudget || *spent >= turnBudget {
			return Deferred
		}
		*spent += cost + frameCost

		// Run knows what an error means on a replica, so it has to meet the error itself.
		done, err := c.command.replyFrom(v, w)
		if done && err == nil {
			break
		}
		w.Buf = w.Buf[:start]
		if err != nil {
			return Deferred
		}

		if c.fallAsleep(c.f.tailer.Load(), wake) {
			c.slept = time.Now()
			return Asleep
		}
	}
	c.finish(w, start)
	return Answered
}

// Run answers the call. With BLOCK it waits no longer than until ctx ends.
func (c *Call) Run(ctx context.Context, w *resp.Writer) {
	start := len(w.Buf)
	if c.err == nil {
		c.err = c.command.reply(ctx, w)
	}

	// The next poll of a client that keeps up is to be answered from memory.
	if c.err == nil && c.by.Client != nil && c.dir != nil && c.dir.Err() == nil && c.behind() <= defaultCount {
		if t := c.f.tailerOf(c.dir); c.searched && c.block < 0 {
			t.expectPoll()
		}
	}
	c.finish(w, start)
}

// finish ends the call. An error replaces what it has written from start on.
func (c *Call) finish(w *resp.Writer, start int) {
	if c.err != nil {
		w.Buf = w.Buf[:start]
		w.Error(c.f.reply(c.err))
	} else {
		c.noteCaughtUp()
		c.goal.appendStatus(w, start, &c.at)
	}
	c.end()
}

// Expire ends the call's waiting, as if its BLOCK time were over. Any goroutine may call it.
func (c *Call) Expire() { c.expire() }

// Abandon ends a call that gets no answer.
func (c *Call) Abandon() {
	c.expire()
	c.end()
}
