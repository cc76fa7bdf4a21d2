package everything

import (
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/twin"
	"github.com/kevydb/kevy/kevyserve"
)

// TestLibrary writes to an embedded store from inside a Range, beside Views and other Ranges.
func TestLibrary(t *testing.T) {
	forSeeds(t, large, func(t *testing.T, g *generator) {
		peer := proc.PeerForTest(t, "redis88", "--hz", "10")
		redis, dir := dial(t, peer.Addr), filepath.Join(t.TempDir(), "data")
		store, err := kevy.Open(kevy.Config{Dir: dir, History: time.Hour, Databases: databases})
		must(t, err)
		defer store.Close()
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		served, err := kevyserve.Start(store, l, kevyserve.Options{})
		must(t, err)
		defer served.Close()

		first := g.fill()
		redis.all(first)
		for _, c := range first {
			must(t, twin.Try(store.Commands, c...))
		}

		others := readers(t, l.Addr().String())
		others["snapshot"] = store.Snapshot
		others["view"] = func() error { return store.View(readTwice) }
		others["range"] = func() error {
			_, err := sumOf(store.Commands, "user:77")
			return err
		}
		g.drive(t, others, func(steps []step) {
			redis.all(requests(steps))
			for _, err := range store.Range(kevy.RangeOptions{Prefix: "list:0"}) {
				must(t, errors.Join(err, apply(store, steps)))
			}
		}, func() { must(t, store.Snapshot()) })

		want := contentsOf(t, peer.Addr)
		want.check(t, "the store", l.Addr().String())
		checkReclaimed(t, l.Addr().String())
		must(t, errors.Join(served.Close(), store.Close()))
		want.checkStopped(t, dir)
	})
}

// apply runs the steps. Each transaction is rolled back once before it is committed.
func apply(store *kevy.Store, steps []step) error {
	errRollBack := errors.New("roll back")
	for _, s := range steps {
		if len(s.commands) == 1 {
			if err := twin.Try(store.DB(s.db).Commands, s.commands[0]...); err != nil {
				return err
			}
			continue
		}
		for _, outcome := range []error{errRollBack, nil} {
			err := store.Update(func(tx *kevy.Tx) error {
				for _, c := range s.commands {
					if err := twin.Try(tx.DB(s.db), c...); err != nil {
						return err
					}
				}
				return outcome
			})
			if !errors.Is(err, outcome) {
				return fmt.Errorf("a transaction has not ended as its function did: %w", err)
			}
		}
	}
	return nil
}

// readTwice checks that a View does not change.
func readTwice(tx *kevy.Tx) error {
	before, err := sumOf(tx.Commands, "")
	if err != nil {
		return err
	}
	after, err := sumOf(tx.Commands, "")
	if err == nil && after != before {
		return errors.New("the keys of a View have changed")
	}
	return err
}

// sumOf returns a checksum of the keys with a prefix, and checks their order.
func sumOf(on kevy.Commands, prefix string) (sum uint32, err error) {
	last := ""
	for item, err := range on.Range(kevy.RangeOptions{Prefix: prefix, ReuseValue: true}) {
		if err != nil {
			return 0, err
		}
		if item.Key <= last {
			return 0, fmt.Errorf("the key %q comes after %q", item.Key, last)
		}
		last = item.Key
		sum += crc32.Update(crc32.ChecksumIEEE([]byte(item.Key)), crc32.IEEETable, item.Value)
	}
	return sum, nil
}
