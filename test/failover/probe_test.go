package failover

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// probeSize is more than a packet has on a link with a wrong MTU.
const probeSize = 1500

// probe writes to the ordinary port of each node of a group, all the time. So it knows whether the
// group takes writes, without asking for an opinion.
type probe struct {
	stop   func()
	number atomic.Int64 // of the last write; the value begins with it

	mu        sync.Mutex
	writer    *group.Node // has acknowledged the last write
	written   time.Time
	lockedOut map[*group.Node]time.Time // when the node last had no room for another client
}

// startProbe starts to write from a host. key returns a key that the group serves.
func startProbe(t testing.TB, from proc.Host, nodes []*group.Node, pause time.Duration, key func() string) *probe {
	p := &probe{lockedOut: make(map[*group.Node]time.Time)}
	p.stop = keepAsking(t, nodes, pause,
		func(n *group.Node) (*wire.Conn, error) { return proc.DialFrom(from, n.Addr()) },
		func(n *group.Node, c *wire.Conn) error {
			r, err := c.Do("SET", key(), fmt.Sprintf("%-*d", probeSize, p.number.Add(1)))
			p.note(n, &r)
			return err
		})
	return p
}

func (p *probe) note(n *group.Node, r *wire.Reply) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Text() == "OK" {
		p.writer, p.written = n, time.Now()
	}
	if isLockedOut(r) {
		p.lockedOut[n] = time.Now()
	}
}

func isLockedOut(r *wire.Reply) bool { return strings.HasPrefix(r.Text(), "ERR max number of clients") }

// writerSince returns the node that has acknowledged the last write, or nil if that was before t.
func (p *probe) writerSince(t time.Time) *group.Node {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.written.Before(t) {
		return nil
	}
	return p.writer
}

func (p *probe) lockedOutSince(n *group.Node, t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lockedOut[n].After(t)
}

// keepAsking calls ask for each node again and again, on a connection that it keeps until ask
// fails. It returns the function that stops the calls. The end of the test does that too.
func keepAsking(t testing.TB, nodes []*group.Node, pause time.Duration,
	dial func(*group.Node) (*wire.Conn, error), ask func(*group.Node, *wire.Conn) error,
) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, n := range nodes {
		running.Go(func() {
			for ; ctx.Err() == nil; sleep(ctx, pause/2) {
				if !n.Awake() {
					continue
				}
				c, err := dial(n)
				if err != nil {
					continue
				}
				c.Timeout = group.Patience
				interrupt := context.AfterFunc(ctx, c.Close)
				for ask(n, c) == nil {
					sleep(ctx, pause)
				}
				interrupt()
				c.Close()
			}
		})
	}
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}
