package crowd

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/client"
)

const (
	keys      = 1000 // for each prefix
	pipeline  = 10
	block     = "5000"
	waitLimit = time.Minute
)

// trial is one run on one server.
type trial struct {
	*Options
	*bench.Target

	server *bench.Server // nil unless the case may restart it
	kevy   bool
	ctx    context.Context
	fail   context.CancelCauseFunc

	connecting sync.Mutex // for adding to consumers
	consumers  []bench.Client
	running    sync.WaitGroup
	due        atomic.Int64 // events that consumers have yet to get
}

// steady measures a writer with waiting consumers. join starts one of them.
func (t *trial) steady(consumers int, join func(i int) error, writes bench.Generator) (row Row, err error) {
	if _, err := bench.Ask(t.Addr, "CONFIG", "SET", "maxclients", strconv.Itoa(consumers+100)); err != nil {
		return row, err
	}
	err = t.fill(keys)
	before, _ := bench.RSS(t.PID) // the second reading reports the error
	for i := 0; i < consumers && err == nil; i++ {
		err = join(i)
	}
	if err == nil && t.kevy {
		err = t.until("the consumers do not wait", func() bool { return t.waiting() >= int64(consumers) })
	}
	if err != nil {
		return row, err
	}

	began := time.Now()
	idle, _ := bench.CPU(t.PID)
	r, err := t.write(writes, t.Time)
	if err == nil {
		err = t.until("the consumers have not got each event once", func() bool { return t.due.Load() == 0 })
	}
	cpu, cpuErr := bench.CPU(t.PID)
	after, rssErr := bench.RSS(t.PID)

	row = Row{CPU: 100 * float64(cpu-idle) / float64(time.Since(began)), Writes: r.Rate, Slowest: r.Latency.Max / 1e3}
	if consumers >= 1000 { // fewer are lost in the growth of the heap
		row.Memory = float64(after-before) / 1024 / float64(consumers)
	}
	return row, cmp.Or(err, cpuErr, rssErr)
}

// write sends writes at the rate of the options.
func (t *trial) write(writes bench.Generator, d time.Duration) (bench.LoadResult, error) {
	return bench.Load(t.ctx, t.Target, bench.LoadOptions{
		Generate: writes, Keys: keys, Clients: 1, Pipeline: pipeline, Rate: t.Rate, Time: d,
	})
}

// fill sends writes as fast as it can.
func (t *trial) fill(writes uint64) error {
	_, err := bench.Load(t.ctx, t.Target, bench.LoadOptions{Generate: setOther, Keys: keys, Clients: 4, Count: writes})
	return err
}

func (t *trial) until(failure string, done func() bool) error {
	for end := time.Now().Add(waitLimit); !done(); {
		if time.Now().After(end) {
			return fmt.Errorf("%s after %s", failure, waitLimit)
		}
		if retry.Sleep(t.ctx, time.Millisecond) != nil {
			return context.Cause(t.ctx)
		}
	}
	return nil
}

// waiting returns how many consumers of kevy wait.
func (t *trial) waiting() int64 {
	reply, err := bench.Ask(t.Addr, "INFO", "feed")
	if err != nil {
		t.fail(err)
	}
	n, _ := client.ParseInfo(reply).Int("feed_blocked")
	return n
}

// now returns kevy's newest position.
func (t *trial) now() (string, error) {
	reply, err := bench.Ask(t.Addr, "FEED.FOLLOW", "$")
	return fmt.Sprint(bench.Element(reply, 0)), err
}

// consume connects a consumer and sends its first command. Then it calls receive again and again,
// which returns a number of events.
func (t *trial) consume(first []string, receive func(c bench.Client) (int, error)) error {
	c, err := bench.Connect(t.Addr)
	if err != nil {
		return err
	}
	t.connecting.Lock()
	t.consumers = append(t.consumers, c)
	t.connecting.Unlock()
	if _, err := c.Ask(first...); err != nil {
		return err
	}
	t.running.Go(func() {
		for {
			n, err := receive(c)
			if err != nil {
				t.fail(fmt.Errorf("consumer: %w", err))
				return
			}
			t.due.Add(int64(-n))
		}
	})
	return nil
}

func (t *trial) follow(position string, options ...string) error {
	options = append(options, "BLOCK", block)
	return t.consume([]string{"PING"}, func(c bench.Client) (events int, err error) {
		events, position, err = c.Follow(position, options...)
		return events, err
	})
}

func (t *trial) subscribe(pattern string) error {
	return t.consume([]string{"PSUBSCRIBE", pattern}, func(c bench.Client) (int, error) { return 1, c.Receive() })
}

func (t *trial) readStream(key string) error {
	last := "0"
	return t.consume([]string{"PING"}, func(c bench.Client) (int, error) {
		reply, err := c.Ask("XREAD", "BLOCK", block, "STREAMS", key, last)
		entries, _ := bench.Element(bench.Element(reply, 0), 1).([]any)
		for _, entry := range entries {
			last = fmt.Sprint(bench.Element(entry, 0))
		}
		return len(entries), err
	})
}

func (t *trial) close() {
	t.fail(nil)
	for _, c := range t.consumers {
		c.Close()
	}
	t.running.Wait()
}
