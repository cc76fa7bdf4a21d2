package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/base/units"
	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/tight"
)

// undoBench has the flags of kevy bench undo that choose between its two measurements.
type undoBench struct {
	given   func(flag string) bool
	isTight bool
	data    string
	tight   tight.Options
}

func undoFlags(fs *pflag.FlagSet, o *benchOptions) {
	fs.Uint64Var(&o.feed.Frames, "keys", 1_000_000, "number of keys, in three databases")
	fs.IntVar(&o.feed.Size, "size", 64, "bytes of a value; 1kb with --tight")
	fs.Float64Var(&o.feed.Rate, "rate", 20_000, "writes a second of other clients; 2000 with --tight")

	u := &o.undo
	u.given = fs.Changed
	fs.BoolVar(&u.isTight, "tight", false,
		"instead, measure peak memory and CPU time of seven repairs on a full server, without and with a memory-limit")
	fs.StringVar(&u.data, "data", "200mb", "with --tight: used_memory of the full server")
	setShort(fs.Lookup("data"), "4mb")
	fs.BoolVar(&u.tight.Hashes, "hashes", false, "with --tight: store hashes, and not strings of JSON")
	fs.IntVar(&u.tight.Shards, "shards", 0, "with --tight: shards of the server; 0: its default")
	fs.StringVar(&u.tight.Cells, "cells", "",
		"with --tight: only cells whose name matches this regular expression, such as ^rewrite or /limited")
	fs.StringVar(&u.tight.Kevy, "kevy", "", "with --tight: kevy binary to measure; default: this one")
}

func runUndoBench(ctx context.Context, o *benchOptions, args []string) (any, error) {
	u := &o.undo
	if !u.isTight {
		for _, flag := range []string{"data", "hashes", "shards", "cells", "kevy"} {
			if u.given(flag) {
				return nil, fmt.Errorf("--%s goes with --tight", flag)
			}
		}
		return runStarted(bench.Undo)(ctx, o, args)
	}
	if u.given("keys") {
		return nil, errors.New("--keys does not go with --tight: --data says how much is written")
	}

	t := u.tight
	t.Size = 1 << 10
	t.Rate = 2000
	t.Progress = o.feed.Progress
	if u.given("size") {
		t.Size = o.feed.Size
	}
	if u.given("rate") {
		t.Rate = o.feed.Rate
	}
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	t.Kevy = cmp.Or(t.Kevy, path)
	if t.Data, err = units.ParseSize(u.data); err != nil {
		return nil, fmt.Errorf("--data %q: %w", u.data, err)
	}
	return tight.Run(ctx, t)
}
