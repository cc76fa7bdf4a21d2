package sweep

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/bench"
)

// mode says how the commands of a row are sent. It is the start of the row's text.
type mode string

const (
	alone      mode = ""
	inMulti    mode = "in MULTI: "
	inScript   mode = "in a script: "
	besideLong mode = "beside long replies: "
)

var modes = []mode{inMulti, inScript, besideLong, alone}

// inAllModes returns each row in each mode.
func inAllModes(rows ...string) (all []string) {
	for _, row := range rows {
		for _, m := range modes {
			all = append(all, string(m)+row)
		}
	}
	return all
}

// modeOf returns the mode of a row.
func modeOf(row string) mode {
	return modes[slices.IndexFunc(modes, func(m mode) bool { return strings.HasPrefix(row, string(m)) })]
}

// wrap returns what a client sends for one request.
func (m mode) wrap(r bench.Request) []bench.Request {
	switch m {
	case inMulti:
		return []bench.Request{{Args: []string{"MULTI"}}, {Args: r.Args}, {Args: []string{"EXEC"}, Accept: r.Accept}}
	case inScript:
		r.Args = append([]string{"EVAL", "return redis.call(unpack(ARGV))", "1", "key"}, r.Args...)
	}
	return []bench.Request{r}
}

const (
	// longLists is how many lists the long replies are about. Some share a shard with the row's key.
	longLists = 32
	// longReply is the number of a list's elements, from which kevy writes the reply from a view.
	longReply = 10_000
	// commandsPerReply is how many commands of a row are sent for each long reply. The replies count
	// in the CPU time of all servers, so they must not take most of it.
	commandsPerReply = 2000
)

// fillLongLists returns the requests that make the lists, for a cell of the given size.
func fillLongLists(size int) (requests []bench.Request) {
	elements := slices.Repeat([]string{"x"}, min(size, longReply))
	for i := range longLists {
		requests = append(requests, bench.Request{Args: append([]string{"RPUSH", "long:" + number(i)}, elements...)})
	}
	return requests
}

// loadBesideLong is bench.Load while a second connection reads the long lists.
func loadBesideLong(ctx context.Context, t *bench.Target, o bench.LoadOptions) (bench.LoadResult, error) {
	before, _ := bench.CPU(t.PID) // measureGroup has seen that it works
	read := make(chan error)
	go func() {
		_, err := bench.Load(ctx, t, bench.LoadOptions{
			Script: bench.NewScript([]bench.Request{{Args: []string{"LRANGE", "long:" + bench.KeyNumber, "0", "-1"}}}),
			Count:  1 + o.Count/commandsPerReply, Keys: longLists, Seed: o.Seed, Clients: 1, Pipeline: 1,
		})
		read <- err
	}()
	result, err := bench.Load(ctx, t, o)
	err = errors.Join(err, <-read)

	after, _ := bench.CPU(t.PID)
	result.Server = float64((after - before).Microseconds()) / float64(o.Count)
	return result, err
}
