package relaytest

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/testkit/writes"
)

// The databases of the workload. FLUSHDB hits only the last one, so most keys live long.
var databases = []string{"0", "1", "7"}

// outboxKey is the stream that a relay with --emit outbox publishes.
const outboxKey = "outbox"

// workload makes random writes of all types. Many of them add to a key, so that a change that is
// lost or repeated stays visible.
type workload struct {
	*rand.Rand

	keys   int  // of each type and database
	expire bool // some keys expire during the test
	serial int
	table  *writes.Generator

	commands [][][]byte
	changes  int // that the commands make at least
}

func newWorkload(seed uint64, keys int) *workload {
	w := &workload{Rand: rand.New(rand.NewPCG(seed, 2)), keys: keys}
	w.table = writes.New(writes.Options{
		Key: func(_ *rand.Rand, kind string) string { return w.key(kind) },
		Vars: forms.Vars{
			"k":   forms.Arg(func(*rand.Rand) string { return w.key("any") }), // the others keep their types
			"v":   forms.Arg(func(*rand.Rand) string { return w.value() }),
			"ms":  forms.Arg(func(*rand.Rand) string { return w.ttl() }),
			"ttl": func(*rand.Rand) []string { return []string{"PX", w.ttl()} },
			"sec": forms.OneOf("86400"), "m": forms.Number("", 0, 3), "db": forms.OneOf(databases...),
		},
	})
	return w
}

// add appends a command that makes at least so many changes.
func (w *workload) add(changes int, args ...string) {
	w.commands = append(w.commands, wire.Bytes(args...))
	w.changes += changes
}

// key returns a key for one type. A few keys are hot, and some are not text.
func (w *workload) key(kind string) string {
	switch n := w.IntN(w.keys); w.IntN(40) {
	case 0:
		return kind + ":hot" + strconv.Itoa(n%50)
	case 1:
		return kind + ":\xff\x00" + strconv.Itoa(n)
	case 2:
		return kind + ":'\"\n é" + strconv.Itoa(n)
	default:
		return kind + ":" + strconv.Itoa(n)
	}
}

// value returns a value that no other write has.
func (w *workload) value() string {
	w.serial++
	value := "v" + strconv.Itoa(w.serial)
	switch n := w.IntN(500); {
	case n == 0:
		return value + strings.Repeat(".", w.IntN(3000))
	case n < 10:
		return value + "\x00\xfe"
	case n < 20:
		return value + "\\\"\r\n日本"
	}
	return value
}

func (w *workload) number(below int) string { return strconv.Itoa(w.IntN(below)) }

// ttl returns milliseconds that end during the test, or long after it.
func (w *workload) ttl() string {
	if w.expire && w.IntN(2) == 0 {
		return strconv.Itoa(1 + w.IntN(200))
	}
	return strconv.Itoa(86_400_000 + w.IntN(200))
}

// next returns a pipeline, and the number of changes that it makes at least.
func (w *workload) next(size int) (commands [][][]byte, changes int) {
	w.commands, w.changes = nil, 0
	w.add(0, "SELECT", databases[w.IntN(len(databases))])
	w.message()
	for w.changes < size {
		switch n := w.IntN(1000); {
		case n < 30:
			w.add(0, "MULTI")
			for range 2 + w.IntN(6) {
				w.write()
			}
			w.message()
			w.add(0, "EXEC")
		case n < 40:
			w.script(1 + w.IntN(10))
		case n < 150:
			w.move()
		default:
			w.write()
		}
	}
	return w.commands, w.changes
}

func (w *workload) message() {
	w.add(1, "XADD", outboxKey, "MAXLEN", "0", "*", "key", w.number(20), "value", w.value(), "trace", w.number(1000))
}

// script adds a transaction of n changes.
func (w *workload) script(n int) {
	const script = `for i, key in ipairs(KEYS) do redis.call('RPUSH', key, ARGV[1] .. i) end`
	args := []string{"EVAL", script, strconv.Itoa(n)}
	for range n {
		args = append(args, w.key("list"))
	}
	w.add(n, append(args, "s"+w.number(1000))...)
}

// write adds a command that can't fail. Most are sure to change a key, which lets a test count its
// changes. The others are any write of the command table, in a script that drops its error.
func (w *workload) write() {
	switch n := w.IntN(24); {
	case n < 1:
		w.add(3, "MSET", w.key("string"), w.value(), w.key("any"), w.value(), w.key("other"), "")
	case n < 2:
		w.add(1, "INCR", w.key("counter"))
	case n < 16:
		w.add(1, w.table.Spell(w.Rand, "SET s v", "SET s v", "SET s v", "SET s v ttl", "APPEND s v",
			"HSET h m v", "HSET h m v", "HSET h m v", "HSET h v v", "RPUSH l v", "RPUSH l v", "SADD e v m",
			"ZADD z x v inf last", "XADD auto MAXLEN 5 * f v")...)
	default:
		w.add(0, append([]string{"EVAL", "redis.pcall(unpack(ARGV))", "0"}, w.table.Next(w.Rand)...)...)
	}
}

// move adds a command on a key of any type. The keys "any" change their types.
func (w *workload) move() {
	kinds := []string{"string", "hash", "list", "set", "zset", "stream", "events", "any"}
	key := w.key(kinds[w.IntN(len(kinds))])
	switch w.IntN(6) {
	case 0:
		w.add(0, "DEL", key, w.key("any"), w.key("other"))
	case 1:
		w.add(0, "PEXPIRE", key, w.ttl())
	case 2:
		w.add(0, "PEXPIRE", key, w.ttl())
		w.add(0, "PERSIST", key)
	case 3:
		w.add(0, "COPY", key, w.key("any"), "DB", databases[w.IntN(len(databases))], "REPLACE")
	case 4:
		w.add(0, "MOVE", key, databases[w.IntN(len(databases))])
	case 5:
		w.add(0, "RENAME", key, w.key("any"))
	}
}

// rare returns the pipeline of the n-th rare step: a flush, a swap, or a transaction that is larger
// than a reply of the feed. With mild, the step leaves the first two databases alone.
func (w *workload) rare(n int, mild bool) (commands [][][]byte, changes int) {
	w.commands, w.changes = nil, 0
	w.add(0, "SELECT", databases[len(databases)-1])
	switch {
	case n%4 == 0 && !mild:
		w.add(1, "FLUSHALL")
	case n%4 == 1 && !mild:
		w.add(1, "SWAPDB", databases[0], databases[1])
	case n%4 == 2:
		w.script(4500)
	default:
		w.add(0, "MULTI")
		w.write()
		w.add(1, "FLUSHDB")
		w.write()
		w.add(0, "EXEC")
	}
	return w.commands, w.changes
}

// errorOf returns the first error among replies that the workload does not expect.
func errorOf(replies []wire.Reply) error {
	for i := range replies {
		r := &replies[i]
		if err := errorOf(r.Elems); err != nil {
			return err
		}
		if text := r.Text(); r.IsError() && !strings.Contains(text, "no such key") && !strings.Contains(text, "the same") {
			return fmt.Errorf("reply %d: %w", i, r.Err())
		}
	}
	return nil
}
