package gate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log"
)

// others are commands on other keys than those of the examples. They log each kind of effect.
var others = []string{
	"MSET other 1 other2 2 other3 3 other4 4", "APPEND other x", "SETRANGE other 1 y", "SETBIT other 7 1",
	"BITFIELD other SET u8 0 7", "EXPIRE other 100", "PERSIST other", "DEL other other2", "HSET other f 1 g 2 h 3",
	"HEXPIRE other 100 FIELDS 1 g", "HPERSIST other FIELDS 1 g", "HDEL other f", "RPUSH other2 a b c 1 2 3 4 5 6",
	"LPUSH other2 a", "LPOP other2", "RPOP other2", "LSET other2 1 x", "LREM other2 1 x", "LINSERT other2 BEFORE c x",
	"LTRIM other2 1 3", "SADD other5 1 2 x", "SREM other5 1", "ZADD other6 1 x 2 y", "ZREM other6 x", "PFADD other7 x",
	"XADD other8 1-1 f 1", "XADD other8 1-2 f 1", "XGROUP CREATE other8 g 0", "XREADGROUP GROUP g c STREAMS other8 >",
	"XACK other8 g 1-1", "XDEL other8 1-1", "XTRIM other8 MAXLEN 0", "XSETID other8 7-7", "RENAME other5 other9",
	"LMOVE other2 other10 LEFT RIGHT",
}

// moreExamples need several databases.
var moreExamples = map[string][][]string{
	"swapdb": {{"SET a 1", "SWAPDB 1 0"}},
	"move":   {{"RPUSH a 1 2", "EXPIRE a 9", "MOVE a 3"}},
}

// TestBeforeTyped: a point "before:COMMAND" finds the group that the command has logged. The
// command is written as it was typed, without what follows its keys, or with wildcards. Every write
// command has examples.
func TestBeforeTyped(t *testing.T) {
	found := map[string]int{}
	for name, scripts := range allExamples() {
		for _, script := range slices.Concat(scripts, moreExamples[name]) {
			if strings.HasPrefix(script[len(script)-1], "MULTI") || found[name] == 2 && !tier.All(t) {
				continue
			}
			if before(t, script) {
				found[name]++
			}
		}
		if found[name] == 0 {
			t.Errorf("no example of %s has logged anything", name)
		}
	}
}

// before plays a script and looks for the group of its last command. It returns false if that
// command has logged nothing.
func before(t *testing.T, script []string) bool {
	t.Helper()
	s := openSeveral(t)
	defer s.Close()
	last := len(script) - 1
	for _, line := range script[:last] {
		s.step(line)
	}
	s.Clock.Advance(1)
	s.Do("EXISTS a b c d l m") // deletes what has expired
	s.Clock.Advance(1)
	args, cmd := s.parse(script[last])
	want := s.Cursors()
	s.step(script[last])
	if slices.Equal(s.Cursors(), want) {
		return false
	}

	if cmd.Name != "flushall" && cmd.Name != "flushdb" {
		s.Do("FLUSHALL")
	}
	for _, line := range others {
		s.Clock.Advance(1)
		s.Do(line)
	}
	s.finds(script, want, typed(args, cmd)...)
	return true
}

// openSeveral opens a store with several databases.
func openSeveral(t *testing.T) *Store {
	t.Helper()
	fs, clock := crashfs.New(), &Clock{MS: start}
	e, _, err := engine.Open(engine.Options{
		Now: clock.Now, Databases: 4, Log: log.Options{FS: fs, Dir: Dir, Shards: 3, Policy: log.EverySec},
		NoActiveExpiry: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	return Over(t, e, fs, clock)
}

// finds checks that the points before the commands in lines are at the cursors want.
func (s *Store) finds(script []string, want []log.Cursor, lines ...string) {
	s.T.Helper()
	h, err := history.Open(history.Source{FS: s.FS, Dir: Dir})
	if err != nil {
		s.T.Fatal(err)
	}
	defer h.Close()
	for _, line := range lines {
		p, err := history.ParsePoint("before:"+line, time.UnixMilli(s.Clock.Now()))
		if err != nil {
			s.T.Errorf("%q: %v", script, err)
			continue
		}
		pl, err := h.Plan(p, nil)
		if err != nil {
			s.T.Errorf("%q: %s: %v", script, p, err)
			continue
		}
		var got []log.Cursor
		for _, shard := range pl.Shards {
			got = append(got, shard.To)
		}
		if !slices.Equal(got, want) {
			s.T.Errorf("%q: %s: %v, want %v (%v)", script, p, got, want, pl.Notes)
		}
	}
}

// typed returns the ways in which a user may name a command: with all its words, with wildcards,
// and with the words up to the last key. A deadline in the past decides what a command becomes, so
// it is never left out.
func typed(args [][]byte, cmd *command.Command) []string {
	var line, wild []string
	var keys []int
	if cmd != nil {
		keys = command.KeyPositions(cmd, args, nil)
	}
	for i, a := range args {
		word := strconv.Quote(string(a))
		line = append(line, word)
		if slices.Contains(keys, i) {
			word = fmt.Sprintf("[%c]%s", a[0], a[1:])
		}
		wild = append(wild, word)
	}
	lines := []string{strings.Join(line, " ")}
	if len(keys) > 0 {
		lines = append(lines, strings.Join(wild, " "))
	}
	if rest := strings.Join(line, " "); len(keys) > 0 && !strings.Contains(rest, `"PXAT" "5"`) && !strings.Contains(rest, `"ABSTTL"`) {
		lines = append(lines, strings.Join(line[:slices.Max(keys)+1], " "))
	}
	return lines
}

// TestBeforeNotLater: a later command is not found if the typed one can't have become what it
// logged.
func TestBeforeNotLater(t *testing.T) {
	const set = `EVAL 'return redis.call("SET", KEYS[1], 1)'`
	for _, script := range [][]string{
		// The line, what is there before, and the later commands.
		{"SET a 1", "", "DEL a", "SET a 2", "APPEND a 1", "EXPIRE a 5", "GETDEL a", "MSET a 1 b 1"},
		{"SET a [1,2]", "", "SET a [1,3]"},
		{"SET a 1 PXAT 1900000000000", "", "SET a 1", "SET a 1 EX 100"},
		{"SETEX a 60 x", "", "SETEX a 60 y", "DEL a"},
		{"EXPIRE a 100", "SET a 1", "DEL a"},
		{"DEL a", "SET a 1", "SET a 1 PX 1", "tick 10", "EXISTS a"},
		{"UNLINK a b", "MSET a 1 b 1 c 1", "DEL c", "MSET a 1 c 1"},
		{"MSET a 1 b 2", "", "MSET a 2 b 1"},
		{"RENAME a b", "SET a 1", "SET b 2", "SET a 1", "DEL a", "MULTI ; SET b 1 ; SET c 1"},
		{"LMOVE a b LEFT RIGHT", "RPUSH a 1 2 3", "LPOP a", "RPUSH b 1", "DEL b"},
		{"SMOVE a b x", "SADD a x y", "SADD b x z", "SREM a y"},
		{"HINCRBY a f 5", "", "HSET a g 1", "HDEL a f"},
		{"HSET a f 1 g 2", "", "HSET a f 2", "HSET a f 2 g 1"},
		{"SADD a x y", "", "SADD a z", "SREM a x"},
		{"SPOP a", "SADD a x y z", "DEL a"},
		{"ZADD a 1.50 x", "", "ZADD a 2 x", "ZINCRBY a 1 y"},
		{"ZINCRBY a 1 x", "", "ZADD a 1 y", "ZREM a x"},
		{"LPUSH a 1 2", "", "LPUSH a 2 1", "LPUSH a 2"},
		{"XADD a 5 f v", "", "XADD a 6 f v", "XADD a * f w"},
		{
			"XREADGROUP GROUP g c STREAMS a >", "XADD a 1 f v ; XGROUP CREATE a g 0", "XADD a 2 f v",
			"XREADGROUP GROUP g d STREAMS a >",
		},
		{set + " 1 a", "", "SET a 2", set + " 1 b"},
		{"FLUSHALL", "SET a 1", "SET a 1", "DEL a"},
		{"SWAPDB 0 1", "SET a 1", "SWAPDB 2 1"},
	} {
		s := openSeveral(t)
		for line := range strings.SplitSeq(script[1], " ; ") {
			if line != "" {
				s.Do(line)
			}
		}
		s.Clock.Advance(1)
		want := s.Cursors()
		args, _ := s.parse(script[0])
		s.Do(script[0])
		for _, line := range script[2:] {
			s.Clock.Advance(1)
			s.step(line)
		}
		s.finds(script, want, typed(args, nil)[0])
		s.Close()
	}
}

// TestBeforeFlushingScript: the point before a write of a script is before the script's FLUSHALL
// too, in whichever shards the keys are. The FLUSHALL of another command stays in the state.
func TestBeforeFlushingScript(t *testing.T) {
	const flush, set1, set2 = ` redis.call("FLUSHALL")`, ` redis.call("SET", KEYS[1], 1)`, ` redis.call("SET", KEYS[2], 2)`
	eval := func(body string) string { return "EVAL '" + body + "' 2 aN bN" }
	for _, script := range [][]string{
		// The earlier commands, and the command that is looked for.
		{"SET c 1", "tick 1", eval(flush + set2)},
		{"SET c 1", "tick 1", eval(set1 + flush + set2)},
		{"SET c 1", "tick 1", eval(set2 + set2 + flush + set1 + set2)},
		{"FLUSHALL", eval(set1 + set2)},
		{eval(flush), "tick 1", eval(set1 + set2)},
		{eval(flush), eval(set2 + flush)},
	} {
		s := openSeveral(t)
		for n := range 12 {
			numbered := strings.NewReplacer("aN", fmt.Sprint("a", n), "bN", fmt.Sprint("b", n))
			var want []log.Cursor
			s.Clock.Advance(1)
			for _, line := range script {
				want = s.Cursors()
				s.step(numbered.Replace(line))
			}
			s.finds(script, want, numbered.Replace("SET bN"), numbered.Replace("EVAL * 1 bN"))
		}
		s.Close()
	}
}

// TestBeforeOnlyOther: if nothing else matches, an effect with another cause is found, or one that
// the command has only with further arguments.
func TestBeforeOnlyOther(t *testing.T) {
	for _, script := range [][]string{
		{"DEL a", "SET a 1 PX 5", "tick 10", "EXISTS a"},
		{"SPOP a", "SADD a 1 2 3", "tick 10", "SPOP a 9"},
		{"XGROUP", "XADD a 1 f v", "tick 1", "XGROUP CREATE a g 0"},
	} {
		s := openSeveral(t)
		s.Do(script[1])
		want := s.Cursors()
		s.step(script[2])
		s.Do(script[3])
		s.finds(script, want, script[0])
		s.Close()
	}
}
