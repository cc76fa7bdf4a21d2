package failover

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/anishathalye/porcupine"

	"github.com/kevydb/kevy/internal/testkit/wire"
)

// object is a few keys that no other object has, so porcupine checks each object by itself.
type object struct {
	name string
	kind *kind
	open atomic.Int32 // writes that never returned; each doubles the work of the check
}

// kind is a data type: how to read all of an object, and how to change it. A state is a string, and
// the state of missing keys is "".
type kind struct {
	name  string
	read  func(key string) call
	write func(key string, rng *rand.Rand, unique int64) call
}

// call is the input of an operation.
type call struct {
	commands [][]string // the reply to the last one counts
	// apply returns the next state and the reply, as flatten spells it.
	apply func(state string) (next, reply string)
}

// outcome is the output of an operation.
type outcome struct {
	reply   string
	unknown bool // the connection ended first
}

func command(apply func(string) (string, string), args ...string) call {
	return call{[][]string{args}, apply}
}

func wholeState(state string) (next, reply string) { return state, state }

func get(key string) call { return command(wholeState, "GET", key) }

func readList(key string) call { return command(wholeState, "LRANGE", key, "0", "-1") }

var kinds = []*kind{
	{"register", get, writeRegister},
	{"counter", get, writeCounter},
	{"list", readList, writeList},
	{"transaction", readFields, writeFields},
}

func writeRegister(key string, rng *rand.Rand, unique int64) call {
	v := strconv.FormatInt(unique, 10)
	switch rng.IntN(6) {
	case 0:
		return command(func(s string) (string, string) { return "", s }, "GETDEL", key)
	case 1:
		return command(func(s string) (string, string) {
			if s != "" {
				return s, "0"
			}
			return v, "1"
		}, "SETNX", key, v)
	case 2:
		return command(func(s string) (string, string) { return v, s }, "SET", key, v, "GET")
	}
	return command(func(string) (string, string) { return v, "OK" }, "SET", key, v)
}

func writeCounter(key string, _ *rand.Rand, unique int64) call {
	return command(func(s string) (string, string) {
		n, _ := strconv.ParseInt(s, 10, 64) // a missing key is 0
		s = strconv.FormatInt(n+unique, 10)
		return s, s
	}, "INCRBY", key, strconv.FormatInt(unique, 10))
}

func writeList(key string, rng *rand.Rand, unique int64) call {
	if rng.IntN(2) == 0 {
		return command(func(s string) (string, string) {
			first, rest, _ := strings.Cut(s, ",")
			return rest, first
		}, "LPOP", key)
	}
	return push(key, unique)
}

// queue is a list that is often empty, so that its pops block.
var queue = &kind{"queue", readList, func(key string, rng *rand.Rand, unique int64) call {
	if rng.IntN(2) == 0 {
		return push(key, unique)
	}
	return command(func(s string) (string, string) {
		if s == "" {
			return "", "" // the time is over
		}
		first, rest, _ := strings.Cut(s, ",")
		return rest, key + "," + first
	}, "BLPOP", key, "0.3")
}}

func push(key string, unique int64) call {
	v := strconv.FormatInt(unique, 10)
	return command(func(s string) (string, string) {
		s = strings.TrimPrefix(s+","+v, ",")
		return s, strconv.Itoa(strings.Count(s, ",") + 1)
	}, "RPUSH", key, v)
}

// fields is how many keys an object of transactions has. Almost always they are on several shards.
const fields = 6

func fieldKey(key string, i int) string { return key + ":" + strconv.Itoa(i) }

func splitFields(state string) []string {
	if state == "" {
		return make([]string, fields)
	}
	return strings.Split(state, ",")
}

func readFields(key string) call {
	args := []string{"MGET"}
	for i := range fields {
		args = append(args, fieldKey(key, i))
	}
	return command(func(s string) (string, string) { return s, strings.Join(splitFields(s), ",") }, args...)
}

const setTwoScript = "redis.call('SET', KEYS[1], ARGV[1]) redis.call('SET', KEYS[2], ARGV[1]) " +
	"return {'OK', 'OK', redis.call('GET', KEYS[3])}"

// writeFields sets two keys and reads a third one, in a transaction or a script.
func writeFields(key string, rng *rand.Rand, unique int64) call {
	v, at := strconv.FormatInt(unique, 10), rng.Perm(fields)
	x, y, z := fieldKey(key, at[0]), fieldKey(key, at[1]), fieldKey(key, at[2])
	apply := func(s string) (string, string) {
		values := splitFields(s)
		values[at[0]], values[at[1]] = v, v
		return strings.Join(values, ","), "OK,OK," + values[at[2]]
	}
	if rng.IntN(3) == 0 {
		return command(apply, "EVAL", setTwoScript, "3", x, y, z, v)
	}
	return call{[][]string{{"MULTI"}, {"SET", x, v}, {"SET", y, v}, {"GET", z}, {"EXEC"}}, apply}
}

// flatten spells a reply: nil is empty, and commas separate the elements of an array.
func flatten(r *wire.Reply) string {
	if r.Null {
		return ""
	}
	if !r.IsAggregate() {
		return r.Text()
	}
	parts := make([]string, len(r.Elems))
	for i := range r.Elems {
		parts[i] = flatten(&r.Elems[i])
	}
	return strings.Join(parts, ",")
}

// model is the specification of one object. An operation with an unknown outcome never returns, so
// the checker may also place it after all others, as if it had not happened.
var model = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		next, reply := input.(call).apply(state.(string))
		got := output.(outcome)
		return got.unknown || got.reply == reply, next
	},
	DescribeOperation: func(input, output any) string {
		commands := slices.Concat(input.(call).commands...)
		if got := output.(outcome); !got.unknown {
			return fmt.Sprintf("%s -> %q", strings.Join(commands, " "), got.reply)
		}
		return strings.Join(commands, " ") + " -> unknown"
	},
}
