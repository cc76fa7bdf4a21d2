package oldvalues

import (
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/writes"
)

var fewValues = forms.OneOf("1", "2", "a", "b", "\xff", strings.Repeat("long", 30))

// randomWrites has three keys of each kind, of which two have old values. It favors commands that
// name a key or an element several times, and those that fill the keys again.
var randomWrites = writes.New(writes.Options{
	Key: func(r *rand.Rand, kind string) string {
		return forms.Pick(r, "k:", "k:", "k:1", "k:1", "other:") + kind
	},
	Vars: forms.Vars{"v": fewValues, "m": fewValues, "db": forms.OneOf("0", "0", "2")},
	Favored: []string{
		"MSET s v s v s v k v", "MSET" + strings.Repeat(" s v", 20), "DEL k k k", "SET k v PX n", "SELECT db",
		"HSET h m v m v m v", "HSET h" + strings.Repeat(" m v", 20), "HDEL h m m",
		"RPUSH l m m m m m m", "LSET l i m", "LREM l i m", "LTRIM l 1 -2", "SADD e m m m m", "SREM e m m",
		"ZADD z n m 0.1 m inf m 1e30 m", "ZREM z m m", "XADD t N m v m v", "XDEL t I I",
	},
})

// workload makes random writes.
type workload struct{ *rand.Rand }

func (w workload) command() []string { return randomWrites.Next(w.Rand) }

// write sends commands alone, in transactions and in scripts. Some of them fail.
func (w workload) write(n *node, rounds int) {
	for range rounds {
		switch kind := w.IntN(200); {
		case kind == 0:
			n.Lines("MULTI", "SET k:s before", "FLUSHALL", "SET k:s after", "APPEND k:s wards", "EXEC")
		case kind < 20:
			n.Try("MULTI")
			for range 8 {
				n.Try(w.command()...)
			}
			n.Try("EXEC")
		case kind < 40:
			n.Try(append([]string{"EVAL", "redis.pcall(unpack(ARGV)) redis.pcall(unpack(ARGV))", "0"}, w.command()...)...)
		default:
			n.Try(w.command()...)
		}
	}
	n.Lines("SELECT 0")
}

// accidents makes the changes that no random command makes: undos, restores, large groups, a DEL
// that needs several replies, and evictions.
func (w workload) accidents(n *node) {
	n.Lines("CLIENT SETNAME careless")
	w.write(n, 60)
	n.Lines("CLIENT SETNAME careful", "PAST.UNDO SINCE empty CLIENT careless ONCONFLICT OVERWRITE")

	numbers, names := make([]string, 10_001), make([]string, 9000)
	for i := range numbers {
		numbers[i] = strconv.Itoa(i)
	}
	for i := range names {
		names[i] = "k:many" + numbers[i]
	}
	n.Do(append([]string{"RPUSH", "k:large"}, numbers...)...)
	n.Do("SET", "k:text", strings.Repeat("x", 2<<20))
	n.Lines("HSET k:target f v", "SET k:small v", "EXPIRE k:large 900", "RENAME k:large k:target",
		"COPY k:target k:copy", "RENAME k:text k:small", "DEL k:copy k:target k:small")

	n.Do(append([]string{"EVAL", "for _, k in ipairs(ARGV) do redis.call('SET', k, k) end", "0"}, names...)...)
	n.Do(append([]string{"DEL"}, names...)...)

	n.Lines("SET k:mark 1")
	w.write(n, 100)
	n.Do("PAST.RESTORE", "before:SET k:mark", "PREFIX", "k:", "ALLDBS")

	n.Lines("SET k:victim v", "CONFIG SET maxmemory-policy allkeys-random maxmemory 1")
	n.awaitDeleted("k:victim")
	n.Lines("CONFIG SET maxmemory 0")
}

// rarities makes the changes that random commands make only if the clock lets them.
func rarities(n *node) {
	n.Lines("HSETEX k:rh EX 900 FIELDS 2 f v g w", "HPERSIST k:rh FIELDS 1 f", "EXPIRE k:rh 900", "PERSIST k:rh",
		"HPEXPIRE k:rh 1 FIELDS 2 f g", "SET k:rs v PX 1",
		"RPUSH k:rl a b c a", "LINSERT k:rl AFTER b d", "LSET k:rl -1 b", "LREM k:rl -1 b", "LTRIM k:rl 1 -2",
		"XADD k:rx 1-1 f v", "XADD k:rx 1-2 f v", "XGROUP CREATE k:rx g 0", "XREADGROUP GROUP g c STREAMS k:rx >",
		"XDEL k:rx 1-2", "XTRIM k:rx MINID 1-2", "SADD k:re a b", "SREM k:re a", "ZADD k:rz 1 a 2 b", "ZREM k:rz a")
	n.awaitDeleted("k:rh")
	n.awaitDeleted("k:rs")
}

func (n *node) awaitDeleted(key string) {
	n.t.Helper()
	wait.For(n.t, key+" is gone", func() bool { return n.Do("EXISTS", key).Text() == "0" })
}
