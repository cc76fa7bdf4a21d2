package relay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/kevytest"
)

// TestChangesJSON: the fields of a change, and bytes that are not text.
func TestChangesJSON(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.start()
	g.do("CLIENT SETNAME shop", "SELECT 2", "MULTI")
	g.must("SET", "k", "\"\\\n\x1b é")
	g.must("SET", "k", "a\x00")
	g.do("EXEC")

	events := g.news()
	for i, want := range []string{`"\"\\\n\u001b é"`, `{"base64":"YQA="}`} {
		id, rest, _ := strings.Cut(events[i].json, `","op":"change","db":2,"key":"k","cmd":["SET","k",`+want+`],"time":`)
		if !strings.HasSuffix(id, fmt.Sprintf("-%d-0", i)) ||
			!strings.HasSuffix(rest, `,"cause":"client","group":[0,1],"user":"default","client":"shop","command":"SET"}`) {
			t.Errorf("event %d is %s", i, events[i].json)
		}
	}
}

// TestAddressOnRequest: TestChangesJSON shows that events have no address without WithAddress.
func TestAddressOnRequest(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.cfg.WithAddress = true
	g.start()
	g.do("SET k v")
	if got := g.news()[0].json; !strings.Contains(got, `"address":"127.0.0.1:`) {
		t.Errorf("the event is %s", got)
	}
}

// TestStartingPosition: a relay that is killed before its first event misses nothing.
func TestStartingPosition(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.do("SET before 1")
	g.launch()
	g.until("the first commit", func() bool { return g.relay.Status().Commits > 0 })
	g.stop()
	g.do("SET after 1")
	g.start()
	g.expect("change 0 SET after 1")
}

// TestNoForeignKeys: other prefixes and databases stay out, also within an MSET.
func TestNoForeignKeys(t *testing.T) {
	g := newRig(t, sink.Keys, "--shards", "1")
	g.cfg.Prefixes, g.cfg.DB = []string{"u:"}, 1
	g.start()
	g.do("SET u:0 v", "FLUSHDB", "SELECT 1", "MSET secret:1 v u:1 v u:2 v", "DEL secret:1 u:2", "SWAPDB 2 3")
	g.expect("reset 1 flush", "change 1 u:1", "change 1 u:2", "change 1 u:2")
	g.do("SELECT 2", "SET u:3 v", "FLUSHDB", "SWAPDB 1 2")
	g.expect("reset 1 swap")
}

// TestFlushComesOnce: a FLUSHALL is one event between the changes of all shards.
func TestFlushComesOnce(t *testing.T) {
	g := newRig(t, sink.Keys)
	g.start()
	g.stop()
	g.do("MSET a 1 b 1 c 1 d 1", "FLUSHALL", "MSET a 2 b 2 c 2", "SELECT 4", "SET e 1", "FLUSHDB")
	g.start()
	g.expect("change 0 a", "change 0 b", "change 0 c", "change 0 d", "reset * flush",
		"change 0 a", "change 0 b", "change 0 c", "change 4 e", "reset 4 flush")
}

// TestInsideTransaction: a position can be inside a script and inside an MSET. The relay is
// replaced after every commit.
func TestInsideTransaction(t *testing.T) {
	tier.Long(t)
	g := newRig(t, sink.Changes, "--shards", "1")
	g.cfg.MaxEvents = 1000
	g.start()
	g.stop()
	mset := []string{"MSET"}
	for i := range 10_000 {
		mset = append(mset, fmt.Sprint("m", i), "v")
	}
	g.must(mset...)
	g.must("EVAL", "for i = 0, 9999 do redis.call('SET', 's' .. i, 'v') end", "0")

	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if store(); len(events) > 1000 {
			t.Errorf("a commit of %d events", len(events))
		}
		return sink.ErrFenced
	}
	for len(g.sink.all()) < 20_000 {
		g.launch()
		g.fails(sink.ErrFenced)
	}
	for i, e := range g.sink.all() {
		key, id := fmt.Sprint("m", i), fmt.Sprintf("-0-%d", i)
		if i >= 10_000 {
			key, id = fmt.Sprint("s", i-10_000), fmt.Sprintf("-%d-0", i-9999)
		}
		if string(e.Key) != key || !strings.HasSuffix(e.ID, id) {
			t.Fatalf("event %d is %s", i, e.json)
		}
	}
}

// TestLostReply: after a commit whose reply is lost, the relay reads the position again.
func TestLostReply(t *testing.T) {
	g := newRig(t, sink.Changes)
	fails := 2
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if len(events) > 0 && fails == 2 {
			fails--
			return errors.New("the request is lost")
		}
		if store(); len(events) > 0 && fails == 1 {
			fails--
			return errors.New("the reply is lost")
		}
		return nil
	}
	g.start()
	g.do("INCR n")
	g.until("two retries", func() bool { return g.relay.Status().Retries == 2 })
	g.do("INCR n")
	g.expect("change 0 SET n 1", "change 0 SET n 2")
}

// TestServerRestart: the relay waits for its server, and leaves the sink alone meanwhile.
func TestServerRestart(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.start()
	g.do("INCR n")
	g.server.Stop()
	g.until("the failure shows", func() bool { return g.relay.Status().Failure != nil })
	g.server.Restart()
	g.use(g.server)
	g.do("INCR n")
	g.expect("change 0 SET n 1", "change 0 SET n 2")
	if g.stop(); g.sink.claims != 1 {
		t.Errorf("%d claims", g.sink.claims)
	}
}

// TestRestoredSink: the relay follows an older position, and refuses one of other options.
func TestRestoredSink(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.cfg.Prefixes = []string{"a", "b\xff"}
	g.start()
	g.stop()
	backup := g.sink.position
	g.start()
	g.do("SET a 1")
	g.expect("change 0 SET a 1")
	g.stop()
	g.sink.position = backup
	g.cfg.Prefixes = []string{"b\xff", "a", "a"}
	g.start()
	g.expect("change 0 SET a 1")
	g.stop()

	same := g.cfg
	for _, change := range []func(){
		func() { g.cfg.Prefixes = []string{"a"} }, func() { g.cfg.Emit = sink.Keys }, func() { g.cfg.DB = 0 },
	} {
		g.cfg = same
		change()
		g.launch()
		g.fails(nil, `with --emit changes --prefix "a" --prefix "b\xff", and`, "--start-over")
	}
	for position, word := range map[string]string{"7": "can't be read", `{"version":3}`: "newer kevy"} {
		g.sink.position = position
		g.launch()
		g.fails(nil, word)
	}
	if g.sink.claims != 3 {
		t.Errorf("%d claims: a relay that was refused has taken over", g.sink.claims)
	}
}

// TestWipedSink: a sink that loses its position under a running relay is a gap, and no new start.
func TestWipedSink(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if len(events) == 0 {
			store()
			return nil
		}
		g.sink.mu.Lock()
		defer g.sink.mu.Unlock()
		g.sink.position = ""
		return errors.New("the sink has restarted")
	}
	g.start()
	g.do("SET a 1")
	g.fails(ErrGap, "the sink has lost its position")

	// The next process knows that too.
	g.launch()
	g.fails(ErrGap, "the sink has lost its position")
}

// TestSinkIsDown: while a commit hangs, the relay asks for a few more replies and no further.
func TestSinkIsDown(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.cfg.MaxEvents = 10
	var down atomic.Bool
	hangs, up := make(chan bool), make(chan bool)
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if len(events) > 0 && down.CompareAndSwap(true, false) {
			hangs <- true
			select {
			case <-up:
			case <-t.Context().Done():
			}
		}
		store()
		return nil
	}
	g.start()
	g.stop()
	for range 500 {
		g.do("INCR n")
	}
	delivered := func() (n int) {
		reply := g.do("INFO feed")
		_, rest, _ := strings.Cut(reply.Text(), "feed_frames_served:")
		if _, err := fmt.Sscan(rest, &n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	down.Store(true)
	g.launch()
	<-hangs
	g.until("the third reply", func() bool { return delivered() >= 30 })
	for range 200 {
		if n := delivered(); n > 50 { // the relay that was stopped may have had requests under way
			t.Errorf("%d changes are read", n)
			break
		}
	}
	close(up)
	if n := len(g.news()); n != 500 {
		t.Errorf("%d events", n)
	}
}

// refuse makes the sink refuse each commit that has a word in an event of this kind.
func (g *rig) refuse(op sink.Op, word string) {
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if slices.ContainsFunc(events, func(e sink.Event) bool {
			return e.Op == op && strings.Contains(string(e.JSON), word)
		}) {
			return fmt.Errorf("%w: too large", sink.ErrTooLarge)
		}
		store()
		return nil
	}
}

// TestRejected: the relay commits everything before a refused event, and names that event.
func TestRejected(t *testing.T) {
	g := newRig(t, sink.Changes, "--shards", "1")
	g.refuse(sink.OpChange, "poison")
	g.start()
	g.do("MSET a 1 b 1 c poison d 1 e poison")
	g.fails(sink.ErrRejected, `key "c" of database 0, event 0-`, "-0-2 of ", " bytes", "too large")
	if n := len(g.sink.all()); n != 2 {
		t.Errorf("%d events before the refused one", n)
	}

	g.cfg.SkipRejected = true
	g.start()
	g.expect("change 0 SET a 1", "change 0 SET b 1", "rejected 0 c", "change 0 SET d 1", "rejected 0 e")
	if s := g.relay.Status(); s.Rejections != 2 || s.Events != 3 {
		t.Errorf("%+v", s)
	}
	g.stop()

	g.refuse(sink.OpReset, "flush")
	g.start()
	g.do("FLUSHALL")
	g.fails(sink.ErrRejected, "(reset)")
}

// TestOutbox: each XADD is a message, although the stream keeps nothing.
func TestOutbox(t *testing.T) {
	g := newRig(t, sink.Outbox)
	g.cfg.Prefixes = []string{"outbox"}
	var messages []string
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		for _, e := range events {
			m := e.Message
			messages = append(messages, fmt.Sprintf("%s %q %q %v %s", m.Topic, m.Key, m.Value, m.Key == nil, m.Headers))
		}
		store()
		return nil
	}
	g.start()
	g.do("MULTI", "HSET order:1 state paid", "XADD outbox MAXLEN 0 * topic orders key 1 value {} trace 7", "EXEC",
		"XADD other * topic no", "SET outbox:flag 1", "XADD outbox * a 1 a 2", "FLUSHALL", "PAST.UNDO COMMAND FLUSHALL")
	events := g.news()
	g.stop()

	if want := []string{`orders "1" "{}" false [{trace 7}]`, ` "" "" true [{a 1} {a 2}]`}; !slices.Equal(messages, want) {
		t.Fatalf("got %q, want %q", messages, want)
	}
	for i, want := range []string{
		`"key":"outbox","topic":"orders","message_key":"1","value":"{}","headers":{"trace":"7"},`,
		`"key":"outbox","headers":[["a","1"],["a","2"]],`,
	} {
		if !strings.Contains(events[i].json, want) {
			t.Errorf("%s lacks %s", events[i].json, want)
		}
	}
}

// TestRollback: a failover loses changes that were sent. The relay names them, and continues at the
// fork, so that it misses nothing of the new primary.
func TestRollback(t *testing.T) {
	for name, partly := range map[string]bool{"whole reply": false, "inside a reply": true} {
		t.Run(name, func(t *testing.T) {
			g := newRig(t, sink.Changes)
			g.start()
			g.do("SET k 1")
			g.expect("change 0 SET k 1")
			failOver := g.replica()
			g.stop()

			g.do("MULTI", "SET k lost", "SET k lost", "SET k poison", "EXEC")
			lost := int64(3)
			if partly {
				g.refuse(sink.OpChange, "poison")
				g.launch()
				g.fails(sink.ErrRejected)
				lost = 2
			} else {
				g.start()
				g.stop()
			}
			g.seen += int(lost)

			failOver()
			g.do("MSET k 2 a 2 b 2 c 2")
			g.start()
			g.expect("rollback *", "change 0 SET k 2", "change 0 SET a 2", "change 0 SET b 2", "change 0 SET c 2")
			first, e := g.sink.all()[0], g.sink.all()[1+lost]
			if l := e.Lost; len(l) != 1 || l[0].From != 1 || l[0].To != lost ||
				first.ID != fmt.Sprintf("%d-%d-0-0", l[0].Shard, l[0].Generation) {
				t.Errorf("after %s: %s", first.ID, e.json)
			}
		})
	}
}

// TestFailoverWithoutLoss: a running relay continues on the promoted replica without an event.
func TestFailoverWithoutLoss(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.start()
	g.do("SET k 1")
	g.await()
	g.replica()()
	g.do("SET k 2")
	g.expect("change 0 SET k 1", "change 0 SET k 2")
}

// TestGap: a server with another history, and with another number of shards.
func TestGap(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.start()
	g.stop()
	backup := g.sink.position
	g.use(kevytest.Start(t, "--shards", "2"))
	g.do("SET old 1")
	if err := New(g.cfg, g.sink).Check(t.Context()); !errors.Is(err, ErrGap) {
		t.Errorf("Check: %v", err)
	}
	g.launch()
	g.fails(ErrGap, "--on-gap")

	g.cfg.OnGap = GapContinue
	g.start()
	g.do("SET new 1")
	g.expect("gap *", "change 0 SET new 1")
	g.stop()

	g.sink.position, g.cfg.OnGap = backup, GapCopy
	g.start()
	g.expect("gap *", "reset * copy", "change 0 SET new 1", "change 0 SET old 1")
}

// TestSecondCopy: two copies of the same keys at the same cursors have no id in common.
func TestSecondCopy(t *testing.T) {
	for _, emit := range []sink.Emit{sink.Changes, sink.Documents} {
		t.Run(string(emit), func(t *testing.T) {
			g := newRig(t, emit)
			g.cfg.Copy = true
			g.do("SET k v")
			g.start()
			g.stop()
			first := g.sink.all()
			for time.Now().UnixMilli() <= g.relay.committed.Epoch {
				time.Sleep(time.Millisecond)
			}

			g.sink.position = ""
			g.start()
			for i, e := range g.sink.all()[len(first):] {
				if e.String() != first[i].String() || e.ID == first[i].ID {
					t.Errorf("%s after %s", e.json, first[i].json)
				}
			}
		})
	}
}

// TestRestrictedUser: what a relay needs, and what it says when a permission is missing.
func TestRestrictedUser(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.cfg.Prefixes = []string{"u:"}
	g.do("ACL SETUSER relay on >pw %R~u:* +@read +@transaction -zrange", "MSET u:1 a secret b")
	g.cfg.Dial = func(ctx context.Context) (*client.Conn, error) {
		c, err := client.Dial(ctx, g.server.Addr)
		if err == nil {
			err = c.Login(feedclient.ReplyLimit, "relay", "pw")
		}
		return c, err
	}
	if err := New(g.cfg, g.sink).Check(t.Context()); !strings.Contains(fmt.Sprint(err), "zrange") {
		t.Errorf("Check: %v", err)
	}
	g.do("ACL SETUSER relay +zrange")
	if err := New(g.cfg, g.sink).Check(t.Context()); err != nil || g.sink.claims > 0 {
		t.Errorf("Check: %v, with %d claims", err, g.sink.claims)
	}

	g.start()
	g.do("MSET u:2 c secret d")
	g.expectTable(`0 u:1 "a"`, `0 u:2 "c"`)
	g.do("ACL SETUSER relay -get", "SET u:3 e")
	g.fails(nil, "NOPERM", "'get'")
}
