package etcd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// write sets any key.
func write(t testing.TB, s *Store, key, value string) {
	t.Helper()
	wait.NoError(t, "a write", func() error {
		old, err := s.Read(t.Context(), key)
		if err != nil {
			return err
		}
		if _, swapped, err := s.Swap(t.Context(), key, old.Revision, []byte(value)); !swapped {
			return fmt.Errorf("not swapped: %v", err)
		}
		return nil
	})
}

// watchPrefix begins a watch of /p/. The function that it returns waits until the reported changes
// add up to the given keys.
func watchPrefix(t *testing.T, s *Store) (await func(want map[string]string)) {
	var mu sync.Mutex
	keys := map[string]string{"the first call": "is missing"}
	go s.WatchPrefix(t.Context(), "/p/", func(changes map[string]replgroup.Stored) {
		mu.Lock()
		defer mu.Unlock()
		delete(keys, "the first call")
		for key, now := range changes {
			if keys[key] = string(now.Value); now.Revision == 0 {
				delete(keys, key)
			}
		}
	})
	return func(want map[string]string) {
		t.Helper()
		wait.NoError(t, "the changes", func() error {
			mu.Lock()
			defer mu.Unlock()
			if !maps.Equal(keys, want) {
				return fmt.Errorf("the watch has shown %v, want %v", keys, want)
			}
			return nil
		})
	}
}

// checkPrefixStore checks what replgroup.PrefixStore adds. It leaves the key /p/b.
func checkPrefixStore(t *testing.T, writer, other *Store) (await func(map[string]string)) {
	await = watchPrefix(t, other)
	await(nil)
	for _, key := range []string{"/p", "/p0", "/p/a", "/p/b"} {
		write(t, writer, key, "1")
	}
	write(t, writer, "/p/a", "2")
	await(map[string]string{"/p/a": "2", "/p/b": "1"})

	wait.NoError(t, "a listing", func() error {
		keys, err := other.List(t.Context(), "/p/")
		if err != nil {
			return err
		}
		if gone, _ := other.Delete(t.Context(), "/p/a", keys["/p/a"].Revision-1); gone {
			t.Fatal("a key was deleted at an old revision")
		}
		if gone, err := other.Delete(t.Context(), "/p/a", keys["/p/a"].Revision); !gone || string(keys["/p/b"].Value) != "1" {
			return fmt.Errorf("not deleted from %v: %v", keys, err)
		}
		return nil
	})
	await(map[string]string{"/p/b": "1"})
	return await
}

// counted is a source that notes the keys whose values it has returned.
type counted struct {
	source
	mu   sync.Mutex
	keys []string
}

func (c *counted) do(ctx context.Context, req request) (reply, error) {
	rep, err := c.source.do(ctx, req)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range rep.Entries {
		if e.Value != nil {
			c.keys = append(c.keys, e.Key)
		}
	}
	return rep, err
}

func TestListingReadsOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	port := newPort(t)
	s := openExternal(t, External{URLs: []string{"http://" + port.Addr().String()}})
	reads := &counted{source: s.sources[0]}
	s.sources[0] = reads
	w := prefixWatch{store: s, prefix: "/p/"}
	check := func(want ...string) {
		t.Helper()
		wait.NoError(t, "a listing", func() error {
			changes, err := w.list(t.Context())
			if got := slices.Sorted(maps.Keys(changes)); err == nil && !slices.Equal(got, want) {
				t.Fatalf("the changes are %q, want %q", got, want)
			}
			return err
		})
	}

	_, stop := startEtcd(t, port, nil)
	write(t, s, "/p/a", "1")
	write(t, s, "/p/b", "1")
	check("/p/a", "/p/b")
	reads.keys = nil
	write(t, s, "/p/b", "2")
	check("/p/b")
	check()
	if !slices.Equal(slices.Compact(reads.keys), []string{"/p/b"}) {
		t.Errorf("the values of %q were read", reads.keys)
	}

	// A source that lags reports what the listing has covered.
	if late := w.apply([]entry{{Key: "/p/b", Value: []byte("1"), Revision: w.listed - 1}}); len(late) > 0 {
		t.Errorf("an old event has changed %v", late)
	}

	// The wiped etcd has passed the known revision, and /p/c is older than that revision.
	stop()
	startEtcd(t, port, nil)
	for _, key := range []string{"/p/c", "/p/a", "/q", "/q", "/q"} {
		write(t, s, key, "3")
	}
	check("/p/a", "/p/b", "/p/c")
}
