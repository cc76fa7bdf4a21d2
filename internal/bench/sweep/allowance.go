package sweep

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/bench"
)

// scratch is the prefix of the keys that an allowance writes.
const scratch = "scratch:"

// logsResult reports whether kevy logs all elements that the command produces.
func (c command) logsResult() bool {
	verbs := []string{"COPY", "RENAME", "RENAMENX", "MOVE", "RESTORE", "RESTORE-ASKING"}
	return slices.Contains(verbs, c.verb()) || strings.Contains(c.text, "STORE ")
}

// rewrites has for each type the command that reads all elements, the command that writes them, and
// the number of words of an element.
var rewrites = map[any]struct {
	read, write string
	words       int
}{
	"string": {"GET %s", "SET", 1},
	"hash":   {"HGETALL %s", "HSET", 2},
	"list":   {"LRANGE %s 0 -1", "RPUSH", 1},
	"set":    {"SMEMBERS %s", "SADD", 1},
	"zset":   {"ZRANGE %s 0 -1 WITHSCORES", "ZADD", 2},
	"stream": {"XRANGE %s - +", "XADD", 3},
}

// allowance returns requests that write the result of a row to a new key in each pass. The row has
// run once. Its result is in the key "out" if that key exists, and else in "key".
func (s *server) allowance(name string) (requests []bench.Request, err error) {
	key := "out"
	kind, err := s.ask("TYPE out")
	if kind == "none" {
		key = "key"
		kind, err = s.ask("TYPE key")
	}
	if err != nil {
		return nil, err
	}
	rewrite, ok := rewrites[kind]
	if !ok {
		return nil, fmt.Errorf("the result has the type %v", kind)
	}
	elements, err := s.ask(fmt.Sprintf(rewrite.read, key))
	if err != nil {
		return nil, err
	}

	words, perRequest := flatten(nil, elements), batch
	switch kind {
	case "stream":
		perRequest = 1
	case "zset": // ZADD takes the score first
		for i := 0; i+1 < len(words); i += 2 {
			words[i], words[i+1] = words[i+1], words[i]
		}
	}
	head := []string{rewrite.write, scratch + name + bench.PassNumber}
	for part := range slices.Chunk(words, perRequest*rewrite.words) {
		requests = append(requests, bench.Request{Args: slices.Concat(head, part)})
	}
	return requests, nil
}

// removeScratch deletes what allowances have written. It runs between measurements: freeing the
// elements is not part of an allowance.
func (s *server) removeScratch() error {
	keys, err := s.ask("KEYS " + scratch + "*")
	if del := flatten([]string{"DEL"}, keys); err == nil && len(del) > 1 {
		_, err = s.client.Ask(del...)
	}
	return err
}

// flatten appends the strings of a reply to words.
func flatten(words []string, reply any) []string {
	switch reply := reply.(type) {
	case string:
		words = append(words, reply)
	case []any:
		for _, part := range reply {
			words = flatten(words, part)
		}
	}
	return words
}
