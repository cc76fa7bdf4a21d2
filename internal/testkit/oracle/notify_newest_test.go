package oracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/testkit/writes"
)

// listener is a client that has subscribed to all channels.
type listener struct{ c *wire.Conn }

func listen(t *testing.T, s *proc.Server) listener {
	t.Helper()
	l := listener{dial(t, s)}
	if _, err := l.c.Must("PSUBSCRIBE", "*"); err != nil {
		t.Fatal(err)
	}
	return l
}

// heard returns the messages that have arrived. It waits a moment if there are less than want.
func (l listener) heard(t *testing.T, want int) (out []string) {
	t.Helper()
	for begin := time.Now(); ; {
		l.c.Queue(wire.Bytes("PING"))
		if err := l.c.Flush(); err != nil {
			t.Fatal(err)
		}
		for {
			r, err := l.c.Read()
			if err != nil {
				t.Fatal(err)
			}
			if r.Elems[0].Text() == "pong" {
				break
			}
			out = append(out, r.Elems[2].Text()+" "+r.Elems[3].Text())
		}
		if len(out) >= want || time.Since(begin) > hearTime {
			return out
		}
	}
}

// repeats reports whether one of the names is twice among the arguments.
func repeats(args, names []string) bool {
	for i, a := range args {
		if slices.Contains(names, a) && slices.Contains(args[:i], a) {
			return true
		}
	}
	return false
}

// notifyShapes are the requests of TestNewestNotifications.
var notifyShapes = []string{
	"HSET k f V", "HSET k f V f V f V", "HSETNX k f V", "HMSET k f V", "HDEL k f", "HDEL k f f", "HINCRBY k n 3",
	"HINCRBYFLOAT k n 1.5", "T k 10000 FIELDS 2 f f", "HPERSIST k FIELDS 2 f f", "HPEXPIREAT k 1 FIELDS 1 f",
	"HGETDEL k FIELDS 1 f", "HGETEX k EX 1000 FIELDS 1 f", "HGETEX k PERSIST FIELDS 1 f", "HSETEX k FIELDS 2 f V f V",
	"HSETEX k EX 1000 FIELDS 1 f V", "DEL k", "SET k V", "SET k V EX 1000", "GETSET s V", "MSET s V k V",
	"SETEX k 1000 V",
	"RPUSH l V V", "SORT l ALPHA STORE k", "ZADD z 1 V", "ZUNIONSTORE k 1 z", "ZRANGESTORE k z 0 -1", "RENAME k k",
	"COPY k k REPLACE", "COPY l k REPLACE", "RENAME l k", "BITOP NOT k s", "APPEND s V", "SETRANGE s 1 V", "SADD s2 V",
	"SUNIONSTORE k s2", "SDIFFSTORE k s2 s2", "INCR c", "PFADD p V",
}

// TestNewestNotifications compares the notifications of Redis 8.8 about fields of hashes, and about
// keys that get a new value, with those of kevy. Each value is a new one, because kevy tells of
// nothing if a command changes nothing.
func TestNewestNotifications(t *testing.T) {
	redis, kevy := proc.PeerForTest(t, "redis88"), proc.ForTest(t, "--appendfsync", "no")
	pools := map[string][]string{
		"k": {"h", "i", "j", "line\nbreak", "a|b"}, "f": {"a", "b", "c", "two\nlines", "1:x,", ""}, "l": {"l", "m", "h"},
		"n": {"1", "2"}, "T": {"HPEXPIRE", "HEXPIRE"}, "z": {"z", "y", "h"},
	}
	rounds := 20
	if !tier.All(t) {
		rounds = 2
	}
	for round := range rounds {
		classes := []string{"KEAoc", "EhS", "hTI", "hVo", "EAnocSTIV"}[round%5]
		servers := []*proc.Server{redis, kevy}
		var conns []*wire.Conn
		var ears []listener
		for _, s := range servers {
			c := dial(t, s)
			for _, line := range []string{"FLUSHALL", "CONFIG SET notify-keyspace-events " + classes} {
				if _, err := c.Must(strings.Fields(line)...); err != nil {
					t.Fatal(err)
				}
			}
			conns, ears = append(conns, c), append(ears, listen(t, s))
		}
		r := rand.New(rand.NewPCG(uint64(round), 88))
		x := beside{shapes: notifyShapes, pools: pools}
		for n := range 200 {
			args := x.request(r)
			if repeats(args[2:], pools["f"]) {
				continue // kevy names a field once
			}
			for i, word := range args {
				if word == "V" {
					args[i] = fmt.Sprint("v", n, i)
				}
			}
			var heard [2][]string
			for i, c := range conns {
				if _, err := c.Do(args...); err != nil {
					t.Fatal(err)
				}
				heard[i] = ears[i].heard(t, len(heard[0]))
			}
			if !slices.Equal(heard[0], heard[1]) {
				t.Fatalf("round %d, %s: %q\n got  %q\n want %q", round, classes, args, heard[1], heard[0])
			}
		}
		for i := range conns {
			conns[i].Close()
			ears[i].c.Close()
		}
	}
}

// TestEveryExampleNotifiesAsRedis compares the events of each write command that Redis 8.8 has.
func TestEveryExampleNotifiesAsRedis(t *testing.T) {
	redis := proc.PeerForTest(t, "redis88", "--notify-keyspace-events", "EAn")
	kevy := proc.ForTest(t, "--appendfsync", "no", "--notify-keyspace-events", "EAn")
	conns, ears := []*wire.Conn{dial(t, redis), dial(t, kevy)}, []listener{listen(t, redis), listen(t, kevy)}
	for c, row := range writes.Rows() {
		known, err := conns[0].Must("COMMAND", "LIST", "FILTERBY", "PATTERN", c.Name)
		if err == nil && len(known.Elems) == 0 {
			continue
		}
		var heard [2][]string
		for i, conn := range conns {
			for _, args := range slices.Concat([][]string{{"FLUSHALL"}}, row.Example) {
				if _, err := conn.Must(args...); err != nil {
					t.Fatal(args, err)
				}
			}
			heard[i] = ears[i].heard(t, len(heard[0]))
		}
		if !slices.Equal(heard[0], heard[1]) {
			t.Errorf("%q\n got  %q\n want %q", row.Example, heard[1], heard[0])
		}
	}
}
