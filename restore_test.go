package kevy_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/log"
)

// TestRestorePoint restores a store with several shards to a point, to a time and to the newest
// state. Snapshots were taken since, and only Config.History keeps the older states.
func TestRestorePoint(t *testing.T) {
	for _, keep := range []time.Duration{0, time.Hour} {
		var clock atomic.Int64
		clock.Store(1_800_000_000_000)
		cfg := kevy.DefaultConfig().WithDir(t.TempDir()).WithFeed(1).WithShards(3).WithHistory(keep)
		cfg.Now = clock.Load
		s := open(t, cfg)
		set := func(value string) string {
			t.Helper()
			clock.Add(1000)
			err := s.Update(func(tx *kevy.Tx) error {
				for i := range 20 {
					if err := tx.Set(fmt.Sprint("k", i), b(value)); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			_, digest, err := s.Digest(nil)
			if err != nil {
				t.Fatal(err)
			}
			return digest
		}

		first := set("first")
		at := must[kevy.Point](t)(s.Point())
		when := time.UnixMilli(clock.Load())
		for i := range 4 { // more than are kept
			set(fmt.Sprint(i))
			if err := errors.Join(s.FlushAll(), s.Snapshot()); err != nil { // FlushAll begins a new segment of the log
				t.Fatal(err)
			}
		}
		last := set("last")

		for _, x := range []struct {
			at   kevy.Point
			want string
			kept bool
		}{{at, first, keep > 0}, {kevy.Point{Time: when}, first, keep > 0}, {kevy.Point{}, last, true}} {
			to := filepath.Join(t.TempDir(), "restored")
			err := kevy.RestorePoint(cfg.Dir, to, x.at)
			if !x.kept {
				if !errors.Is(err, kevy.ErrNoPoint) {
					t.Errorf("without History: %v", err)
				}
				continue
			}
			if err != nil {
				t.Fatal(err)
			}
			r := open(t, kevy.DefaultConfig().WithDir(to))
			if keys, got, err := r.Digest(nil); keys != 20 || got != x.want || r.FeedShards() != 3 || err != nil {
				t.Errorf("%+v: %d keys, digest %s, %v; want %s", x.at, keys, got, err, x.want)
			}
		}
	}
}

func TestRestoreRefuses(t *testing.T) {
	dir, to := t.TempDir(), filepath.Join(t.TempDir(), "new")
	s := open(t, kevy.DefaultConfig().WithDir(dir).WithShards(2))
	now := must[kevy.Point](t)(s.Point())
	for _, at := range []kevy.Point{
		{Cursors: now.Cursors[:1]},
		{Cursors: []log.Cursor{}},
		{Cursors: now.Cursors, Time: time.Now()},
		{Cursors: []log.Cursor{now.Cursors[0], {Generation: 1, Offset: 5}}},
	} {
		if err := kevy.RestorePoint(dir, to, at); err == nil {
			t.Errorf("%+v was restored", at)
		}
	}
	if err := (kevy.Config{History: -1}).Validate(); err == nil {
		t.Error("a negative History was taken")
	}
}

// TestOpenAfterAKilledRestore: the remains of a restore must not open as an empty store.
func TestOpenAfterAKilledRestore(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, ".restoring"), 0o700); err != nil {
		t.Fatal(err)
	}
	_, err := kevy.Open(kevy.DefaultConfig().WithDir(dir))
	if err == nil || !strings.Contains(err.Error(), "run kevy restore again") {
		t.Errorf("Open: %v", err)
	}
}
