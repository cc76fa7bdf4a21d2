package kevy_test

import (
	"errors"
	"math/rand/v2"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// churn writes so many MiB of random values to keys that take keyMiB together.
func churn(t *testing.T, s *kevy.Store, keyMiB, writeMiB int) {
	t.Helper()
	const perMiB = 256
	value, random := make([]byte, 1<<20/perMiB), rand.NewChaCha8([32]byte{})
	for i := range writeMiB * perMiB {
		random.Read(value)
		if err := s.Set(strconv.Itoa(i%(keyMiB*perMiB)), value); err != nil {
			t.Fatal(err)
		}
	}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its content for one collection
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// awaitSmallHeap waits until the heap is at most 16 MB larger than before.
func awaitSmallHeap(t *testing.T, before int64) {
	t.Helper()
	defer func() { t.Logf("the heap has grown by %.1f MB", float64(liveHeap()-before)/1e6) }()
	wait.For(t, "a small heap", func() bool { return liveHeap()-before <= 16e6 })
}

func TestInMemoryKeepsOnlyRecentChanges(t *testing.T) {
	for _, shards := range []int{1, 4} {
		before, written := liveHeap(), 40
		if shards == 1 && tier.All(t) {
			written = 1024
		}
		s := open(t, kevy.DefaultConfig().WithShards(shards))
		s.Set("old", b("1"))
		churn(t, s, 1, written)
		point, _ := s.Point()
		s.Del("old")
		churn(t, s, 1, 1)
		awaitSmallHeap(t, before)

		if v, _, err := s.At(point).Get("old"); string(v) != "1" {
			t.Errorf("At: %q, %v", v, err)
		}
		_, err := s.Undo(t.Context(), kevy.Undo{Command: "DEL"})
		if v, _, _ := s.Get("old"); string(v) != "1" {
			t.Errorf("Undo: %q, %v", v, err)
		}
	}
}

func TestInMemoryStaysSmall(t *testing.T) {
	tier.Long(t)
	before := liveHeap()
	s := open(t, kevy.DefaultConfig())
	churn(t, s, 160, 160) // too many keys for a second copy
	awaitSmallHeap(t, before)

	for range 500 {
		s.FlushAll()
		s.Set("k", nil)
	}
	awaitSmallHeap(t, before)
	if n, err := s.At(kevy.Point{}).DBSize(); n != 1 {
		t.Errorf("with few keys again: %d, %v", n, err)
	}
}

func TestInMemoryHistory(t *testing.T) {
	tier.Long(t)
	cfg := kevy.DefaultConfig().WithHistory(time.Hour)
	for _, cfg.HistoryBytes = range []int64{0, 64 << 20} {
		s := open(t, cfg)
		s.Set("k", b("first"))
		first, _ := s.Point()
		churn(t, s, 1, 150)
		s.Set("k", b("second"))
		second, _ := s.Point()
		s.Del("k")
		churn(t, s, 1, 20)

		if v, _, err := s.At(second).Get("k"); string(v) != "second" {
			t.Errorf("limit %d: %q, %v", cfg.HistoryBytes, v, err)
		}
		v, _, err := s.At(first).Get("k")
		if kept := cfg.HistoryBytes == 0; kept != (string(v) == "first") || kept == errors.Is(err, kevy.ErrNoPoint) {
			t.Errorf("limit %d, the first point: %q, %v", cfg.HistoryBytes, v, err)
		}
		s.Close()
	}
}
