package stats

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// TestHotKeys checks that keys share the cost of their command, and that a measurement ends by
// itself.
func TestHotKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := quietOutliers()
		h := &o.HotKeys
		if !h.Start(HotOptions{CPU: true, Count: 2, Ratio: 1, Duration: time.Minute}) || h.Start(HotOptions{}) || h.Reset() {
			t.Fatal("a running measurement was replaced")
		}
		o.Note(call("MGET a b c", 9*time.Microsecond, 0), caller{})
		o.Note(call("GET b", time.Microsecond, 0), caller{})
		o.Log(call("GET c", time.Second, 0), caller{}) // as from a script

		time.Sleep(time.Hour)
		o.Note(call("GET c", time.Second, 0), caller{})
		r := h.Report()
		if r.Running || r.Took != time.Minute || !slices.Equal(r.ByMicros, []KeySum{{"b", 4}, {"a", 3}}) {
			t.Errorf("%+v", r)
		}
		if h.Stop() || !h.Reset() || h.Report() != nil {
			t.Error("the result was not dropped")
		}
	})
}

// TestHeavyKeys checks that the keys with the largest sums are found among more keys than are
// counted.
func TestHeavyKeys(t *testing.T) {
	var k heavyKeys
	for i := range 10 * hotCounters {
		k.add([]byte(strconv.Itoa(i)), 1)
		k.add([]byte{byte('a' + i%3)}, int64(10*(1+i%3)))
	}
	for i, x := range k.top(3, 1) {
		exact := int64(10 * hotCounters / 3 * 10 * (3 - i))
		if x.Key != string(rune('c'-i)) || x.Sum < exact || x.Sum > exact+exact/100 {
			t.Errorf("key %d is %s with %d, want %d", i, x.Key, x.Sum, exact)
		}
	}
	if len(k.byName) != hotCounters || len(k.order) != hotCounters {
		t.Errorf("%d names and %d sums", len(k.byName), len(k.order))
	}
}
