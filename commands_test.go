package kevy_test

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/kevydb/kevy"
)

// TestCommands calls the typed operations, on a store with one shard, on one with several, and in a
// transaction.
func TestCommands(t *testing.T) {
	for _, shards := range []int{1, 3} {
		s := open(t, kevy.DefaultConfig().WithShards(shards))
		testCommands(t, s.Commands)
		if err := s.FlushAll(); err != nil {
			t.Fatal(err)
		}
		if err := s.Update(func(tx *kevy.Tx) error { testCommands(t, tx.Commands); return nil }); err != nil {
			t.Error(err)
		}
	}
}

// TestShortTTL checks that a ttl below a millisecond is not taken for none.
func TestShortTTL(t *testing.T) {
	cfg := kevy.DefaultConfig()
	cfg.Now = func() int64 { return 1_700_000_000_000 }
	s := open(t, cfg)
	const ttl = time.Microsecond
	_, errWith := s.SetWith("with", nil, kevy.SetOptions{TTL: ttl})
	errSet := s.MSet(map[string][]byte{"getex": nil, "expire": nil})
	_, _, errGet := s.GetEx("getex", ttl)
	_, errExpire := s.Expire("expire", ttl)
	_, errHash := s.HSetNX("hash", "f", nil)
	_, errField := s.HExpire("hash", "f", ttl)
	if err := errors.Join(s.SetEx("setex", nil, ttl), errWith, errSet, errGet, errExpire, errHash, errField); err != nil {
		t.Error(err)
	}
	if keys, err := s.Keys("*"); len(keys) != 5 || err != nil {
		t.Errorf("keys %q, error %v, want 5 keys", keys, err)
	}
}

func testCommands(t *testing.T, c kevy.Commands) {
	for _, test := range []func(*testing.T, kevy.Commands){
		testStrings, testKeys, testHashes, testLists, testSets, testSortedSets, testRanges, testStreams, testGeo,
	} {
		test(t, c)
	}
}

// results are what calls returned, and what they should have.
type results []struct{ got, want string }

func (r results) check(t *testing.T) {
	t.Helper()
	for i, x := range r {
		if x.got != x.want {
			t.Errorf("call %d: got %s, want %s", i, x.got, x.want)
		}
	}
}

// show writes the results of a call as text.
func show(results ...any) string {
	text := ""
	for _, v := range results {
		switch v.(type) {
		case []byte, [][]byte, []string:
			text += fmt.Sprintf("%s ", v)
		default:
			text += fmt.Sprintf("%v ", v)
		}
	}
	return text[:len(text)-1]
}

// all collects a sequence, sorted.
func all[T any](seq iter.Seq2[T, error]) string {
	var found []string
	for v, err := range seq {
		found = append(found, fmt.Sprintf("%s:%v", fmt.Sprint(v), err))
	}
	slices.Sort(found)
	return fmt.Sprint(found)
}

func b(s string) []byte { return []byte(s) }

func testStrings(t *testing.T, c kevy.Commands) {
	t.Helper()
	lock := kevy.SetOptions{TTL: time.Minute, IfMissing: true}
	results{
		{show(c.SetWith("lock", b("me"), lock)), "true <nil>"},
		{show(c.SetWith("lock", b("you"), lock)), "false <nil>"},
		{show(c.SetWith("lock", b("I"), kevy.SetOptions{KeepTTL: true, IfExists: true})), "true <nil>"},
		{show(c.SetWith("none", b("I"), kevy.SetOptions{IfExists: true})), "false <nil>"},
		{show(c.Get("lock")), "I true <nil>"},
		{show(c.GetEx("lock", time.Hour)), "I true <nil>"},
		{show(c.MSetNX(map[string][]byte{"lock": b("1"), "m": b("2")})), "false <nil>"},
		{show(c.MSetNX(map[string][]byte{"m": b("2"), "n": b("3")})), "true <nil>"},
		{show(c.MGet()), "[] <nil>"},
		{show(c.MGet("m", "none", "n")), "[2  3] <nil>"},
		{show(c.IncrFloat("m", 0.5)), "2.5 <nil>"},
		{show(c.SetBit("bits", 9, true)), "false <nil>"},
		{show(c.GetBit("bits", 9)), "true <nil>"},
		{show(c.BitCount("bits")), "1 <nil>"},
		{show(c.PFAdd("seen", "a", "b")), "true <nil>"},
		{show(c.PFAdd("seen", "a")), "false <nil>"},
		{show(c.PFAdd("seen2", "c")), "true <nil>"},
		{show(c.PFCount("seen", "seen2")), "3 <nil>"},
		{show(c.PFMerge("seen", "seen2")), "<nil>"},
		{show(c.PFCount("seen")), "3 <nil>"},
		{show(c.Eval("return {KEYS[1], ARGV[1] + 1}", []string{"k"}, 4)), "[k 5] <nil>"},
	}.check(t)
	if left, _, _, _ := c.TTL("lock"); left <= time.Minute {
		t.Errorf("GetEx: TTL %v", left)
	}
	if _, err := c.SetWith("x", nil, kevy.SetOptions{IfMissing: true, IfExists: true}); err == nil {
		t.Error("SetWith took options that exclude each other")
	}
}

func testKeys(t *testing.T, c kevy.Commands) {
	t.Helper()
	for i := range 1200 {
		if err := c.Set(fmt.Sprint("scan:", i), nil); err != nil {
			t.Fatal(err)
		}
	}
	seen := map[string]bool{}
	for key, err := range c.Scan("scan:*") {
		if err != nil || seen[key] {
			t.Fatalf("Scan: %q twice, or %v", key, err)
		}
		seen[key] = true
		if _, err := c.Del(key); err != nil { // the loop may change keys
			t.Fatal(err)
		}
	}
	if len(seen) != 1200 {
		t.Errorf("Scan: %d keys", len(seen))
	}
	for range c.Scan("") {
		break
	}
	results{
		{all(c.Scan("[lm]*")), "[lock:<nil> m:<nil>]"},
		{show(c.RenameNX("m", "n")), "false <nil>"},
		{show(c.RenameNX("m", "m2")), "true <nil>"},
		{show(c.Del("lock", "n", "m2", "bits", "seen", "seen2")), "6 <nil>"},
		{show(c.RandomKey()), " false <nil>"},
		{show(c.Do("DEL", []string{"a", "b"})), "0 <nil>"},
		{show(c.Do("SET", "a", [][]byte{b("x")}, "EX", uint32(100))), "OK <nil>"},
		{show(c.RandomKey()), "a true <nil>"},
		{show(c.Do("SET", "a", nil)), "<nil> kevy: an argument can't be nil"},
		{show(c.Do("SET", "a", time.Minute)), "<nil> kevy: an argument can't be of type time.Duration"},
		{show(c.Do()), "<nil> kevy: empty command"},
	}.check(t)
}

func testHashes(t *testing.T, c kevy.Commands) {
	t.Helper()
	results{
		{show(c.HSetNX("h", "a", b("1"))), "true <nil>"},
		{show(c.HSetNX("h", "a", b("2"))), "false <nil>"},
		{show(c.HIncrFloat("h", "f", 1.5)), "1.5 <nil>"},
		{show(c.HMGet("h", "f", "none", "a")), "[1.5  1] <nil>"},
		{show(c.HMGet("h")), "[] <nil>"},
		{show(c.HKeys("h")), "[a f] <nil>"},
		{show(c.HVals("h")), "[1 1.5] <nil>"},
		{show(c.HHas("h", "f")), "true <nil>"},
		{all(c.HScan("h", "")), "[{a [49]}:<nil> {f [49 46 53]}:<nil>]"},
		{show(c.HExpire("h", "none", time.Hour)), "false <nil>"},
		{show(c.HExpire("h", "f", time.Hour)), "true <nil>"},
		{show(c.HExpire("h", "f", 0)), "true <nil>"},
		{show(c.HHas("h", "f")), "false <nil>"},
		{all(c.HScan("a", "")), "[{ []}:WRONGTYPE Operation against a key holding the wrong kind of value]"},
	}.check(t)
}

func testLists(t *testing.T, c kevy.Commands) {
	t.Helper()
	results{
		{show(c.RPush("l", b("a"), b("b"), b("c"), b("d"))), "4 <nil>"},
		{show(c.LMove("l", "l2", kevy.Tail, kevy.Head)), "d true <nil>"},
		{show(c.LMove("none", "l2", kevy.Tail, kevy.Head)), " false <nil>"},
		{show(c.LPos("l", b("c"))), "2 true <nil>"},
		{show(c.LPos("l", b("d"))), "0 false <nil>"},
		{show(c.LSet("l", 0, b("A"))), "<nil>"},
		{show(c.LSet("l", 9, b("A"))), "ERR index out of range"},
		{show(c.LInsertBefore("l", b("b"), b("x"))), "4 <nil>"},
		{show(c.LInsertAfter("l", b("b"), b("x"))), "5 <nil>"},
		{show(c.LInsertAfter("l", b("?"), b("x"))), "-1 <nil>"},
		{show(c.LRange("l", 0, -1)), "[A x b x c] <nil>"},
		{show(c.LRem("l", 0, b("x"))), "2 <nil>"},
		{show(c.LPopN("l", 2)), "[A b] <nil>"},
		{show(c.RPopN("l", 2)), "[c] <nil>"},
		{show(c.RPopN("l", 2)), "[] <nil>"},
	}.check(t)
}

func testSets(t *testing.T, c kevy.Commands) {
	t.Helper()
	results{
		{show(c.SAdd("s", "1", "2", "3")), "3 <nil>"},
		{show(c.SAdd("s2", "3", "4")), "2 <nil>"},
		{show(c.SDiff("s", "s2")), "[1 2] <nil>"},
		{show(c.SUnionStore("s3", "s", "s2")), "4 <nil>"},
		{show(c.SInterStore("s4", "s", "s2")), "1 <nil>"},
		{show(c.SDiffStore("s5", "s", "s2")), "2 <nil>"},
		{show(c.SUnion("s4", "none")), "[3] <nil>"},
		{show(c.SUnion()), "[] <nil>"},
		{all(c.SScan("s3", "[1-3]")), "[1:<nil> 2:<nil> 3:<nil>]"},
		{show(c.SMove("s", "s2", "1")), "true <nil>"},
		{show(c.SMove("s", "s2", "1")), "false <nil>"},
		{show(c.SPop("s4")), "3 true <nil>"},
		{show(c.SPop("s4")), " false <nil>"},
		{show(c.SRandMembers("s4", 3)), "[] <nil>"},
	}.check(t)
	if some, err := c.SRandMembers("s3", 3); len(some) != 3 || err != nil {
		t.Errorf("SRandMembers: %v, %v", some, err)
	}
	if some, err := c.SPopN("s3", 9); len(some) != 4 || err != nil {
		t.Errorf("SPopN: %v, %v", some, err)
	}
}

func testSortedSets(t *testing.T, c kevy.Commands) {
	t.Helper()
	x := func(member string, score float64) kevy.Scored { return kevy.Scored{Member: member, Score: score} }
	results{
		{show(c.ZAdd("z", x("a", 1), x("b", 2), x("c", 3))), "3 <nil>"},
		{show(c.ZAddNX("z", x("a", 9), x("d", 4))), "1 <nil>"},
		{show(c.ZAddGT("z", x("a", 0), x("b", 2.5))), "1 <nil>"},
		{show(c.ZAddLT("z", x("a", 0), x("b", 3), x("e", 5))), "2 <nil>"},
		{show(c.ZRevRange("z", 0, 1)), "[{e 5} {d 4}] <nil>"},
		{show(c.ZRevRank("z", "e")), "0 true <nil>"},
		{show(c.ZRevRank("z", "?")), "0 false <nil>"},
		{show(c.ZInterStore("z2", "z", "z")), "5 <nil>"},
		{show(c.ZUnionStore("z3", "z", "none")), "5 <nil>"},
		{all(c.ZScan("z", "[ab]")), "[{a 0}:<nil> {b 2.5}:<nil>]"},
		{show(c.ZPopMin("z")), "{a 0} true <nil>"},
		{show(c.ZPopMax("z")), "{e 5} true <nil>"},
		{show(c.ZPopMax("none")), "{ 0} false <nil>"},
		{show(c.ZPopMaxN("z", 2)), "[{d 4} {c 3}] <nil>"},
		{show(c.ZPopMinN("z", 2)), "[{b 2.5}] <nil>"},
	}.check(t)
}

func testRanges(t *testing.T, c kevy.Commands) {
	t.Helper()
	results{ // z2 is a 0, b 5, c 6, d 8, e 10
		{show(c.ZCount("z2", 5, 8)), "3 <nil>"},
		{show(c.ZRangeByScore("z2", 6, 9)), "[{c 6} {d 8}] <nil>"},
		{show(c.ZRangeByScoreN("z2", 5, 9, 2)), "[{b 5} {c 6}] <nil>"},
		{show(c.ZRevRangeByScoreN("z2", 5, 9, 2)), "[{d 8} {c 6}] <nil>"},
		{show(c.ZRemRangeByScore("z2", 8, 10)), "2 <nil>"},
		{show(c.ZRemRangeByRank("z2", 0, 0)), "1 <nil>"},
		{show(c.ZRange("z2", 0, -1)), "[{b 5} {c 6}] <nil>"},
	}.check(t)
}

func testStreams(t *testing.T, c kevy.Commands) {
	t.Helper()
	results{
		{show(c.XGroupCreate("x", "g", "0")), "<nil>"},
		{show(c.XAdd("x", "1-1", "k", "v")), "1-1 <nil>"},
		{show(c.XAdd("x", "1-2", "k", "w")), "1-2 <nil>"},
		{show(c.XRevRange("x", "-", "+", 1)), "[{1-2 [k w]}] <nil>"},
		{show(c.XReadGroup("x", "g", "ann", 9)), "[{1-1 [k v]} {1-2 [k w]}] <nil>"},
		{show(c.XReadGroup("x", "g", "ann", 9)), "[] <nil>"},
		{show(c.XAck("x", "g", "1-1")), "1 <nil>"},
		{show(c.XAutoClaim("x", "g", "bob", 0, "0", 9)), "[{1-2 [k w]}] 0-0 <nil>"},
		{show(c.XTrim("x", 1)), "1 <nil>"},
		{
			show(c.XReadGroup("x", "none", "ann", 9)),
			"[] NOGROUP No such key 'x' or consumer group 'none' in XREADGROUP with GROUP option",
		},
	}.check(t)
	p, err := c.XPending("x", "g", 9)
	if len(p) != 1 || p[0].ID != "1-2" || p[0].Consumer != "bob" || p[0].Deliveries != 2 || err != nil {
		t.Errorf("XPending: %+v, %v", p, err)
	}
	results{
		{show(c.XGroupDestroy("x", "g")), "true <nil>"},
		{show(c.XGroupDestroy("x", "g")), "false <nil>"},
	}.check(t)
}

func testGeo(t *testing.T, c kevy.Commands) {
	t.Helper()
	depot := kevy.Place{Member: "Depot", Lon: 25.871054, Lat: 58.204719}
	kiosk := kevy.Place{Member: "Kiosk", Lon: 24.412377, Lat: 57.318642}
	results{
		{show(c.GeoAdd("stops", depot, kiosk)), "2 <nil>"},
		{show(c.GeoDist("stops", "Depot", "Kiosk")), "131156.5823 true <nil>"},
		{show(c.GeoDist("stops", "Depot", "?")), "0 false <nil>"},
		{show(c.GeoPos("stops", "?")), "{ 0 0 0} false <nil>"},
	}.check(t)
	near, err := c.GeoSearchN("stops", 24, 57, 190_000, 9)
	if len(near) != 2 || near[0].Member != "Kiosk" || int(near[0].Distance) != 43298 || err != nil {
		t.Errorf("GeoSearchN: %+v, %v", near, err)
	}
	if p, ok, err := c.GeoPos("stops", "Kiosk"); !ok || err != nil || p.Lon-24.412377 > 1e-5 || p.Lat < 57.3 {
		t.Errorf("GeoPos: %+v, %v", p, err)
	}
}

// TestZeroValues checks that the zero values of types with methods return an error.
func TestZeroValues(t *testing.T) {
	var s kevy.Store
	_, _, popped := s.BLPop(t.Context(), "l")
	_, point := s.Point()
	_, tail := s.ChangesTail()
	for _, err := range []error{s.Set("a", nil), s.Snapshot(), popped, point, tail, new(kevy.Tx).FlushAll()} {
		if !errors.Is(err, kevy.ErrClosed) {
			t.Errorf("%v", err)
		}
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
