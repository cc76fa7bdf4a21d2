package sweep

import (
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/bench"
	table "github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/kevytest"
)

var everything = regexp.MustCompile("")

// lookup returns the entry of kevy's table of commands for c.
func lookup(t *testing.T, c command) *table.Command {
	t.Helper()
	var args [][]byte
	for _, word := range c.requests(small, nil)[0].Args {
		args = append(args, []byte(word))
	}
	found, problem := table.Resolve(args)
	if problem != "" {
		t.Fatalf("%s: %s", c.text, problem)
	}
	return found
}

// withoutCell has the prefixes of the commands that need no cell, with the reason.
var withoutCell = map[string]string{
	"feed.":       "kevy bench feed measures them",
	"past.":       "kevy bench past and kevy bench undo measure them",
	"function|":   "they change no keys",
	"lolwut":      "it reads no keys",
	"pfdebug":     "it is for tests",
	"clusterscan": "it needs cluster mode",
}

func TestEveryCommandHasACell(t *testing.T) {
	measured, names := map[*table.Command]bool{}, map[string]bool{}
	for _, c := range choose(everything) {
		if names[c.String()] {
			t.Errorf("two cells have the name %s", c)
		}
		names[c.String()] = true
		for _, command := range parseRow(c.row) {
			measured[lookup(t, command)] = true
		}
	}
	for _, c := range table.All() {
		needed := c.Flags&(table.Write|table.ReadOnly) != 0 || len(c.KeySpecs) > 0 && c.Flags&table.PubSub == 0
		for prefix := range withoutCell {
			needed = needed && !strings.HasPrefix(c.Name, prefix)
		}
		if needed && !measured[c] {
			t.Errorf("%s has no cell: add a row to a group of this package", c.Name)
		}
	}
}

// inProcess starts a kevy in this process.
func inProcess(t *testing.T) *server {
	t.Helper()
	target := &bench.Target{Addr: kevytest.Start(t, "--bind", "127.0.0.1").Addr}
	client, err := bench.Connect(target.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &server{name: "kevy", kevy: true, client: client, target: target}
}

// try runs a cell on a server for some passes, with all checks.
func try(t *testing.T, c cell, s *server) error {
	t.Helper()
	if err := s.fill(t.Context(), c.group, c.fillScript()); err != nil {
		return err
	}
	trial, err := newTrial(c, s)
	if err != nil {
		return err
	}
	if err := trial.warmUp(t.Context(), 0); err != nil {
		return err
	}
	trial.passes = 2 * small
	if _, err := trial.run(t.Context(), 1); err != nil {
		return err
	}
	return trial.checkSize()
}

// forTest adapts a group to a server in this process.
func forTest(g group) *group {
	g.data = regexp.MustCompile(`maxmemory \w+`).ReplaceAllString(g.data, "maxmemory 8gb")
	g.clients = min(g.clients, 4)
	if g.name == "load/pubsub" {
		g.consumers = bench.Subscribers(small, "news")
	}
	return &g
}

// TestEveryCell runs each row at the small size. kevy also stands in for the other servers, which
// get allowances.
func TestEveryCell(t *testing.T) {
	tier.Long(t)
	_, spare, err := net.SplitHostPort(inProcess(t).target.Addr)
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range slices.Concat(commandGroups, hugeGroups, settingGroups, loadGroups) {
		t.Run(g.name, func(t *testing.T) {
			s := inProcess(t)
			s.spare, s.kevy = spare, false
			if g.tls {
				if s.target, err = bench.OpenTLS(s.target, t.TempDir()); err != nil {
					t.Fatal(err)
				}
			}
			for _, row := range g.rows {
				c := cell{forTest(*g), small, row}
				if g.huge && s.filled != "" { // checkWrites must see only the changes of this row
					s.filled, _ = s.changes()
				}
				if err := try(t, c, s); err != nil {
					t.Errorf("%s: %v", c, err)
					continue
				}
				checkWrites(t, c, s)
			}
		})
	}
}

// changesNothing has the rows that measure a writing command which changes no data.
var changesNothing = []string{
	"PFADD key member:{i} -> 0", // the usual case for a large HyperLogLog
	"MIGRATE 127.0.0.1 {spare} key 0 60000 COPY REPLACE",
	"SORT key BY nosort LIMIT 0 10; SORT_RO key BY nosort LIMIT {half} 10", // writes only with STORE
}

// checkWrites checks that a row with a writing command changes data. Its replies cannot always
// show that: HSET of an existing field replies with 0.
func checkWrites(t *testing.T, c cell, s *server) {
	t.Helper()
	writes := slices.ContainsFunc(parseRow(c.row), func(c command) bool { return lookup(t, c).Flags&table.Write != 0 })
	changes, err := s.changes()
	exempt := slices.ContainsFunc(changesNothing, func(row string) bool { return strings.HasSuffix(c.row, row) })
	if err != nil || (writes && changes == s.filled && !exempt) {
		t.Errorf("%s has changed nothing (%v)", c, err)
	}
}

func TestBadRowsFail(t *testing.T) {
	s := inProcess(t)
	for row, want := range map[string]string{
		"GET key":                    "WRONGTYPE",
		"GET key -> any":             "WRONGTYPE",
		"HGET key missing":           "did nothing",
		"HGET key missing -> 0":      "did nothing",
		"HMGET key field:{i} absent": "did nothing",
		"HKEYS missing":              "did nothing",
		"HDEL key field:{middle}":    "did nothing",
		"TTL key -> 0":               "did nothing",
		"HSET key new:{n} value":     "HLEN key has changed from 10 to 31",
	} {
		if err := try(t, cell{hashes, small, row}, s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", row, err, want)
		}
	}
}

// TestAllowance checks that an allowance writes the same elements as the command.
func TestAllowance(t *testing.T) {
	s := inProcess(t)
	for _, g := range []*group{texts, hashes, lists, sets, sortedSets, streams} {
		c := cell{g, batch + 1, ""}
		s.filled = ""
		if err := s.fill(t.Context(), g, c.fillScript()); err != nil {
			t.Fatal(err)
		}
		requests, err := s.allowance("")
		if err != nil {
			t.Fatal(err)
		}
		script := bench.NewScript(requests)
		_, err = bench.Load(t.Context(), s.target, bench.LoadOptions{Script: script, Clients: 1, Count: uint64(script.Len())})
		if err != nil {
			t.Fatal(err)
		}
		read := func(key string) []string {
			reply, err := s.ask(strings.Replace(rewrites[g.name].read, "%s", key, 1))
			if err != nil {
				t.Fatal(err)
			}
			return slices.Sorted(slices.Values(flatten(nil, reply)))
		}
		if got, want := read(scratch+number(1)), read("key"); len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: the allowance has written %d words, and the key has %d", g.name, len(got), len(want))
		}
	}
}

// TestDisturbedRun lets background work disturb the first run. The later runs must still be long
// enough to hide the cost of their connection.
func TestDisturbedRun(t *testing.T) {
	const want, connection, pass = 15 * time.Millisecond, 500 * time.Microsecond, time.Microsecond
	trial := trial{passes: 1}
	trial.adjust(2*want, want)
	for tries := 0; ; tries++ {
		passes := trial.passes
		if trial.adjust(connection+time.Duration(passes)*pass, want) {
			if passes < 7000 || passes > 15000 {
				t.Errorf("a run of %d passes counts", passes)
			}
			return
		}
		if tries > 5 {
			t.Fatalf("no run counts: %d passes", passes)
		}
	}
}

func TestResult(t *testing.T) {
	r := Result{Servers: []string{"kevy", "redis"}, Rows: []Row{
		{Cell: "only kevy", CPU: map[string]float64{"kevy": 3}},
		{Cell: "ahead", Ratio: 0.125, CPU: map[string]float64{"kevy": 1, "redis": 8}, Allowance: true},
		{Cell: "load", Ratio: 1.5, CPU: map[string]float64{"kevy": 3, "redis": 2}, Load: true},
		{Cell: "behind", Ratio: 2, CPU: map[string]float64{"kevy": 4, "redis": 2}},
	}}
	r.finish()
	const want = `  ratio  kevy us  redis us  cell
  2.00      4.00      2.00  behind
  1.50      3.00      2.00  load
  0.125     1.00      8.00  ahead (+ writes)
  -         3.00         -  only kevy
  0.500        -         -  geometric mean of 2 cells; 1 are above 1
`
	var got strings.Builder
	if err := bench.Print(&got, r); err != nil || got.String() != want {
		t.Errorf("got (%v)\n%swant\n%s", err, &got, want)
	}
}

func TestBadOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"--cells: ":       {Cells: "("},
		"matches no cell": {Cells: "no such cell"},
		"--rounds":        {Time: 1},
		"--limit":         {Rounds: 1, Time: 1, Limit: -1},
	} {
		if _, err := Run(t.Context(), o, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", o, err, want)
		}
	}
}

// TestTLSOfTwoServers checks that each server keeps its own certificate.
func TestTLSOfTwoServers(t *testing.T) {
	dir := t.TempDir()
	var targets []*bench.Target
	for range 2 {
		target, err := bench.OpenTLS(inProcess(t).target, dir)
		if err != nil {
			t.Fatal(err)
		}
		targets = append(targets, target)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	if len(files) != len(targets) {
		t.Errorf("two servers share the files %q", files)
	}
	for _, target := range targets {
		if _, err := bench.Load(t.Context(), target, bench.LoadOptions{Clients: 1, Count: 1}); err != nil {
			t.Error(err)
		}
	}
}
