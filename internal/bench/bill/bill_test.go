package bill

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/bench/compare"
	"github.com/kevydb/kevy/internal/client"
)

// The command in docs/reference/benchmarks.md runs cells on real servers (TestBenchmarkCommands).

// testPeers returns kevy and two other servers. None of them is started.
func testPeers(t *testing.T) []compare.Peer {
	t.Setenv("TESTKIT_PEERS", t.TempDir())
	peers, err := compare.FindPeers("kevy", []string{"redis-server=sh", "valkey=sh"})
	if err != nil {
		t.Fatal(err)
	}
	return peers
}

func TestSessions(t *testing.T) {
	r, seen := rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	for i := range 1000 {
		s := appendSession(nil, 7, r)
		if i%2 == 1 {
			s = appendRandomIDs(nil, 7, r)
		}
		if !json.Valid(s) || len(s) < sessionBytes || len(s) > sessionBytes+110 || seen[string(s)] {
			t.Fatalf("%d bytes: %s", len(s), s)
		}
		seen[string(s)] = true
	}
}

func TestBadOptions(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"matches no cell": func(o *Options) { o.Cells = "sesions" },
		"--cells":         func(o *Options) { o.Cells = "(" },
		"--rounds":        func(o *Options) { o.Rounds = 0 },
		"--rate":          func(o *Options) { o.Rate = math.NaN() },
	} {
		o := Options{Rounds: 1, Time: time.Second, Rate: 1, Keys: 1}
		change(&o)
		if _, err := Run(t.Context(), o, testPeers(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// TestRatios: each kevy is compared with the better of the other servers, by medians.
func TestRatios(t *testing.T) {
	o := Options{Cells: "single/cache", Rounds: 1, Time: time.Second, Rate: 1, Keys: 1}
	cells, err := o.choose(testPeers(t))
	if err != nil {
		t.Fatal(err)
	}
	got := resultOf(cells, [][]Row{
		{{CPU: 30, Peak: 1}, {CPU: 99, Peak: 3}, {CPU: 20, Peak: 2}}, {{CPU: 10}}, {{CPU: 40}}, {{CPU: 20}},
	})
	for i, want := range []Row{
		{Server: "kevy", CPU: 30, Peak: 2, CPURatio: 1.5},
		{Server: "kevy-no-history", CPU: 10, CPURatio: 0.5},
		{Server: "redis-server", CPU: 40},
		{Server: "valkey", CPU: 20},
	} {
		if want.What = "single/cache"; got[i] != want {
			t.Errorf("got %+v, want %+v", got[i], want)
		}
	}
}

func TestBusy(t *testing.T) {
	for info, want := range map[string]bool{
		"aof_rewrite_in_progress:0":                                     false,
		"aof_rewrite_in_progress:1":                                     true,
		"log_segments:9 feed_shards:2 log_segments_to_seal:0":           false,
		"log_segments_to_seal:1":                                        true,
		"log_segments:9 log_sealed_segments:7 feed_shards:2":            false,
		"log_segments:9 log_sealed_segments:6 feed_shards:2":            true,
		"log_segments_to_seal:0 rdb_bgsave_in_progress:1 feed_shards:2": true,
	} {
		if got := isBusy(client.ParseInfo(strings.ReplaceAll(info, " ", "\r\n"))); got != want {
			t.Errorf("%s: got %t", info, got)
		}
	}
}

func TestHoursInGigabyte(t *testing.T) {
	const gb = 1 << 30
	before := logSize{raw: 2 * gb, sealedRaw: gb, sealed: gb / 2}

	// The log grows by 2 GB in an hour, and shrinks to a quarter.
	after := logSize{raw: 4 * gb, sealedRaw: 2 * gb, sealed: gb/2 + gb/4}
	if got := hoursInGigabyte(before, after, time.Hour); got != 2 {
		t.Errorf("got %v hours, want 2", got)
	}
	if got := hoursInGigabyte(before, before, time.Hour); got != 0 {
		t.Errorf("without compression: got %v hours", got)
	}
}

func TestTightCells(t *testing.T) {
	o := Options{Cells: "^tight/", Rounds: 1, Time: time.Second, Rate: 1, Keys: 150_000}
	cells, err := o.choose(testPeers(t))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, c := range cells {
		settings := c.memorySettings(&o)
		limit, _ := strconv.ParseFloat(settings[len(settings)-1], 64) // 0 without a limit
		got = append(got, fmt.Sprintf("%s %.0f", c.server, limit/megabyte))
	}
	const want = "kevy-1.25x 325, kevy-1.5x 375, kevy-2.25x 525, redis-server 0, valkey 0"
	if all := strings.Join(got, ", "); all != want {
		t.Errorf("got %s, want %s", all, want)
	}
}
