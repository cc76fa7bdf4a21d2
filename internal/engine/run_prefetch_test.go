package engine

import (
	"bytes"
	"fmt"
	"testing"
)

// TestGuessKeys also has requests that are wrong: the guess comes before any check.
func TestGuessKeys(t *testing.T) {
	for request, want := range map[string]string{
		"PING":                       "[] 1 ",
		"SET k v":                    "[k] 1 ",
		"hset k f v":                 "[k] 1 f",
		"HTTL k FIELDS 1 f":          "[k] 1 f",
		"HTTL k FIELDS 1":            "[k] 1 FIELDS",
		"hsetex k ex 9 fields 1 f v": "[k] 1 f",
		"SMOVE a b m":                "[a] 1 m",
		"ZADD k 1 m":                 "[k] 1 m",
		"MGET a b":                   "[a b] 1 ",
		"MSET a 1 b 2":               "[a 1 b 2] 2 ",
		"EVALSHA x 2 a b c":          "[a b] 1 ",
		"EVALSHA x 0":                "[] 1 ",
		"EVALSHA x 9 a":              "[a] 1 ",
		"EVALSHA x -1 a":             "[a] 1 ",
		"EVALSHA x ":                 "[x] 1 ",
	} {
		keys, step, element := guessKeys(bytes.Split([]byte(request), []byte(" ")))
		if got := fmt.Sprintf("%s %d %s", keys, step, element); got != want {
			t.Errorf("%q: %q, want %q", request, got, want)
		}
	}
}
