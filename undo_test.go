package kevy_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy"
)

// TestUndoMerge merges a counter and a queue that the program has written again.
func TestUndoMerge(t *testing.T) {
	s := open(t, kevy.DefaultConfig().WithDir(t.TempDir()).WithShards(2))
	for _, line := range [][]any{{"SET", "n", 41}, {"RPUSH", "q", "a"}, {"FLUSHALL"}, {"INCR", "n"}, {"RPUSH", "q", "b"}} {
		if _, err := s.Do(line...); err != nil {
			t.Fatal(err)
		}
	}
	plan, err := s.Undo(t.Context(), kevy.Undo{Command: "FLUSHALL", DryRun: true, Count: 1})
	if err != nil || plan.Mergeable != 2 || len(plan.FirstConflicts) != 1 || *plan.FirstConflicts[0].Merged != "42" {
		t.Fatalf("%+v, %v", plan, err)
	}
	r, err := s.Undo(t.Context(), kevy.Undo{Command: "FLUSHALL", OnConflict: kevy.MergeConflicts})
	if n, _, _ := s.Get("n"); err != nil || r.Keys != 2 || r.Conflicts != 0 || string(n) != "42" {
		t.Errorf("n is %q after %+v, %v", n, r, err)
	}
}

func TestUndoByField(t *testing.T) {
	s := open(t, kevy.DefaultConfig().WithDir(t.TempDir()))
	for _, text := range []string{`{"price":450,"stock":10}`, `{"price":0,"stock":10}`, `{"price":0,"stock":9}`} {
		if err := s.Set("p", []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	const bad = "SET p *:0,*:10}"
	if plan, err := s.Undo(t.Context(), kevy.Undo{Command: bad, DryRun: true}); err != nil || plan.Repairable != 1 {
		t.Fatalf("%+v, %v", plan, err)
	}
	r, err := s.Undo(t.Context(), kevy.Undo{Command: bad, ByField: true})
	if p, _, _ := s.Get("p"); err != nil || string(p) != `{"price":450,"stock":9}` || r.FirstKeys[0].Path != ".price" {
		t.Errorf("p is %s after %+v, %v", p, r, err)
	}
}

func TestUndoOnlyFields(t *testing.T) {
	s := open(t, kevy.DefaultConfig().WithDir(t.TempDir()))
	for _, text := range []string{`{"price":450,"stock":10}`, `{"price":0,"stock":9}`} {
		if err := s.Set("p", []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	plan, err := s.Undo(t.Context(), kevy.Undo{Command: "SET", DryRun: true})
	if err != nil || len(plan.Paths) != 2 || *plan.Paths[0].From != "450" {
		t.Fatalf("%+v, %v", plan, err)
	}
	if _, err := s.Undo(t.Context(), kevy.Undo{Command: "SET", OnlyFields: []string{".prize"}}); err == nil {
		t.Error("a path that matches nothing is accepted")
	}
	r, err := s.Undo(t.Context(), kevy.Undo{Command: "SET", OnlyFields: []string{plan.Paths[0].Path}})
	if p, _, _ := s.Get("p"); err != nil || string(p) != `{"price":450,"stock":9}` {
		t.Errorf("p is %s after %+v, %v", p, r, err)
	}
}

// TestUndo takes back a FLUSHALL, one database at a time, and then that undo.
func TestUndo(t *testing.T) {
	s := open(t, kevy.DefaultConfig().WithDir(t.TempDir()).WithShards(2))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(errors.Join(s.Set("a", []byte("old")), s.Set("b", []byte("old")), s.DB(1).Set("c", []byte("old"))))
	_, err := s.Do("FLUSHALL")
	must(errors.Join(err, s.Set("b", []byte("new"))))

	r, err := s.DB(1).Undo(t.Context(), kevy.Undo{Command: "FLUSHALL"})
	if must(err); r.Keys != 1 || r.FirstKeys[0].Key != "c" {
		t.Errorf("database 1: %+v", r)
	}
	r, err = s.Undo(t.Context(), kevy.Undo{Command: "FLUSHALL"})
	if must(err); r.Keys != 1 || r.Conflicts != 1 || *r.FirstConflicts[0].Found != "new" {
		t.Errorf("all databases: %+v", r)
	}
	if v, _, err := s.Get("a"); string(v) != "old" {
		t.Errorf("a is %q, %v", v, err)
	}

	_, err = s.Undo(t.Context(), kevy.Undo{ID: r.ID})
	if _, ok, _ := s.Get("a"); ok || err != nil {
		t.Errorf("after the undo of the undo, a exists: %v, %v", ok, err)
	}
	if _, err := s.Undo(t.Context(), kevy.Undo{Command: "HSET"}); !errors.Is(err, kevy.ErrNoPoint) {
		t.Errorf("a command that was never sent: %v", err)
	}
	if _, err := s.Undo(t.Context(), kevy.Undo{}); err == nil {
		t.Error("an undo without a selection was accepted")
	}
}

func TestUndoEvict(t *testing.T) {
	cfg := kevy.DefaultConfig().WithDir(t.TempDir())
	cfg.MaxMemory = 1 << 20
	s, value := open(t, cfg), make([]byte, 1000)
	do := func(args ...any) {
		if _, err := s.Do(args...); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 300 {
		do("SET", fmt.Sprint("item:", i), value)
	}
	do("FLUSHALL")
	for i := range 1500 {
		do("SET", fmt.Sprint("page:", i), value, "EX", 9000)
	}

	which := kevy.Undo{Command: "FLUSHALL"}
	if _, err := s.Undo(t.Context(), which); err == nil || !strings.HasPrefix(err.Error(), "OOM") {
		t.Fatalf("without Evict: %v", err)
	}
	which.Evict = true
	r, err := s.Undo(t.Context(), which)
	if err != nil || r.Keys != 300 || r.ToEvict < 250 || r.Evicted < 250 || r.OwnEvicted != 0 {
		t.Errorf("%+v, %v", r, err)
	}
}
