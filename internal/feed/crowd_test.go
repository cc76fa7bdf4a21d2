package feed

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// countingFS counts the reads from segments, and the files opened for reading. Each
// log.Reader begins with such a read, and decodes no frame twice.
type countingFS struct {
	vfs.FS

	read, bytes, opened atomic.Int64
	delay               atomic.Int64 // of each read
}

type countingFile struct {
	vfs.File

	fs *countingFS
}

func (c *countingFS) OpenReadWrite(name string) (vfs.File, error) {
	f, err := c.FS.OpenReadWrite(name)
	return countingFile{f, c}, err
}

func (c *countingFS) Open(name string) (vfs.File, error) {
	c.opened.Add(1)
	f, err := c.FS.Open(name)
	return countingFile{f, c}, err
}

func (f countingFile) ReadAt(p []byte, at int64) (int, error) {
	f.fs.read.Add(1)
	f.fs.bytes.Add(int64(len(p)))
	time.Sleep(time.Duration(f.fs.delay.Load()))
	return f.File.ReadAt(p, at)
}

// onLoop is a call as an event loop makes it.
type onLoop struct {
	Call

	client Client
	wakes  atomic.Int64
	reply  resp.Writer
}

func (b *shardsBed) call(format string, args ...any) *onLoop {
	request, begin := fmt.Sprintf(format, args...), b.f.NewRead
	if strings.HasPrefix(request, "FEED.FOLLOW") {
		begin = b.f.NewFollow
	}
	c := new(onLoop)
	c.Call = begin(words(request), Caller{MayBlock: true, Client: &c.client})
	return c
}

func (c *onLoop) want(t testing.TB, outcome Outcome) *onLoop {
	t.Helper()
	if got := c.Try(&c.reply, new(int64), func() { c.wakes.Add(1) }); got != outcome {
		t.Fatalf("the outcome is %d, want %d; reply %.100q", got, outcome, c.reply.Buf)
	}
	return c
}

// sleeper returns a FEED.FOLLOW that sleeps at the tail.
func (b *shardsBed) sleeper(options string) *onLoop {
	b.t.Helper()
	c := b.call("FEED.FOLLOW %s BLOCK 0 %s", b.now(), options)
	b.f.tailerOf(b.dir)
	return c.want(b.t, Asleep)
}

// turn commits a group, and returns when the tailer has dealt with it.
func (b *shardsBed) turn(parts ...string) {
	b.commit(parts...)
	b.f.Flushing(func() {
		for i := range b.dir.Shards() {
			b.f.flush(i)
		}
	})
	wait.For(b.t, "the tailer's pass", func() bool { return b.f.tailer.Load().pending.Load() == 0 })
}

func TestCrowdSleepsThroughOtherKeys(t *testing.T) {
	fs := &countingFS{FS: vfs.NewMem()}
	b := newShardsBed(t, log.Options{FS: fs})
	var crowd []*onLoop
	for i := range 500 {
		crowd = append(crowd, b.sleeper(fmt.Sprintf("PREFIX app%d:", i)),
			b.call("FEED.READ 0 %d 0 BLOCK 0 PREFIX app%d:", b.gen, i).want(t, Asleep))
	}
	fs.read.Store(0)
	fs.opened.Store(0)

	for i := range 2500 {
		b.turn(fmt.Sprintf("SET app%d v", i))
		b.turn("@1 SET app7:x v")
		b.turn("", "MSET a 1 b 2")
		b.turn("SET c 1", "", "DEL d e")
	}
	for i, c := range crowd {
		behind, _ := c.client.Lag(b.dir)
		if c.wakes.Load() != 0 || slices.Max(behind) != 0 {
			t.Fatalf("consumer %d was woken %d times, and is shown %v frames behind", i, c.wakes.Load(), behind)
		}
	}

	// A write wakes its own consumers. The others time out at the tail.
	b.turn("SET app7:x mine")
	for i, c := range crowd {
		own := i/2 == 7
		if c.wakes.Load() != int64(bit(own)) {
			t.Fatalf("consumer %d was woken %d times", i, c.wakes.Load())
		}
		c.Expire()
		reply := string(c.want(t, Answered).reply.Buf)
		tail := []string{b.f.tailer.Load().recent.Load().textOf(&crowd[0].at), ":7501\r\n"}[i%2]
		if strings.Contains(reply, "mine") != own || !strings.Contains(reply, tail) {
			t.Fatalf("consumer %d got %q", i, reply)
		}
	}

	// Only the tailer has had readers. They go to a file for their first frames, and when the log's
	// housekeeping keeps them from the write buffer.
	tail := b.f.tailer.Load()
	if decoded, logged := tail.read.Load(), logBytes(b.dir); decoded != logged {
		t.Errorf("the tailer has decoded %d bytes of a log of %d", decoded, logged)
	}
	if reads := fs.read.Load(); reads > int64(len(crowd))/4 || fs.opened.Load() != 0 {
		t.Errorf("%d reads from files, and %d files opened", reads, fs.opened.Load())
	}
	if got, want := crowd[0].at.String(), b.now(); got != want {
		t.Errorf("the position after a timeout is %s, want %s", got, want)
	}
	if reading, blocked, _, _ := b.f.Counters(); reading != 0 || blocked != 0 {
		t.Errorf("%d reads are under way, and %d wait", reading, blocked)
	}

	// Without consumers, writes have nothing to do with the tailer.
	decoded := tail.read.Load()
	b.turn("SET a 1", "SET b 1", "SET c 1")
	if tail.read.Load() != decoded || tail.shards[0].watched.Load() {
		t.Error("the tailer follows the log for nobody")
	}
}

func TestWhoIsWoken(t *testing.T) {
	for write, want := range map[string]string{
		"SET abc 1":     "all a ab a+ab read",
		"SET a 1":       "all a a+ab",
		"@1 SET abc 1":  "dbs",
		"MSET x 1 ax 2": "all a a+ab read",
		"DEL x y":       "all read",
		"@1 FLUSHDB":    "dbs",
		"FLUSHDB":       "all a ab a+ab read",
	} {
		b := newShardsBed(t, log.Options{})
		sleepers := map[string]*onLoop{
			"all": b.sleeper(""), "a": b.sleeper("PREFIX a PREFIX a"), "ab": b.sleeper("PREFIX ab"),
			"a+ab": b.sleeper("PREFIX a PREFIX ab"),
			"read": b.call("FEED.READ 0 %d 0 BLOCK 0 PREFIX ab", b.gen).want(t, Asleep),
		}
		if write[0] == '@' {
			sleepers["dbs"] = b.sleeper("PREFIX ab ALLDBS")
		}
		b.turn(write)
		for name, c := range sleepers {
			if n := c.wakes.Load(); n != int64(bit(slices.Contains(strings.Fields(want), name))) {
				t.Errorf("%s wakes %s %d times", write, name, n)
			}
		}
	}
}

// A frame becomes visible after a request's last read, and before it falls asleep.
func TestNoLostWakeUp(t *testing.T) {
	for _, tailed := range []bool{false, true} {
		b := newShardsBed(t, log.Options{})
		tailer := b.f.tailerOf(b.dir)
		if tailed {
			b.sleeper("PREFIX other")
		}
		c := b.call("FEED.FOLLOW %s BLOCK 0 PREFIX a", b.now())
		c.dir = b.dir
		b.turn("SET a 1")
		if c.fallAsleep(tailer, func() { c.wakes.Add(1) }) {
			wait.For(t, "the wake-up", func() bool { return c.wakes.Load() == 1 })
		}
		c.want(t, Answered)
	}
}

func TestTimeoutSplitsNoTransaction(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	c := b.sleeper("PREFIX other")
	b.turn("SET before 1")
	b.dir.Log(2).SetCap(0)
	b.turn("SET a 1", "", "SET b 1")
	c.Expire()
	position := c.at.String()
	b.dir.Log(2).SetCap(^uint64(0))
	b.wantEvents(&position, "", "[SET a 1] [SET b 1]")
}

func TestRecentFramesAreBounded(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	other, own := b.sleeper("PREFIX other"), b.sleeper("PREFIX large")
	kept := func() int64 { return b.f.tailer.Load().recent.Load().shards[0].bytes() }
	for range 200 {
		b.turn("SET k " + strings.Repeat("x", 30<<10))
	}
	if kept() == 0 || kept() > recentBytes/3 {
		t.Errorf("one of three shards keeps %d bytes", kept())
	}

	b.turn("SET large " + strings.Repeat("x", 1<<20))
	if kept() != 0 || other.wakes.Load() != 0 {
		t.Errorf("a large value leaves %d bytes, and wakes a stranger %d times", kept(), other.wakes.Load())
	}
	own.want(t, Deferred).Run(t.Context(), &own.reply)
	if replies, _ := wire.Parse(own.reply.Buf); len(replies[0].Elems[1].Elems) != 1 {
		t.Errorf("its consumer gets %.100q", own.reply.Buf)
	}

	b.turn("SET k 1")
	b.f.tailer.Load().dropFrames()
	if kept() != 0 {
		t.Errorf("%d bytes stay for ever", kept())
	}
	b.turn("SET other 1")
	other.want(t, Answered)
}

func TestMemoryServesNothingBeforeTheWindow(t *testing.T) {
	b := newShardsBed(t, log.Options{Window: 4 << 10})
	position := b.now()
	b.sleeper("PREFIX other")
	for range 500 {
		b.turn("SET k 1")
	}
	b.want("0 GEN 0", "-FEEDRESYNC GEN 500")
	b.wantEvents(&position, "", "gap []")
}

// While the lane of far consumers is full, they wait and others don't.
func TestLanes(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	far := b.now()
	for range 20 * nearFrames { // enough for several time slices
		b.commit("SET k 1")
	}
	near := b.now()
	b.commit("SET wanted 1")
	for range cap(b.f.lanes.far.slots) {
		b.f.lanes.far.slots <- struct{}{}
	}

	replies := make(chan string)
	for name, c := range map[string]*onLoop{
		"near":       b.call("FEED.FOLLOW %s PREFIX wanted", near),
		"far follow": b.call("FEED.FOLLOW %s PREFIX wanted", far),
		"far read":   b.call("FEED.READ 0 %d 0 PREFIX wanted", b.gen),
	} {
		go func() {
			c.Run(t.Context(), &c.reply)
			replies <- fmt.Sprint(strings.Fields(name)[0], strings.Count(string(c.reply.Buf), "SET"))
		}()
	}
	got := <-replies
	if reading, _, _, _ := b.f.Counters(); reading != 2 {
		t.Errorf("%d reads are under way, want the 2 far ones", reading)
	}
	<-b.f.lanes.far.slots
	if got += <-replies + <-replies; got != "near1far1far1" {
		t.Errorf("the replies and their events are %s", got)
	}
}

func TestReturningClientIsThrottledUpToTheTail(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	const frames = nearFrames + maxCount
	for range frames {
		b.commit("SET k 1")
	}

	by := Caller{MayBlock: true, Client: new(Client)}
	for offset := 0; offset < frames; offset += maxCount {
		call := b.f.NewRead(words(fmt.Sprintf("FEED.READ 0 %d %d COUNT %d", b.gen, offset, maxCount)), by)
		call.Run(t.Context(), new(resp.Writer))
		left := frames - offset - maxCount
		if got := call.slotFor(t.Context()).lane.throttled; got != (left > maxCount) {
			t.Errorf("with %d frames left, throttled is %t", left, got)
		}
	}
}

func TestCrowdedLaneRests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for readers, want := range map[int]time.Duration{1: longestRest, 10: 19 * longestRest} {
			far, began := &lane{slots: make(chan struct{}, 1), throttled: true}, time.Now()
			var reading sync.WaitGroup
			for range readers {
				reading.Go(func() {
					slot := laneSlot{ctx: t.Context(), lane: far}
					if err := slot.take(); err != nil {
						t.Error(err)
					}
					time.Sleep(longestRest)
					far.leave(longestRest, 1)
				})
			}
			reading.Wait()
			if got := time.Since(began); got != want {
				t.Errorf("%d readers take %v of simulated time, want %v", readers, got, want)
			}
		}
	})
}
