package command

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

// movedAtOnce returns the lists after LMOVEM, and its reply, as the documentation of Redis 8.10
// describes them: with OBO each element is popped and pushed before the next one, with BULK the
// elements keep their order.
func movedAtOnce(source, dest []string, same bool, from, to side, n int, bulk bool) (s, d, reply []string) {
	n = min(n, len(source))
	block, rest := source[:n], source[n:]
	if from == right {
		block, rest = source[len(source)-n:], source[:len(source)-n]
	}
	block = slices.Clone(block)
	if !bulk && from == to {
		slices.Reverse(block)
	}
	if same {
		dest = rest
	}
	if to == left {
		dest = slices.Concat(block, dest)
	} else {
		dest = slices.Concat(dest, block)
	}
	if same {
		rest = dest
	}
	return rest, dest, block
}

// TestMoveMany compares LMOVEM with a model: random lists, ends, counts and orders, within one list
// and between two. A list that only changes its order keeps its deadline.
func TestMoveMany(t *testing.T) {
	tier.Long(t)
	r := rand.New(rand.NewPCG(810, 1))
	for round := range 2000 {
		h := newHarness(t, 1+round%3)
		lists := map[string][]string{}
		for _, key := range []string{"l", "m"} {
			for range r.IntN(6) + 1 {
				lists[key] = append(lists[key], strings.Repeat("x", r.IntN(2)*700)+strconv.Itoa(r.IntN(100)))
			}
			h.exec(words(append([]string{"RPUSH", key}, lists[key]...)...))
			h.run("EXPIRE", key, "100")
		}

		dest := []string{"l", "m"}[r.IntN(2)]
		from, to, n, bulk := side(r.IntN(2) == 1), side(r.IntN(2) == 1), 1+r.IntN(8), r.IntN(2) == 1
		request := []string{"LMOVEM", "l", dest, sideWord(from), sideWord(to), "COUNT", strconv.Itoa(n), "OBO"}
		if bulk {
			request[7] = "BULK"
		}
		got := h.exec(words(request...))
		s, d, moved := movedAtOnce(lists["l"], lists[dest], dest == "l", from, to, n, bulk)

		about := fmt.Sprintf("round %d: %q of %.80q to %.80q", round, request, lists["l"], lists[dest])
		if want := arrayOf(moved); got != want {
			t.Fatalf("%s: got %.300q, want %.300q", about, got, want)
		}
		for key, want := range map[string][]string{"l": s, dest: d} {
			if got := h.exec(words("LRANGE", key, "0", "-1")); got != arrayOf(want) {
				t.Fatalf("%s: %s is %.300q, want %.300q", about, key, got, want)
			}
			if got := h.exec(words("TTL", key)); len(want) > 0 && got != ":100\r\n" {
				t.Fatalf("%s: %s has the time to live %q", about, key, got)
			}
		}
	}
}

func sideWord(s side) string {
	if s == left {
		return "LEFT"
	}
	return "right"
}

func arrayOf(elements []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(elements))
	for _, e := range elements {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(e), e)
	}
	return b.String()
}

// TestMoveManyErrors checks the errors of LMOVEM and BLMOVEM, which change nothing.
func TestMoveManyErrors(t *testing.T) {
	h := newHarness(t, 2)
	h.exec(words("RPUSH", "l", "a", "b"))
	h.exec(words("SET", "s", "1"))
	for request, want := range map[string]string{
		"LMOVEM l m LEFT":                            "-ERR wrong number of arguments for 'lmovem' command\r\n",
		"LMOVEM l m LEFT UP":                         "-" + msgSyntax + "\r\n",
		"LMOVEM l m LEFT LEFT COUNT 1":               "-" + msgSyntax + "\r\n",
		"LMOVEM l m LEFT LEFT COUNT 1 OBO more":      "-" + msgSyntax + "\r\n",
		"LMOVEM l m LEFT LEFT MANY 1 OBO":            "-" + msgSyntax + "\r\n",
		"LMOVEM l m LEFT LEFT COUNT 1 SOME":          "-" + msgSyntax + "\r\n",
		"LMOVEM l m LEFT LEFT COUNT 0 OBO":           "-" + msgCountPositive + "\r\n",
		"LMOVEM l m LEFT LEFT EXACTLY x BULK":        "-" + msgCountPositive + "\r\n",
		"LMOVEM s m LEFT LEFT":                       "-" + msgWrongType + "\r\n",
		"LMOVEM l s LEFT LEFT COUNT 2 BULK":          "-" + msgWrongType + "\r\n",
		"BLMOVEM l m LEFT LEFT x":                    "-" + msgTimeoutFloat + "\r\n",
		"BLMOVEM l m LEFT LEFT -1 COUNT 1 OBO":       "-" + msgTimeoutNeg + "\r\n",
		"LMOVEM none m LEFT LEFT COUNT 1 OBO":        "*-1\r\n",
		"LMOVEM l m LEFT LEFT EXACTLY 3 OBO":         "*-1\r\n",
		"BLMOVEM l m LEFT LEFT 0 EXACTLY 3 OBO":      "*-1\r\n",
		"BLMOVEM l m LEFT LEFT 0 EXACTLY 3 OBO more": "-" + msgSyntax + "\r\n",
	} {
		if got := h.exec(fields(request)); got != want {
			t.Errorf("%s: got %q, want %q", request, got, want)
		}
	}
	if got := h.exec(words("LRANGE", "l", "0", "-1")); got != arrayOf([]string{"a", "b"}) {
		t.Errorf("the list has changed: %q", got)
	}
}
