package failover

import (
	"context"
	"flag"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

var (
	seedFlag  = flag.Uint64("failover.seed", 1, "seed of the random choices; 0: a new one")
	longFlag  = flag.Bool("failover.long", false, "full sizes and times, with the default cluster-failover-time")
	leastFlag = flag.Duration("failover.least", time.Second, "least cluster-failover-time of a world, for a busy machine")
	mixedFlag = flag.Bool("failover.mixed", false, "long storms, with the last release among the nodes")
)

func TestMain(m *testing.M) {
	// The tests mostly wait, so more of them run at once than there are CPUs.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	flag.DurationVar(&group.Patience, "failover.patience", group.Patience, "how long a test waits for progress")
	flag.Parse()
	if *seedFlag == 0 {
		*seedFlag = rand.Uint64()
	}
	code := proc.Main(m)
	removePatched()
	os.Exit(code)
}

// pick returns the value for the short form of a test, or with -failover.long the other one.
func pick[T any](short, long T) T {
	if *longFlag {
		return long
	}
	return short
}

// longStorms reports whether the storms have their slow faults and checks too.
func longStorms() bool { return *longFlag || *mixedFlag }

// lastRelease returns the binary of the newest released version that has an older data format.
func lastRelease(t testing.TB) string { return proc.Release{Commit: "2bc5348"}.Build(t) }

// releasedFormat is the flag with which lastRelease can open the directories of this version.
var releasedFormat = []string{"--data-format", "6"}

// steadyTime is a cluster-failover-time that the load of other tests does not reach.
func steadyTime() time.Duration { return pick(4*time.Second, time.Second) }

// newRand returns one of several independent sequences of the run's seed.
func newRand(stream int) *rand.Rand { return rand.New(rand.NewPCG(*seedFlag, uint64(stream))) }

func oneOf[T any](rng *rand.Rand, choices []T) T { return choices[rng.IntN(len(choices))] }

// sleep waits for a time, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
