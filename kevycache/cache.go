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

// Stats are a cache's counters and its state. Each Get is a hit, a miss or a bypass.
type Stats struct {
	Hits, Misses  uint64
	Bypasses      uint64 // reads that went to the loader because the cache was not live
	Invalidations uint64 // entries that were dropped because their key changed
	Resets        uint64 // how often all entries were dropped
	Entries       int
	Live          bool  // the feed has caught up within MaxStaleness, so entries are served
	Err           error // what has gone wrong since the feed last caught up, or nil
}

// Loader reads the value of a key from the server.
type Loader[V any] func(ctx context.Context, key string) (V, error)

// Cache holds values by the key that they were read from. It is safe for concurrent use.
type Cache[V any] struct {
	options  Options
	stop     context.CancelFunc
	watching sync.WaitGroup

	mu        sync.Mutex
	entries   *simplelru.LRU[string, V]
	flights   map[string]*flight[V] // the loads whose key has not changed since they began
	liveUntil time.Time
	stats     Stats
	closed    bool
}

// flight is a load that concurrent misses share.
type flight[V any] struct {
	done      chan struct{}
	value     V
	err       error
	abandoned bool // its caller has given up or panicked, so the others must load by themselves
}

// Open connects to the server, to the primary port of a replica group, or to any node of a cluster.
// The URL is redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], the same with rediss:// for TLS, or
// unix:///PATH. ctx limits only this call.
//
// Open fails if the server can't be reached, or refuses. If it is only not ready yet, the cache
// begins by calling the loader.
func Open[V any](ctx context.Context, url string, o Options) (*Cache[V], error) {
	o.Prefixes = slices.Clone(o.Prefixes)
	o.MaxEntries = cmp.Or(o.MaxEntries, 10_000)
	o.MaxStaleness = cmp.Or(o.MaxStaleness, time.Second)
	seed, err := parseURL(url, o.TLS)
	if err = cmp.Or(err, o.check()); err != nil {
		return nil, fmt.Errorf("kevycache: %w", err)
	}

	c := &Cache[V]{options: o, flights: map[string]*flight[V]{}}
	c.entries, _ = simplelru.NewLRU[string, V](o.MaxEntries, nil) // the size is checked
	w := newWatcher(seed, &o, c)
	if err := w.start(ctx); err != nil {
		return nil, fmt.Errorf("kevycache: %w", err)
	}
	ctx, c.stop = context.WithCancel(context.Background())
	c.watching.Go(func() { w.run(ctx) })
	return c, nil
}

// Get returns the value of a key, from the cache or from load. Concurrent misses share one load.
// Errors are not cached. All callers get the same value, so they must not modify it.
func (c *Cache[V]) Get(ctx context.Context, key string, load Loader[V]) (value V, err error) {
	if !slices.ContainsFunc(c.options.Prefixes, func(p string) bool { return strings.HasPrefix(key, p) }) {
		return value, fmt.Errorf("%w: %q", ErrPrefix, key)
	}

	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return value, ErrClosed
	}
	if !c.live() {
		c.stats.Bypasses++
		c.mu.Unlock()
		return load(ctx, key)
	}
	if value, ok := c.entries.Get(key); ok {
		c.stats.Hits++
		c.mu.Unlock()
		return value, nil
	}

	// The first miss loads, and the others wait for it.
	c.stats.Misses++
	f, shared := c.flights[key]
	if !shared {
		f = &flight[V]{done: make(chan struct{}), abandoned: true}
		c.flights[key] = f
	}
	c.mu.Unlock()
	if shared {
		return c.await(ctx, key, f, load)
	}
	defer c.finish(key, f)
	f.value, f.err = load(ctx, key)
	f.abandoned = f.err != nil && ctx.Err() != nil
	return f.value, f.err
}

// await returns the result of another caller's load.
func (c *Cache[V]) await(ctx context.Context, key string, f *flight[V], load Loader[V]) (none V, _ error) {
	select {
	case <-ctx.Done():
		return none, ctx.Err()
	case <-f.done:
	}
	if f.abandoned {
		return c.Get(ctx, key, load)
	}
	return f.value, f.err
}

// finish stores a loaded value, unless its key has changed meanwhile. That change has found no
// entry to drop, so the old value would stay for good.
func (c *Cache[V]) finish(key string, f *flight[V]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.flights[key] == f {
		delete(c.flights, key)
		if f.err == nil && !f.abandoned {
			c.entries.Add(key, f.value)
		}
	}
	close(f.done)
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

// Stats returns the counters.
func (c *Cache[V]) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	s.Entries, s.Live = c.entries.Len(), !c.closed && c.live()
	return s
}

// Close closes the cache's connections, and drops its entries.
func (c *Cache[V]) Close() error {
	c.stop()
	c.watching.Wait()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.entries.Purge()
	clear(c.flights)
	return nil
}

// live reports whether entries may be served. REQUIRES: c.mu is held.
func (c *Cache[V]) live() bool { return time.Until(c.liveUntil) > 0 }

// reset implements table.
func (c *Cache[V]) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries.Purge()
	clear(c.flights)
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
