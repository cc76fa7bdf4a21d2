package kevycache

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"
)

// Loader reads the value of a key from the server.
type Loader[V any] func(ctx context.Context, key string) (V, error)

// ManyLoader reads several keys, and returns a value for each in the same order, as MGET does.
type ManyLoader[V any] func(ctx context.Context, keys []string) ([]V, error)

// Get returns the value of a key, from the cache or from load. All callers get the same value, so
// they must not modify it.
//
// Concurrent misses share one load, and its error. After a timeout or a cancellation, those who
// have waited share a second load instead. Errors are not cached: to cache a missing key, let load
// return a value that stands for it.
func (c *Cache[V]) Get(ctx context.Context, key string, load Loader[V]) (none V, _ error) {
	if err := c.checkPrefix(key); err != nil {
		return none, err
	}
	c.mu.Lock()
	value, ok := c.lookup(key, time.Now())
	if ok {
		c.stats.Hits++
	}
	c.mu.Unlock()
	if ok {
		return value, nil
	}
	return c.getOne(ctx, key, load)
}

// getOne is the rest of Get. As a part of it, its closure would make each hit allocate.
func (c *Cache[V]) getOne(ctx context.Context, key string, load Loader[V]) (V, error) {
	found := map[string]V{}
	err := c.read(ctx, []string{key}, found, func(ctx context.Context, _ []string) ([]V, error) {
		value, err := load(ctx, key)
		return []V{value}, err
	})
	return found[key], err
}

// GetMany returns the values of keys in their order. It does what Get does for each key, with one
// call of load for all that are neither cached nor being loaded.
func (c *Cache[V]) GetMany(ctx context.Context, keys []string, load ManyLoader[V]) ([]V, error) {
	found := make(map[string]V, len(keys))
	var missing []string
	for _, key := range keys {
		if err := c.checkPrefix(key); err != nil {
			return nil, err
		}
		if _, repeated := found[key]; !repeated {
			found[key] = *new(V)
			missing = append(missing, key)
		}
	}

	if err := c.read(ctx, missing, found, load); err != nil {
		return nil, err
	}
	values := make([]V, len(keys))
	for i, key := range keys {
		values[i] = found[key]
	}
	return values, nil
}

// read puts the values of distinct keys into found, also those that come with an error.
func (c *Cache[V]) read(ctx context.Context, missing []string, found map[string]V, load ManyLoader[V]) error {
	// A caller loads before it waits, or two callers could wait for each other's keys.
	for try := firstAttempt; len(missing) > 0; try++ {
		own, shared, err := c.divide(missing, try, found)
		if err == nil && len(own) > 0 {
			err = c.load(ctx, own, load, found)
		}
		if err == nil {
			missing, err = await(ctx, shared, found)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Cache[V]) checkPrefix(key string) error {
	if !slices.ContainsFunc(c.options.Prefixes, func(p string) bool { return strings.HasPrefix(key, p) }) {
		return fmt.Errorf("%w: %q", ErrPrefix, key)
	}
	return nil
}

// attempt numbers the tries of a read. It tries again if it has waited for a caller who gave up.
type attempt int

const (
	firstAttempt attempt = 0
	lastAttempt  attempt = 2 // shares no load, so that timeouts don't add up
)

// flight is the load of a key, which concurrent misses share.
type flight[V any] struct {
	key   string
	began time.Time
	done  chan struct{}

	value     V
	size      int
	err       error
	abandoned bool // its caller has timed out, given up or panicked
}

func (f *flight[V]) loaded() bool { return f.err == nil && !f.abandoned }

// divide puts the hits among keys into found. For each other key it returns a flight: a new one
// that the caller must load, or that of another caller.
func (c *Cache[V]) divide(keys []string, try attempt, found map[string]V) (own, shared []*flight[V], _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, nil, ErrClosed
	}
	now := time.Now()
	live := c.live(now)

	for _, key := range keys {
		counter := &c.stats.Misses
		if value, ok := c.lookup(key, now); ok {
			found[key], counter = value, &c.stats.Hits
		} else if f := c.joinable(key, now); f != nil && live && try != lastAttempt {
			shared = append(shared, f)
		} else {
			f = &flight[V]{key: key, began: now, done: make(chan struct{}), abandoned: true}
			own = append(own, f)
			if live {
				c.flights[key] = append(c.flights[key], f)
			} else {
				counter = &c.stats.Bypasses
			}
		}
		if try == firstAttempt {
			*counter++
		}
	}
	return own, shared, nil
}

// joinable returns the newest load of a key, unless it is so old that it may hang. REQUIRES: c.mu
// is held.
func (c *Cache[V]) joinable(key string, now time.Time) *flight[V] {
	flights := c.flights[key]
	if len(flights) == 0 {
		return nil
	}
	f := flights[len(flights)-1]
	if now.Sub(f.began) >= min(c.options.MaxStaleness, c.options.MaxAge) {
		return nil
	}
	return f
}

// load calls the loader for the caller's own flights, and ends them.
func (c *Cache[V]) load(ctx context.Context, own []*flight[V], load ManyLoader[V], found map[string]V) error {
	defer c.finish(own)
	keys := make([]string, len(own))
	for i, f := range own {
		keys[i] = f.key
	}

	values, err := load(ctx, keys)
	if err == nil && len(values) != len(own) {
		err = fmt.Errorf("kevycache: the loader has returned %d values for %d keys", len(values), len(own))
	}
	for i, f := range own {
		if len(values) == len(own) {
			f.value, found[f.key] = values[i], values[i]
		}
		if err == nil {
			f.size = c.sizeOf(f.key, f.value)
		}
		f.err, f.abandoned = err, err != nil && gaveUp(ctx, err)
	}
	return err
}

// gaveUp reports whether a load has ended because of its caller's timeout or cancellation. go-redis
// makes the context's deadline that of its socket, which can fire before ctx.Err is set.
func gaveUp(ctx context.Context, err error) bool {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= 0 {
		return true
	}
	if netErr, ok := errors.AsType[net.Error](err); ok && netErr.Timeout() {
		return true
	}
	return ctx.Err() != nil || errors.Is(err, context.Canceled)
}

// finish stores the loaded values, except those whose key has changed meanwhile. That change has
// found no entry to drop, so the old value would stay for good.
func (c *Cache[V]) finish(own []*flight[V]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range own {
		close(f.done)
		flights := c.flights[f.key]
		unchanged := slices.Contains(flights, f)
		if unchanged && f.loaded() {
			// Entries that were loaded together end at different times.
			maxAge := c.options.MaxAge - rand.N(c.options.MaxAge/5+1)
			c.store(f.key, entry[V]{f.value, f.size, f.began, maxAge})
			flights = nil // other loads of the key would only store the same
		}

		c.flights[f.key] = slices.DeleteFunc(flights, func(other *flight[V]) bool { return other == f })
		if len(c.flights[f.key]) == 0 {
			delete(c.flights, f.key)
		}
	}
}

// await waits for the loads of other callers, and returns the keys that need another attempt.
func await[V any](ctx context.Context, shared []*flight[V], found map[string]V) ([]string, error) {
	var again []string
	for _, f := range shared {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-f.done:
		}
		if f.abandoned {
			again = append(again, f.key)
		} else if found[f.key] = f.value; f.err != nil {
			return nil, f.err
		}
	}
	return again, nil
}
