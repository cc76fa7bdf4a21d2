package engine_test

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// manyElements makes a write large.
const manyElements = 10_100

// largeStore is a store that records what its listener hears and counts its large commands.
type largeStore struct {
	*gate.Store
	heard   []string
	changed map[string]bool
	claims  atomic.Int64
	host    engine.Host
}

func (s *largeStore) Heard() bool { return true }

func (s *largeStore) Touched(*engine.Changes, int) {}

func (s *largeStore) Committed(c *engine.Changes) {
	for _, ev := range c.Events {
		s.heard = append(s.heard, fmt.Sprint(ev))
	}
	for _, key := range c.Keys {
		s.changed[key] = true
	}
}

// awaitListener returns when the listener has heard of all writes. On a busy machine the disk can
// count as slow, and then another goroutine calls the listener, in the order of the waits.
func (s *largeStore) awaitListener() {
	done := make(chan struct{})
	s.E.OnSafe(new(engine.Ticket), func(error) { close(done) })
	<-done
}

// openLarge opens a store with three shards. All such stores have the same hash seed.
func openLarge(t *testing.T, fs vfs.FS) *largeStore {
	t.Helper()
	clock := &gate.Clock{MS: 1_800_000_000_000}
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Databases: 16,
		Log:            log.Options{FS: fs, Dir: gate.Dir, Shards: 3, Policy: log.EverySec, Rand: func() uint64 { return 7 }},
		NoActiveExpiry: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	s := &largeStore{Store: gate.Over(t, e, fs, clock), changed: map[string]bool{}}
	s.host.Claims = func(some bool) {
		if some {
			s.claims.Add(1)
		}
	}
	e.SetHost(s.host)
	t.Cleanup(func() { _ = e.Close(false) })
	return s
}

func (s *largeStore) listen() {
	s.E.Listen(s)
	s.E.SetWanted(engine.WantKeys | uint32(command.ParseEventClasses("AKEmnocSTIV")))
}

// fill runs head followed by n elements. format has the element's number as %[1]d.
func (s *largeStore) fill(head, format string, n int) {
	var b strings.Builder
	b.WriteString(head)
	for i := range n {
		fmt.Fprintf(&b, " "+format, i)
	}
	if reply := s.Do(b.String()); reply[0] == '-' {
		s.T.Fatal(head, reply)
	}
}

// inMulti runs a command in a transaction, where no command is a large one.
func (s *largeStore) inMulti(line string) string {
	return strings.TrimPrefix(s.Do("MULTI ; "+line), "*1\r\n")
}

// framesSince describes the frames of all shards from the given cursors on.
func (s *largeStore) framesSince(from []log.Cursor) (out []string) {
	for shard, at := range from {
		r, err := s.E.Dir().Log(shard).NewReader(at, log.ReaderOptions{Follow: true})
		if err != nil {
			s.T.Fatal(err)
		}
		for f, err := r.Next(); !errors.Is(err, io.EOF); f, err = r.Next() {
			if err != nil {
				s.T.Fatal(err)
			}
			out = append(out, fmt.Sprintf("%d: %s %s db %d %s %08x mask %b first %v last %v at %d", shard, f.Op, f.Key, f.DB,
				f.Cause, crc32.ChecksumIEEE(f.Payload), f.Mask, f.GroupFirst, f.GroupLast, f.TimeMS))
		}
		r.Close()
	}
	return out
}

// sound checks the structures of the keyspaces, and that a restart folds the same keys.
func (s *largeStore) sound(t *testing.T, fs *crashfs.FS) {
	t.Helper()
	if err := s.E.Check(); err != nil {
		t.Error(err)
	}
	again := openLarge(t, fs.KillClone())
	if got, want := contents(again.Store), contents(s.Store); got != want {
		t.Errorf("after a restart: %s, want %s", got, want)
	}
}

func sameLines(t *testing.T, what string, got, want []string) {
	t.Helper()
	if slices.Equal(got, want) {
		return
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	t.Errorf("%s: %d, want %d; from number %d on:\n got %.200q\nwant %.200q", what, len(got), len(want), i,
		got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
}

// fillTypes makes a large key of each type.
func (s *largeStore) fillTypes() {
	s.fill("RPUSH list", "%[1]d", manyElements)
	s.fill("SADD set", "m%[1]d %[1]d", manyElements/2)
	s.fill("HSET hash", "field%[1]d some-value-%[1]d", manyElements)
	s.fill("ZADD zset", "%[1]d.5 m%[1]d", manyElements)
	s.fill("GEOADD geo", "13.%05[1]d 52.%05[1]d p%[1]d", manyElements)
	s.Do("SETRANGE string 2200000 end")
	s.Do("EVAL 'for i = 1, 10100 do redis.call(\"XADD\", \"stream\", i, \"f\", i) end' 0")
	for _, line := range []string{
		"XGROUP CREATE stream g 0", "XREADGROUP GROUP g reader COUNT 5 STREAMS stream >", "PEXPIRE zset 900000",
		"HPEXPIRE hash 800000 FIELDS 1 field7", "HPEXPIRE hash 700000 FIELDS 1 field9", "PEXPIRE string 600000",
		"SET old 1", "RPUSH old2 1", "SET due 1 PX 1",
	} {
		s.Do(line)
	}
	s.Clock.Advance(10)
}

// TestLargeEqualsSmall: a large command has the reply, frames, keys and notifications of the same
// command in a transaction. A replica and a restart come to the same keys.
func TestLargeEqualsSmall(t *testing.T) {
	fs := crashfs.New()
	large, small := openLarge(t, fs), openLarge(t, vfs.NewMem())
	for _, s := range []*largeStore{large, small} {
		s.fillTypes()
		s.listen()
	}

	for _, line := range []string{
		"COPY list old REPLACE", "COPY set s2", "COPY hash h2 DB 3", "COPY stream x2", "COPY zset z2",
		"COPY string old2 REPLACE", "COPY string string DB 2", "RENAME s2 due", "RENAME x2 old", "RENAMENX z2 z3",
		"RENAME old2 a", "RENAME a b", "RENAME b c", "MOVE z3 5", "MOVE old 3",
		"SUNIONSTORE u set missing", "SINTERSTORE set set u", "SDIFFSTORE u u set", "SDIFFSTORE u set set",
		"ZUNIONSTORE zu 2 zset set WEIGHTS 2 3", "ZINTERSTORE zu 2 zu zset", "ZDIFFSTORE zd 2 zset set",
		"ZRANGESTORE zr zset 0 -1", "SORT list DESC STORE list", "SORT set STORE list", "SORT set ALPHA GET # STORE c",
		"GEOSEARCHSTORE near geo FROMLONLAT 13 52 BYRADIUS 100 km ASC STOREDIST",
		"GEORADIUS geo 13 52 100 km COUNT 3 STORE near",
	} {
		claims, from, fromSmall := large.claims.Load(), large.Cursors(), small.Cursors()
		if got, want := large.Do(line), small.inMulti(line); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
		if large.claims.Load() == claims {
			t.Errorf("%s has not run as a large command", line)
		}
		if !strings.HasSuffix(line, " due") { // in a transaction the expiry belongs to the group
			sameLines(t, line+": frames", large.framesSince(from), small.framesSince(fromSmall))
		}
		large.awaitListener()
		small.awaitListener()
		sameLines(t, line+": events", large.heard, small.heard)
		if fmt.Sprint(large.changed) != fmt.Sprint(small.changed) {
			t.Errorf("%s: changed keys %v, want %v", line, large.changed, small.changed)
		}
		large.heard, small.heard = nil, nil
		clear(large.changed)
		clear(small.changed)
	}

	for _, line := range []string{
		"OBJECT ENCODING due", "PTTL c", "DBSIZE", "SELECT 3", "XINFO CONSUMERS old g", "HPTTL h2 FIELDS 1 field9",
	} {
		if got, want := large.Do(line), small.Do(line); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	if got, want := contents(large.Store), contents(small.Store); got != want || small.claims.Load() != 0 {
		t.Errorf("keys %s, want %s; %d large commands in transactions", got, want, small.claims.Load())
	}
	large.sound(t, fs)

	replica := followOf(t, large.Store, large.Clock)
	defer replica.Close()
	applier := replica.E.NewApplier()
	for shard := range 3 {
		for _, part := range partsOf(t, large.Store, shard, 1000) {
			must(t, applier.Apply([]engine.PrimaryFrames{part}))
		}
	}
	if got, want := replica.Digest(), large.Digest(); got != want {
		t.Errorf("the replica has %q, want %q", got, want)
	}
}

// TestLargeRestore: RESTORE of a long payload is a large command, for each type.
func TestLargeRestore(t *testing.T) {
	fs := crashfs.New()
	s := openLarge(t, fs)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, add := range []string{"RPUSH k %s", "SADD k %s", "HSET k %s v", "ZADD k 1 %s", "XADD k * f %s"} {
		for range 300 {
			text := make([]byte, 1000)
			for i := range text {
				text[i] = 'A' + byte(rng.IntN(26))
			}
			s.Do(fmt.Sprintf(add, text))
		}
		s.Do("PEXPIRE k 5000")
		claims, want := s.claims.Load(), s.Digest()
		s.Dump("DUMP k")
		if got := s.Do("RESTORE k 5000 $dump REPLACE"); got != "+OK\r\n" || s.Digest() != want || s.claims.Load() == claims {
			t.Errorf("%s: %q, digest %q, want %q", add, got, s.Digest(), want)
		}
		s.Do("DEL k")
	}
	s.sound(t, fs)
}

// TestLargeOvertaken: whatever happens between the view and the commit, the large command comes
// after it. It ends even if its keys change at every try.
func TestLargeOvertaken(t *testing.T) {
	for _, c := range []struct {
		line, meanwhile string
		times           int
	}{
		{"RENAME src dst", "RPOP src", 1},
		{"RENAME src dst", "MULTI ; RPOP src ; RPUSH dst x", 4},
		{"RENAMENX src dst", "SET dst x", 1},
		{"MOVE src 1", "MULTI ; SELECT 1 ; SET src x", 1},
		{"COPY src dst", "DEL src", 1},
		{"COPY src dst", "FLUSHALL", 1},
		{"COPY src dst", "SWAPDB 0 1", 1},
		{"COPY src dst DB 1", "MULTI ; SELECT 1 ; FLUSHDB", 1},
		{"COPY src dst DB 1", "SWAPDB 1 2", 1},
		{"COPY src dst", "time passes", 1},
		{"SORT src STORE dst", "EVAL 'redis.call(\"LPUSH\", \"src\", -1)' 0", 4},
	} {
		t.Run(c.line+", "+c.meanwhile, func(t *testing.T) {
			fs := crashfs.New()
			large, small := openLarge(t, fs), openLarge(t, vfs.NewMem())
			meanwhile := func(s *largeStore) {
				if c.meanwhile == "time passes" {
					s.Clock.Advance(2000)
					return
				}
				other := s.Session()
				other.Do("MULTI ; " + strings.TrimPrefix(c.meanwhile, "MULTI ; ")) // a transaction waits for no claim
			}
			for _, s := range []*largeStore{large, small} {
				s.fill("RPUSH src", "%[1]d", manyElements)
				s.Do("MULTI ; PEXPIRE src 1000 ; SELECT 1 ; SET other 1 ; SELECT 0")
			}

			left := c.times
			large.host.Admit = func() error {
				if left > 0 {
					left--
					meanwhile(large)
				}
				return nil
			}
			large.E.SetHost(large.host)
			for range c.times {
				meanwhile(small)
			}
			if got, want := large.Do(c.line), small.inMulti(c.line); got != want || left > 0 {
				t.Errorf("%q, want %q; %d tries too few", got, want, left)
			}
			if got, want := contents(large.Store), contents(small.Store); got != want {
				t.Errorf("keys %s, want %s", got, want)
			}
			large.sound(t, fs)
		})
	}
}

// TestLargeBesideWriters renames a list back and forth. Others push to whichever name exists, with
// and without waiting for claims, and take snapshots. No push is lost, and nobody sees both names
// or none.
func TestLargeBesideWriters(t *testing.T) {
	fs := crashfs.New()
	s := openLarge(t, fs)
	s.fill("RPUSH a", "%[1]d", manyElements)
	var pushed atomic.Int64
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for _, line := range []string{"RPUSHX a x", "RPUSHX b x", "MULTI ; RPUSHX a x ; RPUSHX b x", "EXISTS a b"} {
		own := s.Session()
		wg.Go(func() {
			for !closed(stop) {
				switch reply := own.Do(line); {
				case line == "EXISTS a b" && reply != ":1\r\n":
					t.Errorf("%s: %q", line, reply)
				case line != "EXISTS a b" && reply != ":0\r\n":
					pushed.Add(1)
				}
			}
		})
	}
	for i := range 6 {
		if got := s.Do([]string{"RENAME a b", "RENAME b a"}[i%2]); got != "+OK\r\n" {
			t.Errorf("rename %d: %q", i, got)
		}
		_ = s.E.Snapshots().BGSave(upkeep.SaveData) // one may still run
	}
	close(stop)
	wg.Wait()
	if got, want := s.Do("LLEN a"), fmt.Sprintf(":%d\r\n", manyElements+pushed.Load()); got != want {
		t.Errorf("length %q, want %q", got, want)
	}
	until(t, s.Store, "the end of the snapshot", func(st upkeep.Status) bool { return !st.Running })
	s.sound(t, fs)
}

// TestLargeWakesAndDirties: waiters and watches of both keys notice a large command.
func TestLargeWakesAndDirties(t *testing.T) {
	s := openLarge(t, vfs.NewMem())
	s.fill("RPUSH src", "e%[1]d", manyElements)
	watches := map[string]*engine.Watch{}
	for _, key := range []string{"src", "dst", "other"} {
		watches[key] = s.E.NewWatch()
		watches[key].Add(0, []byte(key))
	}
	c, w := s.E.NewCtx(), &engine.Waiter{Done: func(*engine.Waiter) {}}
	c.Args, c.W = words("BLPOP dst 0"), &w.W
	c.Cmd = command.Lookup(c.Args[0])
	s.E.RunBlocking(c, new(engine.Ticket), func() *engine.Waiter { return w })

	s.Do("RENAME src dst")
	if got := string(w.W.Buf); got != "*2\r\n$3\r\ndst\r\n$2\r\ne0\r\n" {
		t.Errorf("BLPOP got %q", got)
	}
	for key, watch := range watches {
		if watch.Dirty() != (key != "other") {
			t.Errorf("the watch of %s is dirty: %v", key, watch.Dirty())
		}
	}
}

// TestLargeCrash crashes before each write of a RENAME to another shard, whose frames are in
// several buffers. A restart has all of it or nothing.
func TestLargeCrash(t *testing.T) {
	base := crashfs.New()
	ffs := faultfs.New(base)
	s := openLarge(t, ffs)
	s.E.SetPolicy(log.Always)
	s.fill("RPUSH src", "%[1]d", manyElements)
	dst := "dst"
	for c := s.E.NewCtx(); c.ShardOf([]byte(dst)) == c.ShardOf([]byte("src")); {
		dst += "'"
	}
	s.Do("SET " + dst + " old")

	before := s.Digest()
	crashes := crashesOf(ffs, base, 2, rand.New(rand.NewPCG(3, 4)), func() { s.Do("RENAME src " + dst) })
	after, seen := s.Digest(), map[string]int{}
	for _, c := range crashes {
		r := openLarge(t, c.fs)
		got := r.Digest()
		if seen[got]++; got != before && got != after {
			t.Errorf("before %s: torn: %s", c.step, r.Do("KEYS *"))
		}
	}
	if acknowledged := openLarge(t, base.CrashClone(rand.New(rand.NewPCG(5, 6)))); acknowledged.Digest() != after {
		t.Error("the acknowledged RENAME is lost")
	}
	if seen[before] < 4 {
		t.Errorf("%d crashes, %d of them before the group was whole", len(crashes), seen[before])
	}
}

// TestLargeRefused: a large command that may not run changes nothing, evicts nothing, and leaves no
// memory behind.
func TestLargeRefused(t *testing.T) {
	fs := crashfs.New()
	s := openLarge(t, fs)
	s.E.MeasureMemory(true)
	s.E.SetEviction(engine.Eviction{By: engine.EvictRandom})
	s.fill("HSET src", "field%[1]d value%[1]d", manyElements)
	s.Do("SETRANGE long 9000000 x")
	limit := func(room int64) func() (int64, bool) {
		bytes := s.E.UsedNow() + room
		return func() (int64, bool) { return bytes, true }
	}

	for _, c := range []struct {
		host       engine.Host
		line, want string
	}{
		{engine.Host{KeyLimit: limit(1 << 20)}, "COPY long dst", "-OOM command not allowed when used memory > 'maxmemory'."},
		{engine.Host{FreeMemory: func() (int64, bool) { return 40 << 20, true }}, "RENAME long dst", "-OOM The system"},
		{engine.Host{Admit: func() error { return errors.New("NOREPLICAS none") }}, "RENAME src dst", "-NOREPLICAS none"},
	} {
		s.E.SetHost(c.host)
		used, cursors := s.E.UsedBytes(), s.Cursors()
		if got := s.Do(c.line); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", c.line, got, c.want)
		}
		if s.E.UsedBytes() != used || !slices.Equal(s.Cursors(), cursors) {
			t.Errorf("%s: %d bytes at %v, before %d at %v", c.line, s.E.UsedBytes(), s.Cursors(), used, cursors)
		}
	}

	// At the limit a cache still takes a small share. Any store takes what adds nothing.
	s.E.SetHost(engine.Host{KeyLimit: limit(0)})
	want := func(line, want string) {
		t.Helper()
		if got := s.Do(line); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	want("COPY src dst", ":1")
	s.E.SetEviction(engine.Eviction{})
	want("COPY src dst2", "-OOM")
	want("COPY src long REPLACE", ":1")
	want("RENAME src dst2", "+OK")
	s.sound(t, fs)
}

// TestLargeGroupOfManyKeys: a group without a command replaces and removes whatever the keys have
// at its commit, also after a flush.
func TestLargeGroupOfManyKeys(t *testing.T) {
	for _, c := range []struct {
		meanwhile string
		missing   bool
		want      string // types of h1, s1, gone and h2
	}{
		{"SET h1 x ; RPUSH s1 x ; SET gone x", false, "hash string none hash"},
		{"SET h1 x ; RPUSH s1 x ; SET h2 x PX 1", true, "string list none hash"},
		{"SET h1 x ; FLUSHALL", false, "hash string none hash"},
		{"SWAPDB 0 2", false, "hash string none hash"},
	} {
		fs := crashfs.New()
		s := openLarge(t, fs)
		s.Do("SET first 1")
		s.listen()
		var ticket engine.Ticket
		g := s.E.NewLargeGroup(log.ByRestore, &ticket)
		spared := 0
		g.Spare = func(int, []byte) bool {
			if c.missing {
				spared++
			}
			return c.missing
		}
		g.Admit = func() error {
			s.Do("MULTI ; SELECT 2 ; " + c.meanwhile)
			s.Clock.Advance(5)
			s.heard = nil
			return nil
		}
		add := func(op effect.Op, line string) { g.Add(&effect.Effect{Op: op, DB: 2, Args: words(line)}) }
		add(effect.Del, "gone")
		for i := range 1000 {
			add(effect.HSet, fmt.Sprintf("h%d f v", i))
			add(effect.PExpireAt, fmt.Sprintf("h%d 1900000000000", i))
			add(effect.Set, fmt.Sprintf("s%d v", i))
		}

		must(t, errors.Join(g.Commit(), s.E.Await(&ticket)))
		s.awaitListener()
		sets := slices.DeleteFunc(slices.Clone(s.heard), func(ev string) bool { return !strings.Contains(ev, " expire h") })
		got := strings.NewReplacer("*4\r\n", "", "+", "", "\r\n", " ").Replace(
			s.Do("MULTI ; TYPE h1 ; TYPE s1 ; TYPE gone ; TYPE h2"))
		if got != c.want+" " || len(sets) != 1000-spared/2 {
			t.Errorf("%s: types %q, want %q; %d events expire, %d keys spared", c.meanwhile, got, c.want, len(sets), spared)
		}
		s.sound(t, fs)
	}
}

// TestLargeOnReplica: a replica that stages the values of large groups has the keys of its primary,
// also where a run of effects turns out to continue a key.
func TestLargeOnReplica(t *testing.T) {
	s := openLarge(t, vfs.NewMem())
	long := strings.Repeat("x", 110)
	push := "for i = 1, 10000 do redis.call(\"RPUSH\", KEYS[1], ARGV[1]) end"
	s.fill("HSET a", "field%[1]d "+long, manyElements)
	for _, line := range []string{
		"HPEXPIRE a 5000 FIELDS 1 field3", "SET c old", "RENAME a b", "COPY b c REPLACE", "MOVE b 4",
		"EVAL '" + push + "' 1 list " + long,
		"EVAL '" + push + "' 1 list " + long,
		"MULTI ; RPUSH late 1 ; LSET late 0 2 ; EVAL '" + push + "' 1 late " + long,
		"MULTI ; SELECT 5 ; FLUSHDB ; SWAPDB 4 0 ; SELECT 0 ; EVAL '" + push + "' 1 swapped " + long,
	} {
		if reply := s.Do(line); reply[0] == '-' || strings.Contains(reply, "\n-") {
			t.Fatalf("%.40s: %q", line, reply)
		}
	}

	replica := followOf(t, s.Store, s.Clock)
	defer replica.Close()
	applier := replica.E.NewApplier()
	for shard := range 3 {
		must(t, applier.Apply(partsOf(t, s.Store, shard, 1<<20)))
	}
	must(t, replica.E.Check())
	if got, want := contents(replica), contents(s.Store); got != want {
		t.Errorf("the replica has %s, want %s", got, want)
	}
}
