package clustercopy

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client/slotclient"
)

const (
	// So many keys are listed at once. Their values are read in batches of about batchBytes, or of
	// unsizedKeys if their sizes are not known.
	batchKeys   = 8192
	batchBytes  = 4 << 20
	unsizedKeys = 256

	// A SCAN lists one key for each scanTime of the round trip.
	scanTime = time.Microsecond

	// A batch takes a round trip each for its sizes, its values and their writing. So some visitors
	// work beside each scan.
	leastVisitors = 3
	maxScanners   = 16 // and visitors, each of which has connections to all primaries
)

// visitor gets keys of a database of the source, and clients that only it uses.
type visitor func(ctx context.Context, s *sides, db int, names []string) error

// bySize returns a visitor that passes its keys on in batches whose values fit into memory.
func bySize(side sideOf, each visitor) visitor {
	return func(ctx context.Context, s *sides, db int, names []string) error {
		if len(names) <= unsizedKeys {
			return each(ctx, s, db, names)
		}
		jobs := make([]slotclient.Job, len(names))
		for i, name := range names {
			key := []byte(name)
			jobs[i] = slotclient.Job{Key: key, Commands: [][][]byte{{[]byte("MEMORY"), []byte("USAGE"), key}}}
		}
		c, _ := side(s)
		there := db
		if c == s.target {
			there, _ = s.targetDB(db)
		}
		if err := s.retry(ctx, func() error { return c.Run(ctx, there, jobs) }); err != nil {
			return err
		}

		first, bytes := 0, int64(0)
		for i := range jobs {
			size, _ := jobs[i].Replies[0].(int64)
			if jobs[i].Err() != nil {
				size = batchBytes / unsizedKeys
			}
			if bytes += size; bytes >= batchBytes || i == len(jobs)-1 {
				if err := each(ctx, s, db, names[first:i+1]); err != nil {
					return err
				}
				first, bytes = i+1, 0
			}
		}
		return nil
	}
}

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
			if err := bySize(sourceSide, each)(ctx, s, db, names); err != nil {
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
	err := s.scanAll(ctx, targetSide, slots, func(ctx context.Context, s *sides, db int, names []string) error {
		var missing []string
		err := s.retry(ctx, func() (err error) {
			missing, err = s.missingAtSource(ctx, db, names)
			return err
		})
		if err != nil || len(missing) == 0 {
			return err
		}
		return bySize(targetSide, extra)(ctx, s, db, missing)
	})
	if err != nil {
		return err
	}
	return s.scanAll(ctx, sourceSide, slots, bySize(sourceSide, each))
}

// sideOf returns the client of one side, and the function that converts the numbers of that side's
// databases to those of the source.
type sideOf func(s *sides) (*slotclient.Client, func(db int) (number int, taken bool))

func targetSide(s *sides) (*slotclient.Client, func(int) (int, bool)) { return s.target, s.sourceDB }

func sourceSide(s *sides) (*slotclient.Client, func(int) (int, bool)) {
	return s.source, func(db int) (int, bool) { return db, !s.o.Chosen || db == s.o.DB }
}

// scanAll scans the primaries of one side that serve some of the slots. The first error ends all
// scans.
func (s *sides) scanAll(ctx context.Context, side sideOf, slots slot.Set, each visitor) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	turns := make(chan struct{}, maxScanners)
	c, _ := side(s)

	// A scan hands its keys to the next free visitor, and goes on.
	free := make(chan *sides, min(max(len(c.Layout().Primaries), leastVisitors), maxScanners))
	for range cap(free) {
		own := s.fork()
		defer own.close()
		free <- own
	}
	handOver := func(ctx context.Context, _ *sides, db int, names []string) error {
		own := <-free
		wg.Go(func() {
			if err := each(ctx, own, db, names); err != nil {
				cancel(err)
			}
			free <- own
		})
		return context.Cause(ctx)
	}

	for _, p := range c.Layout().Primaries {
		if p.Serves().Intersect(slots).Empty() {
			continue
		}
		turns <- struct{}{}
		own := s.fork()
		wg.Go(func() {
			defer func() { own.close(); <-turns }()
			if err := own.scanPrimary(ctx, side, p.Addr, &slots, handOver); err != nil {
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

	// A long SCAN keeps the server's other clients waiting, so only a long round trip justifies it.
	began := time.Now()
	if _, err := c.Info(ctx, addr, "keyspace"); err != nil {
		return err
	}
	count := min(max(int(time.Since(began)/scanTime), unsizedKeys*7/8), batchKeys)

	for db := range sizes {
		number, taken := toSource(db)
		for cursor := "0"; taken; taken = cursor != "0" {
			var names []string
			if cursor, names, err = scan(ctx, c, addr, db, cursor, count, slots); err != nil {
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
func scan(ctx context.Context, c *slotclient.Client, addr string, db int, cursor string, count int, slots *slot.Set) (
	next string, names []string, err error,
) {
	v, err := c.On(ctx, addr, db, "SCAN", cursor, "COUNT", strconv.Itoa(count))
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
