package server

import (
	"flag"
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/undomodel"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var undoSeeds = flag.Uint64("undo.seeds", 12, "the number of seeds of each random test of PAST.UNDO")

// eachUndoSeed calls check for each seed. Some seeds share a server, whose log must not grow long.
func eachUndoSeed(t *testing.T, check func(*testing.T, undomodel.Options)) {
	const seedsPerServer = 20
	for first := uint64(0); first < *undoSeeds; first += seedsPerServer {
		t.Run(fmt.Sprint(first), func(t *testing.T) {
			addr := "127.0.0.1:" + start(t, testOptions{}).port()
			for seed := first; seed < min(first+seedsPerServer, *undoSeeds); seed++ {
				// Without a hash tag, the keys are in different shards.
				check(t, undomodel.Options{
					Dial: func() (*wire.Conn, error) { return wire.Dial(addr) }, Seed: seed, Prefix: fmt.Sprint(seed, ":"),
					Flush: true,
				})
			}
		})
	}
}

func TestUndoMergeEqualsModel(t *testing.T) {
	eachUndoSeed(t, func(t *testing.T, o undomodel.Options) { undomodel.Merge(t, o) })
}

func TestUndoMergeOneByOne(t *testing.T) {
	eachUndoSeed(t, func(t *testing.T, o undomodel.Options) { undomodel.Commute(t, o, nil) })
}

func TestUndoOverwriteOneByOne(t *testing.T) {
	eachUndoSeed(t, func(t *testing.T, o undomodel.Options) { undomodel.Overwrite(t, o) })
}

func TestUndoMergeEqualsRedis(t *testing.T) {
	redis, err := proc.RedisForTest(t).Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer redis.Close()
	eachUndoSeed(t, func(t *testing.T, o undomodel.Options) { undomodel.Commute(t, o, redis) })
}

func TestUndoKeepsSum(t *testing.T) {
	eachUndoSeed(t, func(t *testing.T, o undomodel.Options) {
		undomodel.Transfers(t, o, []string{"KEEP", "MERGE"}[o.Seed%2], 5+10*int(o.Seed%5))
	})
}

// TestUndoKeepsSumOfManyAccounts has transfers that tie more keys together than one group takes.
func TestUndoKeepsSumOfManyAccounts(t *testing.T) {
	tier.Long(t)
	for _, policy := range []string{"KEEP", "MERGE"} {
		addr := "127.0.0.1:" + start(t, testOptions{}).port()
		dial := func() (*wire.Conn, error) { return wire.Dial(addr) }
		undomodel.Transfers(t, undomodel.Options{Dial: dial, Prefix: "k:", Units: 10_000}, policy, 3000)
	}
}

// TestUndoMergeAfterKills kills the server beside the undo, which is then sent again.
func TestUndoMergeAfterKills(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	var s *proc.Server
	restart := func() {
		if s != nil {
			s.KillAndCheck(t)
		}
		if s, err = proc.StartKevyOn(proc.Loopback, port, dir, "--shards", "4"); err != nil {
			t.Error(err)
		}
	}
	restart()
	if t.Failed() {
		return
	}
	defer func() { s.KillAndCheck(t) }()
	addr := s.Addr
	for seed := range *undoSeeds / 6 {
		undomodel.Merge(t, undomodel.Options{
			Dial: func() (*wire.Conn, error) { return wire.Dial(addr) }, Seed: seed, Prefix: fmt.Sprint(seed, ":"),
			Disturb: restart,
		})
	}
}
