package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// The other clients of Undo: writers, PING and a consumer.

// undoWriters is the number of connections that share the writes.
const undoWriters = 8

// steadyWriter is one connection's share of writes that arrive at a fixed rate.
type steadyWriter struct {
	*worker
	next     time.Time // when the next write is due
	interval time.Duration
	done     uint64
	slowest  time.Duration
}

// run sends each write when it is due, until ctx ends. Writes that became due while the connection
// waited for replies are sent together, as by a client library that pipelines. So a slow server
// gets no fewer writes. A write's latency counts from the time when the write was due.
func (w *steadyWriter) run(ctx context.Context) error {
	defer w.conn.close()
	for last := false; !last; {
		last = ctx.Err() != nil
		time.Sleep(time.Until(w.next))

		first, now, n := w.next, time.Now(), 0
		for ; !w.next.After(now); n++ {
			w.conn.out = w.request(w.conn.out)
			w.next = w.next.Add(w.interval)
		}
		err := errors.Join(w.conn.nc.SetDeadline(now.Add(ioLimit)), w.conn.send())
		for i := 0; i < n && err == nil; i++ {
			err = w.conn.skip()
		}
		if err != nil {
			return err
		}
		w.done += uint64(n)
		w.slowest = max(w.slowest, time.Since(first))
	}
	return nil
}

// write sends SET of other keys at the rate of the options, until ctx ends.
func (u *undoRun) write(ctx context.Context) error {
	if u.o.Rate <= 0 {
		return fmt.Errorf("rate %v: want more than 0", u.o.Rate)
	}
	o := LoadOptions{Keys: 10_000, Size: u.o.Size, Clients: undoWriters}
	o.EnsureDefaults()
	workers, err := newWorkers(&Target{Addr: u.primary.Addr}, &o)
	if err != nil {
		return err
	}

	began, gap := time.Now(), max(time.Duration(float64(time.Second)/u.o.Rate), 1)
	writers, errs := make([]steadyWriter, undoWriters), make([]error, undoWriters)
	var wg sync.WaitGroup
	for i, w := range workers {
		writers[i] = steadyWriter{worker: w, next: began.Add(time.Duration(i) * gap), interval: undoWriters * gap}
		wg.Go(func() { errs[i] = writers[i].run(ctx) })
	}
	wg.Wait()

	for _, w := range writers {
		u.writes += w.done
		u.result.SetMaxMS = max(u.result.SetMaxMS, micros(w.slowest)/1e3)
	}
	u.result.Writes = float64(u.writes) / time.Since(began).Seconds()
	return errors.Join(errs...)
}

// ping measures PING until ctx ends.
func (u *undoRun) ping(ctx context.Context) error {
	c, err := dial(u.primary.Addr)
	if err != nil {
		return err
	}
	defer c.close()
	for ; ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
		began := time.Now()
		if _, err := c.do("PING"); err != nil {
			return err
		}
		u.result.PingMaxMS = max(u.result.PingMaxMS, micros(time.Since(began))/1e3)
	}
	return nil
}

// followAll starts a consumer that reads every change of all databases from now on, with
// FEED.FOLLOW. A reset ends the consumer with an error.
func followAll(ctx context.Context, addr string) (*followers, error) {
	position, err := positionNow(addr)
	if err != nil {
		return nil, err
	}
	c, err := newConsumer(addr, 0, cursor{})
	if err != nil {
		return nil, err
	}
	fs := new(followers)
	ctx, fs.stop = context.WithCancel(ctx)
	context.AfterFunc(ctx, c.close)
	fs.wg.Go(func() {
		for err == nil {
			var n int
			if n, position, err = c.events(position, "ALLDBS", "BLOCK", "1000"); err == nil {
				err = c.changes(n)
			}
			fs.frames.Add(uint64(n))
		}
		fs.end(ctx, err)
	})
	return fs, nil
}

// changeStart is how the event of a change begins, after the number of its fields.
const changeStart = "$2\r\nop\r\n$6\r\nchange\r\n"

// changes reads n events of FEED.FOLLOW. It returns an error if one is not a change.
func (c *consumer) changes(n int) error {
	for range n {
		_, fields, _, err := c.header()
		if err != nil {
			return err
		}
		start, err := c.take(len(changeStart))
		if err != nil {
			return err
		}
		if string(start) != changeStart {
			return fmt.Errorf("bench: the consumer has got an event that begins with %q, not a change", start)
		}
		if err := c.skipFrames(int(fields) - 2); err != nil {
			return err
		}
	}
	return nil
}
