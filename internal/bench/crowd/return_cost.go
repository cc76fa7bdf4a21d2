package crowd

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/client"
)

func microsEach(d time.Duration, n int) float64 {
	return float64(d) / float64(time.Microsecond) / float64(n)
}

// sealedEvents compares an event of a prefix that has one write in n with an event of all keys.
// Both come from the older half of a log that is compressed.
func (t *trial) sealedEvents(n int) (row ReturnRow, err error) {
	frames := 3 * int(t.Backlog)
	start, err := t.now()
	if err != nil {
		return row, err
	}
	own := func(out []byte, key uint64, _ *rand.Rand) []byte { return appendSet(out, "app:", key) }
	_, err = bench.Load(t.ctx, t.Target, bench.LoadOptions{
		Generate: t.oneIn(n, 1, own), Clients: 1, Pipeline: 200, Count: uint64(frames),
	})
	err = cmp.Or(err, t.until("the log is not compressed", func() bool {
		reply, _ := bench.Ask(t.Addr, "INFO", "persistence")
		return client.ParseInfo(reply)["log_segments_to_seal"] == "0"
	}))
	if err == nil {
		row.Cost, err = t.eventCost(start, frames/2/n, "PREFIX", "app:")
	}
	if err == nil {
		row.Base, err = t.eventCost(start, frames/2)
	}
	return row, err
}

// eventCost reads at least so many events, and returns the CPU time of one in microseconds.
func (t *trial) eventCost(position string, events int, options ...string) (float64, error) {
	c, err := bench.Connect(t.Addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	got := 0
	cpu, err := cpuOf(t.PID, func() (err error) {
		var n int
		for ; got <= events; got += n {
			if n, position, err = c.Follow(position, options...); n == 0 {
				return cmp.Or(err, errors.New("the feed has ended early"))
			}
		}
		return nil
	})
	return microsEach(cpu, got), err
}

// latePolls compares a GET with a poll that finds nothing among 5,000 writes of other keys. The
// server indexes these writes as they come, so their cost is measured too.
func (t *trial) latePolls() (row ReturnRow, err error) {
	const pollers, writes = 100, 5000
	rounds := int(t.Backlog/writes) + 1
	c, err := bench.Connect(t.Addr)
	if err != nil {
		return row, err
	}
	defer c.Close()

	var positions [pollers]string
	get := func(int) error { _, err := c.Ask("GET", "other:1"); return err }
	poll := func(i int) (err error) {
		_, positions[i], err = c.Follow(cmp.Or(positions[i], "$"), "PREFIX", fmt.Sprintf("app%d:", i))
		return err
	}
	measure := func(request func(int) error) (ofRequest, ofWrite float64, err error) {
		for round := -2; round < rounds && err == nil; round++ { // two rounds make the prefixes known
			writing, writeErr := cpuOf(t.PID, func() error { return t.fill(writes) })
			asking, askErr := cpuOf(t.PID, func() (err error) {
				for i := 0; i < pollers && err == nil; i++ {
					err = request(i)
				}
				return err
			})
			if err = cmp.Or(writeErr, askErr); round >= 0 {
				ofRequest += microsEach(asking, rounds*pollers)
				ofWrite += microsEach(writing, rounds*writes)
			}
		}
		return ofRequest, ofWrite, err
	}

	var plain, indexed float64
	if row.Base, plain, err = measure(get); err == nil {
		row.Cost, indexed, err = measure(poll)
	}
	row.Indexing = max(0, indexed-plain)
	return row, err
}
