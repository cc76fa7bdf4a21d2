package relay

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/kevytest"
)

const randomDBs = 3

// randomWrites favors commands that are not idempotent, so that a change that is sent twice, or is
// missing, shows in the result. No TTL ends during a test.
var randomWrites = writes.New(writes.Options{
	Key: writes.Keys(8),
	// XSETID can leave no room for the placeholders that commands need to rebuild a stream.
	Without: []string{"XSETID"},
	Vars: forms.Vars{
		"db": forms.Number("", 0, randomDBs-1), "ms": forms.OneOf("9000000"), "ttl": forms.Phrases("EX 9000", "PXAT 1"),
	},
	Favored: []string{
		"APPEND s v", "RPUSH l m v", "RPUSH l v", "LMOVE l l LEFT RIGHT", "HINCRBY h m 1", "ZINCRBY z 1 m",
		"MSET s a s b string:0 c", "RENAME l l", "SELECT db",
	},
})

// writeAtRandom runs n commands on a few keys.
func writeAtRandom(c *wire.Conn, rng *rand.Rand, n int, resets bool) error {
	var commands [][][]byte
	for range n {
		args := randomWrites.Next(rng)
		if resets && rng.IntN(150) == 0 {
			args = randomWrites.OnDatabases(rng)
		}
		commands = append(commands, wire.Bytes(args...))
	}
	_, err := c.Pipeline(commands)
	return err
}

// stumble runs relays while clients write. Commits are refused as too large, and relays end before
// or after a commit. At the end the sink has everything.
func (g *rig) stumble(seed uint64) {
	rng, writer := rand.New(rand.NewPCG(seed, 30)), dial(g.t, g.server)
	g.cfg.MaxEvents = 2 + rng.IntN(20)
	g.cfg.Partial = g.cfg.Emit == sink.Documents && seed%2 == 1
	if err := writeAtRandom(writer, rng, 400, false); err != nil {
		g.t.Fatal(err)
	}
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if err := writeAtRandom(writer, rng, rng.IntN(4), true); err != nil {
			return errors.Join(sink.ErrPermanent, err)
		}
		switch dice := rng.IntN(10); {
		case dice < 3 && len(events) > 1:
			return sink.ErrRejected
		case dice == 3:
			return sink.ErrFenced
		case dice == 4:
			store()
			return sink.ErrFenced
		}
		store()
		return nil
	}
	for range 10 + rng.IntN(60) {
		g.launch()
		g.fails(sink.ErrFenced)
	}
	g.sink.onCommit = nil
	g.start()
}

func forSeeds(t *testing.T, test func(t *testing.T, seed uint64)) {
	t.Helper()
	forSomeSeeds(t, 4, 30, test)
}

// forSomeSeeds runs a test with so many seeds, or with more if the long tests run.
func forSomeSeeds(t *testing.T, seeds, more uint64, test func(t *testing.T, seed uint64)) {
	t.Helper()
	if tier.All(t) {
		seeds = more
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, seed) })
	}
}

// TestRandomCopy: running the events of --copy on an empty server gives the same keys, and no id
// comes twice.
func TestRandomCopy(t *testing.T) {
	forSeeds(t, func(t *testing.T, seed uint64) {
		t.Helper()
		g := newRig(t, sink.Changes)
		g.cfg.Copy = true
		g.stumble(seed)

		target, ids := dial(t, kevytest.Start(t)), map[string]bool{}
		var commands [][][]byte
		for _, e := range g.sink.all() {
			if e.Op == "reset" && e.Reason == "copy" {
				clear(ids)
			}
			if ids[e.ID] {
				t.Fatalf("%s comes twice", e.ID)
			}
			switch ids[e.ID] = true; {
			case e.DB == nil:
				commands = append(commands, wire.Bytes("FLUSHALL"))
			case e.Op == "reset":
				commands = append(commands, wire.Bytes("SELECT", strconv.Itoa(*e.DB)), wire.Bytes("FLUSHDB"))
			default:
				commands = append(commands, wire.Bytes("SELECT", strconv.Itoa(*e.DB)), wire.Bytes(e.command()...))
			}
		}
		replies, err := target.Pipeline(commands)
		if err != nil {
			t.Fatal(err)
		}
		if i := slices.IndexFunc(replies, func(r wire.Reply) bool { return r.IsError() }); i >= 0 {
			t.Fatalf("command %d of %d, %.100q: %s", i, len(commands), commands[i], replies[i].Text())
		}
		for db := range randomDBs {
			g.do(fmt.Sprint("SELECT ", db))
			want := g.must("PREFIX.DIGEST", "")
			_, _ = target.Must("SELECT", strconv.Itoa(db))
			if got, _ := target.Must("PREFIX.DIGEST", ""); got.String() != want.String() {
				t.Errorf("database %d: digest %s, want %s", db, got.String(), want.String())
			}
		}
	})
}

// TestRandomDocuments: the table has the keys of the server.
func TestRandomDocuments(t *testing.T) {
	tier.Full(t)
	forSeeds(t, func(t *testing.T, seed uint64) {
		t.Helper()
		g := newRig(t, sink.Documents)
		g.stumble(seed)

		rows := g.table()
		for db := range randomDBs {
			for _, key := range g.do(fmt.Sprint("SELECT ", db), "KEYS *").Elems {
				if kind := g.must("TYPE", key.Text()); kind.Text() == "stream" {
					continue
				}
				row := rows[dbKey{db, key.Text()}]
				delete(rows, dbKey{db, key.Text()})
				expires := g.must("PEXPIRETIME", key.Text())
				if ms, _ := expires.Int(); row.Op != "put" || row.Expires != max(ms, 0) {
					t.Fatalf("%d %s: the row is %q", db, key.Text(), row.json)
				}
				if got, want := sortedStrings(row), g.sortedStrings(row); !slices.Equal(got, want) {
					t.Errorf("%s, want %q", row.json, want)
				}
			}
		}
		if len(rows) > 0 {
			t.Errorf("rows without a key: %+v", rows)
		}
	})
}

// sortedStrings returns the strings in a document's value. Only those of a list keep their order.
func sortedStrings(row event) (all []string) {
	for d := json.NewDecoder(strings.NewReader(string(row.Value))); ; {
		token, err := d.Token()
		if err != nil {
			break
		}
		if s, ok := token.(string); ok {
			if n := len(all) - 1; n >= 0 && all[n] == "base64" { // the form of a string that is not text
				raw, _ := base64.StdEncoding.DecodeString(s)
				all, s = all[:n], string(raw)
			}
			all = append(all, s)
		}
	}
	if row.Type != "list" {
		slices.Sort(all)
	}
	return all
}

// sortedStrings returns the same for the key on the server.
func (g *rig) sortedStrings(row event) (all []string) {
	command := map[string]string{
		"string": "MGET %s", "hash": "HGETALL %s", "list": "LRANGE %s 0 -1", "set": "SMEMBERS %s",
		"zset": "ZRANGE %s 0 -1 WITHSCORES",
	}[row.Type]
	for _, e := range g.do(fmt.Sprintf(command, row.Key)).Elems {
		all = append(all, e.Text())
	}
	if row.Type != "list" {
		slices.Sort(all)
	}
	return all
}
