package failover

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	ledgerKeys = 40 // of each sort, in each database
	largeKey   = loadPrefix + "large"
	// brief begins the names of the keys that expire during the run.
	brief = loadPrefix + "brief:"
	// expiry stands for the deletion of an expired key among the numbers of the writes.
	expiry = -1
)

// ledgerDBs has the database of each writer. Writers that share a database share its keys.
var ledgerDBs = []int{0, 0, 0, 3, 3, 11}

// entry is a write of the ledger. Its number is the first value of its command.
type entry struct {
	db      int
	command []string
	// The write took effect between these times, if at all. They are Unix milliseconds of the test's
	// clock.
	called, returned int64
}

// ledger is the load of a cluster: strings with and without a TTL, and lists, in several databases.
// A list shows a write that was lost or applied twice for the rest of the run.
type ledger struct {
	w       *clusterWorld
	written atomic.Int64 // acknowledged writes
	stop    func()

	mu      sync.Mutex
	entries []entry // by the number of the write
	fates   []fate
}

// dbKey names a key of a database. The maps of the ledger use such names.
func dbKey(db int, key string) string { return strconv.Itoa(db) + "/" + key }

// startLedger writes a large list, and starts the writers.
func startLedger(w *clusterWorld) *ledger {
	w.t.Helper()
	l := &ledger{w: w}
	r := newRouter(*w.seeds.Load(), 0, newRand(199))
	defer r.close()
	elements := slices.Repeat([]string{"element"}, 999)
	w.waitFor("the large key", func() bool {
		l.write(r, append([]string{"RPUSH", largeKey, ""}, elements...))
		return l.written.Load() == 11 // a key is large from 10,000 elements on
	})
	l.stop = w.runClients(200, ledgerDBs, func(_ int, r *router) { l.write(r, randomWrite(r.rng)) })
	return l
}

// randomWrite returns a command that the feed shows as it is, except for PX. The value is empty.
func randomWrite(rng *rand.Rand) []string {
	n := strconv.Itoa(rng.IntN(ledgerKeys))
	switch rng.IntN(12) {
	case 0:
		return []string{"RPUSH", largeKey, ""}
	case 1, 2:
		return []string{"SET", brief + n, "", "PX", strconv.Itoa(50 + rng.IntN(1500))}
	case 3, 4:
		at := time.Now().Add(24*time.Hour).UnixMilli() + rng.Int64N(1000)
		return []string{"SET", loadPrefix + "ttl:" + n, "", "PXAT", strconv.FormatInt(at, 10)}
	case 5, 6:
		return []string{"SET", loadPrefix + "string:" + n, ""}
	}
	return []string{"RPUSH", loadPrefix + "list:" + n, ""}
}

// write puts the next number into a command, sends the command, and records its fate.
func (l *ledger) write(r *router, command []string) {
	l.mu.Lock()
	number := len(l.entries)
	command[2] = strconv.Itoa(number)
	l.entries = append(l.entries, entry{r.db, command, time.Now().UnixMilli(), math.MaxInt64})
	l.fates = append(l.fates, unknown)
	l.mu.Unlock()

	reply, err := r.send(command[1], [][]string{command})
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err != nil:
	case !reply.IsError():
		l.fates[number], l.entries[number].returned = acknowledged, time.Now().UnixMilli()
		l.written.Add(1)
	case refused(reply):
		l.fates[number] = rejected
	default:
		l.w.t.Errorf("write %d to %s gets the reply %s", number, command[1], reply)
	}
}

// waitWrites waits until some more writes are acknowledged.
func (l *ledger) waitWrites() {
	l.w.t.Helper()
	want := l.written.Load() + 50
	l.w.waitFor("writes to be acknowledged", func() bool { return l.written.Load() >= want })
}

// addChange records a command of the log or the feed that a write of the ledger or an expiry has
// caused.
func (c changes) addChange(db int, command []string) error {
	if len(command) == 2 && command[0] == "DEL" && strings.HasPrefix(command[1], brief) {
		c[dbKey(db, command[1])] = append(c[dbKey(db, command[1])], expiry)
		return nil
	}
	if len(command) < 3 || command[0] != "SET" && command[0] != "RPUSH" {
		return fmt.Errorf("no client has sent %.100q", command)
	}
	return c.add([]string{"SET", dbKey(db, command[1]), command[2]})
}

// contents has the value of each key. That of a string is the arguments of SET after the key.
type contents map[string][]string

// apply runs a command of the ledger, of the feed, or of a copy of the keys.
func (c contents) apply(db int, command []string) error {
	key := dbKey(db, command[min(1, len(command)-1)])
	switch command[0] {
	case "SET":
		c[key] = slices.Clone(command[2:])
	case "RPUSH":
		c[key] = append(c[key], command[2:]...)
	case "PEXPIREAT":
		c[key] = []string{c[key][0], "PXAT", command[2]}
	case "DEL":
		for _, name := range command[1:] {
			delete(c, dbKey(db, name))
		}
	default:
		return fmt.Errorf("unexpected command %.100q", command)
	}
	return nil
}

// differences returns an error unless c has exactly the keys and values of want.
func (c contents) differences(want contents) error {
	for _, side := range []contents{c, want} {
		for key := range side {
			if !slices.Equal(c[key], want[key]) {
				return fmt.Errorf("%s is %s, and should be %s", key, describe(c[key]), describe(want[key]))
			}
		}
	}
	return nil
}

func describe(value []string) string {
	return fmt.Sprintf("%d words that end with %q", len(value), value[max(0, len(value)-5):])
}

// fold returns the keys that the logged writes make, once all brief keys have expired.
func (l *ledger) fold(logged changes) contents {
	c := make(contents)
	for key, numbers := range logged {
		if strings.Contains(key, brief) {
			continue
		}
		for _, n := range numbers {
			must(l.w.t, c.apply(l.entries[n].db, l.entries[n].command))
		}
	}
	return c
}

// check compares the changes in the logs with what the clients know. REQUIRES: the writers have
// stopped, and all brief keys have expired.
func (l *ledger) check(logged changes) {
	t := l.w.t
	t.Helper()
	checkFates(t, l.fates, logged)
	for key, numbers := range logged {
		if err := l.checkOrder(numbers); err != nil {
			t.Errorf("%s: %v", key, err)
		}
		if strings.Contains(key, brief) && numbers[len(numbers)-1] != expiry {
			t.Errorf("%s is gone, but no log has its expiry", key)
		}
	}
	t.Logf("%d writes sent, %d acknowledged, %d changes in the logs", len(l.fates), l.written.Load(), logged.count())
}

// checkOrder returns an error if the changes of one key contradict the order that clients saw.
func (l *ledger) checkOrder(numbers []int64) error {
	var called int64
	for i, n := range numbers {
		if n == expiry {
			if i == 0 || numbers[i-1] == expiry {
				return fmt.Errorf("change %d is the expiry of a key that does not exist", i)
			}
			continue
		}
		if l.entries[n].returned < called {
			return fmt.Errorf("write %d is logged after a write that was sent after its reply", n)
		}
		called = max(called, l.entries[n].called)
	}
	return nil
}
