package main

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/kevydb/kevy"
)

func open(t *testing.T, dir string) *kevy.Store {
	t.Helper()
	store, err := kevy.Open(kevy.DefaultConfig().WithDir(dir))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	return store
}

func TestReplay(t *testing.T) {
	source, target := t.TempDir(), filepath.Join(t.TempDir(), "new")
	db := open(t, source).DB(3)
	db.SetEx("session", []byte("a"), time.Hour)
	db.SAdd("tags", "x")
	db.Do("HSET", "user", "name", "Ada")
	db.Do("HEXPIRE", "user", 3600, "FIELDS", 1, "name")
	db.Append("session", []byte("b"))
	db.SAdd("tags", "y")
	_, want, _ := db.Digest(nil)
	db.FlushAll()

	n, err := replay(t.Context(), source, kevy.Point{Text: "before:APPEND"}, kevy.Point{Text: "before:FLUSHALL"}, target)
	if n != 2 || err != nil {
		t.Fatalf("%d changes, %v", n, err)
	}
	if keys, got, err := open(t, target).DB(3).Digest(nil); keys != 3 || got != want {
		t.Errorf("%d keys with the digest %s, want %s: %v", keys, got, want, err)
	}
}

func TestFunctionsAndPendingEntries(t *testing.T) {
	source, target := t.TempDir(), filepath.Join(t.TempDir(), "new")
	s := open(t, source)
	s.Do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('seven', function() return 7 end)")
	s.Do("XGROUP", "CREATE", "jobs", "g", "0", "MKSTREAM")
	for range 2 { // one entry is copied, and one replayed
		s.Do("XADD", "jobs", "*", "f", "v")
		s.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
	}
	if _, err := replay(t.Context(), source, kevy.Point{Text: "before:XADD"}, kevy.Point{}, target); err != nil {
		t.Fatal(err)
	}

	s = open(t, target)
	if got, err := s.Do("FCALL", "seven", 0); got != int64(7) {
		t.Errorf("the function gives %v, %v", got, err)
	}
	for idle, want := range map[time.Duration]int{0: 2, time.Hour: 0} {
		got, err := s.Do("XPENDING", "jobs", "g", "IDLE", idle.Milliseconds(), "-", "+", 9)
		if entries, _ := got.([]any); err != nil || len(entries) != want {
			t.Errorf("idle for %s: %v, %v", idle, got, err)
		}
	}
}
