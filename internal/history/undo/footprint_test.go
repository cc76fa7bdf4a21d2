package undo

import (
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// TestReceiptHasExpiredKeys deletes a session that would have expired by the time of the undo.
func TestReceiptHasExpiredKeys(t *testing.T) {
	var nowMS atomic.Int64
	nowMS.Store(randomStartMS)
	e, _, err := engine.Open(engine.Options{Now: nowMS.Load, Log: log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 1}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close(true) })
	s := &store{t: t, Engine: e}
	s.do("SET sess:1 in EX 60", "SET cart:1 full", "SET user:1 Ada", "DEL sess:1", "DEL cart:1")
	nowMS.Add(120_000)

	result, err := s.undo(history.Empty(), "DEL", func(int) error { return nil })
	if err != nil || result.Keys != 1 {
		t.Fatalf("%+v, %v", result, err)
	}
	receipt := Receipts(e)[0]
	for prefix, want := range map[string]bool{"sess:": true, "cart:": true, "user:": false} {
		if got := receipt.MayHaveSelected(prefix); got != want {
			t.Errorf("%s is selected: %t", prefix, got)
		}
	}
}
