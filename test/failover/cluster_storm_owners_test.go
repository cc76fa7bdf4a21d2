package failover

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// ownerProbe sends a write for a slot of each block to every node, all the time. So it knows which
// groups serve these slots, without asking for the topology.
type ownerProbe struct {
	nodes []*group.Node

	mu      sync.Mutex
	lives   map[*group.Node]*life
	since   time.Time // of the last check
	answers []ownerAnswer
}

// ownerAnswer is a write that a group has acknowledged.
type ownerAnswer struct {
	life           *life
	slot           int
	sent, answered time.Time
}

func startOwnerProbe(t testing.TB, nodes []*group.Node) *ownerProbe {
	p := &ownerProbe{nodes: nodes, lives: map[*group.Node]*life{}}
	keepAsking(t, nodes, 2*retryPause, (*group.Node).Dial, p.write)
	return p
}

// enter says to which life the next process of a node belongs. REQUIRES: the node does not run.
func (p *ownerProbe) enter(n *group.Node, l *life) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lives[n] = l
}

func (p *ownerProbe) write(n *group.Node, c *wire.Conn) error {
	var writes [][][]byte
	for block := range blocks {
		writes = append(writes, wire.Bytes("SET", "probe"+tagOf(slotOfKey(block)), n.Name))
	}

	// A node that gets another life after this has closed the connection before.
	p.mu.Lock()
	l, sent := p.lives[n], time.Now()
	p.mu.Unlock()
	replies, err := c.Pipeline(writes)

	p.mu.Lock()
	defer p.mu.Unlock()
	for block := range replies {
		if replies[block].Text() == "OK" && sent.After(p.since) {
			p.answers = append(p.answers, ownerAnswer{l, slotOfKey(block), sent, time.Now()})
		}
	}
	return err
}

// sweep writes to each node that is awake, and waits for the answers.
func (p *ownerProbe) sweep() {
	for _, n := range p.nodes {
		if !n.Awake() {
			continue
		}
		if c, err := n.Dial(); err == nil {
			_ = p.write(n, c) // a node that does not answer has acknowledged nothing
			c.Close()
		}
	}
}

// check judges the answers since the last check, given the owners then and now. Only these two may
// have acknowledged a write to a slot, and the first one none after the second one has.
func (p *ownerProbe) check(then, now map[*life]slot.Set) error {
	p.sweep()
	p.mu.Lock()
	answers := p.answers
	p.answers, p.since = nil, time.Now()
	p.mu.Unlock()

	owns := func(owners map[*life]slot.Set, a ownerAnswer) bool { return new(owners[a.life]).Has(a.slot) }
	for _, a := range answers {
		if owns(now, a) {
			continue
		}
		at := a.answered.Format("15:04:05.000")
		i := slices.IndexFunc(answers, func(b ownerAnswer) bool {
			return b.slot == a.slot && owns(now, b) && b.answered.Before(a.sent)
		})
		if i >= 0 {
			return fmt.Errorf("two groups have acknowledged a write to slot %d: its owner %s, and then at %s %s",
				a.slot, answers[i].life, at, a.life)
		}
		if !owns(then, a) {
			return fmt.Errorf("at %s %s has acknowledged a write to slot %d, which it does not own", at, a.life, a.slot)
		}
	}
	return nil
}

func TestOwnerProbeObjects(t *testing.T) {
	source, target, third := &life{Group: new(group.Group)}, &life{Group: new(group.Group)}, &life{Group: new(group.Group)}
	for name, c := range map[string]struct {
		inTurn []*life
		wrong  bool
	}{
		"a move":                {[]*life{source, source, target, target}, false},
		"the source goes on":    {[]*life{source, target, source}, true},
		"a third group answers": {[]*life{third, target}, true},
	} {
		p := new(ownerProbe)
		for i, l := range c.inTurn {
			p.answers = append(p.answers, ownerAnswer{l, 0, time.Unix(int64(i), 0), time.Unix(int64(i), 1)})
		}
		err := p.check(map[*life]slot.Set{source: slot.All()}, map[*life]slot.Set{target: slot.All()})
		if (err != nil) != c.wrong {
			t.Errorf("%s: %v", name, err)
		}
	}
}
