// Load counts with go-redis while primaries change and slots move. test/clients/counters.sh
// describes its arguments and its output.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	mode, addrs, prefix := os.Args[1], strings.Split(os.Args[2], ","), os.Args[3]
	var client redis.UniversalClient
	switch mode {
	case "cluster":
		client = redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs})
	case "sentinel":
		client = redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "kevy", SentinelAddrs: addrs, DB: 1})
	default:
		client = redis.NewClient(&redis.Options{Addr: addrs[0], DB: 1})
	}

	ctx := context.Background()
	go count(prefix+"0", func(key string) (int64, error) { return client.Incr(ctx, key).Result() })
	go count(prefix+"1", func(key string) (int64, error) { return client.Incr(ctx, key).Result() })
	go count(prefix+"2", func(key string) (int64, error) { return incrAndGet(ctx, client.Pipeline(), key) })
	count(prefix+"3", func(key string) (int64, error) { return incrAndGet(ctx, client.TxPipeline(), key) })
}

func incrAndGet(ctx context.Context, p redis.Pipeliner, key string) (int64, error) {
	n := p.Incr(ctx, key)
	p.Get(ctx, key)
	_, err := p.Exec(ctx)
	return n.Val(), err
}

// count increments a key for ever, and reports what an application would notice.
func count(key string, incr func(key string) (int64, error)) {
	last, at := int64(0), time.Now()
	for {
		n, err := incr(key)
		if err != nil {
			fmt.Println("error", key, err)
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if n <= last {
			fmt.Println("lost", key, last, n)
		} else if n > last+1 {
			fmt.Println("twice", key, last, n)
		}
		if pause := time.Since(at).Milliseconds(); pause >= 10 {
			fmt.Println("pause", pause)
		}
		last, at = n, time.Now()
	}
}
