package kevy_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy"
)

// sendOutbox sends each change of the keys outbox:* at least once, until ctx ends.
func sendOutbox(ctx context.Context, store *kevy.Store, send func(kevy.Event) error) error {
	options := kevy.EventOptions{Prefixes: []string{"outbox:"}, Wait: true}
	for ctx.Err() == nil {
		position, _, err := store.Get("outbox-position")
		if err != nil {
			return err
		}
		wait, cancel := context.WithTimeout(ctx, time.Second)
		batch, err := store.Events(wait, cmp.Or(string(position), "@0"), options) // "@0" is the first change
		cancel()
		if err != nil && !errors.Is(err, wait.Err()) {
			return err
		}
		for _, event := range batch.Events {
			if err := send(event); err != nil { // for kevy.OpReset, send the keys that Range finds
				return err
			}
		}
		if err := store.Set("outbox-position", []byte(batch.Position)); err != nil {
			return err
		}
	}
	return nil
}

// The second run continues at the position that the first one has stored.
func ExampleStore_Events_outbox() {
	store, err := kevy.Open(kevy.DefaultConfig().WithFeed(0))
	if err != nil {
		panic(err)
	}
	defer store.Close()

	for _, key := range []string{"outbox:1", "outbox:2"} {
		ctx, stop := context.WithCancel(context.Background())
		send := func(event kevy.Event) error {
			fmt.Println(string(event.Key))
			stop()
			return nil
		}
		if err := errors.Join(store.Set(key, nil), sendOutbox(ctx, store, send)); err != nil {
			panic(err)
		}
	}
	// Output:
	// outbox:1
	// outbox:2
}
