package feed

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// others commits so many writes on each shard, for no consumer.
func (b *shardsBed) others(n int) {
	for i := range n {
		b.commit(fmt.Sprintf("SET other:%d v", i))
		b.commit("", "SET other:x v", "MSET other:a 1 other:b 2")
	}
	b.now()
}

// TestCrowdSharesOneSearch lets 1,000 consumers with their own prefixes return within a second.
func TestCrowdSharesOneSearch(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	position := b.now()
	b.others(10_000)
	for i := range 10 {
		b.commit(fmt.Sprintf("SET app%d:k mine", 100*i))
	}
	b.now()

	// The whole crowd waits in its lane when the first search begins.
	var crowd []*onLoop
	for i := range 1000 {
		c := b.call("FEED.FOLLOW %s PREFIX app%d: BLOCK 1", position, i)
		c.dir = b.dir
		defer c.slotFor(t.Context()).end(0)
		crowd = append(crowd, c)
	}
	var all sync.WaitGroup
	for i, c := range crowd {
		all.Go(func() {
			c.Run(t.Context(), &c.reply)
			if strings.Count(string(c.reply.Buf), "mine") != bit(i%100 == 0) || c.behind() != 0 {
				t.Errorf("consumer %d gets %q", i, c.reply.Buf)
			}
		})
	}
	all.Wait()
	if decoded := b.f.Searches().Decoded; decoded > 3*30_000 {
		t.Errorf("%d frames of 30,000 were decoded", decoded)
	}
}

// Simulated time passes only while a request waits.
func TestNewPrefixDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newShardsBed(t, log.Options{})
		position := b.now()
		b.others(2000)
		b.commit("SET app:k mine")
		b.now()
		other := b.call("FEED.FOLLOW %s PREFIX other", position)
		other.dir = b.dir
		defer other.slotFor(t.Context()).end(0)

		c, began := b.call("FEED.FOLLOW %s PREFIX app:", position), time.Now()
		c.Run(t.Context(), &c.reply)
		if waited := time.Since(began); waited > 0 || !strings.Contains(string(c.reply.Buf), "mine") {
			t.Errorf("%q after %v", c.reply.Buf, waited)
		}
	})
}

// TestSearchOutlivesItsRequest has a disk on which the search takes over ten times the timeout.
func TestSearchOutlivesItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := &countingFS{FS: vfs.NewMem()}
		b := newShardsBed(t, log.Options{FS: fs})
		requests := []string{"FEED.FOLLOW " + b.now(), fmt.Sprint("FEED.READ 0 ", b.gen, " 0")}
		for range 70_000 {
			b.commit("SET other v")
		}
		b.commit("MSET app0 mine app1 mine")
		b.now()
		fs.delay.Store(int64(time.Second))

		for i, request := range requests {
			tries := 0
			for reply := ""; !strings.Contains(reply, "mine"); tries++ {
				ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
				c := b.call("%s PREFIX app%d", request, i)
				c.Run(ctx, &c.reply)
				cancel()
				reply = string(c.reply.Buf)
				if tries > 100 || (!strings.Contains(reply, "mine") && !strings.HasPrefix(reply, "-TRYAGAIN")) {
					t.Fatalf("%s, try %d: %q", request, tries, reply)
				}
			}
			if tries < 10 {
				t.Errorf("%s: only %d tries", request, tries)
			}
		}
		fs.delay.Store(0)
	})
}

func TestPollSkipsOnTheLoop(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	position := b.now()
	for round := range 3 {
		b.others(2000)
		c := b.call("FEED.FOLLOW %s PREFIX app", position)
		if round == 0 {
			c.want(t, Deferred).Run(t.Context(), &c.reply)
		} else {
			b.turn("SET other 1")
			c.want(t, Answered)
		}
		if position = c.at.String(); position != b.now() {
			t.Fatalf("round %d ends at %s", round, position)
		}
	}

	// Neither an event nor another history is skipped.
	b.others(2000)
	b.turn("SET other 1")
	stranger, _ := parsePosition(position)
	stranger.shards[1].next.sum++
	b.call("FEED.FOLLOW %s PREFIX app", stranger.String()).want(t, Deferred)
	b.turn("", "DEL x app")
	b.call("FEED.FOLLOW %s PREFIX app", position).want(t, Deferred)
	b.wantEvents(&position, "PREFIX app", "[DEL app]")
}

func TestDroppedFramesAreFreed(t *testing.T) {
	var r run
	for range 13_500 {
		r.add(new(log.Frame), 50, recentBytes)
	}
	var large []weak.Pointer[log.Frame]
	for range 300 {
		f := new(log.Frame)
		r.add(f, 100_000, recentBytes)
		large = append(large, weak.Make(f))
	}
	runtime.GC()
	alive := 0
	for _, f := range large {
		alive += bit(f.Value() != nil)
	}
	if alive > 2*len(r.frames) {
		t.Errorf("%d frames are alive, and the run has %d", alive, len(r.frames))
	}
	runtime.KeepAlive(r.frames)
}

func TestWritePassesOtherDatabases(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	b.sleeper("")
	b.f.tailer.Load().sleepers.candidates(0, &log.Frame{Single: true, DB: 1}, func(*consumer) {
		t.Error("a write to database 1 looks at a consumer of database 0")
	})
}
