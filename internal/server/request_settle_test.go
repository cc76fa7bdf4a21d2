package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// TestRepliesAfterAFailedWrite checks that no reply of a command that has logged something leaves
// if the log can't be written. Reads of the same shard in that turn get the error too. Commands
// that show no data are answered, and so are later reads.
func TestRepliesAfterAFailedWrite(t *testing.T) {
	for _, policy := range []string{"everysec", "always"} {
		t.Run(policy, func(t *testing.T) {
			fs := faultfs.New(vfs.NewMem())
			s := start(t, testOptions{fs: fs, set: map[string]string{"appendfsync": policy, "shards": "1"}})
			c, other := s.client(), s.client()
			c.want("MSET a 1 b 1", "+OK")
			fail := faultfs.OnPath(".seg", faultfs.FailNth(faultfs.OpWriteAt, 1, nil))
			if policy == "always" {
				fail = faultfs.OnPath(".seg", faultfs.FailNth(faultfs.OpSync, 1, nil))
			}
			fs.Inject(fail)
			for _, line := range []string{
				"SET a 2", "PING x", "GET nokey", "MULTI", "INCR b", "INCR b", "EXEC", "DEL nokey", "SET c 1", "PING y",
			} {
				c.Queue(wire.Bytes(strings.Fields(line)...))
			}
			if err := c.Flush(); err != nil {
				t.Fatal(err)
			}
			const lost = "-MISCONF Errors writing to the log*"
			for i, want := range []string{lost, "x", lost, "+OK", "+QUEUED", "+QUEUED", lost, lost, lost, "y"} {
				if got := c.read(); !fits(got, want) {
					t.Errorf("reply %d: %s, want %s", i, got, want)
				}
			}
			c.want("SET d 1", "-MISCONF*")
			c.want("PING", "+PONG")
			other.want("GET nokey", "nil")
			if got := other.field("persistence", "aof_last_write_status"); got != "err" {
				t.Errorf("aof_last_write_status:%s", got)
			}
			if got := other.field("persistence", "log_error"); got == "" {
				t.Error("INFO does not show the log's error")
			}
			if got := other.field("errorstats", "errorstat_MISCONF"); got != "count=6" {
				t.Errorf("errorstat_MISCONF:%s", got)
			}
		})
	}
}

// TestFullDiskShows checks that INFO shows when writes are refused for lack of space.
func TestFullDiskShows(t *testing.T) {
	fs := faultfs.New(vfs.NewMem())
	c := start(t, testOptions{fs: fs}).client()
	status := func() string {
		return c.field("persistence", "aof_last_write_status") + " " + c.field("persistence", "log_error")
	}
	if got := status(); got != "ok " {
		t.Error(got)
	}
	fs.SetFull(true)
	big := strings.Repeat("x", 1<<20)
	for i := 0; c.do(fmt.Sprintf("SET k%d %s", i, big)) == "+OK"; i++ {
		if i == 1000 {
			t.Fatal("the disk is never full")
		}
	}
	if got := status(); got != "err "+log.ErrDiskFull.Error() {
		t.Error(got)
	}
	fs.SetFull(false)
	wait.For(t, "writes again", func() bool { return c.do("SET k "+big) == "+OK" })
	wait.For(t, "no shard is short of space", func() bool { return status() == "ok " })
}

// TestRepliesHeldUnderAlways checks that under appendfsync always a write is not answered before
// its fsync is done. Clients that wait for nothing are served meanwhile.
func TestRepliesHeldUnderAlways(t *testing.T) {
	fs := faultfs.New(vfs.NewMem())
	s := start(t, testOptions{fs: fs, set: map[string]string{"appendfsync": "always", "loops": "1"}})
	w, r := s.client(), s.client()
	w.want("SET k 0", "+OK")
	release := make(chan struct{})
	var synced atomic.Bool
	fs.Inject(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.HasSuffix(op.Path, ".seg") {
			<-release
			synced.Store(true)
		}
		return nil
	})
	w.Queue(wire.Bytes("SET", "k", "1"))
	w.Queue(wire.Bytes("GET", "k"))
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	r.want("PING", "+PONG")
	r.want("ECHO x", "x")
	w.silent()
	r.send("GET k") // sees what is not durable yet: must wait too
	r.silent()
	if synced.Load() {
		t.Fatal("the fsync is done already")
	}
	close(release)
	for _, want := range []string{"+OK", "1"} {
		if got := w.read(); got != want {
			t.Errorf("held reply %s, want %s", got, want)
		}
	}
	if got := r.read(); got != "1" {
		t.Errorf("held read %s", got)
	}
}

// TestAlwaysUnderLoad checks that each request of many clients is answered while replies are
// withheld and released.
func TestAlwaysUnderLoad(t *testing.T) {
	s := start(t, testOptions{set: map[string]string{"appendfsync": "always", "loops": "2"}})
	const clients, rounds = 8, 60
	done := make(chan string, clients)
	for i := range clients {
		c := s.client()
		go func() {
			for j := range rounds {
				for k := range 4 {
					c.Queue(wire.Bytes("INCR", fmt.Sprintf("c%d", (i+k)%5)))
				}
				c.Queue(wire.Bytes("MSET", fmt.Sprintf("m%d", i), "1", fmt.Sprintf("n%d", j), "2"))
				if err := c.Flush(); err != nil {
					done <- err.Error()
					return
				}
				for range 5 {
					if r, err := c.Read(); err != nil || r.IsError() {
						done <- fmt.Sprint(show(&r), err)
						return
					}
				}
			}
			done <- ""
		}()
	}
	for range clients {
		if text := <-done; text != "" {
			t.Error(text)
		}
	}
	c := s.client()
	sum := 0
	for i := range 5 {
		var n int
		if _, err := fmt.Sscan(c.do(fmt.Sprintf("GET c%d", i)), &n); err != nil {
			t.Fatal(err)
		}
		sum += n
	}
	if sum != clients*rounds*4 {
		t.Errorf("counters add up to %d, want %d", sum, clients*rounds*4)
	}
}

// TestDiskFull checks that writes are refused while the disk is full, and resume by themselves.
func TestDiskFull(t *testing.T) {
	fs := faultfs.New(vfs.NewMem())
	s := start(t, testOptions{fs: fs})
	c := s.client()
	c.want("SET a 1", "+OK")
	fs.SetFull(true)
	big := strings.Repeat("x", 1<<20)
	wait.For(t, "refused", func() bool {
		return strings.HasPrefix(c.do("SET big "+big), "-MISCONF The log's disk is full")
	})
	c.want("GET a", "1")
	fs.SetFull(false)
	wait.For(t, "accepted again", func() bool {
		time.Sleep(20 * time.Millisecond)
		return c.do("SET a 2") == "+OK"
	})
}

// TestServedWhileHeld serves a waiting client whose earlier reply is withheld for its fsync. The
// second reply must wait for the fsync that covers it, and must not leave with the first one.
func TestServedWhileHeld(t *testing.T) {
	fs := faultfs.New(vfs.NewMem())
	s := start(t, testOptions{fs: fs, set: map[string]string{"appendfsync": "always", "loops": "1", "shards": "1"}})
	a, b := s.client(), s.client()
	a.want("SET k 0", "+OK")
	turns := syncsInTurns(t, fs)
	a.Queue(wire.Bytes("SET", "k", "1"))
	a.Queue(wire.Bytes("BLPOP", "q", "0"))
	if err := a.Flush(); err != nil {
		t.Fatal(err)
	}
	first := <-turns
	s.waitBlocked(1)
	b.send("RPUSH q x")
	s.waitBlocked(0)
	first <- nil
	second := <-turns
	a.silent()
	b.silent()
	fs.Inject(nil)
	second <- nil
	for _, want := range []string{"+OK", "*[q x]"} {
		if got := a.read(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := b.read(); got != ":1" {
		t.Error(got)
	}
}

// syncsInTurns makes each sync of a segment announce itself, and wait for the result that the test
// gives it, until the test ends.
func syncsInTurns(t *testing.T, fs *faultfs.FS) (turns chan chan error) {
	turns = make(chan chan error, 8)
	over := make(chan struct{})
	t.Cleanup(func() { close(over) })
	fs.Inject(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpSync && strings.HasSuffix(op.Path, ".seg") {
			turn := make(chan error)
			turns <- turn
			select {
			case err := <-turn:
				return err
			case <-over:
			}
		}
		return nil
	})
	return turns
}

// TestServedWhileReleased serves a waiting client on another loop while the client's own loop is
// busy, and then releases its earlier reply, so that its loop finds both at once. The second reply
// must still wait for its fsync, and must not leave if that fails.
func TestServedWhileReleased(t *testing.T) {
	for _, fails := range []bool{false, true} {
		t.Run(fmt.Sprint("fsync fails: ", fails), func(t *testing.T) {
			fs := faultfs.New(vfs.NewMem())
			s := start(t, testOptions{fs: fs, set: map[string]string{"appendfsync": "always", "loops": "2", "shards": "1"}})
			a, b := s.client(), s.client() // one on each loop
			b.want("SET k 0", "+OK")
			var id uint64
			if _, err := fmt.Sscanf(a.do("CLIENT ID"), ":%d", &id); err != nil {
				t.Fatal(err)
			}
			own := s.clients.find(id)
			turns := syncsInTurns(t, fs)
			a.Queue(wire.Bytes("SET", "k", "1"))
			a.Queue(wire.Bytes("BLPOP", "q", "0"))
			if err := a.Flush(); err != nil {
				t.Fatal(err)
			}
			first := <-turns
			s.waitBlocked(1)
			busy, goOn := make(chan struct{}), make(chan struct{})
			s.rs.DoAsync(func(conns []*resp.Conn) {
				if slices.Contains(conns, own.conn) {
					close(busy)
					<-goOn
				}
			}, nil)
			<-busy
			b.send("RPUSH q x")
			wait.For(t, "served", own.claimed.Load)
			time.Sleep(5 * time.Millisecond) // what the loop has to do with it is waiting
			first <- nil
			second := <-turns // now the release is waiting too
			close(goOn)
			a.silent()
			b.silent()
			fs.Inject(nil)
			want := []string{"+OK", "*[q x]", ":1"}
			if fails {
				second <- errors.New("bad disk")
				want = []string{"*", "-MISCONF*", "-MISCONF*"} // of the first one it is known that it is durable; it may be refused
			} else {
				second <- nil
			}
			for i, got := range []string{a.read(), a.read(), b.read()} {
				if !fits(got, want[i]) {
					t.Errorf("reply %d: %s, want %s", i, got, want[i])
				}
			}
		})
	}
}

// TestHeldReadsOfALostWrite lets the fsync of a write fail while reads of every kind wait for it.
// None of them may show the write, and the next read shows the former value.
func TestHeldReadsOfALostWrite(t *testing.T) {
	fs := faultfs.New(vfs.NewMem())
	s := start(t, testOptions{fs: fs, set: map[string]string{"appendfsync": "always", "loops": "1", "shards": "1"}})
	writer, watcher := s.client(), s.client()
	writer.want("SET k old", "+OK")
	writer.want("SETRANGE long 5000 x", ":5001")
	watcher.want("WATCH k", "+OK")

	turns := syncsInTurns(t, fs)
	writer.send("MSET k new fresh 1")
	fsync := <-turns

	reads := [][]string{
		{"GET k"},
		{"SETNX fresh 2"},
		{"LPUSH fresh x"}, // WRONGTYPE shows that the key exists
		{"BLPOP fresh 0"},
		{"DBSIZE"},
		{"KEYS *"},
		{keysOffTheLoop},
		{"SORT fresh"},
		{tooLongForLoop("fresh")},
		{"MGET long k"},
		{"MULTI", "GET k", "EXEC"},
		{"EVAL return(redis.call('GET','k')) 0"},
		{"EVAL error(redis.call('GET','k')) 0"},
		{"MULTI", "PING", "EXEC"}, // the watcher's: a null reply shows that k was written
	}
	var readers []*client
	for i, lines := range reads {
		c := watcher
		if i < len(reads)-1 {
			c = s.client()
		}
		for _, line := range lines[:len(lines)-1] {
			c.do(line)
		}
		c.send(lines[len(lines)-1])
		c.silent()
		readers = append(readers, c)
	}
	fs.Inject(nil)
	fsync <- errors.New("bad disk")

	if got := writer.read(); !fits(got, "-MISCONF*") {
		t.Errorf("the write: %s", got)
	}
	for i, c := range readers {
		// A read that an overloaded machine runs only after the failure sees the former state.
		got := c.read()
		if !fits(got, "-MISCONF*") && (i == len(reads)-1 || got != c.doAll(reads[i])) {
			t.Errorf("%q: %s", reads[i], got)
		}
		c.want("GET k", "old")
	}
}

// doAll runs the commands and returns the reply of the last one.
func (c *client) doAll(lines []string) (reply string) {
	for _, line := range lines {
		reply = c.do(line)
	}
	return reply
}

// TestReadAfterAnUnwrittenWrite reads a key in the turn of a write that does not reach the file. If
// the write is lost, the read must not show it. A full disk only delays the write, so the write
// must get no error, and reads work.
func TestReadAfterAnUnwrittenWrite(t *testing.T) {
	for _, cause := range []error{syscall.EIO, syscall.ENOSPC} {
		fs := faultfs.New(vfs.NewMem())
		s := start(t, testOptions{fs: fs})
		c := s.client()
		c.want("SET k old", "+OK")
		fs.Inject(faultfs.OnPath(".seg", faultfs.FailNth(faultfs.OpWriteAt, 1, cause)))
		c.Queue(wire.Bytes("PING"))
		c.Queue(wire.Bytes("SET", "k", "new"))
		c.Queue(wire.Bytes("GET", "k"))
		if err := c.Flush(); err != nil {
			t.Fatal(err)
		}
		if got := c.read(); got != "+PONG" {
			t.Errorf("%v: PING %s", cause, got)
		}
		if errors.Is(cause, syscall.ENOSPC) {
			if rest, closed, _ := c.ReadAll(wait.Limit); len(rest) > 0 || !closed {
				t.Errorf("a delayed write gets %q", rest)
			}
			s.client().want("GET k", "new")
		} else if write, read := c.read(), c.read(); !fits(write, "-MISCONF*") || !fits(read, "-MISCONF*") {
			t.Errorf("%v: SET %s, GET %s", cause, write, read)
		}
	}
}
