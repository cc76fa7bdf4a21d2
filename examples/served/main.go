// Command served embeds a store and serves it. While the program counts visits, redis-cli, kevy
// undo, the relay and the console work with its keys:
//
//	go run . --addr 127.0.0.1:6379 --console 127.0.0.1:8080 &
//	redis-cli DEL visits
//	kevy undo --command DEL --on-conflict merge
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/kevyserve"
)

func main() {
	addr := flag.String("addr", "127.0.0.1:6379", "address for clients and tools")
	console := flag.String("console", "127.0.0.1:8080", "address of the console")
	dir := flag.String("dir", "data", "directory of the store")
	flag.Parse()

	clients, err := net.Listen("tcp", *addr)
	if err != nil {
		log.Fatal(err)
	}
	browsers, err := net.Listen("tcp", *console)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err = run(ctx, *dir, clients, kevyserve.Options{Password: os.Getenv("KEVY_REQUIREPASS"), Console: browsers})
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run serves the store, and counts ten visits a second until ctx ends.
func run(ctx context.Context, dir string, l net.Listener, o kevyserve.Options) (err error) {
	store, err := kevy.Open(kevy.DefaultConfig().WithDir(dir).WithFeed(0).WithHistory(24 * time.Hour))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }() // closes the server too
	if _, err := kevyserve.Start(store, l, o); err != nil {
		return err
	}

	for {
		if _, err := store.Incr("visits", 1); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(100 * time.Millisecond):
		}
	}
}
