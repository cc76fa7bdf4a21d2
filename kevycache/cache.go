// Package kevycache is an in-process cache that a kevy server's change feed invalidates.
//
//	users, err := kevycache.Open[string](ctx, url, kevycache.Options{Prefixes: []string{"user:"}})
//	...
//	name, err := users.Get(ctx, "user:1", func(ctx context.Context, key string) (string, error) {
//		return rdb.Get(ctx, key).Result()
//	})
//
// A hit reflects every write that the primary had acknowledged [Options.MaxStaleness] before, if
// the loader reads from the server that the cache follows. While the cache can't prove that, it
// calls the loader for each read, and keeps its entries. So it stays warm over a lost connection,
// a restart and a failover. docs/guides/cache.md has the details.
package kevycache

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

var (
	// ErrClosed is the error of a Get after Close.
	ErrClosed = errors.New("kevycache: the cache is closed")
	// ErrPrefix is the error of a Get whose key the cache does not follow.
	ErrPrefix = errors.New("kevycache: the key has none of the cache's prefixes")
)

// Options configure a cache. Only Prefixes is required.
type Options struct {
	// Prefixes are those of the keys to cache. The empty prefix stands for all keys.
	Prefixes []string
	// MaxEntries bounds the cache, which drops the least recently used entry. The default is 10,000.
	MaxEntries int
	// MaxBytes also bounds the cache, by the size of its keys and values. The values must then be of
	// type string or []byte, or have a method Size() int. By default there is no such bound.
	MaxBytes int
	// MaxAge is how long an entry is served at most. It bounds what the feed can't report, such as a
	// TTL that has run out in a followed Redis. Each entry ends up to a fifth earlier. By default
	// entries stay until their keys change.
	MaxAge time.Duration
	// StartOffline lets Open succeed although the server can't be reached. Reads call the loader
	// until it can.
	StartOffline bool
	// MaxStaleness is how old a hit can be. The default is a second, and the least is 10 ms.
	MaxStaleness time.Duration
	// TLS is for a rediss:// URL. By default the system's CAs are trusted.
	TLS *tls.Config
}

func (o *Options) check() error {
	switch {
	case len(o.Prefixes) == 0:
		return errors.New(`no Prefixes: name some, or "" for all keys`)
	case o.MaxEntries < 1:
		return fmt.Errorf("MaxEntries is %d, and must be positive", o.MaxEntries)
	case o.MaxBytes < 0:
		return fmt.Errorf("MaxBytes is %d, and must not be negative", o.MaxBytes)
	case o.MaxAge < 0:
		return fmt.Errorf("MaxAge is %v, and must not be negative", o.MaxAge)
	case o.MaxStaleness < 10*time.Millisecond:
		return fmt.Errorf("MaxStaleness is %v, and must be at least 10ms", o.MaxStaleness)
	}
	for _, prefix := range o.Prefixes {
		if before, _, ok := strings.Cut(prefix, "*"); ok {
			return fmt.Errorf("a prefix is not a pattern: use %q in place of %q", before, prefix)
		}
	}
	return nil
}

// Stats are a cache's counters and its state. Each key that is read is a hit, a miss or a bypass.
type Stats struct {
	Hits, Misses  uint64
	Bypasses      uint64 // reads that went to the loader because the cache was not live
	Invalidations uint64 // entries that were dropped because their key changed
	Resets        uint64 // how often all entries were dropped
	Entries       int
	Bytes         int   // the size of the entries, with MaxBytes
	Live          bool  // the feed has caught up within MaxStaleness, so entries are served
	Err           error // what has gone wrong since the feed last caught up, or nil
}

// Cache holds values by the key that they were read from. It is safe for concurrent use.
type Cache[V any] struct {
	options  Options
	stop     context.CancelFunc
	watching sync.WaitGroup

	mu        sync.Mutex
	entries   *simplelru.LRU[string, entry[V]]
	flights   map[string][]*flight[V] // the loads whose key has not changed since they began, oldest first
	liveUntil time.Time
	stats     Stats
	closed    bool
}

// entry is a cached value.
type entry[V any] struct {
	value  V
	size   int
	loaded time.Time // when its load began
	maxAge time.Duration
}

// Open connects to the server, to the primary port of a replica group, or to any node of a cluster.
// The URL is redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], the same with rediss:// for TLS, or
// unix:///PATH. ctx limits only this call.
//
// Open fails if the server refuses, and without StartOffline also if it can't be reached. If it is
// only not ready yet, the cache begins by calling the loader.
func Open[V any](ctx context.Context, url string, o Options) (*Cache[V], error) {
	seed, err := parseURL(url, o.TLS)
	if err != nil {
		return nil, fmt.Errorf("kevycache: %w", err)
	}
	c, err := newCache[V](o)
	if err != nil {
		return nil, fmt.Errorf("kevycache: %w", err)
	}

	w := newWatcher(seed, &c.options, c)
	if err := w.start(ctx, o.StartOffline); err != nil {
		return nil, fmt.Errorf("kevycache: %w", err)
	}
	ctx, c.stop = context.WithCancel(context.Background())
	c.watching.Go(func() { w.run(ctx) })
	return c, nil
}

// newCache returns a cache that follows no server yet.
func newCache[V any](o Options) (*Cache[V], error) {
	o.Prefixes = slices.Clone(o.Prefixes)
	o.MaxEntries = cmp.Or(o.MaxEntries, 10_000)
	o.MaxStaleness = cmp.Or(o.MaxStaleness, time.Second)
	o.MaxAge = cmp.Or(o.MaxAge, math.MaxInt64)
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.MaxBytes > 0 {
		switch any(*new(V)).(type) {
		case string, []byte, sizer: // sizeOf knows these
		default:
			return nil, fmt.Errorf("MaxBytes needs values with a method Size() int, which %v lacks", reflect.TypeFor[V]())
		}
	}

	c := &Cache[V]{options: o, flights: map[string][]*flight[V]{}}
	var err error
	c.entries, err = simplelru.NewLRU(o.MaxEntries, func(_ string, e entry[V]) { c.stats.Bytes -= e.size })
	return c, err
}

type sizer interface{ Size() int }

// sizeOf returns what an entry counts towards MaxBytes.
func (c *Cache[V]) sizeOf(key string, value V) int {
	if c.options.MaxBytes == 0 {
		return 0
	}
	size := len(key)
	switch v := any(value).(type) {
	case string:
		size += len(v)
	case []byte:
		size += len(v)
	case sizer:
		size += max(v.Size(), 0)
	}
	return size
}

// lookup returns a key's value if it may be served. REQUIRES: c.mu is held.
func (c *Cache[V]) lookup(key string, now time.Time) (none V, ok bool) {
	if !c.live(now) {
		return none, false
	}
	e, ok := c.entries.Get(key)
	if ok && now.Sub(e.loaded) >= e.maxAge {
		c.entries.Remove(key)
		return none, false
	}
	return e.value, ok
}

// store adds an entry, and drops the least recently used ones to make room. REQUIRES: c.mu is held.
func (c *Cache[V]) store(key string, e entry[V]) {
	c.entries.Remove(key)
	if e.size > c.options.MaxBytes {
		return
	}
	c.entries.Add(key, e)
	for c.stats.Bytes += e.size; c.stats.Bytes > c.options.MaxBytes; {
		c.entries.RemoveOldest()
	}
}

// Invalidate drops a key. No later Get returns a value whose load began before. Call it after a
// write to read that write at once.
func (c *Cache[V]) Invalidate(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.flights, key)
	if c.entries.Remove(key) {
		c.stats.Invalidations++
	}
}

// Clear does what Invalidate does, for all keys.
func (c *Cache[V]) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop()
	c.stats.Resets++
}

// drop drops all entries and loads. REQUIRES: c.mu is held.
func (c *Cache[V]) drop() {
	c.entries.Purge()
	clear(c.flights)
}

// Stats returns the counters.
func (c *Cache[V]) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	s.Entries, s.Live = c.entries.Len(), !c.closed && c.live(time.Now())
	return s
}

// Close closes the cache's connections, and drops its entries.
func (c *Cache[V]) Close() error {
	c.stop()
	c.watching.Wait()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.drop()
	return nil
}

// live reports whether entries may be served. REQUIRES: c.mu is held.
func (c *Cache[V]) live(now time.Time) bool { return now.Before(c.liveUntil) }

// reset implements table.
func (c *Cache[V]) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop()
	c.liveUntil = time.Time{}
	c.stats.Resets++
}

// confirm implements table.
func (c *Cache[V]) confirm(asOf time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.liveUntil, c.stats.Err = asOf.Add(c.options.MaxStaleness), nil
}

// fail implements table.
func (c *Cache[V]) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.Err = err
}
