package bench

import (
	"context"
	"strconv"
)

// Small is a kind of small collection, of which a store has many.
type Small string

// The kinds of small collections. Each is the prefix of its keys.
const (
	SmallHash Small = "hash" // 5 fields
	SmallSet  Small = "set"  // 10 integers
	SmallList Small = "list" // 10 elements
	SmallZset Small = "zset" // 10 members
)

// key returns the name of the keys, with KeyNumber for the number.
func (s Small) key() string { return string(s) + ":" + KeyNumber }

// create returns the request that makes one collection.
func (s Small) create() []string {
	verb := map[Small]string{SmallHash: "HSET", SmallSet: "SADD", SmallList: "RPUSH", SmallZset: "ZADD"}[s]
	args := []string{verb, s.key()}
	for i := range 10 {
		n := strconv.Itoa(i)
		switch {
		case s == SmallHash && i < 5:
			args = append(args, "field:"+n, "value-of-field-"+n)
		case s == SmallSet:
			args = append(args, strconv.Itoa(1000*i))
		case s == SmallList:
			args = append(args, "element:"+n)
		case s == SmallZset:
			args = append(args, n, "member:"+n)
		}
	}
	return args
}

// Fill makes n collections.
func (s Small) Fill(ctx context.Context, t *Target, n uint64) error {
	return Repeat(ctx, t, n, s.create()...)
}

// Repeat sends a request n times. KeyNumber in an argument counts from 0 to n-1.
func Repeat(ctx context.Context, t *Target, n uint64, args ...string) error {
	c, err := dial(t.Addr)
	if err != nil {
		return err
	}
	defer c.close()
	defer context.AfterFunc(ctx, c.close)()

	request := newTemplate(args...)
	for from := uint64(0); from < n; from += fillBatch {
		batch := min(fillBatch, n-from)
		for i := range batch {
			c.out = request.appendTo(c.out, func() uint64 { return from + i }, 0)
		}
		if err := c.send(); err != nil {
			return err
		}
		for range batch {
			if err := c.skip(); err != nil {
				return err
			}
		}
	}
	return nil
}
