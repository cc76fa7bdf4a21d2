package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/memcluster"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/mirror"
)

// listTarget is the target of a mirror that was written for a single server.
type listTarget struct {
	mu        sync.Mutex
	lists     memcluster.Lists
	shards    map[memcluster.Key]int
	positions map[int]string
	resets    int
}

func (g *listTarget) apply(_ context.Context, b *mirror.Batch) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if b.Reset != nil {
		g.resets++
		maps.DeleteFunc(g.lists, func(k memcluster.Key, _ []string) bool {
			return g.shards[k] == b.Shard && b.Reset.Has(k.DB, []byte(k.Name))
		})
	}
	for _, c := range b.Changes {
		var argv []string
		for _, a := range c.Argv {
			argv = append(argv, string(a))
		}
		g.lists.Apply(c.DB, argv)
		g.shards[memcluster.Key{DB: c.DB, Name: argv[1]}] = b.Shard
	}
	g.positions[b.Shard] = b.Position
	return nil
}

func (g *listTarget) now() memcluster.Lists {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.lists)
}

// setCount sets how many keys or frames a mirror requests at a time. These tests can't be in
// package mirror, because `go mod tidy` would then fetch the server's libraries for each of its
// users.
func setCount(m *mirror.Mirror, n int) {
	*(*int)(reflect.ValueOf(m).Elem().FieldByName("count").Addr().UnsafePointer()) = n
}

// run starts a mirror. ready gets the shards that have caught up.
func (g *listTarget) run(t *testing.T, addr string) (m *mirror.Mirror, ready chan int, stop func()) {
	ready = make(chan int, 1000)
	m = &mirror.Mirror{
		Addr: addr, AllDBs: true, Apply: g.apply, Ready: func(shard int) { ready <- shard },
		Load: func(_ context.Context, shard int) (string, error) { return g.positions[shard], nil },
	}
	setCount(m, 3)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := m.Run(ctx); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		close(ready)
	}()
	stop = func() { cancel(); <-ended }
	t.Cleanup(stop)
	return m, ready, stop
}

// await waits until a shard has caught up. If none does, it fails with the mirror's position.
func (g *listTarget) await(t *testing.T, ready chan int) {
	t.Helper()
	select {
	case <-ready:
	case <-time.After(time.Minute):
		g.mu.Lock()
		defer g.mu.Unlock()
		t.Fatalf("the mirror has not caught up: its position is %s", g.positions[0])
	}
}

func newListTarget() *listTarget {
	return &listTarget{lists: memcluster.Lists{}, shards: map[memcluster.Key]int{}, positions: map[int]string{}}
}

// TestServerBecomesACluster: the stored positions stay valid, and a move needs no copy.
func TestServerBecomesACluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, target := memcluster.Start(t, 1), newListTarget()
	c.Write(50)
	_, ready, stop := target.run(t, c.Groups[0].Addr)
	<-ready
	<-ready
	stop()
	resets := target.resets

	c.Found()
	c.AddGroup()
	c.Churn(60, false)
	m, _, stop := target.run(t, c.Groups[1].Addr)
	c.Churn(60, false)
	c.Settle()

	// A batch at the cursor of Tails has all earlier writes.
	tails, err := m.Tails(t.Context())
	if err != nil || len(tails) != 1 {
		t.Fatal(tails, err)
	}
	wait.NoError(t, "the mirror is at the tail", func() error {
		if status := m.Status(); len(status) == 0 || status[0].Cursor.Less(tails[0]) {
			return fmt.Errorf("%+v", status)
		}
		return nil
	})
	stop()
	if diff := target.now().Diff(c.Want); diff != "" || target.resets != resets {
		t.Fatalf("%d more resets; %s", target.resets-resets, diff)
	}

	// Keys that have not changed since are still stored with their previous shards.
	for range 6 {
		c.Flush()
	}
	target.run(t, c.Groups[0].Addr)
	c.Await(target.now)
}

// TestRandomCluster: mirrors come and go, while slots move and groups are flushed or have gaps.
func TestRandomCluster(t *testing.T) {
	seeds := uint64(3)
	if tier.All(t) {
		seeds = 30
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			c, target, rng := memcluster.Start(t, seed), newListTarget(), rand.New(rand.NewPCG(seed, 2))
			c.Found()
			c.AddGroup()
			c.Write(80)
			for i := range 4 {
				c.Churn(rng.IntN(40), seed%3 == 1)
				if seed%3 == 2 {
					c.Overflow(c.Groups[i%2])
				}
				_, ready, stop := target.run(t, c.Groups[i%2].Addr)
				if c.Churn(rng.IntN(40), seed%3 == 1); i == 1 {
					c.Settle()
					target.await(t, ready)
				}
				stop()
			}
			c.Settle()
			_, ready, _ := target.run(t, c.Groups[0].Addr)
			target.await(t, ready)
			if diff := target.now().Diff(c.Want); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestSlotsOfOneGroup: with Slots a mirror has the keys that one group has in these slots.
func TestSlotsOfOneGroup(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, target := memcluster.Start(t, 1), newListTarget()
	c.Found()
	c.AddGroup()
	c.Write(50)
	m := mirror.Mirror{Addr: c.Groups[0].Addr, AllDBs: true, Slots: "0-9000", Apply: target.apply}
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() { _ = m.Run(t.Context()) })
	c.Write(50)
	c.Move(c.Groups[0], c.Groups[1], slot.SetOf(slot.Range{First: 0, Last: 4000}))
	maps.DeleteFunc(c.Want, func(k memcluster.Key, _ []string) bool {
		return slot.Of([]byte(k.Name)) <= 4000 || slot.Of([]byte(k.Name)) > 9000
	})
	c.Await(target.now)
}
