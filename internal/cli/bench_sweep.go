package cli

import (
	"context"
	"os"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/bench/sweep"
)

func sweepFlags(fs *pflag.FlagSet, o *benchOptions) {
	s := &o.sweep
	fs.StringVar(&s.Cells, "cells", "", "only cells whose name matches this regular expression")
	fs.IntVar(&s.Limit, "limit", 0, "only the first so many of these cells; 0: all")
	fs.BoolVar(&s.List, "list", false, "only print the names of the cells")
	fs.IntVar(&s.Rounds, "rounds", 3, "runs of each cell on each server")
	fs.DurationVar(&s.Time, "time", 15*time.Millisecond, "server CPU time of a run; a whole load takes 20 times as much")
	fs.IntVarP(&s.Pipeline, "pipeline", "P", 0, "commands sent at once; 0: up to 64, and 1 in a whole load")
}

func runSweep(ctx context.Context, o *benchOptions, args []string) (any, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, err
	}
	o.sweep.Kevy = path
	return sweep.Run(ctx, o.sweep, args)
}
