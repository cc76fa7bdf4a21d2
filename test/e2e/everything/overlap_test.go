package everything

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// activities are what other clients do while the writer works, by name.
type activities map[string]func() error

// start repeats each activity on a goroutine of its own until stop is called, and at least once.
// An activity rests as long as it has worked, so that the writer gets CPU time too.
func (all activities) start(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for name, do := range all {
		running.Go(func() {
			for n := 1; ; n++ {
				began := time.Now()
				if err := do(); err != nil {
					t.Errorf("%s: %v", name, err)
					return
				}
				if retry.Sleep(ctx, time.Since(began)+10*time.Millisecond) != nil {
					t.Logf("%s: %d times", name, n)
					return
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// readers returns the activities of a server's clients that change no file.
func readers(t *testing.T, addr string) activities {
	all := activities{}
	for name, do := range map[string]func(*wire.Conn) error{
		"slow reader": readSlowly, "scan": scan, "digest": digest, "past": readPast,
	} {
		c := dial(t, addr)
		all[name] = func() error { return do(c.Conn) }
	}
	return all
}

// clients returns the activities of readers, and snapshots.
func clients(t *testing.T, addr string) activities {
	all, c := readers(t, addr), dial(t, addr)
	all["snapshot"] = func() error { return save(c.Conn) }
	return all
}

// save takes a snapshot, after the one that may be running.
func save(c *wire.Conn) error {
	for {
		_, err := c.Must("SAVE")
		if err == nil || !strings.Contains(err.Error(), "in progress") {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// readSlowly asks for long replies, and lets them wait.
func readSlowly(c *wire.Conn) error {
	reads := []string{
		"LRANGE list:%d 0 -1", "HGETALL hash:%d", "SMEMBERS set:%d", "SMEMBERS ints:%d", "ZRANGE zset:%d 0 -1",
		"XRANGE stream:%d - +", "GET text:%d", "DUMP text:%d",
	}
	for _, read := range reads {
		c.Queue(wire.Bytes(strings.Fields(fmt.Sprintf(read, rand.IntN(2)))...))
	}
	if err := c.Flush(); err != nil {
		return err
	}
	for range reads {
		time.Sleep(rand.N(30 * time.Millisecond))
		if r, err := c.Read(); err != nil || r.IsError() {
			return errors.Join(err, r.Err())
		}
	}
	return nil
}

func scan(c *wire.Conn) error {
	prefix := fmt.Sprint("user:", rand.IntN(100))
	if _, err := c.Must("KEYS", prefix+"*"); err != nil {
		return err
	}
	for cursor := "0"; ; {
		r, err := c.Must("SCAN", cursor, "MATCH", prefix+"*", "COUNT", "1000")
		if err != nil {
			return err
		}
		if cursor = r.Elems[0].Text(); cursor == "0" {
			return nil
		}
	}
}

func digest(c *wire.Conn) error {
	_, err := c.Must("PREFIX.DIGEST", "")
	return err
}

func readPast(c *wire.Conn) error {
	then := fmt.Sprint(time.Now().UnixMilli())
	time.Sleep(50 * time.Millisecond)
	_, err := c.Must("PAST.AT", then, "EXISTS", kinds[rand.IntN(len(kinds))]+":0", fmt.Sprint("user:", rand.IntN(1000)))
	return err
}
