package sweep

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/bench"
)

// batch is the number of elements in one request that fills a key.
const batch = 500

// command is one command of a row.
type command struct {
	text   string // with its placeholders
	accept bench.Content
}

// parseRow splits a row into its commands.
func parseRow(row string) (commands []command) {
	accepts := map[string]bench.Content{"0": bench.Zero, "any": bench.Nothing}
	for text := range strings.SplitSeq(row[len(modeOf(row)):], "; ") {
		text, accept, _ := strings.Cut(text, " -> ")
		times := 1
		if count, rest, ok := strings.Cut(text, "* "); ok {
			if n, err := strconv.Atoi(count); err == nil {
				times, text = n, rest
			}
		}
		commands = append(commands, slices.Repeat([]command{{text, accepts[accept]}}, times)...)
	}
	return commands
}

// verb returns the name of the command.
func (c command) verb() string {
	verb, _, _ := strings.Cut(c.text, " ")
	return verb
}

// requests returns what the command sends for a key of the given size. A word that is a key of
// words is replaced by its value, which may have blanks.
func (c command) requests(size int, words map[string]string) (requests []bench.Request) {
	text := strings.NewReplacer(
		"{i}", bench.PassKey, "{j}", bench.KeyNumber, "{n}", bench.PassNumber,
		"{size}", strconv.Itoa(size), "{half}", strconv.Itoa(size/2), "{middle}", number(size/2),
	).Replace
	add := func(args []string) { requests = append(requests, bench.Request{Args: args, Accept: c.accept}) }
	split := func(s string) []string {
		args := strings.Fields(s)
		for i, arg := range args {
			if value, ok := words[arg]; ok {
				args[i] = value
			} else if strings.Contains(arg, "{") {
				args[i] = text(arg)
			}
		}
		return args
	}

	head, tail, batched := strings.Cut(c.text, " ... ")
	switch {
	case batched:
		for first := 0; first < size; first += batch {
			args := split(head)
			for e := first; e < min(first+batch, size); e++ {
				args = append(args, split(withElement(tail, e, size))...)
			}
			add(args)
		}
	case strings.Contains(head, "{e}"):
		for e := range size {
			add(split(withElement(head, e, size)))
		}
	default:
		add(split(head))
	}
	return requests
}

// withElement fills in the placeholders of element e.
func withElement(text string, e, size int) string {
	text = strings.ReplaceAll(text, "{e}", number(e))
	if strings.Contains(text, "{e+half}") {
		text = strings.ReplaceAll(text, "{e+half}", number(e+size/2))
	}
	if strings.Contains(text, "{place}") {
		// A grid with about 100 m between its points: a small search finds as many at any size.
		const columns = 300
		text = strings.ReplaceAll(text, "{place}", fmt.Sprintf("13.%03d 52.%03d", e%columns, e/columns))
	}
	return text
}

// number formats n as bench.Load formats its numbers.
func number(n int) string { return fmt.Sprintf("%0*d", len(bench.KeyNumber), n) }

// letters returns n random letters, always the same.
func letters(n int) string {
	random := rand.New(rand.NewPCG(0, 0))
	text := make([]byte, n)
	for i := range text {
		text[i] = 'a' + byte(random.IntN(26))
	}
	return string(text)
}
