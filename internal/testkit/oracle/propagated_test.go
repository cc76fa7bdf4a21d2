package oracle

import (
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/rounds"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/testkit/writes"
)

var propagatedFlags = rounds.Register("propagated", "of 50 random writes on a Redis that kevy follows")

// randomWrites makes the writes of the command table, and the other commands that Redis propagates.
func randomWrites() forms.Var {
	g := writes.New(writes.Options{
		Key: func(r *rand.Rand, kind string) string { return forms.Pick(r, kind+"1", kind+"1", kind+"2") },
		Vars: forms.Vars{
			"k":       forms.OneOf("string1", "list2", "set2", "zset2", "hash2", "stream2", "other", "other"),
			"library": forms.OneOf("#!lua name=lib\nredis.register_function('f', function() return 1 end)"),
		}.StreamIDs(10, "-*", "-0"),
	})
	return func(r *rand.Rand) []string {
		if r.IntN(20) > 0 {
			return g.Next(r)
		}
		return g.Spell(r, "EVAL redis.call('spop',KEYS[1])redis.call('xtrim',KEYS[2],'MAXLEN','~',3,'LIMIT',4) 2 e t",
			"FUNCTION LOAD REPLACE library", "FUNCTION DELETE lib", "FUNCTION FLUSH", "PUBLISH m v", "SCRIPT FLUSH",
			"SWAPDB db db", "PFCOUNT p", "PFCOUNT p p")
	}
}

// TestPropagatedWrites runs random writes in all forms on a Redis or Valkey that kevy follows. kevy
// must take every command that the server propagates, also from the append-only file, and must have
// the same keys.
func TestPropagatedWrites(t *testing.T) {
	for i, peer := range []string{"redis88", "valkey91", "redis72"} {
		t.Run(peer, func(t *testing.T) {
			flags := []string{"--repl-diskless-sync-delay", "0", "--stream-node-max-entries", "2", "--databases", "2"}
			logged := slices.Concat(flags, []string{"--appendonly", "yes", "--aof-use-rdb-preamble", "no"})
			primary := proc.PeerForTest(t, peer, logged...)
			c := dial(t, primary)
			port := strconv.Itoa(primary.Port)
			twin := dial(t, proc.PeerForTest(t, peer, append(flags, "--replicaof", "127.0.0.1", port)...))
			m := move(t, primary, "--shards", "2")
			m.follow()
			m.up()
			linkUp(t, twin)

			write, rng := randomWrites(), propagatedFlags.Rand(t, uint64(i))
			for range propagatedFlags.Rounds(30) {
				var ran []string
				for range 50 {
					args := write(rng)
					if r, err := c.Do(args...); err != nil {
						t.Fatal(args, err)
					} else if !r.IsError() {
						ran = append(ran, strings.Join(args, " "))
					}
				}
				m.sameAsEither(c, twin, ran)
			}

			// The append-only file has the commands that kevy has just followed.
			aof := filepath.Join(primary.Dir, "appendonlydir")
			filled := proc.ForTest(t)
			kevyRun(t, "import", aof, "--addr", filled.Addr)
			sameKeys(t, m.c, dial(t, filled), 0, 1)
			sameKeys(t, m.c, importedFrom(t, aof), 0, 1)

			// A rewritten file has other commands. What the server loads from it is the measure.
			send(t, c, "BGREWRITEAOF")
			wait.Match(t, "the rewrite", "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0", func() string {
				return c.For(t).Lines("INFO persistence")
			})
			send(t, c, "DEBUG LOADAOF")
			sameKeys(t, c, importedFrom(t, aof), 0, 1)
		})
	}
}

// importedFrom imports a file into a new directory, and connects to a kevy that serves it.
func importedFrom(t *testing.T, file string) *wire.Conn {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "new")
	kevyRun(t, "import", file, "--to", dir)
	s, err := proc.StartKevy(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.KillAndCheck(t) })
	return dial(t, s)
}

// sameAsEither waits until kevy has each key as the primary has it, or as the primary's own replica
// does: some commands have another result there. ran are the last commands.
func (m *moving) sameAsEither(primary, twin *wire.Conn, ran []string) {
	m.t.Helper()
	wait.NoComplaint(m.t, "the keys", func() string {
		if why := m.field("repl_error"); why != "" {
			m.t.Fatal(why)
		}
		if r, err := primary.Must("WAIT", "2", "100"); err != nil || r.Text() != "2" {
			return "a replica is behind"
		}
		want := splitGroups(dumpsIn(m.t, primary, 0, 1))
		also := splitGroups(dumpsIn(m.t, twin, 0, 1))
		got := splitGroups(dumpsIn(m.t, m.c, 0, 1))
		if slices.Equal(got, want) || len(got) == len(also) && !slices.ContainsFunc(got, func(key string) bool {
			return !slices.Contains(want, key) && !slices.Contains(also, key)
		}) {
			return ""
		}
		return difference(also, got) + "\nafter\n" + strings.Join(ran, "\n")
	})
}

// groupStart finds the start of a consumer group in a line of dumps.
var groupStart = regexp.MustCompile(`\{Name:\[[\d ]*\] Last:`)

// splitGroups gives each consumer group in the result of dumpsIn a line of its own.
//
// A correct stream can match the primary in one part, and the primary's replica in another. The
// replica of Redis 8.8 can keep an entry that XTRIM ACKED has removed on the primary. Only the
// primary has the consumer of an XAUTOCLAIM that claimed nothing.
func splitGroups(keys []string) (lines []string) {
	for _, key := range keys {
		dbAndName := strings.Join(strings.Fields(key)[:2], " ")
		for _, at := range slices.Backward(groupStart.FindAllStringIndex(key, -1)) {
			lines = append(lines, dbAndName+" "+key[at[0]:])
			key = key[:at[0]]
		}
		lines = append(lines, key)
	}
	return lines
}

// maxDeleted finds a stream's greatest deleted ID in a line of dumps. kevy raises it where a trim
// with ACKED removes an entry between others, and Redis does not.
var maxDeleted = regexp.MustCompile(`Gone:\{.*?\}`)

// dumpsIn returns dumps of these databases. The connection ends in database 0.
func dumpsIn(t *testing.T, c *wire.Conn, databases ...int) (all []string) {
	t.Helper()
	for _, db := range databases {
		send(t, c, "SELECT "+strconv.Itoa(db))
		for _, key := range dumps(t, c) {
			all = append(all, strconv.Itoa(db)+" "+maxDeleted.ReplaceAllString(key, ""))
		}
	}
	send(t, c, "SELECT 0")
	return all
}

// difference shows the keys that only one of two lists has in this form.
func difference(want, got []string) (text string) {
	for _, key := range want {
		if !slices.Contains(got, key) {
			text += "\nwant " + key[:min(len(key), 1500)]
		}
	}
	for _, key := range got {
		if !slices.Contains(want, key) {
			text += "\ngot  " + key[:min(len(key), 1500)]
		}
	}
	return text
}

// sameKeys waits until two servers have the same keys in these databases, and at least one.
func sameKeys(t *testing.T, want, got *wire.Conn, databases ...int) {
	t.Helper()
	wait.NoComplaint(t, "the keys", func() string {
		keys := dumpsIn(t, want, databases...)
		if len(keys) == 0 {
			return "there are none"
		}
		return difference(keys, dumpsIn(t, got, databases...))
	})
}

// send runs commands that must succeed.
func send(t *testing.T, c *wire.Conn, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if _, err := c.Must(strings.Fields(line)...); err != nil {
			t.Fatal(line, ": ", err)
		}
	}
}

// linkUp waits until a replica has a link to its primary.
func linkUp(t *testing.T, replica *wire.Conn) {
	t.Helper()
	wait.Match(t, "the link", "^up$", func() string { return field(t, replica, "master_link_status") })
}

// TestPropagatedBeyondLimits checks that kevy's limits for clients do not apply to its primary.
func TestPropagatedBeyondLimits(t *testing.T) {
	primary := proc.PeerForTest(t, "valkey91", "--repl-diskless-sync-delay", "0")
	c := dial(t, primary)
	send(t, c, "HSET copied f v", "HPEXPIREAT copied 99999999999999 FIELDS 1 f")
	m := move(t, primary, "--proto-max-bulk-len", "1mb", "--maxmemory", "1mb")
	m.follow()
	m.up()
	send(t, c, "SETRANGE a 2000000 x", "APPEND a y", "SETBIT b 20000000 1", "BITFIELD c SET u8 20000000 1",
		"RPUSH l"+strings.Repeat(" x", 1<<20), "LTRIM l 0 2", "HSETEX h PXAT 99999999999999 FIELDS 1 f v")
	m.caughtUp(c)
	sameKeys(t, c, m.c, 0)
}
