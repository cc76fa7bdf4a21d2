package kevy_test

import (
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy"
)

func TestOldValues(t *testing.T) {
	cfg := kevy.DefaultConfig().WithFeed(0).WithOldValues("k")
	cfg.OldValuesMaxSize = 10
	s := open(t, cfg)
	texts := func(s string) (list [][]byte) {
		for word := range strings.FieldsSeq(s) {
			list = append(list, []byte(word))
		}
		return list
	}
	const later = 4_000_000_000_000
	for _, tc := range []struct {
		command []any
		want    *kevy.OldValue
	}{
		{[]any{"SET", "other", "v"}, nil},
		{[]any{"SET", "k", "v", "PXAT", later}, &kevy.OldValue{Type: "none"}},
		{
			[]any{"SET", "k", "more than ten"},
			&kevy.OldValue{Type: "string", String: []byte("v"), Expires: time.UnixMilli(later)},
		},
		{[]any{"DEL", "k"}, &kevy.OldValue{Omitted: 13}},
		{[]any{"HSETEX", "kh", "PXAT", later, "FIELDS", 2, "f", "v", "g", "w"}, &kevy.OldValue{Type: "none"}},
		{[]any{"HDEL", "kh", "f"}, &kevy.OldValue{
			Type: "hash", Fields: map[string][]byte{"f": []byte("v")},
			FieldExpires: map[string]time.Time{"f": time.UnixMilli(later)},
		}},
		{[]any{"ZADD", "kz", 1.5, "a"}, &kevy.OldValue{Type: "none"}},
		{[]any{"ZINCRBY", "kz", 1, "a"}, &kevy.OldValue{Type: "zset", Scores: map[string]float64{"a": 1.5}}},
		{[]any{"RPUSH", "kl", "a", "b", "c"}, &kevy.OldValue{Type: "none"}},
		{[]any{"LPOP", "kl", 2}, &kevy.OldValue{Type: "list", Elements: texts("a b")}},
		{[]any{"XADD", "kx", "1-1", "f", "v"}, &kevy.OldValue{Type: "none"}},
		{[]any{"DEL", "kx"}, &kevy.OldValue{Type: "stream", Entries: []kevy.OldEntry{{ID: "1-1", Fields: texts("f v")}}}},
	} {
		start := must[kevy.EventBatch](t)(s.Events(t.Context(), kevy.Now, kevy.EventOptions{})).Position
		must[any](t)(s.Do(tc.command...))
		with := must[kevy.EventBatch](t)(s.Events(t.Context(), start, kevy.EventOptions{WithOld: true}))
		without := must[kevy.EventBatch](t)(s.Events(t.Context(), start, kevy.EventOptions{}))
		if got := with.Events[0].Old; !reflect.DeepEqual(got, tc.want) || without.Events[0].Old != nil {
			t.Errorf("%v: %+v, and without WithOld %+v", tc.command, got, without.Events[0].Old)
		}
	}
}

// TestOldValueOfAKeyThatExpiresWhileClosed: the expirer deletes such a key right after the start.
func TestOldValueOfAKeyThatExpiresWhileClosed(t *testing.T) {
	var now atomic.Int64
	now.Store(1_800_000_000_000)
	cfg := kevy.DefaultConfig().WithDir(t.TempDir()).WithFeed(0).WithOldValues("")
	cfg.Now = now.Load
	s := must[*kevy.Store](t)(kevy.Open(cfg))
	must[any](t)(s.Do("SET", "job", "mail", "EX", 60))
	position := must[kevy.EventBatch](t)(s.Events(t.Context(), kevy.Now, kevy.EventOptions{})).Position
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	now.Add(time.Hour.Milliseconds())
	s = open(t, cfg)
	batch := must[kevy.EventBatch](t)(s.Events(t.Context(), position, kevy.EventOptions{WithOld: true, Wait: true}))
	if e := batch.Events[0]; e.Cause != "expired" || e.Old == nil || string(e.Old.String) != "mail" {
		t.Errorf("%+v with the old value %+v", e, e.Old)
	}
}
