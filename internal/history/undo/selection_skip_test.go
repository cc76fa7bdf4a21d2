package undo

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

var skipSeed = flag.Uint64("skip.seed", 0, "the first history of TestSkippingChangesNoPlan")

// randomStore has a random history, on a clock that only its writes move.
type randomStore struct {
	*rand.Rand
	t      *testing.T
	engine *engine.Engine
	undoer Undoer
	nowMS  atomic.Int64
	undos  []string // their IDs

	memory  *spare.Account // of the next undos
	divided bool           // one of them has taken passes
}

const randomStartMS = 1_800_000_000_000

func (s *randomStore) oneOf(texts ...string) string { return texts[s.IntN(len(texts))] }

func (s *randomStore) prefix() string { return s.oneOf("a:", "a:b:", "a:b:c:", "ab:", "z:", "k") }

// fill replaces each K in a line by a key, and each N by a number.
func (s *randomStore) fill(line string) string {
	words := strings.Fields(line)
	for i, word := range words {
		switch word {
		case "K":
			words[i] = s.prefix() + s.oneOf("1", "2", "11:x")
		case "N":
			words[i] = s.oneOf("1", "2", "3")
		}
	}
	return strings.Join(words, " ")
}

// randomWrites favors the commands that requests select.
var randomWrites = writes.New(writes.Options{
	Key:  func(r *rand.Rand, _ string) string { return (&randomStore{Rand: r}).fill("K") },
	Vars: forms.Vars{"n": forms.Number("", 1, 3)},
	Favored: []string{
		"SET k n", "SET k n", "DEL k", "UNLINK k k", "INCRBY k n", "MSET k n k n", "HSET k n n", "RENAME k k", "MOVE k 1",
		"PEXPIRE k 20",
	},
})

func (s *randomStore) command() (q engine.Queued) {
	args := randomWrites.Next(s.Rand)
	if s.IntN(70) == 0 {
		args = randomWrites.OnDatabases(s.Rand)
	}
	q.Args = wire.Bytes(args...)
	q.Cmd, _ = command.Resolve(q.Args)
	return q
}

func (s *randomStore) address() string { return s.oneOf("10.0.0.1:1", "10.0.0.1:2", "10.0.0.2:1") }

// write runs a command, or a transaction if there are several.
func (s *randomStore) write(commands ...engine.Queued) {
	s.nowMS.Add(s.Int64N(2))
	author := log.NewAuthor("default", s.oneOf("", "", "job")).WithAddress(netip.MustParseAddrPort(s.address()))
	c, ticket := s.engine.NewCtx(), &engine.Ticket{Author: author}
	c.W = new(resp.Writer)
	c.Select(s.IntN(5) / 4)
	if len(commands) == 1 {
		c.Cmd, c.Args = commands[0].Cmd, commands[0].Args
		s.engine.Run(c, ticket)
	} else {
		s.engine.Exec(c, commands, nil, ticket, nil)
	}
	s.must(s.engine.Await(ticket))
}

func (s *randomStore) must(err error) {
	if err != nil {
		s.t.Fatal(err)
	}
}

// seal fills the newest segments until they are worth compressing, and seals them.
func (s *randomStore) seal() {
	for i := range 3 {
		args := [][]byte{[]byte("SET"), fmt.Append(nil, "pad:", i), make([]byte, 64<<10)}
		s.write(engine.Queued{Cmd: command.Lookup(args[0]), Args: args})
	}
	s.must(s.engine.Dir().EndSegments())
	_, err := s.engine.Dir().Seal()
	s.must(err)
}

func (s *randomStore) request() Request {
	q := Request{DB: history.AllDatabases, OnConflict: Policy(s.IntN(int(policies))), Count: All}
	sometimes := func(text string) []string { return []string{text}[:s.IntN(5)/4] }
	if s.IntN(2) == 0 {
		q.SetKeys(sometimes(s.prefix()), nil, sometimes(s.prefix()))
	} else if s.IntN(4) == 0 {
		q.SetKeys(nil, []string{s.fill("K"), s.fill("K")}, nil)
	}
	if s.IntN(5) == 0 {
		q.DB = s.IntN(2)
	}
	if len(s.undos) > 0 && s.IntN(8) == 0 {
		q.ID = s.oneOf(s.undos...)
		return q
	}

	q.Whole = s.IntN(3) == 0
	q.Clients = sometimes(s.oneOf("job", "job", "nobody"))
	s.must(q.SetOrigin(append(sometimes(s.address()), sometimes(s.oneOf("10.0.0.2", "*:2"))...), ""))
	if s.IntN(2) == 0 {
		line := s.oneOf("DEL", "DEL K", "DEL K K", "SET a:*", "SET K", "MSET K",
			"INCRBY K N", "RENAME", "RENAME K", "RENAME * K", "MOVE K", "HSET", "FLUSHDB", "FLUSHALL", "SWAPDB")
		var err error
		q.Command, err = history.ParseSelection(s.fill(line), s.IntN(4) == 0)
		s.must(err)
	}
	if length := s.nowMS.Load() - randomStartMS; q.Command == nil || s.IntN(3) > 0 {
		since := s.Int64N(length)
		q.Since = new(history.AtTime(randomStartMS + since))
		if s.IntN(2) == 0 {
			q.Until = history.AtTime(randomStartMS + since + s.Int64N(length-since))
		}
	}
	return q
}

func (s *randomStore) undo(ctx context.Context, u *Undoer, q Request) (*Result, error) {
	host := Host{Memory: s.memory, Past: &past.Past{
		Engine: s.engine, Fits: func(int64) error { return nil },
		Admit: func(context.Context, bool, *engine.Ticket) error { return nil },
	}}
	host.Permit = func() error {
		s.divided = s.divided || u.running.Load().passes != nil
		return nil
	}
	return u.Undo(ctx, host, q, new(engine.Ticket))
}

// plan returns the whole result of a dry run as text.
func (s *randomStore) plan(ctx context.Context, u *Undoer, q Request) string {
	q.DryRun = true
	result, err := s.undo(ctx, u, q)
	if err != nil {
		return err.Error()
	}
	if q.Whole && len(q.Except) == 0 && result.CutTransactions > 0 {
		s.t.Errorf("WHOLE cuts a transaction: %s", q.conditions())
	}
	text, err := json.Marshal(result)
	s.must(err)
	return string(text)
}

// compare plans an undo with and without skipping. After another write it does so again, when the
// first plan's search is remembered.
func (s *randomStore) compare(q Request) {
	for range 2 {
		want := s.plan(history.WithoutSkipping(s.t.Context()), new(Undoer), q)
		if got := s.plan(s.t.Context(), &s.undoer, q); got != want {
			s.t.Fatalf("%s since %v until %v:\n got %s\nwant %s", q.conditions(), q.Since, q.Until, got, want)
		}
		s.write(s.command())
	}
}

func TestSkippingChangesNoPlan(t *testing.T) {
	histories := uint64(20)
	if tier.InFull(t) {
		histories = 10_000
	} else if tier.All(t) {
		histories = 400
	}
	defer func(usual int) { threshold.SliceBytes = usual }(threshold.SliceBytes)
	for seed := *skipSeed; seed < *skipSeed+histories && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := &randomStore{Rand: rand.New(rand.NewPCG(seed, 0)), t: t}
			threshold.SliceBytes = 1 + s.IntN(4)*300
			s.fillHistory()

			// A question about all of the log gives the raw segments their summaries.
			s.plan(t.Context(), new(Undoer), Request{Since: new(history.Empty()), Cause: log.ByCopy})
			for range 2 {
				s.compare(s.request())
			}
		})
	}
}

// fillHistory opens the store, and writes its history.
func (s *randomStore) fillHistory() {
	var err error
	s.nowMS.Store(randomStartMS)
	s.engine, _, err = engine.Open(engine.Options{
		Databases: 2, Now: s.nowMS.Load, Snapshots: &upkeep.Policy{LogKeepBytes: 1 << 30},
		Log:            log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 1 + s.IntN(3), HashSeed: 1 + s.Uint64N(100)},
		NoActiveExpiry: true,
	})
	s.must(err)
	s.t.Cleanup(func() { s.must(s.engine.Close(true)) })
	s.nowMS.Add(10)

	for range 120 {
		switch n := s.IntN(200); {
		case n < 1:
			s.must(s.engine.Snapshots().SaveAfter())
		case n < 2:
			s.seal()
		case n < 5:
			q := s.request()
			q.NewID = fmt.Sprintf("%d-%04x", s.nowMS.Load(), len(s.undos))
			if result, err := s.undo(s.t.Context(), &s.undoer, q); err == nil {
				s.undos = append(s.undos, result.ID)
			}
		case n < 30:
			s.write(s.command(), s.command(), s.command())
		default:
			s.write(s.command())
		}
	}
}
