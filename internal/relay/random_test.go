package relay

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/kevytest"
)

const randomDBs = 3

// writeAtRandom runs n commands on a few keys. Most are not idempotent, so a change that is sent
// twice, or is missing, shows in the result.
func writeAtRandom(c *wire.Conn, rng *rand.Rand, n int, resets bool) error {
	var commands [][][]byte
	for range n {
		k, other := rng.IntN(12), rng.IntN(12)
		command := []string{
			"APPEND s:%[1]d x%[2]d", "RPUSH l:%d a b%d", "RPUSH l:%d c%d", "LMOVE l:%d l:%d LEFT RIGHT", "HINCRBY h:%d f%d 1",
			"HDEL h:%d f%d", "ZINCRBY z:%d 1 m%d", "SADD t:%d m%d", "MSET s:%d a s:%d b s:0 c", "DEL s:%d l:%d",
			"RENAME l:%d l:%d", "XADD x:%d * f %d", "XGROUP CREATE x:%d g%d 0", "PEXPIREAT h:%d 900000000000%d",
			"COPY z:%d s:%d REPLACE", "SELECT %[3]d",
		}[rng.IntN(16)]
		if resets && rng.IntN(150) == 0 {
			command = []string{"SWAPDB %[3]d 1", "FLUSHALL", "FLUSHDB"}[rng.IntN(3)]
		}
		command, _, _ = strings.Cut(fmt.Sprintf(command, k, other, k%randomDBs), "%!(EXTRA")
		commands = append(commands, wire.Bytes(strings.Fields(command)...))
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
		if i := slices.IndexFunc(replies, func(r wire.Reply) bool { return r.IsError() }); err != nil || i >= 0 {
			t.Fatalf("%v; command %d of %d fails", err, i, len(commands))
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
			for _, key := range g.do(fmt.Sprint("SELECT ", db), "KEYS [^x]*").Elems {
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
