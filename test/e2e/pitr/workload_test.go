package pitr

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/testkit/writes"
)

// keysOfKind is how many keys there are with each prefix.
const keysOfKind = 80

// randomWrites favors scripts, TTLs, and commands that let the collections grow.
var randomWrites = writes.New(writes.Options{
	Key: writes.Keys(keysOfKind), Without: []string{"db"},
	Vars: forms.Vars{
		"v": forms.Number("", 0, 1e9), "count": forms.Number("count:", 0, keysOfKind-1),
		"ms": forms.Either(forms.Number("", 5, 300), forms.Number("", 5, 300), forms.Number("", 1e6, 2e6)),
		"script": forms.OneOf("redis.call('INCR',KEYS[1]) redis.call('RPUSH',KEYS[2],ARGV[1]) " +
			"redis.call('SET',KEYS[3],ARGV[1],'PX',ARGV[2])"),
	},
	Favored: []string{
		"SET s v PX ms", "PEXPIRE k ms", "HPEXPIRE h ms FIELDS 2 m m", "LPUSH l v m", "HSET h m v v v", "SADD e v m",
		"ZADD z n v n m", "XADD auto MAXLEN ~ 100 * f v", "EVAL script 3 count l s v ms",
	},
})

var transactions = [][]string{
	{"MULTI", "INCR count", "SADD e v", "HSET h m v", "EXEC"},
	{"MULTI", "SET s v", "DEL s", "LPUSH l v", "ZADD z n v", "EXEC"},
}

// batch makes some commands.
func batch(rng *rand.Rand) (cmds [][][]byte) {
	for range 1 + rng.IntN(20) {
		switch n := rng.IntN(6000); {
		case n == 0:
			cmds = append(cmds, wire.Bytes("FLUSHALL"))
		case n < 250:
			for _, form := range forms.Pick(rng, transactions...) {
				cmds = append(cmds, wire.Bytes(randomWrites.Spell(rng, form)...))
			}
		default:
			cmds = append(cmds, wire.Bytes(randomWrites.Next(rng)...))
		}
	}
	return cmds
}

// crew are workers that write to a server until they are stopped or it is gone.
type crew struct {
	turn sync.RWMutex // a batch holds it for reading, a pause for writing
	quit chan struct{}
	done sync.WaitGroup
}

func hire(srv *proc.Server, rng *rand.Rand, workers int) *crew {
	c := &crew{quit: make(chan struct{})}
	for i := range workers {
		r := rand.New(rand.NewPCG(rng.Uint64(), uint64(i)))
		c.done.Go(func() {
			conn, err := srv.Dial()
			if err != nil {
				return // killed already
			}
			defer conn.Close()
			for {
				select {
				case <-c.quit:
					return
				case <-time.After(time.Duration(r.IntN(8)) * time.Millisecond):
				}
				c.turn.RLock()
				_, err := conn.Pipeline(batch(r))
				c.turn.RUnlock()
				if err != nil {
					return
				}
			}
		})
	}
	return c
}

func (c *crew) stop() {
	close(c.quit)
	c.done.Wait()
}
