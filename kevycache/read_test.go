package kevycache

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// unconnected returns a cache without a server, which is live for an hour.
func unconnected(t testing.TB, o Options) *Cache[string] {
	t.Helper()
	o.Prefixes, o.MaxStaleness = users, time.Hour
	c, err := newCache[string](o)
	if err != nil {
		t.Fatal(err)
	}
	c.confirm(time.Now())
	return c
}

func TestWaitersShareASecondLoad(t *testing.T) {
	timeout, refusal := os.ErrDeadlineExceeded, errors.New("refused")
	for _, test := range []struct {
		failures []error // of the first loads
		loads    int
		want     string
	}{
		{[]error{timeout}, 2, "i/o timeout, value, value, value"},
		{[]error{refusal}, 1, "refused, refused, refused, refused"},
		{[]error{timeout, refusal}, 2, "i/o timeout, refused, refused, refused"},
		{[]error{timeout, timeout}, 4, "i/o timeout, i/o timeout, value, value"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := unconnected(t, Options{})
			var loads atomic.Int64
			load := func(context.Context, string) (string, error) {
				n := int(loads.Add(1))
				time.Sleep(time.Second)
				if n <= len(test.failures) {
					return "", test.failures[n-1]
				}
				return "value", nil
			}

			var reading sync.WaitGroup
			got := make([]string, 4)
			for i := range got {
				reading.Go(func() {
					var err error
					if got[i], err = c.Get(t.Context(), "user:1", load); err != nil {
						got[i] = err.Error()
					}
				})
			}
			reading.Wait()
			slices.Sort(got)
			if strings.Join(got, ", ") != test.want || int(loads.Load()) != test.loads || c.Stats().Misses != 4 {
				t.Errorf("after %v: got %q by %d loads, with %+v", test.failures, got, loads.Load(), c.Stats())
			}
		})
	}
}

// A loader may hide the cause of its error, and may return a value beside it.
func TestWaiterGetsNoHiddenTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, hidden := unconnected(t, Options{}), errors.New("the database has failed")
		fail := func(value string) Loader[string] {
			return func(context.Context, string) (string, error) { time.Sleep(time.Second); return value, hidden }
		}
		hasty, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		var reading sync.WaitGroup
		reading.Go(func() { _, _ = c.Get(hasty, "user:1", fail("hasty")) })
		synctest.Wait()
		for range 2 {
			reading.Go(func() {
				if got, err := c.Get(t.Context(), "user:1", fail("patient")); got != "patient" || !errors.Is(err, hidden) {
					t.Errorf("got %q, %v", got, err)
				}
			})
		}
		reading.Wait()
	})
}

func TestHangingLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unconnected(t, Options{})
		after := func(d time.Duration, value string) Loader[string] {
			return func(context.Context, string) (string, error) { time.Sleep(d); return value, nil }
		}
		go func() { _, _ = c.Get(t.Context(), "user:1", after(80*time.Minute, "first")) }()
		time.Sleep(time.Hour)
		c.confirm(time.Now())

		// All loads take longer than the limit, and the cache still gets an entry.
		go func() {
			if got, _ := c.Get(t.Context(), "user:1", after(80*time.Minute, "second")); got != "second" {
				t.Errorf("a later read has joined the load, and got %q", got)
			}
		}()
		time.Sleep(30 * time.Minute)
		if got := get(c, "user:1", "third"); got != "first" {
			t.Errorf("the slow load has not stored its value: got %q", got)
		}
		synctest.Sleep(time.Hour) // time.Sleep would not order the last load before the read of the map
		if len(c.flights) > 0 {
			t.Errorf("loads are left: %v", c.flights)
		}
	})
}

func TestGetMany(t *testing.T) {
	c := unconnected(t, Options{})
	get(c, "user:a", "cached")
	var loads []string
	load := func(_ context.Context, keys []string) ([]string, error) {
		loads = append(loads, strings.Join(keys, "+"))
		c.Invalidate("user:c")
		return keys, nil
	}
	for range 2 {
		got, err := c.GetMany(t.Context(), []string{"user:b", "user:a", "user:c", "user:b"}, load)
		if want := []string{"user:b", "cached", "user:c", "user:b"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v", got, err)
		}
	}
	if !slices.Equal(loads, []string{"user:b+user:c", "user:c"}) {
		t.Errorf("the loads are %q", loads)
	}

	short := func(context.Context, []string) ([]string, error) { return []string{"one"}, nil }
	_, err := c.GetMany(t.Context(), []string{"user:x", "user:y"}, short)
	if !strings.Contains(fmt.Sprint(err), "1 values for 2 keys") || c.Stats().Entries != 2 {
		t.Error(err, c.Stats())
	}
	if _, err := c.GetMany(t.Context(), []string{"user:x", "order:1"}, nil); !errors.Is(err, ErrPrefix) {
		t.Error(err)
	}
}

func TestMaxAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 200
		c := unconnected(t, Options{MaxAge: 100 * time.Second})
		kept := func(loaded string) (n int) {
			for i := range keys {
				if get(c, fmt.Sprint("user:", i), loaded) == "old" {
					n++
				}
			}
			return n
		}
		kept("old")

		time.Sleep(79 * time.Second)
		early := kept("new")
		time.Sleep(11 * time.Second)
		midway := kept("new")
		time.Sleep(10 * time.Second)
		if late := kept("new"); early != keys || midway == 0 || midway == keys || late != 0 {
			t.Errorf("%d entries are left after 79 s, %d after 90 s, and %d after 100 s", early, midway, late)
		}
	})
}

type picture struct{ pixels int }

func (p picture) Size() int { return p.pixels }

func TestMaxBytesAndClear(t *testing.T) {
	c := unconnected(t, Options{MaxEntries: 3, MaxBytes: 100})
	for i, step := range []struct{ size, entries, bytes int }{
		{4, 1, 10}, {4, 2, 20}, {4, 3, 30}, {4, 3, 30}, {84, 2, 100}, {95, 2, 100},
	} {
		get(c, fmt.Sprint("user:", i), strings.Repeat("x", step.size))
		if s := c.Stats(); s.Entries != step.entries || s.Bytes != step.bytes {
			t.Errorf("after %+v: %+v", step, s)
		}
	}
	_, err := c.Get(t.Context(), "user:x", func(context.Context, string) (string, error) { c.Clear(); return "", nil })
	if s := c.Stats(); err != nil || s.Entries != 0 || s.Bytes != 0 || !s.Live {
		t.Errorf("after Clear: %+v, %v", s, err)
	}

	o := Options{Prefixes: users, MaxBytes: 100}
	if pictures, err := newCache[picture](o); err != nil || pictures.sizeOf("user:1", picture{60}) != 66 {
		t.Errorf("the method Size does not count: %v", err)
	}
	if _, err := newCache[[]string](o); !strings.Contains(fmt.Sprint(err), "[]string lacks") {
		t.Error(err)
	}
}
