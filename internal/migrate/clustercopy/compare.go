package clustercopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/slot"
)

const (
	// A key that differs is read again a few times, because an import may be about to copy it.
	rechecks     = 3
	recheckPause = 2 * roundPause
	maxSuspects  = 100_000 // further keys are not read again
	maxNamed     = 20
)

// Comparison is the result of Compare.
type Comparison struct {
	Equal     bool   `json:"equal"`
	Keys      uint64 `json:"keys"`      // of the source that were compared
	Libraries int    `json:"libraries"` // of the source
	// Different counts the keys that differ, and the primaries of the target with other functions.
	Different uint64 `json:"different"`
	// Changing counts the keys that clients changed each time they were read.
	Changing    uint64   `json:"changing"`
	Differences []string `json:"differences,omitempty"` // the first ones
}

// suspect is a key that has differed at each reading.
type suspect struct {
	source   uint64 // the digest of its last value there
	how      string
	changing bool
}

// comparer compares the two sides.
type comparer struct {
	mu       sync.Mutex
	result   Comparison
	suspects map[key]suspect
}

// Compare compares all keys, TTLs and function libraries of the two sides. It only reads.
func Compare(ctx context.Context, o *Options) (*Comparison, error) {
	s, err := connect(ctx, o)
	if err != nil {
		return nil, err
	}
	defer s.close()
	source, target := s.source.Layout(), s.target.Layout()

	c := &comparer{suspects: map[key]suspect{}}
	counting := func(ctx context.Context, s *sides, db int, names []string) error {
		c.mu.Lock()
		c.result.Keys += uint64(len(names))
		c.mu.Unlock()
		return c.compare(ctx, s, db, names)
	}
	if err := s.sweep(ctx, slot.All(), c.compare, counting); err != nil {
		return nil, err
	}
	if err := c.recheck(ctx, s); err != nil {
		return nil, err
	}
	c.result.Libraries, err = s.eachOtherLibraries(ctx, func(addr string, _ libraries) error {
		c.differs(addr + " has other function libraries than the source")
		return nil
	})
	if err != nil {
		return nil, err
	}

	// SCAN misses keys that change their primary.
	if err := s.survey(ctx); err != nil {
		return nil, err
	}
	if !s.source.Layout().Changed(source).Union(s.target.Layout().Changed(target)).Empty() {
		return nil, errors.New("slots have changed their owner during the comparison: compare again")
	}
	return c.conclude(), nil
}

// compare reads keys on both sides, and updates the suspects.
func (c *comparer) compare(ctx context.Context, s *sides, db int, names []string) error {
	var source, target []value
	to, _ := s.targetDB(db)
	err := s.retry(ctx, func() (err error) {
		if source, err = read(ctx, s.source, db, names); err == nil {
			target, err = read(ctx, s.target, to, names)
		}
		return err
	})
	if err != nil {
		return err
	}

	now := time.Now().UnixMilli()
	for i, name := range names {
		k, how := key{db, name}, difference(source[i], target[i], now, s.o.LeaveOut)
		c.mu.Lock()
		earlier, known := c.suspects[k]
		switch {
		case how == "":
			delete(c.suspects, k)
		case known || len(c.suspects) < maxSuspects:
			digest := source[i].digest(now)
			c.suspects[k] = suspect{digest, how, known && digest != earlier.source}
		default:
			c.differs(fmt.Sprintf("%s %s", k, how))
		}
		c.mu.Unlock()
	}
	return nil
}

// recheck reads the suspects again.
func (c *comparer) recheck(ctx context.Context, s *sides) error {
	for n := 0; n < rechecks && len(c.suspects) > 0; n++ {
		if err := retry.Sleep(ctx, recheckPause); err != nil {
			return err
		}
		if err := s.inBatches(ctx, maps.Keys(c.suspects), c.compare); err != nil {
			return err
		}
	}
	return nil
}

func (c *comparer) differs(what string) {
	if c.result.Different++; len(c.result.Differences) < maxNamed {
		c.result.Differences = append(c.result.Differences, what)
	}
}

func (c *comparer) conclude() *Comparison {
	for _, k := range slices.SortedFunc(maps.Keys(c.suspects), key.compare) {
		if s := c.suspects[k]; s.changing {
			c.result.Changing++
		} else {
			c.differs(fmt.Sprintf("%s %s", k, s.how))
		}
	}
	c.result.Equal = c.result.Different+c.result.Changing == 0
	return &c.result
}
