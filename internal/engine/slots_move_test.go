package engine_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// effectsOf returns the effects that commands spell.
func effectsOf(t testing.TB, lines ...string) (list []effect.Effect) {
	t.Helper()
	for _, line := range lines {
		ef, err := effect.FromArgv(words(line))
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, ef)
	}
	return list
}

func (s *slotStore) imports(effects []effect.Effect) error {
	var t engine.Ticket
	return errors.Join(s.E.Import(effects, &t), s.E.Await(&t))
}

// movedKeys returns the effects that rebuild the keys of the moved slot.
func (s *slotStore) movedKeys() (list []effect.Effect) {
	v, _ := s.E.FreezeAll()
	defer v.Close()
	for _, db := range v.Databases() {
		for _, shard := range v.Database(db) {
			shard.RebuildFrom(nil, func(ef *effect.Effect, _ bool) bool {
				if movedSlot.HasKey(ef.Args[ef.Op.KeyAt()]) {
					own := effect.Effect{Op: ef.Op, DB: uint16(db)}
					for _, a := range ef.Args {
						own.Args = append(own.Args, bytes.Clone(a))
					}
					list = append(list, own)
				}
				return true
			})
		}
	}
	return list
}

func (s *slotStore) slotDigest() string {
	v, _ := s.E.FreezeSlots(movedSlot)
	defer v.Close()
	return fmt.Sprintln(v.Digest())
}

// fill sets n keys with a prefix. options end each SET.
func (s *slotStore) fill(prefix string, n int, options string) {
	for i := range n {
		s.Do(fmt.Sprintf("SET %s%d v %s", prefix, i, options))
	}
}

// changesHeard is a listener that remembers events and invalidated keys.
type changesHeard struct{ events, keys []string }

func (h *changesHeard) Heard() bool { return true }

func (h *changesHeard) Touched(*engine.Changes, int) {}

func (h *changesHeard) Committed(c *engine.Changes) {
	h.keys = append(h.keys, c.Keys...)
	for _, ev := range c.Events {
		h.events = append(h.events, ev.Name+" "+ev.Key)
	}
}

func (s *slotStore) listen() *changesHeard {
	h := &changesHeard{}
	s.E.Listen(h)
	s.E.SetWanted(engine.WantKeys | uint32(command.EventGeneric|command.EventString|command.EventHash))
	return h
}

// TestMoveKeys moves keys of several types and databases between stores with different shards.
func TestMoveKeys(t *testing.T) {
	from, to := openSource(t), openTarget(t)
	from.fill("{m}", 1200, "")
	from.fill("stays", 300, "")
	from.Do("MULTI ; SELECT 3 ; HSET {m}h f 1 g 2 ; HPEXPIRE {m}h 500 FIELDS 1 f ; SET {m}t v PX 900 ; SET b 1")
	from.Do("MULTI ; XADD {m}s 1-1 f v ; XGROUP CREATE {m}s g 0 ; XREADGROUP GROUP g c STREAMS {m}s > ; SELECT 0")
	to.Do("SET own 1")
	heardFrom, heardTo := from.listen(), to.listen()
	const keys = 1203
	n := slot.Of([]byte("m"))

	// The keys arrive, and nobody sees them.
	importing := to.mark(slot.Importing)
	if err := to.imports(from.movedKeys()); err != nil {
		t.Fatal(err)
	}
	if a, b := from.slotDigest(), to.slotDigest(); a != b || !strings.HasPrefix(a, fmt.Sprint(keys, " ")) {
		t.Errorf("digests %s and %s", a, b)
	}
	to.wants("DBSIZE", ":1", "KEYS *", "*1 $3 own", "KEYS {m}1", "*0", "SCAN 0 COUNT 5000", "*2 $1 0 *1 $3 own",
		"RANDOMKEY", "$3 own", `PREFIX.STATS ""`, "*4 $4 keys :1 $7 expires :0",
		"PREFIX.STATS {", "*4 $4 keys :0 $7 expires :0", "SELECT 3", "+OK", "RANDOMKEY", "$-1", "DBSIZE", ":0")
	if st := to.E.Stats(); st.Keys != 1 || st.Expires != 0 || st.Hidden != keys || len(st.Databases) != 1 ||
		to.E.CountInSlots(movedSlot) != keys || to.E.CountInSlot(0, n) != 0 || to.E.KeysInSlot(0, n, 5) != nil {
		t.Errorf("hidden keys are counted: %+v", st)
	}

	from.mark(slot.Released)
	to.mark(slot.Acquired)
	to.wants("DBSIZE", ":3", "HPTTL {m}h FIELDS 1 f", "*1 :500", "PTTL {m}t", ":900")
	if got := to.E.KeysInSlot(0, n, 700); len(got) != 700 || to.E.CountInSlot(0, n) != 1200 ||
		len(to.E.KeysInSlot(3, n, 700)) != 3 {
		t.Errorf("%d keys in the slot", len(got))
	}

	// The keys leave the source. That invalidates caches, but is no event.
	ceded := from.mark(slot.Ceded)
	if err := from.E.DropMoved(t.Context()); err != nil || from.E.CountInSlots(movedSlot) != 0 {
		t.Fatalf("%d keys are left: %v", from.E.CountInSlots(movedSlot), err)
	}
	if st := from.E.Stats(); st.Keys != 301 || len(heardFrom.keys) != keys || heardFrom.events != nil ||
		heardTo.keys != nil || heardTo.events != nil {
		t.Errorf("%d keys; heard %d keys and %q at the source, %v at the target", st.Keys, len(heardFrom.keys),
			heardFrom.events, heardTo)
	}

	for s, since := range map[*slotStore]engine.Marked{from: ceded, to: importing} {
		for shard, c := range since.Cursors {
			for _, f := range s.frames(shard, c) {
				if (f.Cause == log.ByMove) == (f.Op == effect.Marker) || f.TimeMS < since.TimeMS {
					t.Fatalf("after %s: %+v", since.Marker.Event, f)
				}
			}
		}
		s.check()
		_, digest := s.E.Digest()
		err := s.E.Reload(false)
		if _, again := s.E.Digest(); err != nil || again != digest {
			t.Errorf("the log leads to other keys: %v", err)
		}
	}
}

func TestImportRefuses(t *testing.T) {
	s := openTarget(t)
	if err := s.imports(effectsOf(t, "SET {m}a 1")); !errors.Is(err, engine.ErrNotImporting) {
		t.Errorf("without the marker: %v", err)
	}
	if err := s.E.DropMoved(t.Context()); err == nil {
		t.Error("DropMoved without the marker")
	}

	s.mark(slot.Importing)
	if err := s.imports(effectsOf(t, "MSET {m}a 1 {m}b 2 {m}c 3", "FUNCTION FLUSH", "DEL {m}b {m}c")); err != nil {
		t.Fatal(err)
	}
	before := s.Cursors()
	for line, want := range map[string]string{
		"SET b 1": `key "b" is in slot 3300`, "DEL {m}a b": `key "b"`, "FLUSHALL": "FLUSHALL is not accepted",
		"RPUSH {m}a x": `key "{m}a"`, "SET {m}a 1 PXAT never": "deadline",
	} {
		if err := s.imports(effectsOf(t, line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
	if !slices.Equal(s.Cursors(), before) || s.E.CountInSlots(movedSlot) != 1 {
		t.Errorf("from %v to %v, %d keys", before, s.Cursors(), s.E.CountInSlots(movedSlot))
	}

	// At maxmemory only deletions are taken.
	s.E.MeasureMemory(true)
	s.E.SetHost(engine.Host{KeyLimit: func() (int64, bool) { return 1, true }})
	if err := s.imports(effectsOf(t, "SET {m}b 1")); !errors.Is(err, engine.ErrNoRoom) {
		t.Errorf("at maxmemory: %v", err)
	}
	if err := s.imports(effectsOf(t, "DEL {m}a")); err != nil || s.E.CountInSlots(movedSlot) != 0 {
		t.Errorf("a deletion at maxmemory: %v", err)
	}

	s.mark(slot.Abandoned)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.E.DropMoved(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("DropMoved after the end of its context: %v", err)
	}
	s.check()
}

// TestHiddenKeysDoNotExpire: the expirer passes hidden keys and fields that are due, deletes the
// others, and then rests. After the move it deletes the hidden ones too.
func TestHiddenKeysDoNotExpire(t *testing.T) {
	s := openSlots(t, vfs.NewMem(), 1).join(slot.All())
	s.E.StopExpirer()
	defer s.E.StartExpirer()
	s.E.SetActiveExpire(true)
	const hidden = 5000 // more than one search passes
	s.fill("{m}", hidden, "PX 10")
	s.Do("MULTI ; SET b 1 PX 20 ; HSETEX {m}h PX 10 FIELDS 1 f v ; HSETEX c PX 20 FIELDS 1 f v")
	s.mark(slot.Released)

	expire := func(want int) {
		t.Helper()
		for rounds := 0; s.E.ExpireRound() < engine.ExpireIdle; rounds++ {
			if rounds > hidden {
				t.Fatal("the expirer does not rest")
			}
		}
		if keys, _ := s.E.Digest(); keys != want {
			t.Errorf("%d keys are left, want %d", keys, want)
		}
		s.check()
	}
	s.Clock.Advance(15)
	s.E.ExpireRound()
	s.Clock.Advance(15)
	expire(hidden + 1)

	// A TTL before those that the expirer has passed is not missed.
	s.Clock.Advance(-30)
	s.Do("SET d 1 PX 5")
	s.Clock.Advance(30)
	expire(hidden + 1)

	s.mark(slot.Kept)
	expire(0)
}

func TestHiddenKeysAreNotEvicted(t *testing.T) {
	for _, p := range []engine.Eviction{
		{By: engine.EvictIdle, Samples: 5},
		{By: engine.EvictFrequency, Samples: 5, Volatile: true},
		{By: engine.EvictRandom},
		{By: engine.EvictDeadline, Volatile: true},
	} {
		s := openSource(t)
		s.E.SetEviction(p)
		s.fill("{m}", 40, "EX 10")
		s.fill("stays", 40, "EX 20")
		s.mark(slot.Released)
		outcome := s.E.Evict(new(engine.Ticket), func() bool { return true })
		if st := s.E.Stats(); outcome != engine.EvictFailed || st.Hidden != 40 || st.Keys > 10 {
			t.Errorf("%+v: outcome %v, %d keys and %d hidden ones", p, outcome, st.Keys, st.Hidden)
		}
	}
}

// BenchmarkMove imports small keys in key order, as a scan has them, and deletes them again.
func BenchmarkMove(b *testing.B) {
	e, _, err := engine.Open(engine.Options{Log: log.Options{Dir: b.TempDir(), Shards: 2}})
	if err != nil {
		b.Fatal(err)
	}
	s := &slotStore{panicStore{Store: gate.Over(b, e, nil, nil)}}
	defer s.Close()
	s.join(slot.Set{}).mark(slot.Importing)
	effects := make([]effect.Effect, b.N)
	for i := range effects {
		effects[i] = effect.Effect{Op: effect.Set, Args: words(fmt.Sprintf("{m}%09d %032d", i, i))}
	}

	b.ResetTimer()
	for some := range slices.Chunk(effects, 2000) {
		if err := s.imports(some); err != nil {
			b.Fatal(err)
		}
	}
	imported := b.Elapsed()
	s.mark(slot.Abandoned)
	if err := e.DropMoved(b.Context()); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(imported)/float64(b.N), "import-ns/key")
	b.ReportMetric(float64(b.Elapsed()-imported)/float64(b.N), "drop-ns/key")
}
