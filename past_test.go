package kevy_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/log"
)

// TestPast reads earlier states of single keys, and puts keys back.
func TestPast(t *testing.T) {
	s := open(t, kevy.DefaultConfig().WithDir(t.TempDir()).WithShards(2))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(s.Set("cart:1", []byte("tea")))
	_, err := s.HSet("cart:2", map[string][]byte{"coffee": []byte("2")})
	must(err)
	then, err := s.Point()
	must(err)
	time.Sleep(3 * time.Millisecond)
	moment := time.Now()
	time.Sleep(3 * time.Millisecond)
	must(s.Set("cart:1", []byte("broken")))
	must(s.Set("cart:3", []byte("new")))
	_, err = s.Del("cart:2")
	must(err)

	for _, p := range []kevy.Point{then, {Time: moment}} {
		if v, ok, err := s.At(p).Get("cart:1"); string(v) != "tea" || !ok || err != nil {
			t.Errorf("cart:1 was %q, %v, %v", v, ok, err)
		}
		if v, ok, err := s.At(p).HGet("cart:2", "coffee"); string(v) != "2" || !ok || err != nil {
			t.Errorf("cart:2 was %q, %v, %v", v, ok, err)
		}
	}
	if err := s.At(then).Set("cart:1", []byte("x")); !errors.Is(err, kevy.ErrTxReadOnly) {
		t.Errorf("a write into the past: %v", err)
	}
	if _, _, err := s.At(kevy.Point{Time: moment.AddDate(-9, 0, 0)}).Get("cart:1"); !errors.Is(err, kevy.ErrNoPoint) {
		t.Errorf("nine years ago: %v", err)
	}

	list, err := s.Versions("cart:1", log.Cursor{}, 10)
	if err != nil || len(list) != 2 || string(list[0].Argv[2]) != "broken" || list[0].Cause != "client" {
		t.Fatalf("versions %v, %v", list, err)
	}
	if older, err := s.Versions("cart:1", list[0].Cursor, 10); err != nil || len(older) != 1 {
		t.Errorf("older versions %v, %v", older, err)
	}

	if n, err := s.PutBack(then, "cart:1"); n != 1 || err != nil {
		t.Errorf("put back %d, %v", n, err)
	}
	if n, err := s.PutBackPrefix(kevy.Point{Time: moment}, "cart:"); n != 2 || err != nil {
		t.Errorf("put back %d, %v", n, err)
	}
	if keys, err := s.Keys("*"); len(keys) != 2 || err != nil {
		t.Errorf("keys %q, %v", keys, err)
	}
}

// TestPutBackAboveMaxMemory: PutBack adds nothing to a store that is above MaxMemory.
func TestPutBackAboveMaxMemory(t *testing.T) {
	cfg := kevy.DefaultConfig().WithDir(t.TempDir())
	cfg.MaxMemory = 4 << 20
	s := open(t, cfg)
	err := s.Set("old", []byte("v"))
	then, err2 := s.Point()
	_, err3 := s.Del("old")
	if err := errors.Join(err, err2, err3, s.Set("large", make([]byte, 5<<20))); err != nil {
		t.Fatal(err)
	}
	if _, err := s.PutBack(then, "old"); err == nil || !strings.HasPrefix(err.Error(), "OOM") {
		t.Errorf("got %v, want OOM", err)
	}
	if n, err := s.PutBack(then, "large"); n != 1 || err != nil {
		t.Errorf("put back %d, %v", n, err)
	}
}

// TestVersionsNegativeCount: a count below 1 asks for no changes.
func TestVersionsNegativeCount(t *testing.T) {
	s := open(t, kevy.DefaultConfig().WithDir(t.TempDir()))
	if err := s.Set("k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	if list, err := s.Versions("k", log.Cursor{}, -1); len(list) != 0 || err != nil {
		t.Errorf("versions %v, %v", list, err)
	}
}
