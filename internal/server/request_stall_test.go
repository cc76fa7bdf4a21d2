package server

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
)

// stalling is a server with one loop and one shard, so that all clients share both. A request that
// waits for its disk never gets a reply.
type stalling struct {
	*testServer

	disk           *faultfs.FS
	writer, reader *client
}

func startStalling(t *testing.T, settings ...string) *stalling {
	t.Parallel()
	set := map[string]string{"shards": "1", "loops": "1"}
	for i := 0; i < len(settings); i += 2 {
		set[settings[i]] = settings[i+1]
	}
	s := &stalling{disk: faultfs.New(vfs.NewMem())}
	s.testServer = start(t, testOptions{set: set, fs: s.disk})
	s.writer, s.reader = s.client(), s.client()
	s.writer.want("INCR quiet", ":1")
	return s
}

func (s *stalling) stall(kinds ...faultfs.OpKind) *faultfs.Stall {
	stall := s.disk.Stall(kinds...)
	s.t.Cleanup(stall.End)
	return stall
}

// write sends a command, and returns when it is appended.
func (s *stalling) write(c *client, line string) {
	l := s.eng.Dir().Log(0)
	before := l.Tail()
	c.send(line)
	wait.For(s.t, "the write", func() bool { return l.Tail() != before })
}

func (s *stalling) othersGoOn() {
	s.reader.want("PING", "+PONG")
	s.reader.want("EXISTS quiet missing", ":1")
	s.reader.want("STRLEN quiet", ":1")
	s.reader.do("INFO everything")
}

func (s *stalling) wantReply(c *client, want string) {
	s.t.Helper()
	if got := c.read(); got != want {
		s.t.Errorf("got %s, want %s", got, want)
	}
}

// As on ext4, an fsync hangs first, and later every call does.
func TestStalledDisk(t *testing.T) {
	tier.Long(t)
	for _, policy := range []string{"everysec", "no", "always"} {
		t.Run(policy, func(t *testing.T) {
			s := startStalling(t, "appendfsync", policy)
			syncs := s.stall(faultfs.OpSync)
			s.write(s.client(), "SET first 1")
			wait.For(t, "INFO", func() bool {
				return s.reader.field("persistence", "aof_delayed_fsync") != "0" &&
					s.reader.field("persistence", "log_unsynced_seconds") != "0"
			})

			// The write's reply waits, and so does a read of its key. Large writes find no reserved space.
			all := s.stall()
			s.write(s.writer, "INCR busy")
			late := s.client()
			late.send("STRLEN busy")
			replies := make(chan string, 2)
			for _, c := range []*client{s.writer, late} {
				go func() { replies <- c.read() }()
			}
			var large []*client
			for i := range 20 {
				large = append(large, s.client())
				large[i].send(fmt.Sprintf("SET large%d %s", i, strings.Repeat("x", 1<<20)))
				s.othersGoOn()
			}
			wait.For(t, "postponed writes", func() bool { return s.reader.field("clients", "blocked_clients") != "0" })
			if len(replies) > 0 {
				t.Fatal("a reply has left before its frames are in the file")
			}

			syncs.End()
			all.End()
			if got := <-replies + <-replies; got != ":1:1" {
				t.Error(got)
			}
			for _, c := range large {
				s.wantReply(c, "+OK")
			}
		})
	}
}

// A write can block before an fsync has shown the stall. The cases differ in who makes that write.
func TestReadsPassABlockedWrite(t *testing.T) {
	large := "SET large " + strings.Repeat("x", 300<<10)
	for name, c := range map[string]struct{ lines, reply string }{
		"the end of a turn":  {"INCR busy", ":1"},
		"a poll of the feed": {"INCR busy;FEED.FOLLOW POSITION", ":1"},
		"a large pipeline":   {large + ";" + large, "+OK"},
	} {
		t.Run(name, func(t *testing.T) {
			s := startStalling(t)
			position := strings.Fields(strings.Trim(s.reader.do("FEED.FOLLOW $"), "*[]"))[0]
			for range 2 { // later polls are answered on the loop
				s.reader.do("FEED.FOLLOW " + position)
			}
			stall := s.stall(faultfs.OpWriteAt)
			writer := s.sendEach(strings.Replace(c.lines, "POSITION", position, 1))[0]
			wait.For(t, "the write", stall.Met)
			s.othersGoOn()
			writer.silent()
			stall.End()
			s.wantReply(writer, c.reply)
		})
	}
}

// There are more subscribers than a loop serves in one turn.
func TestMessagesWaitForABlockedWrite(t *testing.T) {
	s := startStalling(t, "notify-keyspace-events", "E$")
	if s.reader.field("server", "multiplexing_api") != "epoll" {
		t.Skip("each connection has a loop of its own")
	}
	lines := slices.Repeat([]string{"SUBSCRIBE c", "SUBSCRIBE __keyevent@0__:set"}, 100)
	listeners, other := s.sendEach(lines...), s.client()
	for _, c := range listeners {
		c.read()
	}
	other.do("SUBSCRIBE other")

	stall := s.stall(faultfs.OpWriteAt)
	writer := s.sendEach("SET k 1;PUBLISH c k")[0]
	wait.For(t, "the write", stall.Met)
	s.reader.want("PUBLISH other unrelated", ":1")
	s.wantReply(other, "*[message other unrelated]")
	s.reader.want("PUBLISH __keyevent@0__:set later", ":100")
	allSilent(t, lines, listeners)

	stall.End()
	s.wantReply(writer, "+OK")
	for i, c := range listeners {
		s.wantReply(c, "*[message "+strings.Fields(lines[i])[1]+" k]")
	}
	s.wantReply(listeners[1], "*[message __keyevent@0__:set later]")
}

// A postponed command may run while its connection is held.
func TestHeldMessagesPrecedeAPostponedUnsubscribe(t *testing.T) {
	s := startStalling(t)
	if s.reader.field("server", "multiplexing_api") != "epoll" {
		t.Skip("each connection has a loop of its own")
	}
	listener := s.client()
	listener.do("SUBSCRIBE c")
	s.reader.want("CLIENT PAUSE 1000000 ALL", "+OK")
	listener.send("UNSUBSCRIBE c")
	wait.For(t, "the postponed command", func() bool { return s.blocked.Load() == 1 })

	// As at the end of a pause, new commands run before the postponed ones.
	s.setGate(gatePauseAll|gatePauseWrite, false)
	stall := s.stall(faultfs.OpWriteAt)
	writer := s.sendEach("SET k 1;PUBLISH c first")[0]
	wait.For(t, "the write", stall.Met)
	s.reader.want("PUBLISH c second", ":1")
	s.reader.want("CLIENT UNPAUSE", "+OK")
	wait.For(t, "the UNSUBSCRIBE", func() bool { return s.reader.do("PUBSUB NUMSUB c") == "*[c :0]" })
	listener.silent()

	stall.End()
	s.wantReply(writer, "+OK")
	s.wantReply(listener, "*[message c first]")
	s.wantReply(listener, "*[message c second]")
	s.wantReply(listener, "*[unsubscribe c :0]")
}

// TestInfoPassesEveryCall holds the first call of each kind on each sort of file until a client has
// its replies. So it finds a lock that requests share with any call to the disk.
func TestInfoPassesEveryCall(t *testing.T) {
	tier.Long(t)
	for _, role := range []string{"primary", "replica", "node"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			disk := faultfs.New(vfs.NewMem())
			o := testOptions{fs: disk, set: map[string]string{"shards": "2", "loops": "1", "log-segment-size": "1mb"}}
			s, primary := startAs(t, role, o)
			writer, operator := primary.client(), s.client()

			// The first write raises the data format, and others do wait for that.
			writer.rewrite(1)
			wait.For(t, "the newest format", func() bool { return s.eng.Dir().Format() == dataformat.Newest() })

			var mu sync.Mutex
			held := map[string]bool{}
			disk.Inject(func(op faultfs.Op) error {
				call := fmt.Sprint(op.Kind, " ", fileNumbers.ReplaceAllString(op.Path, ""))
				mu.Lock()
				known := held[call]
				held[call] = true
				mu.Unlock()
				if !known && !t.Failed() {
					if err := askWithoutKeys(s.addr); err != nil {
						t.Errorf("during %s: %v", call, err)
					}
				}
				return nil
			})
			defer disk.Inject(nil)

			for range 2 { // the second snapshot replaces the first
				writer.rewrite(40)
				operator.do("SAVE")
			}
			wait.For(t, "an fsync", func() bool { return operator.field("persistence", "log_unsynced_seconds") == "0" })
			mu.Lock()
			defer mu.Unlock()
			if len(held) < 10 {
				t.Errorf("only these calls were held: %v", held)
			}
		})
	}
}

// rewrite sets so many keys to 64 KB that compress badly.
func (c *client) rewrite(keys int) {
	c.t.Helper()
	noise := make([]byte, 32<<10)
	_, _ = rand.Read(noise) // never fails
	for i := range keys {
		c.want(fmt.Sprintf("SET k%d %x", i, noise), "+OK")
	}
}

var fileNumbers = regexp.MustCompile(`\d[0-9a-f]*`)

// startAs returns a server in a role, and the primary. Only the former has o.fs.
func startAs(t *testing.T, role string, o testOptions) (s, primary *testServer) {
	if role == "node" {
		g := startGroup(t, 2, o)
		g.failOver(g.nodes[1], g.nodes[0])
		return g.nodes[0].testServer, g.nodes[1].testServer
	}
	s = start(t, o)
	if role == "primary" {
		return s, s
	}
	o.fs = nil
	primary = start(t, o)
	c := s.client()
	c.want("REPLICAOF "+strings.Replace(primary.addr, ":", " ", 1), "+OK")
	wait.Match(t, "the link", "^up$", func() string { return c.field("replication", "master_link_status") })
	return s, primary
}

func askWithoutKeys(addr string) error {
	c, err := wire.Dial(addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.Timeout = wait.Limit
	_, err = c.Pipeline([][][]byte{wire.Bytes("PING"), wire.Bytes("ROLE"), wire.Bytes("INFO", "everything")})
	return err
}

func TestReadsPassANewSegment(t *testing.T) {
	s := startStalling(t, "log-segment-size", "1mb")
	stall := s.stall(faultfs.OpSyncDir)
	s.writer.want("SET large "+strings.Repeat("x", 1<<20), "+OK")
	wait.For(t, "the new segment", stall.Met)
	s.write(s.writer, "INCR busy")
	s.othersGoOn()
	stall.End()
	s.wantReply(s.writer, ":1")
}

func TestReadsPassANewRetention(t *testing.T) {
	s := startStalling(t)
	stall := s.stall(faultfs.OpSyncDir)
	s.writer.send("CONFIG SET history-keep-time 0")
	wait.For(t, "the manifest", stall.Met)
	s.othersGoOn()
	stall.End()
	s.wantReply(s.writer, "+OK")
}

// A new generation begins with little reserved space.
func TestReadsPassTheWritesAfterAFlush(t *testing.T) {
	tier.Long(t)
	s := startStalling(t)
	s.writer.want("FLUSHALL", "+OK")
	s.writer.want("INCR quiet", ":1")
	stall := s.stall(faultfs.OpPreallocate)
	s.write(s.writer, "SET large "+strings.Repeat("x", 1<<20))
	s.othersGoOn()
	stall.End()
	s.wantReply(s.writer, "+OK")
}

// stallNoticed stalls all calls, and returns when the server knows that its disk is slow.
func (s *stalling) stallNoticed() (end func()) {
	syncs := s.stall(faultfs.OpSync)
	s.client().send("SET first 1")
	wait.For(s.t, "the stall", func() bool { return s.eng.Dir().Slow() && syncs.Met() })
	all := s.stall()
	time.Sleep(2 * cronPeriod)
	return func() { syncs.End(); all.End() }
}

func TestPollBesideAWaitingTransaction(t *testing.T) {
	tier.Long(t)
	s := startStalling(t, "shards", "16")
	position := strings.Fields(strings.Trim(s.reader.do("FEED.FOLLOW $"), "*[]"))[0]
	for range 2 { // later polls are answered on the loop
		s.reader.do("FEED.FOLLOW " + position)
	}
	own := s.sendEach("MSET a 1 b 2 c 3;FEED.FOLLOW " + position)[0]
	if write, poll := own.read(), own.read(); write != "+OK" || strings.Count(poll, "change") != 3 {
		t.Errorf("MSET: %s; the poll in its pipeline: %s", write, poll)
	}

	end := s.stallNoticed()
	s.writer.send("MSET a 4 b 5 c 6")
	s.writer.silent()
	polls := s.sendEach("FEED.FOLLOW " + position)
	for shard := range 16 {
		polls = append(polls, s.sendEach(fmt.Sprintf("FEED.READ %d %d 0", shard, s.eng.Dir().Log(shard).Generation()))...)
	}
	s.writer.silent()
	s.othersGoOn()
	end()
	s.wantReply(s.writer, "+OK")
	for _, c := range polls {
		c.read()
	}
}

// On a quiet server, the FLUSHALL is the first to meet the stall.
func TestReadsPassAWaitingFlush(t *testing.T) {
	for policy, kinds := range map[string][]faultfs.OpKind{"everysec": nil, "no": nil, "always": {faultfs.OpSync}} {
		t.Run(policy, func(t *testing.T) {
			s := startStalling(t, "appendfsync", policy)
			s.writer.want("WAITAOF 1 0 0", "*[:1 :0]")
			stall := s.stall(kinds...)
			s.writer.send("FLUSHALL")
			wait.For(t, "the flush", stall.Met)
			s.writer.silent()
			s.othersGoOn()
			stall.End()
			s.wantReply(s.writer, "+OK")
		})
	}
}

func TestMessagesWaitForTheDisk(t *testing.T) {
	tier.Long(t)
	for _, policy := range []string{"everysec", "always"} {
		t.Run(policy, func(t *testing.T) {
			s := startStalling(t, "appendfsync", policy, "notify-keyspace-events", "E$")
			listener := s.client()
			listener.do("PSUBSCRIBE *")
			end := s.stallNoticed()
			if policy != "always" {
				listener.read() // the write that has met the stall
			}

			lines := []string{
				"MULTI;SET a 1;PUBLISH c transaction;EXEC", "SET b 1;PUBLISH c pipeline",
				"EVAL redis.call('SET','c',1)redis.call('PUBLISH','c','script') 0",
			}
			allSilent(t, append(lines, "PSUBSCRIBE"), append(s.sendEach(lines...), listener))
			s.reader.want("PUBLISH c unrelated", ":1")
			s.wantReply(listener, "*[pmessage * c unrelated]")

			end()
			for heard := 0; heard < len(lines); {
				heard += bit(!strings.Contains(listener.read(), "__keyevent"))
			}
		})
	}
}

func TestDiskFillsDuringAStall(t *testing.T) {
	tier.Long(t)
	s := startStalling(t)
	end := s.stallNoticed()
	var writers []*client
	for i := range 12 {
		writers = append(writers, s.client())
		writers[i].send(fmt.Sprintf("SET k%d %s", i, strings.Repeat("x", 1<<20)))
	}
	wait.For(t, "postponed writes", func() bool { return s.reader.field("clients", "blocked_clients") != "0" })
	s.disk.SetFull(true)
	end()

	var replies []string
	for _, c := range writers {
		replies = append(replies, c.read())
	}
	s.disk.SetFull(false)
	for i, reply := range replies {
		s.reader.want(fmt.Sprint("EXISTS k", i), fmt.Sprint(":", bit(reply == "+OK")))
	}
	if !slices.ContainsFunc(replies, func(r string) bool { return fits(r, "-MISCONF*") }) {
		t.Errorf("the disk has refused nothing: %v", replies)
	}
}
