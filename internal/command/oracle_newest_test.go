package command

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// startNewest starts a newer server, such as redis88. If the server is not installed, the test is
// skipped.
func startNewest(t *testing.T, name string) *oracle {
	t.Helper()
	return oracleAt(t, proc.PeerForTest(t, name, "--databases", "1"))
}

// comparison compares the replies to random requests with those of a server.
type comparison struct {
	server  string
	seed    uint64
	rounds  int
	request forms.Var
	// mask replaces the parts of a reply that may differ. nil: no part may differ.
	mask func(args []string, reply string) string
}

func (x *comparison) run(t *testing.T) {
	startNewest(t, x.server).rounds(t, x.rounds, x.seed, func(r *round) {
		for range 200 {
			args := x.request(r.Rand)
			got, want := r.run(words(args...))
			if x.mask != nil {
				got, want = x.mask(args, got), x.mask(args, want)
			}
			r.check(words(args...), got, want)
		}
	})
}

// TestOracleConditions compares the conditions for strings with Redis 8.4.
func TestOracleConditions(t *testing.T) {
	values := []string{"", "1", "2", "abc", "long " + strings.Repeat("x", 60)}
	digests := []string{"1234567890abcdef", "zzzzzzzzzzzzzzzz", "12", ""}
	for _, v := range values {
		d := string(stringDigest([]byte(v)))
		digests = append(digests, d, strings.ToUpper(d))
	}
	pools := map[string][]string{
		"k": {"a", "b", "c", "d", "l"}, "v": values, "d": digests, "n": {"1", "2", "0", "x", "3"},
		"x": {"EX", "PX"}, "t": {"1000000", "0", "x"}, "X": {"EXAT", "PXAT"}, "T": {"99999999999999", "1", "0", "x"},
		"o": {"NX", "XX", "KEEPTTL", "nx", "foo"},
		"q": {"IFEQ", "IFNE", "ifeq"}, "e": {"IFDEQ", "IFDNE", "ifdne"},
	}
	shapes := []string{
		"SET k v", "SET k v", "SET k v EX 1000000", "SET k v q v", "SET k v q v", "SET k v e d", "SET k v q v GET",
		"SET k v GET q v", "SET k v q v x t", "SET k v q v X T",
		"SET k v q v KEEPTTL", "SET k v q v o", "SET k v o q v", "SET k v q v q v", "SET k v e d e d", "SET k v q",
		"SET k v e d q v", "GET k", "TYPE k",
		"DELEX k", "DELEX k q v", "DELEX k e d", "DELEX k o v", "DELEX k q v v", "DIGEST k", "LPUSH l v", "DEL l",
		"MSETEX n k v", "MSETEX 2 k v k v", "MSETEX 2 k v k v o", "MSETEX 2 k v k v x t", "MSETEX 2 k v k v X T",
		"MSETEX 1 k v o x t", "MSETEX 1 k v x t x t", "MSETEX 2 k v k v KEEPTTL",
		"MSETEX n k v k v", "MSETEX 1 k v o o", "EXPIRETIME k",
	}
	c := comparison{server: "redis88", seed: 84, rounds: 30, request: forms.Pools(pools).Forms(shapes...)}
	c.mask = func(args []string, reply string) string {
		if args[0] == "EXPIRETIME" && len(reply) > 4 { // the two clocks differ
			return reply[:4]
		}
		return reply
	}
	c.run(t)
}

// TestOracleDelIfEq compares DELIFEQ with Valkey 9.
func TestOracleDelIfEq(t *testing.T) {
	pools := map[string][]string{"k": {"a", "b", "l"}, "v": {"1", "2"}}
	shapes := []string{"SET k v", "DELIFEQ k v", "GET a", "LPUSH l v", "DEL l"}
	(&comparison{server: "valkey91", seed: 90, rounds: 10, request: forms.Pools(pools).Forms(shapes...)}).run(t)
}

// TestOracleBitOps compares the operations that Redis 8.2 added to BITOP.
func TestOracleBitOps(t *testing.T) {
	var values []string
	r := rand.New(rand.NewPCG(1, 2))
	for n := range 20 {
		b := make([]byte, n*3)
		for i := range b {
			b[i] = byte(r.UintN(256))
		}
		values = append(values, string(b))
	}
	pools := map[string][]string{
		"k": {"a", "b", "c", "d", "none"}, "v": values, "o": {"DIFF", "diff1", "ANDOR", "ONE", "AND", "OR", "XOR", "NOT"},
	}
	shapes := []string{
		"SET k v", "SET k v", "BITOP o k k", "BITOP o k k k", "BITOP o k k k k k", "GET k", "GET k", "DEL k",
	}
	(&comparison{server: "redis88", seed: 82, rounds: 20, request: forms.Pools(pools).Forms(shapes...)}).run(t)
}

// TestOracleStreamEntries compares what Redis 8.2 and 8.8 added to streams.
func TestOracleStreamEntries(t *testing.T) {
	pools := map[string][]string{
		"k": {"s", "s", "s", "t"}, "g": {"g", "h"}, "c": {"alice", "bob"},
		"R": {"KEEPREF", "DELREF", "ACKED", "delref", "acked"},
		"n": {"0", "3", "10", "20", "30"}, "m": {"SILENT", "FAIL", "FATAL", "fail"},
	}
	shapes := []string{
		"XADD k N f v", "XADD k N f v", "XADD k N f v", "XADD k N f v", "XADD k N f v", "XADD k R MAXLEN n N f v",
		"XADD k MAXLEN n R N f v", "XADD k R N f v",
		"XADD k R R N f v", "XTRIM k MAXLEN n R", "XTRIM k R MINID I", "XTRIM k MINID I R R", "XTRIM k R MAXLEN n",
		"XREADGROUP GROUP g c COUNT n STREAMS k >", "XREADGROUP GROUP g c COUNT 3 STREAMS k >", "XACK k g I I I", "XDEL k I",
		"XGROUP CREATE k g 0 MKSTREAM", "XGROUP CREATE k g 0 MKSTREAM", "XGROUP CREATE k g $",
		"XDELEX k IDS 3 I I I", "XDELEX k R IDS 3 I I I", "XDELEX k IDS 1 I R", "XDELEX k R IDS 2 I", "XDELEX k R R IDS 1 I",
		"XDELEX k IDS 2 I x", "XDELEX k R IDS 1 I",
		"XACKDEL k g IDS 3 I I I", "XACKDEL k g R IDS 3 I I I", "XACKDEL k g IDS 1 I R", "XACKDEL k g R IDS 1 I I",
		"XACKDEL k g R IDS 2 I I",
		"XNACK k g m IDS 2 I I", "XNACK k g m IDS 1 I FORCE", "XNACK k g m IDS 1 I RETRYCOUNT n",
		"XNACK k g m RETRYCOUNT n IDS 1 I", "XNACK k g m IDS 2 I",
		"XPENDING k g", "XRANGE k - +", "XINFO STREAM k", "XCLAIM k g c 1000000 I I", "XCLAIM k g c 0 I I",
	}
	vars := forms.Pools(pools).StreamIDs(40, "-1", "-1")
	c := comparison{server: "redis88", seed: 88, rounds: 30, request: vars.Forms(shapes...)}
	maxDeleted := regexp.MustCompile(`(max-deleted-entry-id)\r\n\$\d+\r\n[-\d]+`)
	c.mask = func(args []string, reply string) string {
		if args[0] == "XINFO" {
			reply = maxDeleted.ReplaceAllString(reply, "$1") // ACKED changes it here where it leaves an entry between others
			reply = radixTree.ReplaceAllString(reply, "${1}0")
		}
		return reply
	}
	c.run(t)
}

// TestOracleProducers compares XADD IDMP and what belongs to it with Redis 8.8. Entries are
// compared by the order in which their IDs first appeared.
func TestOracleProducers(t *testing.T) {
	pools := map[string][]string{
		"k": {"s", "s", "s", "t", "str"}, "p": {"p", "q", "p", "q", "p", ""}, "i": {"1", "2", "3", "4", "5", "6", "", "*"},
		"n": {"1", "3", "5", "100", "0", "10001", "86401", "x"}, "v": {"1", "2", "3"},
		"I": {"*", "*", "*", "*", "5-*", "9-9", "x"},
		"o": {"IDMP", "IDMPAUTO", "NOMKSTREAM", "MAXLEN", "p", "*", "KEEPREF"},
	}
	shapes := []string{
		"XADD k IDMP p i * f v", "XADD k IDMP p i * f v", "XADD k IDMP p i * f v", "XADD k IDMPAUTO p * f v g v",
		"XADD k IDMPAUTO p * g v f v", "XADD k NOMKSTREAM IDMP p i MAXLEN n * f v", "XADD k MAXLEN 5 IDMPAUTO p * f v",
		"XADD k IDMP p i I f v", "XADD k IDMP p i I f", "XADD k IDMPAUTO p I f v", "XADD k IDMP p i IDMPAUTO p * f v",
		"XADD k o o o o o", "XADD k o o o o", "XADD k o o o", "XADD k IDMP p i o * f v",
		"XCFGSET k IDMP-DURATION n", "XCFGSET k IDMP-MAXSIZE n", "XCFGSET k IDMP-MAXSIZE n IDMP-DURATION n",
		"XCFGSET k IDMP-MAXSIZE n IDMP-MAXSIZE n", "XCFGSET k", "XCFGSET k foo n", "XCFGSET k IDMP-MAXSIZE", "XCFGSET",
		"XIDMPRECORD k p i 1-1", "XIDMPRECORD k p i x", "XIDMPRECORD k p i", "XIDMPRECORD k p i 5",
		"XINFO STREAM k", "XINFO STREAM k", "XINFO STREAM k FULL", "XLEN k", "DEL k", "SET str 1", "XTRIM k MAXLEN 2",
	}
	ids := regexp.MustCompile(`\$\d+\r\n(\d{13}-\d+)`)
	seen, calls := [2]map[string]int{{}, {}}, 0
	var round *rand.Rand
	(&comparison{server: "redis88", seed: 86, rounds: 30, request: func(r *rand.Rand) []string {
		if r != round { // the keys are gone
			round, seen = r, [2]map[string]int{{}, {}}
		}
		return forms.Pools(pools).Spell(r, shapes...)
	}, mask: func(args []string, reply string) string {
		known := seen[calls%2] // the replies are masked in turn
		calls++
		key := args[min(1, len(args)-1)]
		switch args[0] {
		case "XINFO":
			key = args[2]
		case "DEL":
			known["lives of "+key]++ // a stream that is created again may have the same IDs
		}
		return radixTree.ReplaceAllString(ids.ReplaceAllStringFunc(reply, func(id string) string {
			id = fmt.Sprint(key, known["lives of "+key], id) // streams may have entries with the same ID
			if _, ok := known[id]; !ok {
				known[id] = len(known)
			}
			return fmt.Sprint("ID ", known[id])
		}), "${1}0")
	}}).run(t)
}

// TestOracleCounts compares AGGREGATE COUNT with Redis 8.8.
func TestOracleCounts(t *testing.T) {
	pools := map[string][]string{
		"k": {"a", "b", "c", "none"}, "m": {"x", "y", "z", "w"}, "s": {"1", "2.5", "-3", "inf"}, "w": {"1", "2", "-inf", "0"},
		"g": {"COUNT", "count", "SUM", "MIN"},
	}
	shapes := []string{
		"ZADD k s m s m", "ZADD k s m", "SADD set m m", "ZREM k m", "ZUNION 2 k k AGGREGATE g WITHSCORES",
		"ZINTER 2 k k AGGREGATE g WITHSCORES",
		"ZUNION 3 k set k WEIGHTS w w w AGGREGATE g WITHSCORES", "ZINTER 2 k set AGGREGATE g WEIGHTS w w WITHSCORES",
		"ZUNIONSTORE d 3 k k k AGGREGATE g",
		"ZINTERSTORE d 2 k k AGGREGATE g AGGREGATE g", "ZRANGE d 0 -1 WITHSCORES",
	}
	(&comparison{server: "redis88", seed: 89, rounds: 20, request: forms.Pools(pools).Forms(shapes...)}).run(t)
}

// TestOracleValkey compares what Valkey 9 added to the commands for hashes and positions.
func TestOracleValkey(t *testing.T) {
	pools := map[string][]string{
		"h": {"h", "i"}, "f": {"a", "b", "c"}, "K": {"NX", "XX"}, "F": {"FNX", "FXX", "KEEPTTL", "EX 100000"},
		"m": {"1", "2", "3", "4", "5", "6", "7", "8"},
	}
	shapes := []string{
		"HSETEX h K FIELDS 1 f 1", "HSETEX h F FIELDS 1 f 1", "HSETEX h K F FIELDS 2 f 1 f 2", "HSETEX h NX XX FIELDS 1 f 2",
		"HGETALL h", "DEL h", "GEOADD g X Y m X Y m", "GEOSEARCH g BYPOLYGON 3 X Y X Y X Y ASC WITHDIST WITHCOORD",
		"GEOSEARCH g BYPOLYGON 5 X Y X Y X Y X Y X Y DESC COUNT 2 WITHHASH", "GEOSEARCH g BYPOLYGON 2 X Y X Y",
		"GEOSEARCH g FROMLONLAT X Y BYPOLYGON 3 X Y X Y X Y", "GEOSEARCH g BYPOLYGON 3 X Y X Y X Y ANY",
		"GEOSEARCHSTORE d g BYPOLYGON 4 X Y X Y X Y X Y", "ZRANGE d 0 -1 WITHSCORES",
		"GEOSEARCH g BYPOLYGON 3 X Y X Y X Y BYBOX 1 1 km",
	}
	vars := forms.Pools(pools)
	vars["F"] = forms.Phrases(pools["F"]...)
	vars["X"] = forms.Arg(func(r *rand.Rand) string { return strconv.FormatFloat(r.Float64()*40-20, 'f', 6, 64) })
	vars["Y"] = vars["X"]
	c := comparison{server: "valkey91", seed: 91, rounds: 20, request: vars.Forms(shapes...)}
	c.mask = func(_ []string, reply string) string { return roundCoordinates(reply) }
	c.run(t)
}

// TestOracleNumbers compares how Redis 8.8 writes numbers.
func TestOracleNumbers(t *testing.T) {
	shapes := []string{
		"INCRBYFLOAT s F", "INCRBYFLOAT s F", "SET s F", "HINCRBYFLOAT h f F", "HSET h f F", "ZADD z F m", "ZADD z INCR F m",
		"ZINCRBY z F m", "ZRANGE z 0 -1 WITHSCORES", "ZSCORE z m", "ZMSCORE z m n", "GEOADD g X Y m X Y n", "GEOPOS g m n",
		"GEODIST g m n km", "GEOSEARCH g FROMLONLAT X Y BYRADIUS 30000 km ASC WITHCOORD WITHDIST",
	}
	float := forms.Arg(func(r *rand.Rand) string { // of any size, and often with few digits
		f := (r.Float64() - 0.5) * math.Pow(10, float64(r.IntN(36)-12))
		return strconv.FormatFloat(f, "fg"[r.IntN(2)], r.IntN(18), 64)
	})
	degrees := forms.Arg(func(r *rand.Rand) string {
		return strconv.FormatFloat((r.Float64()-0.5)*math.Pow(10, float64(r.IntN(6)-3)), 'f', 6, 64)
	})
	vars := forms.Vars{"F": float, "X": degrees, "Y": degrees}
	(&comparison{server: "redis88", seed: 17, rounds: 20, request: vars.Forms(shapes...)}).run(t)
}

// TestOracleIncrEx compares INCREX with Redis 8.8.
func TestOracleIncrEx(t *testing.T) {
	pools := map[string][]string{
		"k": {"a", "b", "c"}, "v": {"1", "5", "-7", "9223372036854775807", "-9223372036854775808", "2.5", "abc", "1e300"},
		"i": {"1", "-1", "5", "-20", "9223372036854775807", "-9223372036854775808", "x", "0"},
		"f": {"1", "0.5", "-3.25", "1e10", "x", "inf", "0"},
		"b": {"-10", "0", "3", "10", "100", "x"}, "B": {"-2.5", "0", "7.5", "1000", "inf", "-inf", "nan"},
		"T": {"EX 1000000", "PXAT 99999999999999", "PERSIST", "EX 0", "PXAT 1", "EX x", "ENX"},
	}
	shapes := []string{
		"SET k v", "SET k v EX 1000000", "GET k", "PTTL k", "INCREX k", "INCREX k BYINT i", "INCREX k BYFLOAT f",
		"INCREX k BYINT i LBOUND b UBOUND b", "INCREX k BYINT i UBOUND b SATURATE",
		"INCREX k SATURATE LBOUND b BYINT i", "INCREX k BYFLOAT f LBOUND B UBOUND B", "INCREX k BYFLOAT f UBOUND B SATURATE",
		"INCREX k BYFLOAT f LBOUND B SATURATE T", "INCREX k T", "INCREX k T T",
		"INCREX k BYINT i T", "INCREX k EX 1000000 ENX BYINT i", "INCREX k BYINT i BYFLOAT f", "INCREX k SATURATE SATURATE",
		"INCREX k LBOUND b LBOUND b", "LPUSH k 1", "DEL k", "INCREX k BYINT i UBOUND b T",
	}
	vars := forms.Pools(pools)
	vars["T"] = forms.Phrases(pools["T"]...)
	c := comparison{server: "redis88", seed: 8, rounds: 30, request: vars.Forms(shapes...)}
	c.mask = func(args []string, reply string) string {
		if args[0] == "PTTL" && reply[1] != '-' { // the two clocks differ
			return "some"
		}
		return reply
	}
	c.run(t)
}

// TestOracleClaim compares what XREADGROUP CLAIM delivers with Redis 8.8. Both clocks advance
// between two commands, so the order of earlier deliveries is certain.
func TestOracleClaim(t *testing.T) {
	o := startNewest(t, "redis88")
	idle := regexp.MustCompile(`(\r\nv\r\n:)\d{1,3}\r`)
	for _, proto := range []int{2, 3} {
		h := newHarness(t, 2)
		h.w.Proto = proto
		o.run(t, words("HELLO", strconv.Itoa(proto)))
		o.run(t, words("FLUSHALL"))
		for line := range strings.Lines(`XADD s 1-1 f v
			XADD s 2-1 f v
			XADD s 3-1 f v
			XADD s 4-1 f v
			XADD s 5-1 f v
			XGROUP CREATE s g 0
			XREADGROUP GROUP g a COUNT 1 STREAMS s >
			XREADGROUP GROUP g a CLAIM 1000000 COUNT 1 STREAMS s >
			XREADGROUP GROUP g b CLAIM 0 COUNT 3 STREAMS s >
			XREADGROUP GROUP g c CLAIM 0 NOACK STREAMS s >
			XDEL s 2-1
			XREADGROUP GROUP g a CLAIM 0 STREAMS s >
			XNACK s g FAIL IDS 1 3-1
			XREADGROUP GROUP g a CLAIM 1000000 STREAMS s >
			XREADGROUP GROUP g a CLAIM 1000000 STREAMS s >
			XNACK s g FAIL IDS 2 3-1 1-1
			XNACK s g FAIL IDS 2 5-1 4-1 FORCE
			XNACK s g FAIL IDS 1 1-1
			XREADGROUP GROUP g a COUNT 1 CLAIM 1000000 STREAMS s >
			XNACK s g FAIL IDS 1 3-1
			XREADGROUP GROUP g a CLAIM 1000000 STREAMS s >
			XREADGROUP GROUP g a CLAIM 0 STREAMS s 0
			XREADGROUP GROUP g a CLAIM -1 STREAMS s >
			XREADGROUP GROUP g a CLAIM x STREAMS s >
			XREADGROUP GROUP g a CLAIM STREAMS s >
			XREAD CLAIM 0 STREAMS s 0
			XPENDING s g - + 9`) {
			time.Sleep(3 * time.Millisecond)
			h.ctx.Now = time.Now().UnixMilli()
			args := fields(line)
			got, want := idle.ReplaceAllString(h.exec(args), "$1"), idle.ReplaceAllString(o.run(t, args), "$1")
			if strings.Contains(line, "1000000 STREAMS") { // of what was given back both say the time since 1970
				got, want = regexp.MustCompile(`:\d{13}`).ReplaceAllString(got, ""), regexp.MustCompile(`:\d{13}`).ReplaceAllString(
					want, "")
			}
			if strings.Contains(line, "XPENDING") {
				got, want = maskIdle(got), maskIdle(want)
			}
			if got != want {
				t.Errorf("%s\n got  %q\n want %q", strings.TrimSpace(line), got, want)
			}
		}
	}
}
