package failover

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var timeFlag = flag.Duration("failover.time", time.Minute, "how long BenchmarkFullLoad runs")

// BenchmarkResume kills the primary under load, and reports how long no write is acknowledged.
func BenchmarkResume(b *testing.B) {
	for _, keys := range []int{0, tier.BenchmarkSize(10_000_000)} {
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) {
			w, primary, _, _ := startWorld(b, setup{})
			w.fill(w.dial(primary.Addr()), keys)
			l := startLoad(w, true)
			var cost tally
			for b.Loop() {
				for range *countFlag {
					cost.failOver(l, kill)
				}
			}
			l.stop()
			w.converge()
			l.check()

			median, worst := cost.pause(false)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median.Seconds(), "median-s")
			b.ReportMetric(worst.Seconds(), "worst-s")
			b.ReportMetric(float64(cost.rewinds), "rewinds")
		})
	}
}

// BenchmarkFullLoad runs three nodes with the default times on the loopback address, while 50
// clients send SETs as fast as they can. It prints each change of the group, and fails if the epoch
// has changed.
func BenchmarkFullLoad(b *testing.B) {
	g := group.Start(b, group.Options{Flags: []string{"--history-max-size", "1gb"}})
	primary := g.WaitInSync()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	var written, failed atomic.Int64
	for i := range 50 {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(clientPause) {
				if err := hammer(ctx, g, i, &written); err != nil && failed.Add(1) <= 100 {
					fmt.Printf("%s client %d: %v\n", time.Now().Format(time.TimeOnly), i, err)
				}
			}
		})
	}

	first, err := primary.Status()
	must(b, err)
	last := first
	for b.Loop() {
		last = watch(primary, first, &written)
	}
	if now := g.WaitPrimary(); now != primary {
		b.Errorf("node %s has taken over from node %s", now.Name, primary.Name)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(written.Load())/b.Elapsed().Seconds(), "writes/s")
	b.ReportMetric(float64(last.Record.Epoch-first.Record.Epoch), "failovers")
	b.ReportMetric(float64(last.Drops-first.Drops), "drops")
	b.ReportMetric(float64(last.LeaseEnds-first.LeaseEnds), "lease-ends")
	b.ReportMetric(float64(failed.Load()), "errors")
	if last.Record.Epoch != first.Record.Epoch {
		b.Errorf("the epoch has risen from %d to %d", first.Record.Epoch, last.Record.Epoch)
	}
}

// watch prints a line for each change of the group and for each minute. It returns the last status.
func watch(n *group.Node, s replgroup.Status, written *atomic.Int64) replgroup.Status {
	var printed string
	for began := time.Now(); time.Since(began) < *timeFlag; time.Sleep(250 * time.Millisecond) {
		now, err := n.Status()
		if err == nil {
			s = now
		}
		line := fmt.Sprintf("minute %d: epoch %d, %d in sync, %d drops, %d lease ends, problems %q, error %v",
			int(time.Since(began).Minutes()), s.Record.Epoch, len(s.Record.InSync), s.Drops, s.LeaseEnds, s.Problems, err)
		if line != printed {
			fmt.Printf("%s %s, %d writes\n", time.Now().Format(time.TimeOnly), line, written.Load())
			printed = line
		}
	}
	return s
}

// hammer sends pipelines of 16 SETs on a million keys to the primary, until ctx ends.
func hammer(ctx context.Context, g *group.Group, client int, written *atomic.Int64) error {
	const depth = 16
	var c *wire.Conn
	for _, n := range g.Nodes {
		if conn, err := n.Dial(); err == nil {
			defer conn.Close()
			if checkPrimary(conn) == nil {
				c = conn
			}
		}
	}
	if c == nil {
		return errors.New("no node is the primary")
	}

	rng, value := newRand(client), bytes.Repeat([]byte("v"), 64)
	request := wire.AppendCommand(nil, [][]byte{[]byte("SET"), []byte("key:1000000"), value})
	_, number, _ := bytes.Cut(request, []byte("key:"))
	for ctx.Err() == nil {
		for range depth {
			_ = strconv.AppendInt(number[:0], 1_000_000+rng.Int64N(1_000_000), 10) // changes the request in place
			c.QueueRaw(request)
		}
		if err := c.Flush(); err != nil {
			return err
		}
		for range depth {
			if r, err := c.Read(); err != nil || r.IsError() {
				return errors.Join(err, r.Err())
			}
		}
		written.Add(depth)
	}
	return nil
}
