package everything

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	table "github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/writes"
)

// sizes say how much data a run has.
type sizes struct {
	keys        int // plain ones
	least, most int // elements of a large collection
	text        int // bytes of a large string
}

var (
	large = sizes{keys: 100_000, least: 10_000, most: 200_000, text: 3 << 20}
	small = sizes{keys: 3000, least: 600, most: 5000, text: 40 << 10}
)

// Of each kind, the keys KIND:0 and KIND:1 begin large, and KIND:2 to KIND:9 begin empty.
var kinds = []string{"list", "hash", "set", "ints", "zset", "stream", "text"}

// databases is how many databases the commands use.
const databases = 3

type command []string

// step is one command or, if it has several, a transaction.
type step struct {
	db       int
	commands []command
}

// generator makes commands whose results depend on no clock and no random choice of a server.
type generator struct {
	*rand.Rand
	sizes
	serial int // for new keys and stream IDs
}

func (g *generator) num(n int) string { return strconv.Itoa(g.IntN(n)) }
func (g *generator) plainKey() string { return "user:" + g.num(g.keys) }
func (g *generator) number() string   { return g.num(2 * g.least) }
func (g *generator) name() string     { return "m" + g.number() }
func (g *generator) oldID() string    { return fmt.Sprint(1+g.IntN(g.least), "-0") }

// deadline returns a time in the year 2100.
func (g *generator) deadline() string { return strconv.Itoa(4_102_444_800_000 + g.IntN(1e9)) }

func (g *generator) next() string {
	g.serial++
	return strconv.Itoa(g.most + g.serial)
}

func (g *generator) value() string {
	if g.IntN(200) == 0 {
		return strings.Repeat(g.num(1000), 2000)
	}
	return strings.Repeat(g.num(1000), 1+g.IntN(30))
}

func (g *generator) key(kind string) string {
	if g.IntN(2) == 0 {
		return kind + ":" + g.num(2)
	}
	return g.spareKey(kind)
}

// spareKey returns a key that may be replaced or deleted.
func (g *generator) spareKey(kind string) string { return fmt.Sprint(kind, ":", 2+g.IntN(8)) }

// some appends the parts of a few elements to a command, and sometimes of many.
func (g *generator) some(c command, parts ...func() string) command {
	n := 1 + g.IntN(4)
	if g.IntN(50) == 0 {
		n = 1 + g.IntN(300)
	}
	for range n {
		for _, part := range parts {
			c = append(c, part())
		}
	}
	return c
}

func (g *generator) oneOf(all ...command) command { return all[g.IntN(len(all))] }

// fill returns the commands that make the first data. One kind gets the largest collection.
func (g *generator) fill() (all []command) {
	add := func(head command, n, perCommand int, element func(i string) []string) {
		for i := range n {
			if i%perCommand == 0 {
				all = append(all, slices.Clone(head))
			}
			all[len(all)-1] = append(all[len(all)-1], element(strconv.Itoa(i+1))...)
		}
	}
	largest := kinds[g.IntN(len(kinds)-1)] + ":1"
	collection := func(verb, key string, perCommand int, element func(i string) []string) {
		n := g.least + g.IntN(g.least)
		if key == largest {
			n = g.most
		}
		add(command{verb, key}, n, perCommand, element)
	}

	add(command{"MSET"}, g.keys, 500, func(i string) []string { return []string{"user:" + i, i} })
	for _, n := range []string{"0", "1"} {
		collection("RPUSH", "list:"+n, 500, func(i string) []string { return []string{"m" + i} })
		collection("HSET", "hash:"+n, 500, func(i string) []string { return []string{"m" + i, i} })
		collection("SADD", "set:"+n, 500, func(i string) []string { return []string{"m" + i} })
		collection("SADD", "ints:"+n, 500, func(i string) []string { return []string{i} })
		collection("ZADD", "zset:"+n, 500, func(i string) []string { return []string{g.number(), "m" + i} })
		collection("XADD", "stream:"+n, 1, func(i string) []string { return []string{i + "-0", "f", i} })
		all = append(all, command{"XGROUP", "CREATE", "stream:" + n, "g", "0"},
			command{"SET", "text:" + n, strings.Repeat("0123456789", g.text/10)})
	}
	return all
}

// script runs the commands in ARGV, each after the number of its words. It counts the failed ones.
const script = `local i, failed = 1, 0
while i <= #ARGV do
  local reply = redis.pcall(unpack(ARGV, i + 1, i + ARGV[i]))
  if type(reply) == 'table' and reply.err then failed = failed + 1 end
  i = i + ARGV[i] + 1
end
return failed`

func (g *generator) step() (s step) {
	if g.IntN(10) == 0 {
		s.db = 1 + g.IntN(databases-1)
	}
	switch n := g.IntN(5000); {
	case n == 0:
		return step{db: 1, commands: []command{g.oneOf(command{"FLUSHDB"}, command{"SWAPDB", "1", "2"})}}
	case n < 250:
		for range 2 + g.IntN(6) {
			s.commands = append(s.commands, g.command())
		}
	case n < 400:
		eval := command{"EVAL", script, "0"}
		for range 1 + g.IntN(5) {
			c := g.command()
			eval = append(append(eval, strconv.Itoa(len(c))), c...)
		}
		s.commands = []command{eval}
	case n < 440: // a short view between two writes
		s.commands = []command{{"LRANGE", "list:0", "0", strconv.Itoa(g.least)}}
	default:
		s.commands = []command{g.command()}
	}
	return s
}

// anyWrite has the writes of the command table whose results are the same on two servers. Many
// would destroy a large key, so they have keys of their own. onWholeKey copies large values there.
var anyWrite = writes.New(writes.Options{
	Key: anyKey,
	Only: func(c *table.Command) bool {
		return c.Flags&table.Blocking == 0 && !slices.Contains(c.Tips, "nondeterministic_output")
	},
	Without: []string{
		"sec", "ms", "XIDMPRECORD", // these depend on the clock
		"DELIFEQ", "LMOVEM", "keycond", // Redis 8.8 lacks them
	},
	Vars: forms.Vars{"ttl": forms.Phrases("PXAT 4102444800000", "EXAT 4102444900"), "g": forms.OneOf("g")},
})

func anyKey(r *rand.Rand, kind string) string {
	if kind == "hll" {
		return fmt.Sprint("hll:any", r.IntN(3))
	}
	return fmt.Sprint("any:", kind, r.IntN(3))
}

// command returns any write, or more often one that works on the first data and keeps it large.
func (g *generator) command() command {
	switch n := g.IntN(100); {
	case n < 1: // the two stream commands that anyWrite lacks, and that the others need
		return anyWrite.Spell(g.Rand, "XADD t N f v", "XADD t N f v", "XREADGROUP GROUP g m COUNT n STREAMS t >")
	case n < 15:
		return anyWrite.Next(g.Rand)
	}

	switch n := g.IntN(1000); {
	case n < 4:
		return g.onWholeKey()
	case n < 40:
		return g.onText(g.key("text"))
	case n < 400:
		return g.onPlainKeys()
	case n < 500:
		return g.onList(g.key("list"))
	case n < 600:
		return g.onHash(g.key("hash"))
	case n < 660:
		return g.onSet("set", g.name)
	case n < 720:
		return g.onSet("ints", g.number)
	case n < 820:
		return g.onSortedSet(g.key("zset"))
	}
	return g.onStream(g.key("stream"))
}

func (g *generator) onPlainKeys() command {
	// New keys that alternate between one leaf of the order and many others.
	if g.IntN(8) == 0 {
		order := func() string { return "order:" + g.next() }
		return g.some(command{"MSET"}, order, g.number, func() string { return g.plainKey() + ":" + g.num(2) }, g.number)
	}
	key := g.plainKey()
	return g.oneOf(
		command{"SET", key, g.value(), "GET"}, command{"SET", key, g.number(), "PXAT", g.deadline()},
		g.some(command{"MSET"}, g.plainKey, g.number), g.some(command{"DEL"}, g.plainKey),
		command{"INCR", key}, command{"APPEND", key, g.name()}, command{"RENAME", key, g.plainKey()},
		command{"PEXPIREAT", key, g.deadline()}, command{"PERSIST", key}, command{"MOVE", key, g.num(databases)},
	)
}

func (g *generator) onWholeKey() command {
	kind := kinds[g.IntN(len(kinds))]
	return g.oneOf(
		command{"COPY", g.key(kind), g.spareKey(kind), "REPLACE"}, command{"RENAME", g.spareKey(kind), g.spareKey(kind)},
		command{"DEL", g.spareKey(kind), g.spareKey(kind)}, command{"UNLINK", g.spareKey("set"), g.spareKey("zset")},
		command{"PEXPIREAT", g.key(kind), g.deadline()}, command{"COPY", g.key(kind), anyKey(g.Rand, kind), "REPLACE"},
		command{"SUNIONSTORE", g.spareKey("set"), g.key("set"), g.spareKey("ints")},
		command{"ZINTERSTORE", g.spareKey("zset"), "2", g.key("zset"), g.key("zset"), "AGGREGATE", "MAX"},
	)
}

func (g *generator) onText(key string) command {
	at := g.text
	if key > "text:1" {
		at = 9000
	}
	return g.oneOf(
		command{"SETRANGE", key, g.num(at), g.value()}, command{"APPEND", key, g.value()},
		command{"SETBIT", key, g.num(8 * at), g.num(2)}, command{"BITFIELD", key, "INCRBY", "u8", g.num(8 * at), "7"},
		g.some(command{"PFADD", g.key("hll")}, g.name),
	)
}

func (g *generator) onList(key string) command {
	return g.oneOf(
		g.some(command{"RPUSH", key}, g.name), command{"LPUSH", key, g.value()}, command{"RPOP", key, g.num(8)},
		command{"LSET", key, g.number(), g.value()}, command{"LINSERT", key, "BEFORE", g.name(), g.name()},
		command{"LREM", key, "1", g.name()}, command{"LTRIM", key, g.num(3), "-1"},
		command{"LMOVE", key, g.key("list"), "LEFT", "RIGHT"},
	)
}

func (g *generator) onHash(key string) command {
	return g.oneOf(
		g.some(command{"HSET", key}, g.name, g.number), command{"HSET", key, g.name(), g.value()},
		g.some(command{"HDEL", key}, g.name), command{"HINCRBY", key, g.name(), "3"},
		command{"HPEXPIREAT", key, g.deadline(), "FIELDS", "1", g.name()}, command{"HPERSIST", key, "FIELDS", "1", g.name()},
	)
}

func (g *generator) onSet(kind string, member func() string) command {
	key := g.key(kind)
	return g.oneOf(
		g.some(command{"SADD", key}, member), g.some(command{"SREM", key}, member),
		command{"SMOVE", key, g.key(kind), member()}, command{"SINTERCARD", "2", key, g.key(kind), "LIMIT", g.num(9)},
	)
}

func (g *generator) onSortedSet(key string) command {
	return g.oneOf(
		g.some(command{"ZADD", key}, g.number, g.name), g.some(command{"ZREM", key}, g.name),
		command{"ZINCRBY", key, g.num(100), g.name()}, command{"ZPOPMIN", key}, command{"ZRANK", key, g.name()},
		command{"GEOADD", key, g.num(180), g.num(80), g.name()},
		command{"ZINTERCARD", "2", key, g.key("set"), "LIMIT", g.num(9)},
	)
}

func (g *generator) onStream(key string) command {
	consumer := "c" + g.num(5)
	if g.IntN(100) == 0 {
		return g.oneOf(
			command{"XGROUP", "DELCONSUMER", key, "g", consumer}, command{"XGROUP", "CREATE", key, "g", "0"},
			command{"XTRIM", key, "MINID", g.num(g.least / 10)},
		)
	}
	return g.oneOf(
		command{"XADD", key, g.next() + "-0", "f", g.value()}, command{"XDEL", key, g.oldID()},
		command{"XREADGROUP", "GROUP", "g", consumer, "COUNT", "20", "STREAMS", key, ">"},
		g.some(command{"XACK", key, "g"}, g.oldID), command{"XPENDING", key, "g"},
		command{"XAUTOCLAIM", key, "g", consumer, "0", g.oldID(), "COUNT", "5"},
	)
}
