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
