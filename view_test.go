package kevy_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// viewReads has reads of every type, and all kinds that read a whole database.
var viewReads = []string{
	"GET s", "GET new", "MGET s same new k7", "PEXPIRETIME s", "TYPE h", "HGET h f7", "HLEN h", "HSCAN h 0 COUNT 1000",
	"HPEXPIRETIME h FIELDS 1 f7", "LRANGE l 0 -1", "SISMEMBER set 7", "SINTERCARD 2 set set", "ZRANK z 7",
	"ZUNION 2 z set", "XRANGE x - +", "XPENDING x g", "PFCOUNT hll", "OBJECT ENCODING h", "DUMP z", "MEMORY USAGE l",
	"EXISTS s new", "KEYS k1*", "KEYS k200", "DBSIZE", "PREFIX.STATS k", "PREFIX.DIGEST k", "FEED.TAIL 0",
	"EVAL_RO return{redis.call('get','k9')} 0", "SORT_RO l BY k* GET k*", "SCAN 0 COUNT 10000 MATCH *99",
	"FEED.SCAN 0 a COUNT 1000", "FEED.SCAN 0 0:a ALLDBS COUNT 1000",
}

func fillForView(db kevy.DB, value int) {
	for i := range 300 {
		db.Do("SET", fmt.Sprint("k", i), value+i)
		db.Do("HSET", "h", fmt.Sprint("f", i), value)
		db.Do("RPUSH", "l", i)
		db.Do("SADD", "set", value+i)
		db.Do("ZADD", "z", i-value*i, i)
	}
	db.Do("SET", "s", value, "EX", 1000+value)
	db.Do("HEXPIRE", "h", 1000+value, "FIELDS", 1, "f7")
	db.Do("PFADD", "hll", value)
	db.Do("XADD", "x", "*", "f", value)
	db.Do("XGROUP", "CREATE", "x", "g", 0)
	db.Do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">")
}

// TestViewBesideWriters lets another goroutine write while a View is open. The View must reply as
// the store did before.
func TestViewBesideWriters(t *testing.T) {
	for name, write := range map[string]func(kevy.DB){
		"nothing": func(db kevy.DB) { db.Get("s") },
		"changes": func(db kevy.DB) { fillForView(db, 50); db.Set("new", nil); db.Del("k200"); db.Move("k7", 5) },
		"flush":   func(db kevy.DB) { db.FlushAll(); fillForView(db, 50) },
		"swap":    func(db kevy.DB) { db.SwapDB(0, 5); db.SwapDB(2, 6) },
	} {
		for _, shards := range []int{1, 3} {
			s := open(t, kevy.DefaultConfig().WithShards(shards).WithFeed(0))
			db := s.DB(shards - 1)
			fillForView(db, 0)
			db.Set("same", b("1"))
			want := map[string]string{}
			for _, read := range viewReads {
				want[read] = fmt.Sprint(db.Do(strings.Fields(read)))
			}
			tail, _ := s.Shard(0).ChangesTail()

			db.View(func(tx *kevy.Tx) error {
				within(t, func() { write(db) })
				for _, read := range viewReads {
					if got, err := tx.Do(strings.Fields(read)); err != nil || fmt.Sprint(got, err) != want[read] {
						t.Errorf("%s, %d shards: %s = %.80s, want %.80s", name, shards, read, fmt.Sprint(got, err), want[read])
					}
				}
				if n, err := tx.DB(5).Exists("k7"); n != 0 || err != nil {
					t.Errorf("%s: a database that was empty has %d keys, %v", name, n, err)
				}
				if got, _ := s.Shard(0).ChangesTail(); got != tail {
					t.Errorf("%s: the tail is %v, want %v", name, got, tail)
				}
				return nil
			})
		}
	}
}

func TestDeadlinesHoldBesideUpdate(t *testing.T) {
	s := open(t, kevy.DefaultConfig().WithShards(2).WithFeed(0))
	overdue := func(limit time.Duration, line string) {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		if _, err := s.DoContext(ctx, strings.Split(line, "|")); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: %v", line, err)
		}
	}
	waited := make(chan struct{})
	go func() { defer close(waited); overdue(100*time.Millisecond, "BLPOP|l|0") }()
	time.Sleep(10 * time.Millisecond) // usually BLPOP waits for its key now, and else for the lock

	s.Update(func(tx *kevy.Tx) error {
		within(t, func() {
			for _, line := range []string{"GET|a", "MSET|a|1|b|1|c|1", "BLPOP|l|0", "EVAL|return 1|0", "FEED.FOLLOW|$"} {
				overdue(5*time.Millisecond, line)
			}
			<-waited
		})
		_, err := tx.Do("RPUSH", "l", "stays")
		return err
	})
	within(t, func() {
		overdue(20*time.Millisecond, "EVAL|redis.call('set','a',1) while 1 do pcall(function() while 1 do end end) end|0")
	})
	if keys, err := s.DoContext(t.Context(), "EVAL", "return redis.call('keys','*')", 0); fmt.Sprint(keys) != "[l]" {
		t.Errorf("afterwards: %v, %v", keys, err)
	}
}

func TestRandomChoicesDiffer(t *testing.T) {
	s := open(t, kevy.DefaultConfig())
	fillForView(s.DB(0), 0)
	seen := map[string]bool{}
	for range 20 {
		key, _, _ := s.RandomKey()
		seen[key] = true
	}
	if len(seen) < 2 {
		t.Errorf("RandomKey is always %v", seen)
	}
}

func TestCallsAllocateOnlyTheirResults(t *testing.T) {
	tier.NoRace(t, "sync.Pool drops calls at random")
	s := open(t, kevy.DefaultConfig())
	key, value := fmt.Sprint("key", 1), make([]byte, 100)
	if n := testing.AllocsPerRun(1000, func() { s.Set(key, value); s.Get(key) }); n > 1 {
		t.Errorf("%v allocations for a Set and a Get", n)
	}
}
