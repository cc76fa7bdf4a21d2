package log

import (
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
)

// TestFramesKeptAtTheTail: a reader of the feed takes new frames from the write buffer or from the
// file, depending on their size and on its lag. It keeps what a late reader finds in the files.
func TestFramesKeptAtTheTail(t *testing.T) {
	d, _ := mustOpen(t, testOptions(vfs.NewMem()))
	l, rng := d.Log(0), rand.New(rand.NewPCG(1, 2))
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	follower, err := l.NewReader(l.Tail(), ReaderOptions{Feed: true, Limit: LimitWritten})
	check(err)
	defer follower.Close()
	late, err := l.NewReader(l.Tail(), ReaderOptions{Feed: true, Limit: LimitWritten})
	check(err)
	defer late.Close()

	var kept []*Frame
	for i := range 4000 {
		switch n := rng.IntN(100); {
		case n == 0:
			check(l.roll())
		case n < 40:
			value := append(make([]byte, rng.IntN(1<<rng.IntN(16))), byte(i))
			check(l.Reserve(len(value) + 100))
			l.Begin(1, ByClient, 0, 0)
			l.Append(&effect.Effect{Op: effect.Set, Args: [][]byte{{'k', byte(i)}, value}})
			l.End()
		case n < 70:
			check(l.Flush())
		default:
			for _, err := follower.Next(); !errors.Is(err, io.EOF); _, err = follower.Next() {
				check(err)
				kept = append(kept, follower.Keep())
			}
		}
	}

	if len(kept) < 1000 {
		t.Fatalf("only %d frames were read", len(kept))
	}
	for _, got := range kept {
		want, err := late.Next()
		check(err)
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("the frame at %v differs", want.Cursor)
		}
	}
}
