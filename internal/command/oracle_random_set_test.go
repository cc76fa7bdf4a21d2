package command

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	setKeys    = []string{"s", "t", "u", "v", "w"}
	setMembers = []string{
		"", "a", "b", "c", "-0", "01", "9223372036854775807", "9223372036854775808",
		"-9223372036854775808", "70000", "-70000", "65535", "65536", "x\x00y", strings.Repeat("z", 80),
	}
	setShapes = map[string][]string{
		"sadd": {"km", "kmmm", "kI", "kI", "kM", "kT"}, "srem": {"km", "kmmm", "kM", "kI", "kT"}, "scard": {"k"},
		"sismember": {"km"}, "smismember": {"kmmm"}, "smembers": {"k"}, "smove": {"kkm", "kkm"}, "spop": {"kp", "kz"},
		"srandmember": {"kp", "kz"}, "sinter": {"k", "kk", "kkk"}, "sunion": {"k", "kk", "kkk"}, "sdiff": {"k", "kk", "kkk"},
		"sintercard": {"2kk", "3kkk", "2kkl", "2k"}, "sinterstore": {"kk", "kkk", "kkkk"}, "sunionstore": {"kk", "kkk"},
		"sdiffstore": {"kk", "kkk", "kkkk"}, "sscan": {"k0"}, "sort": {"ka", "kad", "kads", "kb", "kbs"},
		"sort_ro": {"ka", "kb"},
		"set":     {"km"}, "del": {"k"}, "rename": {"kk"}, "copy": {"kk", "kkr"}, "type": {"k"}, "get": {"k"},
		"expire": {"kt"},
		"ttl":    {"k"}, "zadd": {"k1m"}, "lpush": {"kmm"}, "object": {"ek"},
	}
)

// setRequest returns a request of a shape. k: key, m: member, I: many integers, M: many other
// members, T: some of each. The other letters are options.
func setRequest(r *rand.Rand, name string) [][]byte {
	args := []string{name}
	shapes := setShapes[name]
	base, spread := r.IntN(3)*1000, []int{20, 300, 5000}[r.IntN(3)]
	options := map[rune][]string{
		'p': {"1000000"}, 'z': {"0"}, '2': {"2"}, '3': {"3"}, '1': {"1"}, 'l': {"LIMIT", strconv.Itoa(r.IntN(4))},
		'0': {"0", "COUNT", "100000"}, 'r': {"REPLACE"}, 't': {"1000000"}, 'e': {"encoding"}, 'a': {"ALPHA"}, 'd': {"DESC"},
		's': {"STORE", setKeys[r.IntN(len(setKeys))]}, 'b': {"BY", "nosort"},
	}
	for _, letter := range shapes[r.IntN(len(shapes))] {
		switch letter {
		case 'k':
			args = append(args, setKeys[r.IntN(len(setKeys))])
		case 'm':
			args = append(args, setMembers[r.IntN(len(setMembers))])
		case 'I', 'M', 'T':
			for range 1 + r.IntN(300) {
				m := strconv.Itoa(base + r.IntN(spread))
				if letter == 'M' || letter == 'T' && r.IntN(10) == 0 {
					m = "m" + m
				}
				args = append(args, m)
			}
		default:
			args = append(args, options[letter]...)
		}
	}
	return words(args...)
}

// TestOracleRandomSet compares long random sequences of commands for sets with redis-server.
func TestOracleRandomSet(t *testing.T) {
	o := startOracle(t)
	names := append(commandsOf(setShapes), "sadd", "sadd", "sadd", "sadd")
	names = slices.DeleteFunc(names, func(name string) bool { return name == "object" && o.older("7.2") })
	o.rounds(t, 150, 9, func(r *round) {
		for range 200 {
			args := setRequest(r.Rand, r.pick(names...))
			r.h.ctx.Rand = r.Uint64()
			if string(args[0]) == "sort" && !slices.ContainsFunc(args, func(b []byte) bool { return string(b) == "nosort" }) {
				r.compare(args)
			} else {
				r.compare(args, sortReply)
			}
		}
	})
}
