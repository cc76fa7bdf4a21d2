package undo

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// openWithClock opens a store whose time the test sets.
func openWithClock(t *testing.T) (*store, *atomic.Int64) {
	nowMS := new(atomic.Int64)
	nowMS.Store(randomStartMS)
	e, _, err := engine.Open(engine.Options{Now: nowMS.Load, Log: log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 1}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close(true) })
	return &store{t: t, Engine: e}, nowMS
}

// TestReceiptHasExpiredKeys deletes a session that would have expired by the time of the undo.
func TestReceiptHasExpiredKeys(t *testing.T) {
	s, nowMS := openWithClock(t)
	s.do("SET sess:1 in EX 60", "SET cart:1 full", "SET user:1 Ada", "DEL sess:1", "DEL cart:1")
	nowMS.Add(120_000)

	result, err := s.undo(history.Empty(), "DEL", func(int) error { return nil })
	if err != nil || result.Keys != 1 {
		t.Fatalf("%+v, %v", result, err)
	}
	receipt := Receipts(s.Engine)[0]
	for prefix, want := range map[string]bool{"sess:": true, "cart:": true, "user:": false} {
		if got := receipt.MayHaveSelected(prefix); got != want {
			t.Errorf("%s is selected: %t", prefix, got)
		}
	}
}

// TestReceiptWithManyPrefixes leaves out a user. Neither many other prefixes nor an expired key
// with the same first part may make the receipt cover the users.
func TestReceiptWithManyPrefixes(t *testing.T) {
	for name, filter := range map[string]Request{
		"except":   {Except: bytes.Fields([]byte("user:live:1"))},
		"prefixes": {Prefixes: bytes.Fields([]byte("t user:tmp: visit:1"))},
		"no colon": {Prefixes: bytes.Fields([]byte("t user:tmp visit:1"))},
		"both":     {Prefixes: bytes.Fields([]byte("t user: visit:")), Except: bytes.Fields([]byte("user:live:"))},
	} {
		s, nowMS := openWithClock(t)
		writes := []string{"SET user:live:1 Ada", "SET user:tmp:1 1 EX 60", "SET visit:1 1 EX 60"}
		for i := range 40 {
			writes = append(writes, fmt.Sprintf("SET t%d:1 v", i))
		}
		for _, write := range writes {
			s.do(write, "DEL "+strings.Fields(write)[1])
		}
		nowMS.Add(120_000)

		s.filter = filter
		if _, err := s.undo(history.Empty(), "DEL", func(int) error { return nil }); err != nil {
			t.Fatal(err)
		}
		receipt := Receipts(s.Engine)[0]
		for prefix, want := range map[string]bool{"t39:": true, "visit:": true, "user:live:": false} {
			if got := receipt.MayHaveSelected(prefix); got != want {
				t.Errorf("%s: %s is selected: %t", name, prefix, got)
			}
		}
	}
}

// TestReceiptOfOneWriter selects by writer. The writer's expired key says nothing about the users
// that another client of its host has deleted.
func TestReceiptOfOneWriter(t *testing.T) {
	s, nowMS := openWithClock(t)
	s.do("SET user:tmp:1 1 EX 60", "SET cart:1 full", "DEL user:tmp:1", "DEL cart:1")
	nowMS.Add(120_000)

	s.filter.Unnamed = true
	if _, err := s.undo(history.Empty(), "DEL", func(int) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if receipt := Receipts(s.Engine)[0]; !receipt.MayHaveSelected("cart:") || receipt.MayHaveSelected("user:live:") {
		t.Errorf("%+v", receipt)
	}
}
