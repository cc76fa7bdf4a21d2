package command

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

var (
	listKeys     = []string{"l", "m", "n", "o"}
	listElements = []string{
		"", "a", "b", "c", "d", "0", "-1", "127", "128", "4096", "65536", "9223372036854775807", "007",
		"x\x00y", strings.Repeat("y", 70), strings.Repeat("z", 300), strings.Repeat("w", 5000),
	}
	listShapes = map[string][]string{
		"lpush": {"ke", "keee", "kE", "kE"}, "rpush": {"ke", "keee", "kE", "kE"}, "lpushx": {"ke", "kee"}, "rpushx": {"kE"},
		"lpop": {"k", "kn", "ki"}, "rpop": {"k", "kn", "ki"}, "llen": {"k"}, "lrange": {"k0_", "kii", "kii"},
		"lindex": {"ki", "ki"},
		"lset":   {"kie", "kie", "kie"}, "linsert": {"kbee", "kaee"}, "lrem": {"kie", "kne", "k0e"},
		"ltrim": {"kii", "k0i", "ki_"}, "lpos": {"ke", "keRi", "keCn", "keRiCn", "keMn", "keRiCnMn"},
		"lmove": {"kkss", "kkss"}, "rpoplpush": {"kk"}, "lmpop": {"1ks", "2kks", "1ksCn", "2kksCn"}, "del": {"k"},
		"rename": {"kk"},
		"copy":   {"kk", "kkr"}, "type": {"k"}, "set": {"ke"}, "expire": {"kt"}, "ttl": {"k"}, "persist": {"k"},
		"exists": {"k"},
	}
)

// listRequest returns a request of a shape. k: key, e: element, E: many elements, i: index, n:
// count, s: side. The other letters are options.
func listRequest(r *rand.Rand, name string) [][]byte {
	pick := func(pool []string) string { return pool[r.IntN(len(pool))] }
	args := []string{name}
	options := map[rune]string{
		'0': "0", '_': "-1", '1': "1", '2': "2", 'b': "BEFORE", 'a': "AFTER", 'R': "RANK", 'C': "COUNT",
		'M': "MAXLEN", 'r': "REPLACE", 't': "1000000",
	}
	for _, letter := range pick(listShapes[name]) {
		switch letter {
		case 'k':
			args = append(args, pick(listKeys))
		case 'e':
			args = append(args, pick(listElements[:1+r.IntN(len(listElements))]))
		case 'E':
			for range 1 + r.IntN(250) {
				args = append(args, listElements[r.IntN(len(listElements)-1-r.IntN(5))])
			}
		case 'i':
			most := []int{40, 1500}[r.IntN(2)]
			args = append(args, strconv.Itoa(r.IntN(2*most+1)-most))
		case 'n':
			args = append(args, strconv.Itoa(r.IntN(60)))
		case 's':
			args = append(args, pick([]string{"LEFT", "RIGHT", "left"}))
		default:
			args = append(args, options[letter])
		}
	}
	return words(args...)
}

// TestOracleRandomList compares long random sequences of commands for lists with redis-server.
func TestOracleRandomList(t *testing.T) {
	names := append(commandsOf(listShapes), "lpush", "rpush", "lpush", "rpush", "linsert", "lset")
	startOracle(t).rounds(t, 120, 9, func(r *round) {
		for range 200 {
			r.compare(listRequest(r.Rand, r.pick(names...)))
		}
	})
}
