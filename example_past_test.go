package kevy_test

import (
	"context"
	"fmt"
	"os"

	"github.com/kevydb/kevy"
)

// A merge brings back what a flush has deleted, and keeps the later visit.
func ExampleStore_Undo() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()
	_ = store.Set("visits", []byte("100"))
	_ = store.FlushAll()
	_, _ = store.Do("INCR", "visits")

	result, err := store.Undo(context.Background(), kevy.Undo{Command: "FLUSHALL", OnConflict: kevy.MergeConflicts})
	if err != nil {
		panic(err)
	}
	visits, _, _ := store.Get("visits")
	fmt.Printf("%d key, %s visits\n", result.Keys, visits)
	// Output: 1 key, 101 visits
}

// A history can be read while a store or a server uses its directory.
func ExampleOpenHistory() {
	dir, err := os.MkdirTemp("", "kevy")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	store, err := kevy.Open(kevy.DefaultConfig().WithDir(dir))
	if err != nil {
		panic(err)
	}
	defer store.Close()
	_ = store.Set("user:1", []byte("Ada"))
	_ = store.FlushAll()

	ctx := context.Background()
	history, err := kevy.OpenHistory(ctx, dir)
	if err != nil {
		panic(err)
	}
	defer history.Close()
	before, err := history.At(ctx, kevy.Point{Text: "before:FLUSHALL"})
	if err != nil {
		panic(err)
	}
	defer before.Close()
	name, _, _ := before.Get("user:1")
	fmt.Printf("%s\n", name)
	// Output: Ada
}
