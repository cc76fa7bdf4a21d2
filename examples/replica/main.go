// Command replica holds a replica of a kevy server in this process: it reads without a network,
// sees each change when it has been applied, and continues where it was when it is started again.
//
//	kevy
//	go run . --addr 127.0.0.1:6379 --dir replica --prefix user:
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/kevydb/kevy"
)

func main() {
	addr := flag.String("addr", "127.0.0.1:6379", "kevy server")
	dir := flag.String("dir", "replica", "directory of the replica")
	prefix := flag.String("prefix", "user:", "keys whose changes are shown")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	cfg := kevy.DefaultConfig().WithDir(*dir).WithFeed(0).WithReplicaOf(*addr).WithReplicaLogin("",
		os.Getenv("KEVY_REQUIREPASS"))
	err := follow(ctx, cfg, *prefix, os.Stdout)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// follow shows changes until ctx ends.
func follow(ctx context.Context, cfg kevy.Config, prefix string, out io.Writer) (err error) {
	store, err := kevy.Open(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if err := store.WaitReplica(ctx); err != nil {
		return err
	}

	// Take the position before reading the keys, so that no change falls between the two.
	options := kevy.EventOptions{Prefixes: []string{prefix}}
	batch, err := store.Events(ctx, kevy.Now, options)
	if err != nil {
		return err
	}
	stats, err := store.InfoPrefix([]byte(prefix))
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%d keys with %s\n", stats.Keys, prefix)

	for options.Wait = true; err == nil; {
		batch, err = store.Events(ctx, batch.Position, options)
		for _, e := range batch.Events {
			if e.Op == kevy.OpReset { // a flush, a SWAPDB or a full copy
				fmt.Fprintf(out, "all is new (%s)\n", e.Reason)
			} else {
				fmt.Fprintf(out, "%s\n", e.Argv)
			}
		}
	}
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
