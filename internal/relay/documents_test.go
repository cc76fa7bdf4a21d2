package relay

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/kevytest"
)

// TestDocumentValues: the JSON of each type, from a copy and from a change.
func TestDocumentValues(t *testing.T) {
	g := newRig(t, sink.Documents)
	fill := func() {
		g.do("SET s v PXAT 9000000000000", "HSET h f v", "RPUSH l b a", "SADD set m", "ZADD z inf a 1.5 b", "XADD x * f v")
		g.must("HSET", "bin", "\xff", "")
		g.must("SET", "", "\x00")
	}
	g.must("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)")
	fill()
	g.start()
	for range 2 {
		g.expectTable(`0  {"base64":"AA=="}`, `0 bin [[{"base64":"/w=="},""]]`, `0 h {"f":"v"}`, `0 l ["b","a"]`, `0 s "v"`,
			`0 set ["m"]`, `0 z {"b":"1.5","a":"inf"}`)
		if rows := g.table(); rows[dbKey{0, "s"}].Expires != 9e12 || rows[dbKey{0, "z"}].Type != "zset" ||
			!strings.Contains(rows[dbKey{0, "h"}].json, `"expires":null`) {
			t.Errorf("%+v", rows)
		}
		g.do("FLUSHALL")
		g.expectTable()
		fill()
	}
}

// TestDocumentDeletions: keys that end without a DEL, and TTLs that the relay sees late.
func TestDocumentDeletions(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.do("HSET gone f v", "HSET old f v", "SET short v EX 100")
	g.start()
	g.stop()
	g.do("HDEL gone f", "RENAME old new", "HSET h a 1", "PEXPIRE h 150000", "PERSIST h", "HSET h c 3")
	g.server.Advance(time.Hour)
	g.start()
	g.expectTable(`0 h {"a":"1","c":"3"}`, `0 new {"f":"v"}`)
}

// TestHotKey: a key is read once for a reply of the feed.
func TestHotKey(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.start()
	g.expect("sweep *")
	g.do("MULTI", "INCR n", "INCR n", "INCR n", "EXEC")
	g.expect(`put 0 n "3"`)
}

// tap is a connection that calls a function before it sends a command.
type tap struct {
	net.Conn

	command string
	before  *atomic.Pointer[func()]
}

func (c tap) Write(b []byte) (int, error) {
	if strings.Contains(string(b), c.command) {
		if f := c.before.Swap(nil); f != nil {
			(*f)()
		}
	}
	return c.Conn.Write(b)
}

// beforeReading runs commands once, after the relay has asked for types and before it reads values.
func (g *rig) beforeReading(commands ...string) {
	c := dial(g.t, g.server)
	f := func() {
		for _, command := range commands {
			if _, err := c.Must(strings.Fields(command)...); err != nil {
				g.t.Error(err)
			}
		}
	}
	var before atomic.Pointer[func()]
	before.Store(&f)
	g.cfg.Dial = func(ctx context.Context) (*client.Conn, error) {
		nc, err := client.DialTCP(ctx, *g.addr.Load())
		return client.New(tap{nc, "MULTI", &before}), err
	}
}

// TestChangeBetweenReads: a key gets another type, expires or grows during the copy.
func TestChangeBetweenReads(t *testing.T) {
	g := newRig(t, sink.Documents, "--shards", "1")
	g.cfg.MaxValue, g.cfg.SkipRejected = 100, true
	g.do("SET a 1", "HSET b f v", "SET c 1", "RPUSH d 1", "SET e 1")
	g.beforeReading("DEL a", "RPUSH a x", "SET b y", "PEXPIREAT c 1", "RPUSH d "+strings.Repeat("long ", 100))
	g.start()
	g.expectTable(`0 a ["x"]`, `0 b "y"`, `0 e "1"`)
}

// TestMaxValue: a value above the limit stops the relay, or removes the key's older document.
func TestMaxValue(t *testing.T) {
	g := newRig(t, sink.Documents, "--shards", "1")
	g.cfg.MaxValue = 10
	g.do("SET big 12345678")
	g.start()
	g.do("MULTI", "SET a 1", "APPEND big 9", "SETRANGE huge 1000000 x", "SET b 1", "EXEC")
	g.fails(sink.ErrRejected, `key "big"`, "of 11 bytes", "--max-value (10 bytes)")
	if rows := g.table(); len(rows) != 2 || rows[dbKey{0, "a"}].Op != "put" {
		t.Errorf("%+v", rows)
	}
	g.cfg.SkipRejected = true
	g.start()
	g.expectTable(`0 a "1"`, `0 b "1"`)
}

// TestDocumentsCopyAgain: after a SWAPDB or a gap the sink is never empty, and then exact.
func TestDocumentsCopyAgain(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.do("SET both 0", "SET a 0", "SELECT 1", "SET both 1")
	g.start()
	g.news()
	g.do("SWAPDB 0 1")
	g.expect(`put 0 both "1"`, `put 1 a "0"`, `put 1 both "0"`, "sweep *")
	g.expectTable(`0 both "1"`, `1 a "0"`, `1 both "0"`)

	old := g.server
	g.use(kevytest.Start(t, "--shards", "2"))
	g.do("SET other 1")
	old.Stop()
	g.expectTable(`0 other "1"`)
}

// TestDocumentReadAhead: the sink has a value that the feed never delivered, and a failover loses
// it.
func TestDocumentReadAhead(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.start()
	g.stop()
	g.do("SET k kept")
	failOver := g.replica()

	g.beforeReading("SET k lost")
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if store(); len(events) > 0 {
			return sink.ErrFenced
		}
		return nil
	}
	g.launch()
	g.fails(sink.ErrFenced)
	if e := g.table()[dbKey{0, "k"}]; string(e.Value) != `"lost"` {
		t.Fatalf("the sink has %s", e.json)
	}

	failOver()
	g.sink.onCommit = nil
	g.start()
	g.expectTable(`0 k "kept"`)
}

// TestPartialCommit: a commit stores a document but not its position, and a failover loses the
// write.
func TestPartialCommit(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.cfg.Partial = true
	g.start()
	g.stop()
	failOver := g.replica()

	g.do("SET k lost")
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		before := g.sink.position
		if store(); len(events) > 0 {
			g.sink.position = before
			return sink.ErrFenced
		}
		return nil
	}
	g.launch()
	g.fails(sink.ErrFenced)

	failOver()
	g.sink.onCommit = nil
	g.start()
	g.expectTable()
}

// TestDocumentsAtMaxmemory: a server that refuses writes still lets the relay read.
func TestDocumentsAtMaxmemory(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.do("SET k v", "CONFIG SET maxmemory 1")
	g.start()
	g.expectTable(`0 k "v"`)
}

// fallback is a connection whose server falls back to an older state when the relay asks for types,
// as after a full copy. older is a connection to a server with that state.
type fallback struct {
	net.Conn

	older net.Conn
}

func (c *fallback) Write(b []byte) (int, error) {
	if c.older != nil && strings.Contains(string(b), "TYPE") {
		_ = c.Close()
		c.Conn, c.older = c.older, nil
	}
	return c.Conn.Write(b)
}

// TestDocumentsAreNeverOlderThanTheirChanges: no later change would correct such a document.
func TestDocumentsAreNeverOlderThanTheirChanges(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.do("SET k old")
	g.start()
	g.stop()

	// The replica stays at this state, because its next primary never answers.
	replica := kevytest.Start(t, "--shards", "3")
	c := dial(t, replica)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, addr := range []string{g.server.Addr, silent.Addr().String()} {
		host, port, _ := strings.Cut(addr, ":")
		if _, err := c.Must("REPLICAOF", host, port); err != nil {
			t.Fatal(err)
		}
		g.until("the replica has everything", func() bool { return slices.Equal(tails(c), tails(g.conn)) })
	}

	g.do("SET k new")
	var fell atomic.Bool
	g.cfg.Dial = func(ctx context.Context) (*client.Conn, error) {
		var conn fallback
		nc, err := client.DialTCP(ctx, g.server.Addr)
		if conn.Conn = nc; err == nil && !fell.Swap(true) {
			conn.older, err = client.DialTCP(ctx, replica.Addr)
		}
		return client.New(&conn), err
	}
	g.start()
	g.expectTable(`0 k "new"`)
}
