package undo

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// store is an engine whose changes can be undone.
type store struct {
	t testing.TB
	*engine.Engine
	Undoer
	policy  Policy
	byField bool
	filter  Request    // only its Prefixes, Except and Unnamed
	author  log.Author // of the commands
}

// openStore opens a store with one shard, so that an undo writes deleted strings in key order.
func openStore(t testing.TB, fs vfs.FS) *store { return openShards(t, fs, 1) }

func openShards(t testing.TB, fs vfs.FS, shards int) *store {
	e, _, err := engine.Open(engine.Options{Databases: 2, Log: log.Options{FS: fs, Dir: "data", Shards: shards}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close(true) })
	return &store{t: t, Engine: e}
}

// do runs commands in database 0 without writing the log's file, and returns the last reply.
func (s *store) do(lines ...string) string {
	var w resp.Writer
	for _, line := range lines {
		c := s.NewCtx()
		for word := range strings.FieldsSeq(line) {
			c.Args = append(c.Args, []byte(word))
		}
		c.Cmd, _ = command.Resolve(c.Args)
		c.W, w.Buf = &w, nil
		s.Run(c, &engine.Ticket{Author: s.author})
	}
	return strings.Join(strings.Fields(string(w.Buf)), " ")
}

// fill runs a command for the numbers below 1000.
func (s *store) fill(format string) {
	for i := range 1000 {
		s.do(fmt.Sprintf(format, i))
	}
}

// undo takes back the changes since a point. It calls before with the number of each group.
func (s *store) undo(since history.Point, verb string, before func(group int) error) (*Result, error) {
	pattern, err := history.ParsePattern(verb)
	if err != nil {
		s.t.Fatal(err)
	}
	group := 0
	host := Host{Past: &past.Past{
		Engine: s.Engine, Fits: func(int64) error { return nil },
		Admit: func(context.Context, bool, *engine.Ticket) error { group++; return before(group) },
	}}
	req := Request{Since: &since, Command: &pattern, DB: history.AllDatabases, OnConflict: s.policy, ByField: s.byField}
	req.Prefixes, req.Except = s.filter.Prefixes, s.filter.Except
	req.Unnamed = s.filter.Unnamed
	return s.Undo(s.t.Context(), host, req, new(engine.Ticket))
}

// TestWritesBetweenGroups: what clients write while the undo runs is never overwritten.
func TestWritesBetweenGroups(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.fill("SET k%03d old")
	s.do("HSET h a old b old", "FLUSHALL")
	r, err := s.undo(history.Empty(), "FLUSHALL", func(group int) error {
		if p, _ := s.Progress(); group == 2 && p.Phase == "writing" && p.Done > 0 && p.Total == 1001 {
			s.do("SET k000 after", "SET k997 new", "RPUSH k998 new", "SET k999 new", "DEL k999")
		}
		return nil
	})
	if err != nil || r.Keys != 998 || r.Conflicts != 3 {
		t.Fatalf("%+v, %v", r, err)
	}
	if got := s.do("MGET k000 k996 k997 k999"); got != "*4 $5 after $3 old $3 new $-1" {
		t.Error(got)
	}
}

// TestSameValueIsAConflict: a write during the undo counts even if it does not change the value.
func TestSameValueIsAConflict(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.do("HSET h a old b old", "HSET h a bad b bad")
	r, err := s.undo(history.Empty(), "HSET h a bad", func(int) error {
		s.do("HSET h b other", "HSET h b bad", "SWAPDB 0 1")
		return nil
	})
	if err != nil || r.Keys != 1 || r.Conflicts != 1 || r.FirstKeys[0].DB != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	if got := s.do("SWAPDB 0 1", "HMGET h a b"); got != "*2 $3 old $3 bad" {
		t.Error(got)
	}
}

// TestInterrupted: after a restart, the same request finishes an undo that has stopped halfway.
func TestInterrupted(t *testing.T) {
	for verb, accident := range map[string]func(*store){
		"FLUSHALL": func(s *store) { s.do("FLUSHALL") },
		"DEL":      func(s *store) { s.fill("DEL k%03d") },
		"HDEL":     func(s *store) { s.fill("HDEL k%03d a") },
	} {
		fs := vfs.NewMem()
		s := openStore(t, fs)
		s.fill("HSET k%03d a 1 b 2")
		s.fill("PEXPIREAT k%03d 9000000000000")
		want := s.do("PREFIX.DIGEST k")
		accident(s)

		stop := errors.New("stop")
		_, err := s.undo(history.Empty(), verb, func(group int) error { return map[int]error{3: stop}[group] })
		if !errors.Is(err, stop) || !strings.Contains(err.Error(), "send the same command again") {
			t.Fatalf("%s: %v", verb, err)
		}
		if err := s.Close(true); err != nil {
			t.Fatal(err)
		}

		s = openStore(t, fs)
		r, err := s.undo(history.Empty(), verb, func(int) error { return nil })
		if err != nil || r.Keys == 0 || r.Keys == 1000 || r.Conflicts != 0 || s.do("PREFIX.DIGEST k") != want {
			t.Errorf("%s: %+v, %v", verb, r, err)
		}
	}
}

// TestInterruptedMerge: a merge that is sent again adds no increment twice.
func TestInterruptedMerge(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.policy = Merge
	s.fill("SET k%03d 11")
	want := s.do("PREFIX.DIGEST k")
	s.fill("SET k%03d 10")
	s.do("FLUSHALL")
	s.fill("INCR k%03d")

	stop := errors.New("stop")
	for _, stopAt := range []int{2, 3} {
		_, err := s.undo(history.Empty(), "FLUSHALL", func(group int) error { return map[int]error{stopAt: stop}[group] })
		if !errors.Is(err, stop) {
			t.Fatal(err)
		}
	}
	r, err := s.undo(history.Empty(), "FLUSHALL", func(int) error { return nil })
	if err != nil || r.Keys == 0 || r.Keys == 1000 || r.Conflicts != 0 || s.do("PREFIX.DIGEST k") != want {
		t.Errorf("%+v, %v", r, err)
	}
}

// TestLongRecord: a record that needs several frames is read again.
func TestLongRecord(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.policy = Merge
	for range log.MaxUndo / 8 {
		s.do("HINCRBY h n 2", "HSET h other 1")
	}
	for _, want := range []int64{1, 0} {
		r, err := s.undo(history.Empty(), "HINCRBY", func(int) error { return nil })
		if err != nil || r.Keys != want || r.Conflicts != 0 || s.do("HGETALL h") != "*2 $5 other $1 1" {
			t.Errorf("%+v, %v", r, err)
		}
	}
}

// TestBusyCounterIsCondensed: the timeline of a counter does not grow with its increments.
func TestBusyCounterIsCondensed(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.policy = Merge
	s.do("SET n 7", "DEL n")
	for range 3000 {
		s.do("INCR n")
	}
	var size int
	_, err := s.undo(history.Empty(), "DEL", func(int) error {
		size = len(s.running.Load().replays[0].databases[0].timelines.packed([]byte("n")))
		s.do("INCR n")
		return nil
	})
	if got := s.do("GET n"); err != nil || got != "$4 3008" || size > 2*mostShort {
		t.Errorf("n is %s after a timeline of %d bytes, %v", got, size, err)
	}
}

// TestEarlierFlush: the state before a FLUSHALL is built from the FLUSHALL before it.
func TestEarlierFlush(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.do("SET first v", "FLUSHALL", "SET second v")
	_, tails := s.Tails()
	s.do("FLUSHALL")
	h, err := history.Live(t.Context(), s.Engine)
	if err != nil {
		t.Fatal(err)
	}

	var folded []string
	only := func(e *effect.Effect) bool { folded = append(folded, fmt.Sprintf("%s", e.Args)); return true }
	keys, err := h.BuildShard(0, tails[0], history.Wanted{}, only, func(int64) {})
	if err != nil {
		t.Fatal(err)
	}
	defer keys.Release()
	if got := fmt.Sprint(folded); got != "[[second v]]" || keys.Len() != 1 {
		t.Errorf("%d keys from the effects %s", keys.Len(), got)
	}
}

// TestMergeInManyGroups: each group gets the memory of the one before it, and nothing of its
// content. Clients meanwhile write a key that is done, and one that is not.
func TestMergeInManyGroups(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.fill("SET k%03d old%[1]d")
	s.fill("HSET k%03dh a old%[1]d")
	s.do("FLUSHALL")
	s.fill("APPEND k%03d +%[1]d")
	s.fill("HSET k%03dh b new%[1]d")
	s.policy = Merge
	r, err := s.undo(history.Empty(), "FLUSHALL", func(group int) error {
		if group == 4 {
			s.do("APPEND k000 !", "APPEND k999 !")
		}
		return nil
	})
	if err != nil || r.Keys != 2000 || r.Resolved != 2000 || r.Conflicts != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	for i := range 1000 {
		want := fmt.Sprintf("old%d+%[1]d", i)
		if i == 0 || i == 999 {
			want += "!"
		}
		if got := s.do(fmt.Sprintf("GET k%03d", i)); !strings.HasSuffix(got, " "+want) {
			t.Fatalf("string %d is %s, want %s", i, got, want)
		}
		want = fmt.Sprintf("*2 $%d old%d $%[1]d new%[2]d", len(fmt.Sprint("old", i)), i)
		if got := s.do(fmt.Sprintf("HMGET k%03dh a b", i)); got != want {
			t.Fatalf("hash %d is %s, want %s", i, got, want)
		}
	}
}

// BenchmarkFlushAll measures the undo of a FLUSHALL, for each key. kevy bench undo measures it in a
// server, beside other clients.
func BenchmarkFlushAll(b *testing.B) {
	b.Chdir(b.TempDir())
	s := openStore(b, vfs.OS())
	s.fillStrings(b.N, strings.Repeat("v", 64))
	s.do("FLUSHALL")
	b.ReportAllocs()
	b.ResetTimer()
	if r, err := s.undo(history.Empty(), "FLUSHALL", func(int) error { return nil }); err != nil || r.Keys != int64(b.N) {
		b.Fatal(r, err)
	}
}

// BenchmarkOverwritten measures the undo of a SET of each key. heap-B/op is the Go heap that is
// in use when the writing begins.
func BenchmarkOverwritten(b *testing.B) {
	b.Chdir(b.TempDir())
	s := openStore(b, vfs.OS())
	s.fillStrings(b.N, strings.Repeat("v", 64))
	_, tails := s.Tails()
	s.fillStrings(b.N, strings.Repeat("w", 64))
	b.ResetTimer()
	r, err := s.undo(history.At(tails...), "MSET", func(group int) error {
		if group == 1 {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			b.ReportMetric(float64(m.HeapAlloc)/float64(b.N), "heap-B/op")
		}
		return nil
	})
	if err != nil || r.Keys != int64(b.N) {
		b.Fatal(r, err)
	}
}

// BenchmarkMerge measures the merge of a FLUSHALL after which a third of the keys is written again.
func BenchmarkMerge(b *testing.B) {
	text := strings.Repeat("v", 64)
	for again, value := range map[string]string{
		"SET key:%012d 1": text, "SETRANGE key:%012d 0 w": text, "INCR key:%012d": "1000000",
	} {
		b.Run(strings.Fields(again)[0], func(b *testing.B) {
			b.Chdir(b.TempDir())
			s := openStore(b, vfs.OS())
			s.fillStrings(b.N, value)
			s.do("FLUSHALL")
			for i := 0; i < b.N; i += 3 {
				s.do(fmt.Sprintf(again, i))
			}
			s.policy = Merge
			b.ReportAllocs()
			b.ResetTimer()
			if r, err := s.undo(history.Empty(), "FLUSHALL", func(int) error { return nil }); err != nil || r.Conflicts != 0 {
				b.Fatal(r, err)
			}
		})
	}
}

// BenchmarkObjects measures the merge of a bad save of JSON objects of 1 KB, which others have all
// saved again.
func BenchmarkObjects(b *testing.B) {
	var rest strings.Builder
	for i := range 23 {
		fmt.Fprintf(&rest, `,"field%d":"%030d"`, i, i)
	}
	for name, byField := range map[string]bool{"plain": false, "by field": true} {
		b.Run(name, func(b *testing.B) {
			b.Chdir(b.TempDir())
			s := openStore(b, vfs.OS())
			for _, start := range []string{`{"price":450,"stock":10`, `{"price":0,"stock":10`, `{"price":0,"stock":9`} {
				s.fillStrings(b.N, start+rest.String()+"}")
			}
			s.policy, s.byField = Merge, byField
			b.ReportAllocs()
			b.ResetTimer()
			r, err := s.undo(history.Empty(), "MSET * {?price?:0,?stock?:10*", func(int) error { return nil })
			if err != nil || r.Keys+r.Repairable < int64(b.N)/2 {
				b.Fatal(r, err)
			}
		})
	}
}

// BenchmarkRefilled measures the undo of the deletion of a sorted set with b.N members, which
// others have filled and drained b.N/10 times since. The time for each member must not grow with
// b.N.
func BenchmarkRefilled(b *testing.B) {
	b.Chdir(b.TempDir())
	s := openStore(b, vfs.OS())
	for i := range b.N {
		s.do(fmt.Sprintf("ZADD z %d m%[1]d", i))
	}
	s.do("DEL z")
	for range b.N / 10 {
		s.do("ZADD z 1 job", "ZPOPMIN z")
	}
	s.policy = Merge
	b.ResetTimer()
	if r, err := s.undo(history.Empty(), "DEL", func(int) error { return nil }); err != nil || r.Keys != 1 {
		b.Fatal(r, err)
	}
}

// fillStrings sets n keys to a value.
func (s *store) fillStrings(n int, value string) {
	for i := 0; i < n; i += 100 {
		line := []byte("MSET")
		for k := i; k < min(i+100, n); k++ {
			line = fmt.Appendf(line, " key:%012d %s", k, value)
		}
		s.do(string(line))
	}
}
