package engine_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// openDatabases opens a store with 16 databases.
func openDatabases(t *testing.T, fs vfs.FS, shards int, clock *gate.Clock) *gate.Store {
	t.Helper()
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Databases: 16,
		Log:            log.Options{FS: fs, Dir: gate.Dir, Shards: shards, Policy: log.EverySec, SegmentBytes: 64 << 10},
		NoActiveExpiry: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	return gate.Over(t, e, fs, clock)
}

// contents returns what every database has: its number, and its keys with their types and values.
func contents(s *gate.Store) string {
	var b strings.Builder
	for db := range 16 {
		s.Do(fmt.Sprintf("SELECT %d", db))
		if s.Do("DBSIZE") != ":0\r\n" {
			_, sum, _ := strings.Cut(s.Do("PREFIX.DIGEST \"\""), "$16\r\n")
			fmt.Fprintf(&b, "%d:%s ", db, strings.TrimSpace(sum))
		}
	}
	s.Do("SELECT 0")
	return b.String()
}

// mixedWrites favors the commands that concern several databases.
var mixedWrites = writes.New(writes.Options{
	Key: writes.Keys(4), Vars: forms.Vars{"db": forms.OneOf("0", "1", "2", "15"), "ms": forms.Number("", 1, 50)},
	Favored: []string{
		"SELECT db", "SELECT db", "SELECT db", "MOVE s db", "COPY s s DB db REPLACE", "SWAPDB db db", "FLUSHDB",
		"MULTI ; SET s in ; SELECT db ; RPUSH l a b ; FLUSHDB ; SET s after ; SWAPDB 0 db ; INCR count",
		"SET s v PX ms", "MSET s 1 s 2 s 3", "SET s v", "XADD auto * f v", "ZADD z n m",
	},
})

// mixedStorm runs random commands in several databases. do runs one. flush says whether FLUSHALL is
// among them.
func mixedStorm(clock *gate.Clock, rng *rand.Rand, n int, flush bool, do func(line string)) {
	const bridge = "MULTI ; SET s v ; FLUSHALL ; SELECT db ; SET s v ; FLUSHDB ; SADD e m"
	for range n {
		switch dice := rng.IntN(200); {
		case flush && dice < 3:
			do(strings.Join(mixedWrites.OnDatabases(rng), " "))
		case flush && dice < 11:
			do(strings.Join(mixedWrites.Spell(rng, bridge), " "))
		default:
			do(mixedWrites.Line(rng))
		}
		clock.Advance(int64(rng.IntN(2)))
	}
}

// run returns a function that runs a command on s.
func run(s *gate.Store) func(string) { return func(line string) { s.Do(line) } }

// TestDatabases: after random commands in several databases, a restart, a crash, DEBUG RELOAD, a
// snapshot and a restore all lead to the same contents.
func TestDatabases(t *testing.T) {
	for seed := range uint64(6) {
		rng := rand.New(rand.NewPCG(seed, 4))
		fs := crashfs.New()
		clock := &gate.Clock{MS: 1_800_000_000_000}
		shards := 1 + int(seed%3)
		s := openDatabases(t, fs, shards, clock)
		s.Do("FUNCTION LOAD '#!lua name=lib\nredis.register_function(\"f\", function() return 1 end)'")
		libraries := s.Libraries()
		mixedStorm(clock, rng, 150, true, run(s))
		if err := s.E.Snapshots().Save(); err != nil {
			t.Fatal(err)
		}
		before, at, then := contents(s), s.Cursors(), clock.Now()
		mixedStorm(clock, rng, 150, true, run(s))
		want := contents(s)

		same := func(what string, r *gate.Store, want string) {
			t.Helper()
			if got := contents(r); got != want {
				t.Errorf("seed %d, %s:\n%s, want\n%s", seed, what, got, want)
			}
			if r.Libraries() != libraries {
				t.Errorf("seed %d, %s: libraries %q", seed, what, r.Libraries())
			}
			if err := r.E.Check(); err != nil {
				t.Errorf("seed %d, %s: %v", seed, what, err)
			}
		}
		same("live", s, want)
		if err := s.E.Reload(false); err != nil {
			t.Fatal(err)
		}
		same("reloaded", s, want)

		same("killed", openDatabases(t, fs.KillClone(), shards, clock), want)
		s.Close()
		restored, err := history.Restore(history.RestoreOptions{
			From: history.Source{FS: fs, Dir: gate.Dir}, FS: fs, To: "old", Point: history.At(at...), Now: clock.Now,
		})
		if err != nil {
			t.Fatal(err)
		}
		if restored.Digest == "" {
			t.Error("restored without a digest")
		}
		old := fs.KillClone()
		if err := old.RemoveAll(gate.Dir); err != nil {
			t.Fatal(err)
		}
		if err := old.Rename("old", gate.Dir); err != nil {
			t.Fatal(err)
		}
		same("restored", openDatabases(t, old, shards, &gate.Clock{MS: then}), before)

		s = openDatabases(t, fs, shards, clock)
		same("restarted", s, want)
		s.Close()
	}
}

// TestDatabasesUndone: a transaction that fails leaves all databases as they were.
func TestDatabasesUndone(t *testing.T) {
	clock := &gate.Clock{MS: 1_800_000_000_000}
	s := openDatabases(t, crashfs.New(), 2, clock)
	defer s.Close()
	rng := rand.New(rand.NewPCG(1, 1))
	c, w := s.E.NewCtx(), &resp.Writer{}
	undone := errors.New("undone")
	selects := func(c *command.Ctx) error {
		db, _ := command.ParseDatabase(c.Args[1], 16)
		c.Select(db)
		return nil
	}
	for i := range 60 {
		mixedStorm(clock, rng, 20, true, run(s))
		want := contents(s)
		err := s.E.Update(c, new(engine.Ticket), selects, func(next func() error) error {
			// With another clock, no key expires between the two looks at the contents.
			mixedStorm(new(gate.Clock), rng, 1+i%12, true, func(line string) {
				for part := range strings.SplitSeq(strings.TrimPrefix(line, "MULTI ; "), " ; ") {
					c.W, c.Args = w, bytes.Split([]byte(part), []byte(" "))
					c.Cmd, _ = command.Resolve(c.Args)
					if err := next(); err != nil {
						t.Error(line, err)
					}
				}
			})
			return undone
		})
		if !errors.Is(err, undone) {
			t.Fatal(err)
		}
		if got := contents(s); got != want {
			t.Fatalf("round %d, undone:\n%s, want\n%s", i, got, want)
		}
	}
	if err := s.E.Check(); err != nil {
		t.Error(err)
	}
}

// TestReplicaOfDatabases: a replica folds the frames of several databases as its primary does, and
// its directory gets the version that older programs refuse.
func TestReplicaOfDatabases(t *testing.T) {
	clock := &gate.Clock{MS: 1_800_000_000_000}
	s := openDatabases(t, crashfs.New(), 2, clock)
	defer s.Close()
	s.Do("SELECT 9")
	s.Do("SET keep 1") // so that FLUSHDB ends no generation
	mixedStorm(clock, rand.New(rand.NewPCG(3, 1)), 400, false, run(s))
	r := followOf(t, s, clock)
	defer r.Close()
	if r.E.Dir().HasDatabases() {
		t.Error("the empty replica has several databases")
	}
	a := r.E.NewApplier()
	for i := range 2 {
		if err := a.Apply(partsOf(t, s, i, 5)); err != nil {
			t.Fatal(err)
		}
	}
	_, want := s.E.Digest()
	if _, got := r.E.Digest(); got != want || !r.E.Dir().HasDatabases() {
		t.Errorf("digest %s, want %s", got, want)
	}
	if err := r.E.Check(); err != nil {
		t.Error(err)
	}
}

// TestLaterEffects: the first effect that older programs don't know gives the directory the version
// that they refuse.
func TestLaterEffects(t *testing.T) {
	for lines, want := range map[string]bool{
		"XADD s * f v|FLUSHALL":     false,
		"XADD s IDMP p i * f v":     true,
		"SELECT 1|FLUSHALL":         true,
		"SELECT 1|MULTI ; FLUSHALL": true,
	} {
		s := openDatabases(t, crashfs.New(), 1, &gate.Clock{MS: 1_800_000_000_000})
		keepOldFormat(t, s)
		for line := range strings.SplitSeq(lines, "|") {
			s.Do(line)
		}
		if got := s.E.Dir().HasDatabases(); got != want {
			t.Errorf("%s: the version is raised: %v, want %v", lines, got, want)
		}
		s.Close()
	}
}

// TestDatabaseFrames: what the commands on databases leave in the log.
func TestDatabaseFrames(t *testing.T) {
	s := openDatabases(t, crashfs.New(), 1, &gate.Clock{MS: 1_800_000_000_000})
	defer s.Close()
	for _, c := range []struct{ command, want string }{
		{"SET a 1", "0 SET a 1"},
		{"FLUSHDB", "0 FLUSHALL"},
		{"SELECT 3", ""},
		{"FLUSHDB", ""},
		{"SET a 1", "3 SET a 1"},
		{"FLUSHDB", "3 FLUSHDB"},
		{"SWAPDB 3 4", ""},
		{"RPUSH l a b", "3 RPUSH l a b"},
		{"MOVE l 1", "1 RPUSH l a b|3 DEL l"},
		{"MOVE l 1", ""},
		{"FLUSHDB", ""},
		{"SET k v", "3 SET k v"},
		{"COPY k k DB 0", "0 SET k v"},
		{"COPY k k DB 0", ""},
		{"SWAPDB 1 0", "1 SWAPDB 1 0"},
		{"SWAPDB 2 2", ""},
		{"FLUSHDB", "3 FLUSHDB"},
		{"FUNCTION LOAD '#!lua name=lib\nredis.register_function(\"f\", function() return 1 end)'", "0 FUNCTION"},
		{"SELECT 0", ""},
		{"LPOP l", "0 LPOP l"},
		{"FLUSHALL", "0 FLUSHALL"},
	} {
		l := s.E.Dir().Log(0)
		from := l.Tail()
		s.Do(c.command)
		var got []string
		r, err := l.NewReader(from, log.ReaderOptions{Limit: log.LimitWritten, Follow: true})
		if err != nil {
			t.Fatal(err)
		}
		for f, err := r.Next(); err == nil; f, err = r.Next() {
			var e effect.Effect
			if err := f.Effect(&e); err != nil {
				t.Fatal(err)
			}
			text := fmt.Sprintf("%d %s", f.DB, e.Op)
			for _, a := range e.Args {
				if e.Op != effect.Function {
					text += " " + string(a)
				}
			}
			got = append(got, text)
		}
		r.Close()
		if text := strings.Join(got, "|"); text != c.want {
			t.Errorf("%s logs %q, want %q", c.command, text, c.want)
		}
	}
}
