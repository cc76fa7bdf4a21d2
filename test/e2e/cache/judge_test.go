package cache

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/rounds"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

const (
	limit = 400 * time.Millisecond

	// A busy key gets a write about once a second, so a stale entry outlives the limit. Quiet keys
	// get none.
	busyKeys, quietKeys = 60, 20
)

var random = rounds.Register("cache", "faults of each setup")

// padding makes a value large. The judge notes values without it.
var padding = strings.Repeat(" ", 200_000)

func busyKey(i int) string  { return fmt.Sprint("user:", i) }
func quietKey(i int) string { return fmt.Sprint("user:quiet:", i) }

// access is a load or an acknowledged write. The server has run it between the two times.
type access struct {
	key, value   string // a missing key has the value ""
	began, ended time.Time
}

// judge reads through all drivers while it writes, and checks each read. A cached value is the
// number of its load. A busy machine only widens the measured times, which convicts nobody.
type judge struct {
	t       *testing.T
	nodes   []node
	drivers []*driver
	lucky   atomic.Int64 // the node that has answered last
	writing sync.RWMutex // settle stops the writers with it

	mu     sync.Mutex
	loads  []access
	writes map[string][]access // by key, in the order of their ends
}

type dialer = func() (*wire.Conn, error)

// node is a way to a server that no fault of the network affects.
type node struct {
	dial dialer
	idle chan *wire.Conn
}

func (n node) do(args ...string) (reply wire.Reply, err error) {
	var c *wire.Conn
	select {
	case c = <-n.idle:
	default:
		if c, err = n.dial(); err != nil {
			return reply, err
		}
		c.Timeout = limit
	}
	if reply, err = c.Do(args...); err != nil {
		c.Close()
		return reply, err
	}
	n.idle <- c
	return reply, reply.Err()
}

// newJudge starts the drivers of a folder on a host, and the load.
func newJudge(t *testing.T, host proc.Host, dir, addr string, nodes ...dialer) *judge {
	j := &judge{t: t, writes: map[string][]access{}}
	for _, dial := range nodes {
		j.nodes = append(j.nodes, node{dial, make(chan *wire.Conn, 100)})
	}
	for _, command := range drivers {
		d := startDriver(t, host, dir, command, "redis://"+addr)
		d.call("invalidate", "user:", nil) // waits for its start
		j.drivers = append(j.drivers, d)
	}

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	seeds := random.Rand(t, 0)
	repeat := func(pause time.Duration, step func(r *rand.Rand)) {
		r := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		running.Go(func() {
			for retry.Sleep(t.Context(), pause) == nil {
				step(r)
			}
		})
	}
	for range 3 {
		repeat(50*time.Millisecond, j.writeAny)
		for _, d := range j.drivers {
			repeat(10*time.Millisecond, func(r *rand.Rand) { j.readAny(d, r) })
		}
	}
	for _, d := range j.drivers {
		if strings.HasSuffix(d.name, "gevent") {
			repeat(2*time.Second, func(*rand.Rand) { d.call("fork", "-", nil) })
		}
	}
	return j
}

// do runs a command of a key on whichever node takes it.
func (j *judge) do(args ...string) (a access, ok bool) {
	first := int(j.lucky.Load())
	for n := range j.nodes {
		i, began := (first+n)%len(j.nodes), time.Now()
		if reply, err := j.nodes[i].do(args...); err == nil {
			j.lucky.Store(int64(i))
			return access{args[1], strings.Clone(strings.TrimSpace(reply.Text())), began, time.Now()}, true
		}
	}
	return a, false
}

// fetch reads a key from its primary: replicas refuse GETEX.
func (j *judge) fetch(key string) (access, bool) { return j.do("GETEX", key) }

func (j *judge) wrote(key, value string, began time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.writes[key] = append(j.writes[key], access{key, value, began, time.Now()})
}

func (j *judge) write(value string, args ...string) {
	if a, ok := j.do(args...); ok {
		j.wrote(a.key, value, a.began)
	}
}

func (j *judge) writeAny(r *rand.Rand) {
	j.writing.RLock()
	defer j.writing.RUnlock()
	key, value := busyKey(r.IntN(busyKeys)), fmt.Sprint(r.Uint64())
	switch n := r.IntN(200); {
	case n == 0: // more events than a reply has
		args := []string{"MSET", key, value}
		for i := range 4200 {
			args = append(args, fmt.Sprintf("user:{%s}%d", key, i), value)
		}
		j.write(value, args...)
	case n < 20:
		j.write("", "DEL", key)
	case n < 50: // an expiry has no acknowledgement, so settle checks it
		j.write(value, "SET", key, value, "PX", "300")
	case n < 58:
		j.write(value, "SET", key, value+padding)
	default:
		j.write(value, "SET", key, value)
	}
}

func (j *judge) readAny(d *driver, r *rand.Rand) {
	key := busyKey(r.IntN(busyKeys))
	if began := time.Now(); r.IntN(20) == 0 {
		d.call("invalidate", key, nil)
		d.invalidated.Store(key, began)
	}

	keys := []string{key}
	for r.IntN(4) == 0 {
		keys = append(keys, busyKey(r.IntN(busyKeys)))
	}

	// Some loads are overtaken by a write and its event.
	j.read(d, keys, func(key string) {
		if r.IntN(16) == 0 && j.writing.TryRLock() {
			value := fmt.Sprint(r.Uint64())
			j.write(value, "SET", key, value)
			j.writing.RUnlock()
			time.Sleep(limit * 3 / 4)
		}
	})
}

// read gets keys from a cache, and checks the results. It returns the load of the last key.
// meanwhile runs before a load returns, with its first key.
func (j *judge) read(d *driver, keys []string, meanwhile func(key string)) (got access, hit bool) {
	invalidated := make([]time.Time, len(keys))
	for i, key := range keys {
		since, _ := d.invalidated.Load(key)
		invalidated[i], _ = since.(time.Time)
	}
	verb := "get"
	if len(keys) > 1 {
		verb = "many"
	}

	began, hit := time.Now(), true
	result := d.call(verb, strings.Join(keys, ","), func(missing string) string {
		hit = false
		return j.load(strings.Split(missing, ","), meanwhile)
	})
	if result == "error" {
		return got, false
	}
	d.reads.Add(1)
	if hit {
		d.hits.Add(1)
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	numbers := strings.Split(result, ",")
	for i, number := range numbers {
		n, err := strconv.Atoi(number)
		if err != nil || len(numbers) != len(keys) {
			d.convict("%s gives %q", keys, result)
			return got, false
		}
		got = j.loads[n]
		j.check(d, keys[i], got, began, invalidated[i])
	}
	return got, hit
}

// load is the loader of all caches. It returns the numbers of its loads.
func (j *judge) load(keys []string, meanwhile func(key string)) string {
	var numbers []string
	for _, key := range keys {
		a, ok := j.fetch(key)
		if !ok {
			return "error"
		}
		j.mu.Lock()
		numbers = append(numbers, strconv.Itoa(len(j.loads)))
		j.loads = append(j.loads, a)
		j.mu.Unlock()
	}
	meanwhile(keys[0])
	return strings.Join(numbers, ",")
}

// check convicts a driver whose read has got a load that is too old. REQUIRES: j.mu is held.
func (j *judge) check(d *driver, key string, got access, began, invalidated time.Time) {
	if got.key != key || got.began.Before(invalidated) {
		d.convict("%s, invalidated at %v, has the load %v", key, invalidated, got)
	}
	for _, w := range slices.Backward(j.writes[key]) {
		if w.ended.Before(got.ended) {
			break
		}
		if age := began.Sub(w.ended); age > limit && w.began.After(got.ended) && w.value != got.value {
			d.convict("%s is stale: it has %q, and got %q %v before the read", key, got.value, w.value, age)
		}
	}
}

// settle waits until each key is a hit with the server's value, and returns the quiet keys' loads.
func (j *judge) settle(after string) (quiet []access) {
	j.t.Helper()
	j.writing.Lock()
	defer j.writing.Unlock()
	await := func(d *driver, key string) (got access) {
		wait.NoComplaint(j.t, "after "+after, func() string {
			if v := d.violation.Load(); v != nil {
				j.t.Fatalf("after %s: %s", after, *v)
			}
			j.read(d, []string{key}, func(string) {})
			var hit bool
			got, hit = j.read(d, []string{key}, func(string) {})
			if want, ok := j.fetch(key); !ok || !hit || got.value != want.value {
				return fmt.Sprintf("%s: %s has %q (hit: %v), the server %q (%v)", d.name, key, got.value, hit, want.value, ok)
			}
			return ""
		})
		return got
	}

	// From then on, a hit proves that the cache has seen all that the fault has done.
	time.Sleep(limit)
	for _, d := range j.drivers {
		for i := range busyKeys {
			await(d, busyKey(i))
		}
		for i := range quietKeys {
			quiet = append(quiet, await(d, quietKey(i)))
		}
	}
	return quiet
}

// fault is something that happens, and is over when run returns.
type fault struct {
	name string
	run  func()
	cold bool // it may drop all entries
}

// try makes each fault once in the gate, and so many in the full tier.
func (j *judge) try(full int, faults ...fault) {
	n := len(faults)
	if tier.InFull(j.t) {
		n = full
	}
	n = random.Rounds(n)
	before := j.settle("the start")
	for i := range n {
		f := faults[i%len(faults)]
		time.Sleep(limit / 2)
		f.run()
		time.Sleep(limit)

		after := j.settle(f.name)
		for k := range after {
			if !f.cold && after[k] != before[k] {
				j.t.Fatalf("after %s, %s has lost %s", f.name, drivers[k/quietKeys], after[k].key)
			}
		}
		before = after
	}
	j.t.Logf("%d faults", n)
}
