package kevy_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kevydb/kevy"
)

// A queue of jobs. The worker waits for a job and moves it to a list of its own, so that no job is
// lost when the program stops in the middle of one.
func Example_queue() {
	store, err := kevy.Open(kevy.DefaultConfig()) // with WithDir the queue survives a restart
	if err != nil {
		panic(err)
	}
	defer store.Close()

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() {
		for {
			job, err := store.BLMove(ctx, "jobs", "jobs:running", kevy.Head, kevy.Tail)
			if err != nil {
				done <- err // ctx has ended, or the store is closed
				return
			}
			fmt.Printf("%s\n", job)
			if _, err := store.LRem("jobs:running", 1, job); err != nil {
				done <- err
				return
			}
			if string(job) == "sweep" {
				cancel()
			}
		}
	}()
	_, _ = store.RPush("jobs", []byte("cook"), []byte("sweep"))
	fmt.Println(<-done)
	// Output:
	// cook
	// sweep
	// context canceled
}

// A cache of values that expire.
func Example_cache() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()

	page := func(name string) ([]byte, error) {
		if html, ok, err := store.Get("page:" + name); ok || err != nil {
			return html, err
		}
		fmt.Println("rendering", name)
		html := []byte("<h1>" + name + "</h1>")
		return html, store.SetEx("page:"+name, html, time.Minute)
	}
	for range 2 {
		html, err := page("start")
		fmt.Println(string(html), err)
	}
	// Output:
	// rendering start
	// <h1>start</h1> <nil>
	// <h1>start</h1> <nil>
}

// A leaderboard: the best score of each player counts.
func ExampleCommands_ZRevRange() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()

	for _, game := range []kevy.Scored{{"Ada", 70}, {"Bob", 90}, {"Ada", 95}, {"Cy", 20}, {"Ada", 10}} {
		if _, err := store.ZAddGT("board", game); err != nil {
			panic(err)
		}
	}
	top, err := store.ZRevRange("board", 0, 1)
	fmt.Println(top, err)
	// Output: [{Ada 95} {Bob 90}] <nil>
}

// A lock that ends by itself if its owner does not release it.
func ExampleCommands_SetWith() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()

	for _, owner := range []string{"Ada", "Bob"} {
		locked, err := store.SetWith("lock", []byte(owner), kevy.SetOptions{TTL: time.Minute, IfMissing: true})
		fmt.Println(owner, locked, err)
	}
	// Output:
	// Ada true <nil>
	// Bob false <nil>
}

func ExampleCommands_Scan() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()

	_ = store.MSet(map[string][]byte{"tmp:1": nil, "tmp:2": nil, "user:1": []byte("Ada")})
	for key, err := range store.Scan("tmp:*") {
		if err != nil {
			panic(err)
		}
		_, _ = store.Del(key)
	}
	fmt.Println(store.Keys("*"))
	// Output: [user:1] <nil>
}

func ExampleError_Is() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()

	_ = store.Set("name", []byte("Ada"))
	_, err = store.LPush("name", []byte("Bob"))
	fmt.Println(errors.Is(err, kevy.ErrWrongType))
	_, err = store.XReadGroup("events", "mail", "worker", 10)
	fmt.Println(errors.Is(err, kevy.Error("NOGROUP")))
	// Output:
	// true
	// true
}

// The state before a change that went wrong.
func ExampleRestorePoint() {
	dir, err := os.MkdirTemp("", "kevy")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	data, restored := filepath.Join(dir, "data"), filepath.Join(dir, "restored")

	store, err := kevy.Open(kevy.DefaultConfig().WithDir(data).WithHistory(24 * time.Hour))
	if err != nil {
		panic(err)
	}
	defer store.Close()
	_ = store.Set("name", []byte("Ada"))
	before, err := store.Point()
	if err != nil {
		panic(err)
	}
	_ = store.FlushAll()

	if err := kevy.RestorePoint(data, restored, before); err != nil {
		panic(err)
	}
	old, err := kevy.Open(kevy.DefaultConfig().WithDir(restored))
	if err != nil {
		panic(err)
	}
	defer old.Close()
	name, _, err := old.Get("name")
	fmt.Println(string(name), err)
	// Output: Ada <nil>
}

func ExampleStore_ChangesSince() {
	store, err := kevy.Open(kevy.DefaultConfig().WithFeed(0))
	if err != nil {
		panic(err)
	}
	defer store.Close()
	cur, _ := store.ChangesTail()
	_ = store.Set("user:1", []byte("Ada"))
	_ = store.Set("order:7", []byte("open"))
	_, _ = store.Incr("user:visits", 1)
	batch, _ := store.ChangesSince(cur, 256, []byte("user:"))
	for _, c := range batch.Changes {
		fmt.Printf("%d %s\n", c.Offset, c.Argv)
	}
	fmt.Println(batch.Next.Offset)
	// Output:
	// 0 [SET user:1 Ada]
	// 2 [SET user:visits 1]
	// 3
}

func ExampleStore_Update() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()
	_ = store.Set("from", []byte("10"))
	err = store.Update(func(tx *kevy.Tx) error {
		if n, err := tx.Incr("from", -30); err != nil || n < 0 {
			return errors.Join(err, errors.New("not enough"))
		}
		_, err := tx.Incr("to", 30)
		return err
	})
	left, _, _ := store.Get("from")
	fmt.Println(err, string(left))
	// Output: not enough 10
}

// Events follows all shards with one position, and continues over a flush.
func ExampleStore_Events() {
	store, err := kevy.Open(kevy.DefaultConfig().WithShards(4).WithFeed(0))
	if err != nil {
		panic(err)
	}
	defer store.Close() //nolint:errcheck // it lives in memory
	ctx, users := context.Background(), kevy.EventOptions{Prefixes: []string{"user:"}}
	batch, err := store.Events(ctx, kevy.Now, users)
	if err != nil {
		panic(err)
	}

	if _, err := store.Do("MSET", "user:1", "Ada", "order:1", "tea"); err != nil {
		panic(err)
	}
	if _, err := store.Do("FLUSHALL"); err != nil {
		panic(err)
	}

	if batch, err = store.Events(ctx, batch.Position, users); err != nil {
		panic(err)
	}
	for _, e := range batch.Events {
		fmt.Printf("%s %s\n", e.Op, e.Argv)
	}
	// Output:
	// change [SET user:1 Ada]
	// reset [FLUSHALL]
}

func ExampleCommands_Range() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()
	_, _ = store.Do("MSET", "user:2", "Grace", "cart:1", "tea", "user:1", "Ada")

	for item, err := range store.Range(kevy.RangeOptions{Prefix: "user:"}) {
		if err != nil {
			panic(err)
		}
		fmt.Printf("%s %s\n", item.Key, item.Value)
	}
	// Output:
	// user:1 Ada
	// user:2 Grace
}

// Both balances are of the same moment, even while another goroutine moves money between them.
func ExampleStore_View() {
	store, err := kevy.Open(kevy.DefaultConfig())
	if err != nil {
		panic(err)
	}
	defer store.Close()
	_, _ = store.Do("MSET", "checking", 70, "savings", 30)

	err = store.View(func(tx *kevy.Tx) error {
		for _, account := range []string{"checking", "savings"} {
			balance, _, err := tx.Get(account)
			if err != nil {
				return err
			}
			fmt.Printf("%s %s\n", account, balance)
		}
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output:
	// checking 70
	// savings 30
}
