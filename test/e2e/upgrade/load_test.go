package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// outcome is what a client knows of a write.
type outcome int

const (
	unknown      outcome = iota // the connection broke, so the write may have run
	acknowledged                // it must be in the keys
	refused                     // it must not be in the keys
)

// refusals are the errors after which a client tries another node.
var refusals = []string{"READONLY", "MOVED", "CLUSTERDOWN", "TRYAGAIN", "LOADING", "MASTERDOWN", "UNBLOCKED"}

// writer is a client that sends numbered writes to keys of its own. Each write appends its number
// to the writer's journal, which is a list. So the journal says which writes have run.
type writer struct {
	prefix   string // of its keys, with a hash tag
	db       string
	addrs    []string  // it tries them in turn
	outcomes []outcome // by number; read them only while the load is stopped
	acks     atomic.Int64
}

func (w *writer) journal() string { return w.prefix + "journal" }
func (w *writer) slot() int       { return slot.Of([]byte(w.prefix)) }
func (w *writer) name() string    { return "writer-" + strconv.Itoa(w.slot()) }

// commands returns the commands of a write. The feed shows each of them as it is.
func (w *writer) commands(number int) [][]string {
	n := strconv.Itoa(number)
	others := [][]string{
		nil, // a write that is no transaction
		{"SET", w.prefix + "string", n, "PXAT", "9999999999999"},
		{"HSET", w.prefix + "hash", "f" + n, n},
		{"SADD", w.prefix + "set", n},
		{"ZADD", w.prefix + "zset", n, "m" + n},
		{"XADD", w.prefix + "stream", n + "-1", "f", n},
		{"RPUSH", w.prefix + "list", n},
	}
	commands := [][]string{{"RPUSH", w.journal(), n}}
	if other := others[number%len(others)]; other != nil {
		commands = append(commands, other)
	}
	return commands
}

// run writes until ctx ends. It returns an error for a reply that no client should get.
func (w *writer) run(ctx context.Context) error {
	for i := 0; ctx.Err() == nil; i++ {
		if err := w.writeTo(ctx, w.addrs[i%len(w.addrs)]); err != nil {
			return err
		}
		time.Sleep(5 * time.Millisecond)
	}
	return nil
}

// writeTo writes to one address, as long as the writes are acknowledged.
func (w *writer) writeTo(ctx context.Context, addr string) error {
	c, err := wire.Dial(addr)
	if err != nil {
		return nil //nolint:nilerr // the node is down
	}
	defer c.Close()
	c.Timeout = group.Patience
	result, err := send(c, []string{"SELECT", w.db}, []string{"CLIENT", "SETNAME", w.name()})

	for result == acknowledged && ctx.Err() == nil {
		commands := w.commands(len(w.outcomes))
		if len(commands) > 1 {
			commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
		}
		result, err = send(c, commands...)
		w.outcomes = append(w.outcomes, result)
		if result == acknowledged {
			w.acks.Add(1)
		}
		time.Sleep(10 * time.Millisecond) // leaves the CPU to the nodes
	}
	return err
}

// send runs commands in a pipeline. It returns an error for an error reply that is no refusal.
func send(c *wire.Conn, commands ...[]string) (outcome, error) {
	var pipeline [][][]byte
	for _, command := range commands {
		pipeline = append(pipeline, wire.Bytes(command...))
	}
	replies, err := c.Pipeline(pipeline)
	if err != nil {
		return unknown, nil //nolint:nilerr // nodes stop and crash
	}
	for _, r := range slices.Concat(replies, replies[len(replies)-1].Elems) {
		if !r.IsError() {
			continue
		}
		if slices.ContainsFunc(refusals, func(word string) bool { return strings.Contains(r.Text(), word) }) {
			return refused, nil
		}
		return unknown, fmt.Errorf("%q: %w", commands, r.Err())
	}
	return acknowledged, nil
}

// load is four writers in two databases. Each quarter of the slots has one writer.
type load struct {
	t       *testing.T
	writers []*writer
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// startLoad starts the writers, and waits for their first writes. The writers use the given lists
// of addresses in turn.
func startLoad(t *testing.T, addrs ...[]string) *load {
	t.Helper()
	l := &load{t: t}
	for i, tag := range []string{"b", "c", "d", "a"} {
		db := []string{"0", "3", "3", "0"}[i]
		l.writers = append(l.writers, &writer{prefix: "{" + tag + "}", db: db, addrs: addrs[i%len(addrs)]})
	}
	t.Cleanup(l.stop)
	l.start()
	return l
}

// start starts the writers again after stop, and waits for their first writes.
func (l *load) start() {
	l.t.Helper()
	ctx, cancel := context.WithCancel(l.t.Context())
	l.cancel = cancel
	for _, w := range l.writers {
		l.running.Go(func() {
			if err := w.run(ctx); err != nil {
				l.t.Error(err)
			}
		})
	}
	l.advance()
}

// stop waits until no write is under way.
func (l *load) stop() {
	l.cancel()
	l.running.Wait()
}

// advance waits until each writer has made more writes, enough for each kind of command.
func (l *load) advance() {
	l.t.Helper()
	var goals []int64
	for _, w := range l.writers {
		goals = append(goals, w.acks.Load()+10)
	}
	for i, w := range l.writers {
		wait.For(l.t, "writes of "+w.name(), func() bool { return w.acks.Load() >= goals[i] || l.t.Failed() })
	}
	if l.t.Failed() {
		l.t.FailNow()
	}
}

// addresses returns one address of each node.
func addresses(nodes []*group.Node, of func(*group.Node) string) (addrs []string) {
	for _, n := range nodes {
		addrs = append(addrs, of(n))
	}
	return addrs
}
