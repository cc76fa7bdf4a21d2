package oracle

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// someDatabases is how many databases the streams use. Both servers have 16.
const someDatabases = 4

func (g *Gen) database() string { return strconv.Itoa(g.rng.IntN(someDatabases)) }

// databaseRows are commands about databases, and scripts that select one.
func databaseRows() []row {
	other := []string{"15", "16", "-1", "abc", "0x1", "", "99999999999999999999"}
	db := func(g *Gen) string {
		if g.chance(5) {
			return g.pick(other)
		}
		return g.database()
	}
	script := func(g *Gen, text string) []string {
		return []string{"EVAL", text, "1", g.key(), g.database(), g.value()}
	}
	return []row{
		{weight: 60, make: func(g *Gen) []string { return []string{"SELECT", db(g)} }},
		{weight: 60, make: func(g *Gen) []string { return []string{"MOVE", g.key(), db(g)} }},
		{weight: 12, make: func(g *Gen) []string { return []string{"SWAPDB", db(g), db(g)} }},
		{weight: 30, make: func(g *Gen) []string {
			return append([]string{"COPY", g.key(), g.key(), "DB", db(g)}, g.some("REPLACE")...)
		}},
		{weight: 10, make: func(*Gen) []string { return []string{"FLUSHDB"} }},
		{weight: 10, make: func(*Gen) []string { return []string{"DBSIZE"} }},
		{weight: 10, fixed: true, make: func(g *Gen) []string {
			return script(g, "redis.call('select', ARGV[1]); return redis.call('set', KEYS[1], ARGV[2])")
		}},
		{weight: 5, fixed: true, make: func(g *Gen) []string {
			return script(g, "redis.call('select', ARGV[1]); redis.call('move', KEYS[1], 0); return redis.call('nosuch')")
		}},
	}
}

// newDatabasesGen makes streams whose connections use several databases.
func newDatabasesGen(seed uint64) *Gen {
	g := NewGen(seed)
	rows := databaseRows()
	g.table = append(g.table, rows...)
	for _, r := range rows {
		g.total += r.weight
	}
	return g
}

// databasesStream is a stream of g, followed by a look at every key of all databases.
func databasesStream(g *Gen) []Step {
	steps := g.Stream(streamLen)
	for db := range someDatabases {
		for conn := range 2 { // those that closing looks with
			steps = append(steps, Step{Conn: conn, Cmds: []Command{{Args: []string{"SELECT", strconv.Itoa(db)}}}})
		}
		steps = append(steps, closing()...)
	}
	return steps
}

// TestDatabasesStreamSameAsRedis compares streams whose connections use several databases.
func TestDatabasesStreamSameAsRedis(t *testing.T) {
	p := pair(t, "--databases", "16")
	runStreamsOf(t, p, *timeFlag/4, func(seed uint64) []Step { return databasesStream(newDatabasesGen(seed)) })
}

// TestDatabasesWaitingSameAsRedis: clients wait in several databases. MOVE, SWAPDB and COPY serve
// them too.
func TestDatabasesWaitingSameAsRedis(t *testing.T) {
	block := formRows([]form{{8, true, "SELECT db"}})
	serve := formRows([]form{
		{12, true, "SELECT db"},
		{8, true, "MOVE l db"},
		{4, true, "MOVE z db"},
		{4, true, "MOVE x db"},
		{8, true, "SWAPDB db db"},
		{6, true, "COPY l l DB db REPLACE"},
		{2, true, "FLUSHDB"},
	})
	of := always(contest{open: openWaiters, diff: diffWaiting})
	compete(t, *timeFlag/hearPart, of, func(seed uint64, seventh bool) []Step {
		g := newWaitGen(seed, seventh)
		g.block, g.serve = append(g.block, block...), append(g.serve, serve...)
		return g.stream(waitLen)
	}, "--databases", "16")
}

// TestDatabasesNotifySameAsRedis compares the keyspace notifications of several databases.
func TestDatabasesNotifySameAsRedis(t *testing.T) {
	of := always(hearContest(plain, same))
	compete(t, *timeFlag/hearPart, of, func(seed uint64, _ bool) []Step {
		g := newNotifyGen(seed)
		g.Gen = newDatabasesGen(seed)
		return g.stream()
	}, "--databases", "16")
}

// TestDatabasesTrackingSameAsRedis compares which keys clients are told to drop from their caches.
func TestDatabasesTrackingSameAsRedis(t *testing.T) {
	rows := formRows([]form{
		{12, false, "SELECT db"},
		{8, false, "MOVE TK db"},
		{3, false, "SWAPDB db db"},
		{6, false, "COPY TK TK DB db REPLACE"},
		{1, true, "FLUSHDB"},
	})
	of := always(hearContest(plainTracking, same))
	compete(t, *timeFlag/hearPart, of, func(seed uint64, seventh bool) []Step {
		g := newTrackingGen(seed, seventh)
		g.rows = append(g.rows, rows...)
		return fillBeforeFlush(g.stream())
	}, "--databases", "16")
}

// fillBeforeFlush gives each FLUSHDB a key to remove. Redis also invalidates all keys after a
// FLUSHDB that changes nothing, and kevy does not.
func fillBeforeFlush(steps []Step) (filled []Step) {
	for _, s := range steps {
		if len(s.Cmds) > 0 && strings.EqualFold(s.Cmds[0].Args[0], "FLUSHDB") {
			filled = append(filled, Step{Conn: s.Conn, Cmds: []Command{{Args: []string{"SET", "filler", "1"}}}})
		}
		filled = append(filled, s)
	}
	return filled
}

// TestDatabasesScript plays a script with several databases on both servers.
func TestDatabasesScript(t *testing.T) {
	redis := proc.PeerForTest(t, "redis72", "--databases", "16") // 7.0 words some errors in another way
	kevy := proc.ForTest(t, "--databases", "16", "--shards", "4")
	const path = "testdata/databases/databases.txt"
	s := playScript(t, redis.Addr, path, func(e *entry) []string { return e.want })
	if *rewrite {
		if err := os.WriteFile(path, []byte(s.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	playScript(t, kevy.Addr, path, (*entry).forKevy)
}

// TestDatabasesOlderKevy: an older kevy, which has one database, can use a directory with keys of
// database 0 only, and refuses one that has had others.
func TestDatabasesOlderKevy(t *testing.T) {
	older := proc.Releases[0].Build(t)
	newer, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run := func(kevy string, commands ...string) error {
		t.Helper()
		var flags []string
		if kevy == newer {
			flags = []string{"--databases", "16"}
		}
		s, err := proc.StartBinary(kevy, dir, flags...)
		if err != nil {
			return err
		}
		c, err := s.Dial()
		if err != nil {
			t.Fatal(err)
		}
		for _, command := range commands {
			if _, err := c.Must(strings.Fields(command)...); err != nil {
				t.Error(command, err)
			}
		}
		c.Close()
		return s.Stop()
	}
	for _, err := range []error{
		run(older, "SET a 1", "SAVE", "SET b 1"),
		run(newer, "RENAMENX a c", "SELECT 1", "GET a", "FLUSHDB", "SELECT 0", "SAVE"),
		run(older, "RENAME c a", "RENAME b c"),
		run(newer, "RENAME a b", "MOVE b 3"),
	} {
		if err != nil {
			t.Error(err)
		}
	}
	if err := run(older); err == nil || !strings.Contains(err.Error(), "another version") {
		t.Errorf("the older kevy: %v", err)
	}
	if err := run(newer, "RENAME c d", "SELECT 3", "RENAME b d"); err != nil {
		t.Error(err)
	}
}
