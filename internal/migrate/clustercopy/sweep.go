package clustercopy

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client/slotclient"
)

const (
	batchKeys   = 256
	maxScanners = 16 // each has connections to all primaries
)

// visitor gets keys of a database of the source, and clients that only it uses.
type visitor func(ctx context.Context, s *sides, db int, names []string) error

// inBatches calls each for all keys, except those of databases that are left out.
func (s *sides) inBatches(ctx context.Context, keys iter.Seq[key], each visitor) error {
	byDB := map[int][]string{}
	for k := range keys {
		if _, taken := s.targetDB(k.db); taken {
			byDB[k.db] = append(byDB[k.db], k.name)
		}
	}
	for db, all := range byDB {
		for names := range slices.Chunk(all, batchKeys) {
			if err := each(ctx, s, db, names); err != nil {
				return err
			}
		}
	}
	return nil
}

// sweep lists the keys of some slots on both sides. extra gets those that only the target has, and
// then each gets those of the source. Both are called from several goroutines, and may get a key
// twice.
func (s *sides) sweep(ctx context.Context, slots slot.Set, extra, each visitor) error {
	target := func(s *sides) (*slotclient.Client, func(int) (int, bool)) { return s.target, s.sourceDB }
	err := s.scanAll(ctx, target, slots, func(ctx context.Context, s *sides, db int, names []string) error {
		var missing []string
		err := s.retry(ctx, func() (err error) {
			missing, err = s.missingAtSource(ctx, db, names)
			return err
		})
		if err != nil || len(missing) == 0 {
			return err
		}
		return extra(ctx, s, db, missing)
	})
	if err != nil {
		return err
	}

	source := func(s *sides) (*slotclient.Client, func(int) (int, bool)) {
		return s.source, func(db int) (int, bool) { return db, !s.o.Chosen || db == s.o.DB }
	}
	return s.scanAll(ctx, source, slots, each)
}

// sideOf returns the client of one side, and the function that converts the numbers of that side's
// databases to those of the source.
type sideOf func(s *sides) (*slotclient.Client, func(db int) (number int, taken bool))

// scanAll scans the primaries of one side that serve some of the slots. The first error ends all
// scans.
func (s *sides) scanAll(ctx context.Context, side sideOf, slots slot.Set, each visitor) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	turns := make(chan struct{}, maxScanners)
	c, _ := side(s)
	for _, p := range c.Layout().Primaries {
		if p.Serves().Intersect(slots).Empty() {
			continue
		}
		turns <- struct{}{}
		own := s.fork()
		wg.Go(func() {
			defer func() { own.close(); <-turns }()
			if err := own.scanPrimary(ctx, side, p.Addr, &slots, each); err != nil {
				cancel(err)
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}

// scanPrimary scans all databases of one primary.
func (s *sides) scanPrimary(ctx context.Context, side sideOf, addr string, slots *slot.Set, each visitor) error {
	c, toSource := side(s)
	sizes, err := databaseSizes(ctx, c, addr)
	if err != nil {
		return err
	}
	for db := range sizes {
		number, taken := toSource(db)
		for cursor := "0"; taken; taken = cursor != "0" {
			var names []string
			if cursor, names, err = scan(ctx, c, addr, db, cursor, slots); err != nil {
				return err
			}
			if len(names) == 0 {
				continue
			}
			if err := each(ctx, s, number, names); err != nil {
				return err
			}
		}
	}
	return nil
}

// scan runs one SCAN, and returns the keys that are in the slots.
func scan(ctx context.Context, c *slotclient.Client, addr string, db int, cursor string, slots *slot.Set) (
	next string, names []string, err error,
) {
	v, err := c.On(ctx, addr, db, "SCAN", cursor, "COUNT", strconv.Itoa(batchKeys))
	if err != nil {
		return "", nil, err
	}
	reply, _ := v.([]any)
	if len(reply) != 2 {
		return "", nil, fmt.Errorf("%s: unexpected reply to SCAN", addr)
	}
	found, _ := reply[1].([]any)
	for _, v := range found {
		if name, ok := v.(string); ok && slots.HasKey([]byte(name)) {
			names = append(names, name)
		}
	}
	return fmt.Sprint(reply[0]), names, nil
}

// databaseSizes returns the number of keys in each database of a primary that has any.
func databaseSizes(ctx context.Context, c *slotclient.Client, addr string) (map[int]uint64, error) {
	info, err := c.Info(ctx, addr, "keyspace")
	sizes := map[int]uint64{}
	for name := range info { // db0:keys=3,expires=0,avg_ttl=0
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
			keys, _ := info.Parts(name).Int("keys")
			sizes[db] = uint64(keys)
		}
	}
	return sizes, err
}

// countKeys returns the number of keys of one side.
func countKeys(ctx context.Context, c *slotclient.Client) (keys uint64, err error) {
	for _, p := range c.Layout().Primaries {
		sizes, err := databaseSizes(ctx, c, p.Addr)
		if err != nil {
			return 0, err
		}
		for _, n := range sizes {
			keys += n
		}
	}
	return keys, nil
}

// missingAtSource returns those of the keys that the source does not have.
func (s *sides) missingAtSource(ctx context.Context, db int, names []string) (missing []string, err error) {
	jobs := make([]slotclient.Job, len(names))
	for i, name := range names {
		jobs[i] = job(name, "EXISTS")
	}
	if err := s.source.Run(ctx, db, jobs); err != nil {
		return nil, err
	}
	for i := range jobs {
		if err := jobs[i].Err(); err != nil {
			return nil, err
		}
		if jobs[i].Replies[0] == int64(0) {
			missing = append(missing, names[i])
		}
	}
	return missing, nil
}
