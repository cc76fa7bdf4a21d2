package kevy_test

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// ranged returns the items of a range as "key=value".
func ranged(t *testing.T, c kevy.Commands, o kevy.RangeOptions) (list []string) {
	t.Helper()
	for item, err := range c.Range(o) {
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, item.Key+"="+string(item.Value))
	}
	return list
}

// modelRange is what ranged must return for the keys of a map.
func modelRange(model map[string]string, o kevy.RangeOptions) (list []string) {
	for _, key := range slices.Sorted(maps.Keys(model)) {
		if strings.HasPrefix(key, o.Prefix) && key >= o.From && (o.To == "" || key < o.To) {
			list = append(list, key+"="+model[key])
		}
	}
	if o.Reverse {
		slices.Reverse(list)
	}
	return list
}

func TestRangeAgainstModel(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	word := func(longest int) string {
		w := make([]byte, r.IntN(longest+1))
		for i := range w {
			w[i] = "\x00ab\xff"[r.IntN(4)]
		}
		return string(w)
	}
	for _, shards := range []int{1, 3} {
		db := open(t, kevy.DefaultConfig().WithShards(shards)).DB(shards - 1)
		model := map[string]string{}
		for round := range 120 {
			for range 60 {
				key, gone := word(9), word(5)
				model[key] = strings.Repeat(word(3), 1+r.IntN(2)*r.IntN(300))
				db.Set(key, b(model[key]))
				delete(model, gone)
				db.Del(gone)
			}
			o := kevy.RangeOptions{
				Prefix: word(round % 3), From: word(2), To: word(3), Reverse: r.IntN(2) == 0, ReuseValue: r.IntN(2) == 0,
			}
			want := modelRange(model, o)
			check := func(tx *kevy.Tx) error {
				if got := ranged(t, tx.Commands, o); !slices.Equal(got, want) {
					t.Fatalf("%d shards, %#v: %d items, want %d", shards, o, len(got), len(want))
				}
				return nil
			}
			db.View(check)
			db.Update(check)
			check(&kevy.Tx{Commands: db.Commands})
			if round%40 == 39 {
				check(&kevy.Tx{Commands: db.At(kevy.Point{})})
			}
		}
	}
}

// TestRangeOfManyKeys needs more than one page of fences.
func TestRangeOfManyKeys(t *testing.T) {
	tier.NoRace(t, "it is slow there, and has one caller")
	s := open(t, kevy.DefaultConfig())
	var want []string
	for i := range 70_000 {
		key := fmt.Sprintf("%05d", i)
		s.Set(key, nil)
		want = append(want, key+"=")
	}
	for _, reverse := range []bool{false, true} {
		if got := ranged(t, s.Commands, kevy.RangeOptions{Reverse: reverse}); !slices.Equal(got, want) {
			t.Errorf("reverse %v: %d keys", reverse, len(got))
		}
		slices.Reverse(want)
	}

	// SCAN finds a few keys by their prefix too, and many by its cursor.
	if got, err := s.Do("SCAN", 0, "MATCH", "123[45]6"); fmt.Sprint(got) != "[0 [12346 12356]]" {
		t.Errorf("SCAN of few keys: %v, %v", got, err)
	}
	if got, err := s.Do("SCAN", 0, "MATCH", "12*"); err != nil || got.([]any)[0] == "0" {
		t.Errorf("SCAN of many keys: %v, %v", got, err)
	}
}

// TestRangeIsFrozen changes, flushes and closes the store in the body of the loop.
func TestRangeIsFrozen(t *testing.T) {
	var now atomic.Int64
	now.Store(1000)
	cfg := kevy.DefaultConfig().WithShards(2)
	cfg.Now = now.Load
	s := open(t, cfg)
	s.Set("a", b("1"))
	s.SetEx("b", b("2"), time.Hour)
	s.SAdd("c", "x")
	s.SetEx("expired", nil, time.Second)
	s.Set("f", nil)
	now.Add(1000)

	var got []kevy.Item
	steps := []func() error{func() error { return s.Set("b", b("9")) }, s.FlushAll, s.Close, s.Close}
	for item, err := range s.Range(kevy.RangeOptions{}) {
		if err = errors.Join(err, steps[len(got)]()); err != nil {
			t.Fatal(err)
		}
		_ = append(item.Value, "must not reach the next item"...)
		got = append(got, item)
	}
	want := []kevy.Item{
		{Key: "a", Value: b("1"), Type: "string"},
		{Key: "b", Value: b("2"), Type: "string", ExpiresAt: time.UnixMilli(3_601_000)},
		{Key: "c", Type: "set"},
		{Key: "f", Value: []byte{}, Type: "string"},
	}
	if fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", want) {
		t.Errorf("got %#v", got)
	}
}

func TestRangeOutlivesTx(t *testing.T) {
	s := open(t, kevy.DefaultConfig())
	s.MSet(map[string][]byte{"a": nil, "b": nil})
	for _, transact := range []func(func(*kevy.Tx) error) error{s.Update, s.View} {
		var next func() (kevy.Item, error, bool)
		var stop func()
		transact(func(tx *kevy.Tx) error {
			next, stop = iter.Pull2(tx.Range(kevy.RangeOptions{}))
			next()
			return nil
		})
		if _, err, _ := next(); !errors.Is(err, kevy.ErrTxDone) {
			t.Errorf("after the transaction: %v", err)
		}
		stop()
	}
}

// TestShortRangesInsideALongOne writes to two leaves of the order after a short view has closed.
func TestShortRangesInsideALongOne(t *testing.T) {
	s := open(t, kevy.Config{Shards: 1})
	set := func(key string) { must[any](t)(nil, s.Set(key, nil)) }
	for i := range 1000 {
		set(fmt.Sprintf("k%03d", i))
	}
	for range s.Range(kevy.RangeOptions{Prefix: "k999"}) {
		set("k000+")
		ranged(t, s.Commands, kevy.RangeOptions{Prefix: "k999"})
		set("k001+")
		set("k500+")
		set("k002+")
		ranged(t, s.Commands, kevy.RangeOptions{Prefix: "k999"})
	}
	if n := len(ranged(t, s.Commands, kevy.RangeOptions{})); n != 1004 {
		t.Errorf("Range finds %d of 1004 keys", n)
	}
}
