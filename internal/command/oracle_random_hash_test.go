package command

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	hashKeys   = []string{"h", "i", "j", "s"}
	hashNames  = []string{"a", "b", "c", "d", "e", "f1", "f2", "f3", "", "long" + strings.Repeat("n", 80)}
	hashValues = append([]string{strings.Repeat("v", 300), strings.Repeat("w", 3000)}, poolValues...)
	hashShapes = map[string][]string{
		"hset": {"kfv", "kfvfv", "kfvfvfv", "kfvf", "kn"}, "hmset": {"kfv", "kfvfv"}, "hsetnx": {"kfv"}, "hget": {"kf"},
		"hmget": {"kff", "kfff"}, "hgetall": {"k"}, "hdel": {"kf", "kff", "kfff"}, "hexists": {"kf"}, "hincrby": {"kfi"},
		"hincrbyfloat": {"kfv"}, "hkeys": {"k"}, "hvals": {"k"}, "hlen": {"k"}, "hstrlen": {"kf"}, "hrandfield": {"ki"},
		"hscan": {"k0"}, "set": {"kv"}, "del": {"k"}, "rename": {"kk"}, "copy": {"kk", "kkr"}, "type": {"k"}, "get": {"k"},
		"expire": {"kt"}, "persist": {"k"}, "getset": {"kv"},
	}
)

// hashRequest returns a request of a shape. k: key, f: field, v: value, n: many fields with values,
// t: time, i: integer.
func hashRequest(r *rand.Rand, name string) [][]byte {
	args := []string{name}
	shapes := hashShapes[name]
	for _, letter := range shapes[r.IntN(len(shapes))] {
		switch letter {
		case 'k':
			args = append(args, hashKeys[r.IntN(len(hashKeys))])
		case 'f':
			args = append(args, hashNames[r.IntN(len(hashNames))])
		case 'v':
			args = append(args, hashValues[r.IntN(len(hashValues))])
		case 'i':
			args = append(args, poolInts[r.IntN(len(poolInts))])
		case 't':
			args = append(args, "1000000")
		case 'r':
			args = append(args, "REPLACE")
		case '0':
			args = append(args, "0", "COUNT", "1000")
		case 'n':
			for range r.IntN(200) {
				args = append(args, fmt.Sprint("m", r.IntN(300)), "x")
			}
		}
	}
	return words(args...)
}

// TestOracleRandomHash compares long random sequences of commands for hashes with redis-server.
func TestOracleRandomHash(t *testing.T) {
	names := commandsOf(hashShapes)
	startOracle(t).rounds(t, 100, 8, func(r *round) {
		for range 200 {
			args := hashRequest(r.Rand, r.pick(names...))
			if string(args[0]) == "hrandfield" { // whole hashes only
				args[2] = []byte("1000000")
			}
			r.compare(args, sortReply, sortPairs)
		}
	})
}

// sortPairs sorts a RESP3 map, as sortReply sorts an array.
func sortPairs(s string) string {
	if s == "" || s[0] != '%' {
		return s
	}
	return sortReply("*" + s[1:])
}

// TestOracleFields compares the deadlines of hash fields with Redis 7.4.
func TestOracleFields(t *testing.T) {
	o := startNewest(t, "redis74")
	for _, proto := range []int{2, 3} {
		o.run(t, words("HELLO", strconv.Itoa(proto)))
		for _, shards := range []int{1, 3} {
			runScript(t, o, "testdata/oracle74/hash_fields.txt", proto, shards)
		}
	}
}

// TestOracleRandomFields compares random sequences of these commands. All deadlines are far in the
// future or in the past.
func TestOracleRandomFields(t *testing.T) {
	o := startNewest(t, "redis74")
	shapes := map[string]string{
		"HSET": "kfv", "HDEL": "kf", "HEXPIREAT": "kdwF", "HPEXPIREAT": "kdwF", "HPERSIST": "kF",
		"HEXPIRETIME": "kF", "HPEXPIRETIME": "kF", "HINCRBY": "kfi", "HGETALL": "k", "COPY": "kkr",
		"RENAME": "kk", "HLEN": "k",
		"HSETNX": "kfv", "HMSET": "kfvfv",
	}
	names := slices.Sorted(maps.Keys(shapes))
	o.rounds(t, 60, 9, func(r *round) {
		for range 300 {
			args := []string{r.pick(names...)}
			for _, letter := range shapes[args[0]] {
				switch letter {
				case 'k':
					args = append(args, r.pick("h", "i"))
				case 'f':
					args = append(args, r.pick(hashNames[:8]...))
				case 'v':
					args = append(args, r.pick("1", "2", "text"))
				case 'i':
					args = append(args, r.pick("1", "-5"))
				case 'd':
					args = append(args, r.pick("1", "0", "4000000000", "4000000001", "5000000000", "4000000000500", "-1", "x"))
				case 'w':
					if w := r.pick("", "NX", "XX", "GT", "LT"); w != "" {
						args = append(args, w)
					}
				case 'r':
					args = append(args, "REPLACE")
				case 'F':
					n := 1 + r.IntN(4)
					args = append(args, "FIELDS", strconv.Itoa(n))
					for range n {
						args = append(args, r.pick(hashNames[:8]...))
					}
				}
			}
			r.compare(words(args...), sortReply, sortPairs)
		}
	})
}
