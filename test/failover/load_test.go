package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

const (
	loadPrefix    = "load:"
	keysPerWriter = 200
)

// changes has for each key the values that it was set to, in their order.
type changes map[string][]int64

// add records the command SET key value.
func (c changes) add(command []string) error {
	if len(command) != 3 || command[0] != "SET" {
		return fmt.Errorf("no client has sent %q", command)
	}
	value, err := strconv.ParseInt(command[2], 10, 64)
	c[command[1]] = append(c[command[1]], value)
	return err
}

func (c changes) count() (n int) {
	for _, values := range c {
		n += len(values)
	}
	return n
}

// differences returns an error unless c has exactly the changes of want.
func (c changes) differences(want changes) error {
	for key := range joined(c, want) {
		got, want := c[key], want[key]
		if !slices.Equal(got, want) {
			i := 0
			for i < min(len(got), len(want)) && got[i] == want[i] {
				i++
			}
			return fmt.Errorf("from change %d of %s on it has %v, and the log has %v",
				i, key, got[i:min(len(got), i+5)], want[i:min(len(want), i+5)])
		}
	}
	return nil
}

func joined(a, b changes) changes {
	both := maps.Clone(a)
	maps.Copy(both, b)
	return both
}

// fate is what the clients know of a write.
type fate byte

const (
	unknown fate = iota // the connection ended first
	acknowledged
	seen // by a reader
	rejected
)

// load is writers on the primary ports of all nodes, and readers on their ordinary ports. Each
// write has a number of its own as its value, so the log shows what became of every write.
type load struct {
	w       *world
	start   string // the position of the feed before the first write
	pause   time.Duration
	written atomic.Int64 // acknowledged writes
	stop    func()

	mu           sync.Mutex
	fates        []fate // by the number of the write
	lastAck      time.Time
	longestPause time.Duration // between two acknowledgements
}

// startLoad starts about 400 writes a second at the usual pause, or 5,000 if heavy is set.
func startLoad(w *world, heavy bool) *load {
	w.t.Helper()
	l := &load{w: w, start: w.ask("FEED.FOLLOW", "$").Elems[0].Text(), pause: 3 * w.pause, lastAck: time.Now()}
	if heavy {
		l.pause = 4 * time.Millisecond
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	l.stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(l.stop)
	for i, n := range w.Nodes {
		writes, reads := newRand(200+i), newRand(300+i)
		running.Go(func() { l.repeat(ctx, n.PrimaryAddr(), func(c *wire.Conn) error { return l.write(c, i, writes) }) })
		running.Go(func() { l.repeat(ctx, n.Addr(), func(c *wire.Conn) error { return l.read(c, reads) }) })
	}
	return l
}

// repeat calls step until ctx ends, and connects again after each error.
func (l *load) repeat(ctx context.Context, addr string, step func(*wire.Conn) error) {
	for ; ctx.Err() == nil; time.Sleep(l.w.pause / 2) {
		c, err := proc.DialFrom(l.w.clients, addr)
		if err != nil {
			continue
		}
		interrupt := context.AfterFunc(ctx, c.Close)
		for step(c) == nil {
			time.Sleep(l.pause)
		}
		interrupt()
		c.Close()
	}
}

func loadKey(writer int, rng *rand.Rand) string {
	return fmt.Sprint(loadPrefix, writer, ":", rng.IntN(keysPerWriter))
}

// write sends one pipeline: some SETs, and an MSET that is usually on two shards.
func (l *load) write(c *wire.Conn, writer int, rng *rand.Rand) error {
	const sets = 6
	l.mu.Lock()
	first := len(l.fates)
	l.fates = append(l.fates, make([]fate, sets+2)...)
	l.mu.Unlock()

	var commands [][][]byte
	for i := range sets {
		commands = append(commands, wire.Bytes("SET", loadKey(writer, rng), strconv.Itoa(first+i)))
	}
	key := loadKey(writer, rng)
	commands = append(commands, wire.Bytes("MSET", key, strconv.Itoa(first+sets), key+"'", strconv.Itoa(first+sets+1)))
	replies, err := c.Pipeline(commands)

	if len(replies) > sets {
		replies = append(replies, replies[sets]) // for the second key of MSET
	}
	for i := range replies {
		l.note(first+i, &replies[i])
	}
	return err
}

// note records the reply to a write.
func (l *load) note(write int, r *wire.Reply) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case r.Text() == "OK":
		l.fates[write] = acknowledged
		l.written.Add(1)
		l.longestPause, l.lastAck = max(l.longestPause, time.Since(l.lastAck)), time.Now()
	case l.w.refused(r) && l.fates[write] == unknown:
		l.fates[write] = rejected
	default:
		l.w.t.Errorf("write %d, whose fate is %d, gets the reply %s", write, l.fates[write], r)
	}
}

// read notes the values that a node shows.
func (l *load) read(c *wire.Conn, rng *rand.Rand) error {
	args := []string{"MGET"}
	for range 30 {
		args = append(args, loadKey(rng.IntN(len(l.w.Nodes)), rng))
	}
	r, err := c.Do(args...)
	if r.IsError() && !l.w.refused(&r) {
		l.w.t.Errorf("MGET gets the reply %s", &r)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range r.Elems {
		write, ok := e.Int()
		if ok && l.fates[write] == rejected {
			l.w.t.Errorf("write %d was refused, but a node shows it", write)
		}
		if ok && l.fates[write] == unknown {
			l.fates[write] = seen
		}
	}
	return err
}

// waitWrites waits until some more writes are acknowledged.
func (l *load) waitWrites() {
	l.w.t.Helper()
	want := l.written.Load() + 50
	l.w.waitFor("writes to be acknowledged", func() bool { return l.written.Load() >= want })
}

// takePause returns the longest time without an acknowledged write since the last call.
func (l *load) takePause() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	longest := max(l.longestPause, time.Since(l.lastAck))
	l.longestPause = 0
	return longest.Round(time.Millisecond)
}

// check compares the nodes' logs and the primary's keys with what the clients know. It returns
// the changes in the log. REQUIRES: the load has stopped, and the nodes have converged.
func (l *load) check() changes {
	t := l.w.t
	t.Helper()
	var logged changes
	l.w.Wait("all nodes to have the same log", func() error {
		logged = l.readLog(l.w.WaitPrimary())
		for _, n := range l.w.Nodes {
			if err := l.readLog(n).differences(logged); err != nil {
				return fmt.Errorf("node %s: %w", n.Name, err)
			}
		}
		return nil
	})

	checkFates(t, l.fates, logged)
	keys, last := []string{"MGET"}, []string{}
	for key, values := range logged {
		keys, last = append(keys, key), append(last, strconv.FormatInt(values[len(values)-1], 10))
	}
	if flatten(l.w.ask(keys...)) != strings.Join(last, ",") {
		t.Error("the keys do not have the last values in the log")
	}
	t.Logf("%d writes sent, %d acknowledged, %d in the log", len(l.fates), l.written.Load(), logged.count())
	return logged
}

// checkFates compares how often each write is in the log with what the clients know of the write.
func checkFates(t testing.TB, fates []fate, logged changes) {
	t.Helper()
	times := make(map[int]int)
	for _, values := range logged {
		for _, write := range values {
			times[int(write)]++
		}
	}

	wrong := make(map[string][]int)
	for write, fate := range fates {
		var problem string
		switch n := times[write]; {
		case n > 1:
			problem = "are in the log twice"
		case n == 0 && fate == acknowledged:
			problem = "were acknowledged and are lost"
		case n == 0 && fate == seen:
			problem = "were shown to a reader and are lost"
		case n == 1 && fate == rejected:
			problem = "were refused and are in the log"
		default:
			continue
		}
		wrong[problem] = append(wrong[problem], write)
	}
	for problem, writes := range wrong {
		t.Errorf("%d writes %s, first %v", len(writes), problem, writes[:min(len(writes), 10)])
	}
}

// readLog returns all changes that the load has made, from the feed of a node.
func (l *load) readLog(n *group.Node) changes {
	l.w.t.Helper()
	logged := make(changes)
	for position := l.start; ; {
		var r wire.Reply
		l.w.Wait("the feed of node "+n.Name, func() (err error) {
			r, err = n.Do("FEED.FOLLOW", position, "COUNT", "1000", "PREFIX", loadPrefix)
			return errors.Join(err, r.Err())
		})
		if err := logged.addEvents(&r); err != nil {
			for shard := range shards {
				l.w.t.Log(flatten(n.Must("FEED.INFO", strconv.Itoa(shard))))
			}
			l.w.t.Fatalf("node %s, after %d changes, at position %s: %v", n.Name, logged.count(), position, err)
		}
		if r.Elems[0].Text() == position {
			return logged
		}
		position = r.Elems[0].Text()
	}
}

// addEvents records a reply to FEED.FOLLOW. An event that is no change, such as a gap, is an error.
func (c changes) addEvents(r *wire.Reply) error {
	for _, event := range r.Elems[1].Elems {
		command, ok := event.Field("cmd")
		if !ok {
			return fmt.Errorf("the feed has the event %s", flatten(&event))
		}
		if err := c.add(strings.Split(flatten(command), ",")); err != nil {
			return err
		}
	}
	return nil
}
