package undo

import (
	"fmt"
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

// TestReceiptLacksExceptedKeys leaves out the users. Neither many other prefixes nor an expired
// key with the users' prefix may make the receipt cover them.
func TestReceiptLacksExceptedKeys(t *testing.T) {
	for _, expired := range []bool{true, false} {
		s, nowMS := openWithClock(t)
		keys := []string{"cart:1", "user:1"}
		s.do("SET cart:1 full", "SET user:1 Ada")
		for i := range 40 {
			keys = append(keys, fmt.Sprintf("t%d:1", i))
			s.do(fmt.Sprintf("SET t%d:1 v EX 60", i))
		}
		if expired {
			keys = append(keys, "user:lock")
			s.do("SET user:lock v EX 60")
		}
		for _, key := range keys {
			s.do("DEL " + key)
		}
		if expired {
			nowMS.Add(120_000)
		}

		s.except = [][]byte{[]byte("user:1")}
		if _, err := s.undo(history.Empty(), "DEL", func(int) error { return nil }); err != nil {
			t.Fatal(err)
		}
		if receipt := Receipts(s.Engine)[0]; receipt.MayHaveSelected("user:") || !receipt.MayHaveSelected("cart:") {
			t.Errorf("expired %t: the receipt has the prefixes %v", expired, receipt.Prefixes)
		}
	}
}
