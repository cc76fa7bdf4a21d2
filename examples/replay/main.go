// Command replay copies the state at one point of a history into a new store, and replays the
// changes up to another point. A tool of your own could leave changes out, or rewrite them.
//
//	go run . ./data "1 hour ago" before:FLUSHALL ./replayed
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy"
	_ "github.com/kevydb/kevy/kevyarchive" // the history may be an archive
)

// clockLag keeps the target's clock behind the changes. Beside a Redis, a change may be logged
// after the end of the TTL that it extends. Replayed deliveries of a stream look that much older.
const clockLag = 10 * time.Second

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: replay DIRECTORY-OR-ARCHIVE FROM TO NEW-DIRECTORY")
	}
	from, to := kevy.Point{Text: os.Args[2]}, kevy.Point{Text: os.Args[3]}
	n, err := replay(context.Background(), os.Args[1], from, to, os.Args[4])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("replayed", n, "changes")
}

func replay(ctx context.Context, place string, from, to kevy.Point, dir string) (n int, err error) {
	history, err := kevy.OpenHistory(ctx, place)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, history.Close()) }()
	state, err := history.At(ctx, from)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, state.Close()) }()

	// The target must expire nothing early: a later change may extend a TTL that has long run out. So
	// its clock begins before all TTLs, and then follows the changes.
	var clock atomic.Int64
	clock.Store(1)
	if err := os.Mkdir(dir, 0o750); err != nil {
		return 0, err
	}
	cfg := kevy.DefaultConfig().WithDir(dir)
	cfg.Now = clock.Load
	target, err := kevy.Open(cfg)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, target.Close()) }()

	for _, code := range state.Functions() {
		if _, err := target.Do("FUNCTION", "LOAD", code); err != nil {
			return 0, err
		}
	}
	for _, db := range state.Databases() {
		if err := copyKeys(state.DB(db), target.DB(db)); err != nil {
			return 0, err
		}
	}
	for changes, err := range history.Changes(ctx, state.Point(), to) {
		if err == nil {
			clock.Store(changes[0].TimeMS - clockLag.Milliseconds())
			err = target.Update(func(tx *kevy.Tx) error { return apply(tx, changes) })
		}
		if err != nil {
			return n, err
		}
		n += len(changes)
	}
	return n, nil
}

// copyKeys copies keys of every type, with their deadlines.
func copyKeys(from kevy.Commands, to kevy.DB) error {
	for item, err := range from.Range(kevy.RangeOptions{KeysOnly: true}) {
		if err != nil {
			return err
		}
		dump, err := from.Do("DUMP", item.Key)
		if err != nil {
			return err
		}
		deadline := max(0, item.ExpiresAt.UnixMilli()) // the zero time is before 1970
		if _, err := to.Do("RESTORE", item.Key, deadline, dump, "ABSTTL"); err != nil {
			return err
		}
	}
	return nil
}

func apply(tx *kevy.Tx, changes []kevy.Change) error {
	for _, c := range changes {
		if _, err := tx.DB(c.DB).Do(c.Argv); err != nil {
			return fmt.Errorf("%s at offset %d: %w", c.Argv[0], c.Offset, err)
		}
	}
	return nil
}
