package rules

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/reach"
	"github.com/kevydb/kevy/internal/testkit/writes"
)

// keyTypes are the first letters of the keys: number, hash, set, sorted set, list and stream.
const keyTypes = "nhszlx"

// favored has the forms that most rules need, because several of them must meet on one part. Those
// of '*' fit all types. T is a time a few hundred ms ahead.
var favored = map[byte]string{
	'n': "SET k n; SET k n PXAT T; INCRBY k n; DECRBY k n; APPEND k n; MSET k n k n; SET k n NX; SET k n NX PXAT T",
	'h': "HSET k m n; HSET k m n m n; HDEL k m; HINCRBY k m n; HPEXPIREAT k T FIELDS 1 m; HSETNX k m n",
	's': "SADD k m; SADD k m m; SREM k m; SMOVE k k m; SPOP k 9",
	'z': "ZADD k n m; ZADD k n m n m; ZREM k m; ZINCRBY k n m; ZPOPMIN k; ZADD k GT n m",
	'l': "RPUSH k m; LPUSH k m m; LPOP k; RPOP k; LREM k 1 m; LMOVE k k LEFT RIGHT; LTRIM k 0 1",
	'x': "XADD k * f n; XADD k * g n; XTRIM k MAXLEN 1; XGROUP CREATE k g $; XGROUP CREATE k g 0 MKSTREAM; " +
		"XREADGROUP GROUP g c STREAMS k >",
	'*': "DEL k; UNLINK k; UNLINK k k; PEXPIREAT k T; PERSIST k; RENAME k k; SET k n",
}

// typeOfGroup says on which keys the commands of a group run.
var typeOfGroup = map[string]byte{
	"string": 'n', "bitmap": 'n', "hyperloglog": 'n', "hash": 'h', "set": 's', "sorted-set": 'z', "geo": 'z',
	"list": 'l', "stream": 'x', "generic": '*',
}

// withoutForm are the writers that a world can't run: it has one database, and its steps are text.
var withoutForm = []string{"move", "restore", "restore-asking"}

// writers returns the commands of the table that plan changes of the keys that they name.
func writers() []*command.Command {
	return slices.DeleteFunc(slices.Clone(command.All()), func(c *command.Command) bool {
		return c.Flags&command.Write == 0 || c.Plan == nil || !c.HasKeys() || slices.Contains(withoutForm, c.Name)
	})
}

// generators make the writes of each key type, with few values. They leave k, T and S, the next
// second, to randomCommand.
var generators = sync.OnceValue(func() map[byte]*writes.Generator {
	byType, small := map[byte]*writes.Generator{}, forms.Number("", 1, 3)
	for typ := range favored {
		byType[typ] = writes.New(writes.Options{
			Key:     func(*rand.Rand, string) string { return "k" },
			Only:    func(c *command.Command) bool { return typeOfGroup[c.Group] == typ },
			Without: []string{"db", "payload", "SPOP"}, // a step must do the same each time
			Vars: forms.Vars{
				"m": forms.OneOf("a", "b", "c"), "n": small, "v": small, "x": small, "g": forms.OneOf("g"), "g2": forms.OneOf("g"),
				"ttl": forms.Phrases("PXAT T"), "sec": forms.OneOf("1"), "ms": forms.OneOf("100", "200", "300", "400"),
				"past": forms.OneOf("S"), "negative": forms.OneOf("1"), // a world does not delete at once
				"N": forms.OneOf("*"), "I": forms.OneOf("1000-0"), "trim": forms.Phrases("MAXLEN 2"),
			},
		})
	}
	return byType
})

// randomCommand returns a command on the two keys of a type, which it names in turn.
func randomCommand(r *rand.Rand, typ byte, now int) string {
	from, k := forms.Pick(r, typ, typ, typ, '*'), r.IntN(2)
	words := generators()[from].Next(r)
	if r.IntN(5) > 0 {
		words = generators()[from].Spell(r, strings.Split(favored[from], ";")...)
	}
	for i, word := range words {
		switch word {
		case "k":
			words[i], k = fmt.Sprintf("%c%d", typ, k), 1-k
		case "S":
			words[i] = fmt.Sprint(now/1000 + 1)
		case "T":
			words[i] = fmt.Sprint(now + 100*(1+r.IntN(4)))
		}
	}
	return strings.Join(words, " ")
}

// randomHistory returns steps in which the application and the client "bad" write a few keys.
func randomHistory(seed int) (steps []string) {
	r, now := rand.New(rand.NewPCG(uint64(seed), 1)), 1000
	types := []byte{keyTypes[r.IntN(len(keyTypes))], keyTypes[r.IntN(len(keyTypes))]}
	next := func() string { return randomCommand(r, types[r.IntN(4)/3], now) }

	for i := range 6 + r.IntN(12) {
		step := next()
		for r.IntN(4) == 0 {
			step += " & " + next()
		}
		if i >= 3 && r.IntN(2) == 0 {
			step = "bad " + step
		}
		if r.IntN(12) == 0 {
			now += 200
			step = fmt.Sprint("at ", now)
		}
		steps = append(steps, step)
	}
	return steps
}

// TestEveryWriterIsReached: random histories change keys with each write command and each effect.
func TestEveryWriterIsReached(t *testing.T) {
	w, missing := newWorld(t), writers()
	var lines []string
	for seed := 0; seed < 500_000 && len(missing) > 0; seed++ {
		// Only a history that names a missing command is worth running.
		steps := randomHistory(seed)
		text := strings.ToLower(strings.Join(steps, " "))
		named := func(c *command.Command) bool { return strings.Contains(text, strings.ReplaceAll(c.Name, "|", " ")) }
		if !slices.ContainsFunc(missing, named) {
			continue
		}

		w.reset()
		for _, step := range steps {
			for line := range strings.SplitSeq(strings.TrimPrefix(step, "bad "), " & ") {
				groups, frames := w.groups, len(w.frames)
				w.run(line)
				wrote := w.groups > groups && len(w.frames) > frames
				if i := slices.Index(missing, w.ctx.Cmd); wrote && i >= 0 {
					missing, lines = slices.Delete(missing, i, i+1), append(lines, line)
				}
			}
		}
	}

	for _, c := range missing {
		t.Errorf("%s changes no key in random histories: see its forms in package writes", strings.ToUpper(c.Name))
	}
	reach.AllEffects(t, lines)
}
