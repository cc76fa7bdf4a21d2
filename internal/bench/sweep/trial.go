package sweep

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/client"
)

// Bounds of a pipeline. With 64 commands on one connection, the system calls take about the same
// share as with 16 commands on each of many connections.
const (
	pipelineCommands = 64
	pipelineBytes    = 1 << 20
)

// server is a running server with the data of one group at one size.
type server struct {
	name   string
	kevy   bool
	client bench.Client
	target *bench.Target // what the load connects to: the plain port, or the TLS port
	spare  string        // the port of a server that takes the keys of MIGRATE

	filled string // the server's count of changes after the last fill
	size   any    // the reply to the group's command for the size, at that time
}

// ask sends a command whose words have no blanks.
func (s *server) ask(text string) (any, error) {
	return s.client.Ask(strings.Fields(text)...)
}

// info returns a field of the sections server, persistence and stats of INFO.
func (s *server) info(field string) (string, error) {
	reply, err := s.ask("INFO server persistence stats")
	value, ok := client.ParseInfo(reply)[field]
	if err == nil && !ok {
		err = fmt.Errorf("INFO has no field %s", field)
	}
	return value, err
}

// changes returns a number that grows with each write.
func (s *server) changes() (string, error) { return s.info("rdb_changes_since_last_save") }

// knows reports whether the server has all the commands.
func (s *server) knows(commands []command) (bool, error) {
	for _, c := range commands {
		reply, err := s.ask("COMMAND INFO " + c.verb())
		if err != nil || len(flatten(nil, reply)) == 0 {
			return false, err
		}
	}
	return true, nil
}

// fill gives the server the data of a group, unless that data is there and unchanged.
func (s *server) fill(ctx context.Context, g *group, data *bench.Script) (err error) {
	if now, err := s.changes(); err != nil || now == s.filled || (g.huge && s.filled != "") {
		return err
	}
	_, err = bench.Load(ctx, s.target, bench.LoadOptions{
		Script: data, Clients: 1, Count: uint64(data.Len()), Pipeline: batch,
	})
	if err != nil {
		return err
	}
	if s.size, err = s.ask(cmp.Or(g.count, "PING")); err != nil {
		return err
	}
	s.filled, err = s.changes()
	return err
}

// trial is a cell on one server.
type trial struct {
	cell
	server   *server
	script   *bench.Script
	pipeline int    // requests
	passes   uint64 // of a run
	allowed  bool   // the script has an allowance
}

// newTrial makes the script of a cell for a server that has the cell's data.
func newTrial(c cell, s *server) (*trial, error) {
	t := &trial{cell: c, server: s, passes: 1}
	requests, err := t.requests()
	if err != nil {
		return nil, err
	}
	t.script, t.pipeline = bench.NewScript(requests), min(len(requests), batch)
	return t, nil
}

// requests returns the requests of one pass, without an allowance.
func (t *trial) requests() (requests []bench.Request, err error) {
	words := fixedWords(t.row, t.size)
	words["{spare}"] = t.server.spare
	for word, question := range map[string]string{"{get}": "GET key", "{dump}": "DUMP key"} {
		if strings.Contains(t.row, word) {
			reply, err := t.server.ask(question)
			if err != nil {
				return nil, err
			}
			words[word] = fmt.Sprint(reply)
		}
	}
	row := strings.ReplaceAll(t.row, "{row}", number(slices.Index(t.rows, t.row)))
	for _, c := range parseRow(row) {
		for _, r := range c.requests(t.size, words) {
			requests = append(requests, modeOf(t.row).wrap(r)...)
		}
	}
	return requests, nil
}

// addAllowance makes each pass also write the results of the commands that kevy logs in full.
func (t *trial) addAllowance() error {
	var allowances []bench.Request
	for i, c := range parseRow(t.row) {
		if c.logsResult() {
			allowance, err := t.server.allowance(strconv.Itoa(i))
			if err != nil {
				return err
			}
			allowances = append(allowances, allowance...)
		}
	}
	if allowances == nil {
		return nil
	}
	requests, err := t.requests()
	t.script, t.allowed = bench.NewScript(append(requests, allowances...)), true
	return err
}

// warmUp runs the row once, and chooses the pipeline from its bytes. commands is the length of a
// pipeline that the user asks for, or 0.
func (t *trial) warmUp(ctx context.Context, commands int) error {
	first, err := t.run(ctx, 0)
	if err == nil && !t.server.kevy {
		err = t.addAllowance()
	}
	if err != nil {
		return err
	}

	if t.clients == 0 {
		commands = cmp.Or(commands, pipelineCommands)
	}
	passes := min(commands/len(parseRow(t.row)), int(pipelineBytes/first.Bytes))
	t.pipeline = min(max(passes, 1)*t.script.Len(), 10*batch)
	if t.apart {
		t.pipeline = max(commands, 1)
	}
	return nil
}

// sample returns the server's microseconds for each command of the row, from a run that takes about
// the given CPU time.
func (t *trial) sample(ctx context.Context, seed int, want time.Duration) (float64, error) {
	for {
		r, err := t.run(ctx, seed)
		if err != nil {
			return 0, err
		}
		perPass := r.Server * float64(t.script.Len())
		if t.adjust(time.Duration(perPass*float64(t.passes)*1e3), want) {
			return perPass / float64(len(parseRow(t.row))), nil
		}
	}
}

// adjust chooses the passes of the next run from the CPU time that the last run used. It reports
// whether that run was long enough to count: a short run mostly measures its connection. Every run
// adjusts, because background work of the server can make any single run look long.
func (t *trial) adjust(used, want time.Duration) bool {
	const mostGrowth = 64
	factor := min(want.Seconds()/used.Seconds(), mostGrowth)
	t.passes = max(1, uint64(float64(t.passes)*factor))
	return factor < 2
}

// run sends the passes of one run. The seed chooses the elements.
func (t *trial) run(ctx context.Context, seed int) (bench.LoadResult, error) {
	load := bench.Load
	if modeOf(t.row) == besideLong {
		load = loadBesideLong
	}
	result, err := load(ctx, t.server.target, bench.LoadOptions{
		Script: t.script, Count: t.passes * uint64(t.script.Len()), Pipeline: t.pipeline,
		Keys: uint64(t.size), Dist: t.dist, Seed: uint64(seed), Clients: max(t.clients, 1), Consumers: t.consumers,
	})
	if err == nil && t.allowed {
		err = t.server.removeScratch()
	}
	return result, err
}

// checkSize fails if the key does not have the size that it had after the fill.
func (t *trial) checkSize() error {
	size, err := t.server.ask(cmp.Or(t.count, "PING"))
	if err == nil && size != t.server.size {
		err = fmt.Errorf("the reply to %s has changed from %v to %v", t.count, t.server.size, size)
	}
	return err
}

// checkCounter fails if the group names a counter of INFO, and that counter is still 0.
func (t *trial) checkCounter() error {
	if t.counter == "" {
		return nil
	}
	value, err := t.server.info(t.counter)
	if value == "0" {
		return fmt.Errorf("%s is 0", t.counter)
	}
	return err
}
