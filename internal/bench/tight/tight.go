package tight

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/kevydb/kevy/internal/bench"
)

const mb = 1 << 20

// Bounds of the options. With less data, the clients' buffers take the room below maxmemory.
const (
	minData  = 4 * mb
	minSize  = 64
	minItems = 500
)

// Options say what Run measures.
type Options struct {
	Kevy     string  // path of the server's binary
	Cells    string  // regular expression: only the cells with such a name
	Data     int64   // used_memory of the full server
	Size     int     // bytes of a value
	Hashes   bool    // the items are hashes, and not strings of JSON
	Shards   int     // 0: the server's default
	Rate     float64 // the application's writes a second
	Progress *bench.Progress
}

func (o *Options) maxMemory() int64 { return o.Data + o.Data/10 }

// limit is the memory in which the manual promises an undo of every key.
func (o *Options) limit() int64 { return o.maxMemory()*3/2 + 75*mb }

// cell is one job on one server.
type cell struct {
	job     *job
	limited bool
}

func (c cell) String() string {
	if c.limited {
		return c.job.name + "/limited"
	}
	return c.job.name + "/unlimited"
}

// serverFlags returns the settings of a cell's server.
func (o *Options) serverFlags(c cell) []string {
	flags := []string{"--maxmemory", strconv.FormatInt(o.maxMemory(), 10), "--shards", strconv.Itoa(o.Shards)}
	if c.limited {
		flags = append(flags, "--memory-limit", strconv.FormatInt(o.limit(), 10))
	}
	if c.job.cache {
		flags = append(flags, "--maxmemory-policy", "volatile-lru")
	}
	return append(flags, bench.NoSnapshots...)
}

// choose validates the options, and returns the cells that they ask for.
func (o *Options) choose() (cells []cell, err error) {
	match, err := regexp.Compile(o.Cells)
	switch {
	case err != nil:
		return nil, fmt.Errorf("--cells: %w", err)
	case o.Size < minSize:
		return nil, fmt.Errorf("--size must be at least %d", minSize)
	case o.Data < minData || o.Data/minItems < int64(o.Size):
		return nil, fmt.Errorf("--data must be at least %dmb, and %d times --size", minData/mb, minItems)
	case !(o.Rate >= 1):
		return nil, errors.New("--rate must be at least 1")
	}
	var names []string
	for i := range jobs {
		names = append(names, jobs[i].name)
		for _, c := range []cell{{&jobs[i], false}, {&jobs[i], true}} {
			if match.MatchString(c.String()) {
				cells = append(cells, c)
			}
		}
	}
	if len(cells) == 0 {
		return nil, fmt.Errorf("--cells %q matches no cell; a name is one of %v, and /unlimited or /limited",
			o.Cells, names)
	}
	return cells, nil
}

// hasLimit reports whether the binary has the setting memory-limit.
func hasLimit(path string) (bool, error) {
	t, err := bench.Open(path)
	if err != nil {
		return false, err
	}
	reply, err := bench.Ask(t.Addr, "CONFIG", "GET", "memory-limit")
	setting, _ := reply.([]any)
	return len(setting) > 0, errors.Join(err, t.Close())
}

// Run measures the cells, one at a time. A cell that fails does not end the run: see Result.Err. A
// binary without the setting memory-limit gets only the unlimited cells.
func Run(ctx context.Context, o Options) (Result, error) {
	r := Result{Data: o.Data, MaxMemory: o.maxMemory(), Limit: o.limit()}
	cells, err := o.choose()
	if err != nil {
		return r, err
	}
	canLimit, err := hasLimit(o.Kevy)
	if err != nil {
		return r, err
	}
	defer o.Progress.Clear()

	for i, c := range cells {
		if c.limited && !canLimit {
			continue
		}
		o.Progress.Say("cell %d of %d: %s", i+1, len(cells), c)
		row, err := runCell(ctx, &o, c)
		if ctx.Err() != nil {
			return r, ctx.Err()
		}
		r.add(c, row, err)
	}
	if len(r.Rows) == 0 {
		return r, fmt.Errorf("%s has no setting memory-limit, which all of these cells need", o.Kevy)
	}
	return r, nil
}
