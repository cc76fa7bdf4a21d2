package role

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/log"
)

// Group changes the role of a server as its replica group decides. It implements the part of
// replgroup.Host that concerns the log.
type Group struct {
	m       *Machine
	network replgroup.Network
	rounds  *replica.Rounds // nil unless the server leads; guarded by Machine.mu
	whole   atomic.Bool

	readsEnded func() bool

	mu     sync.Mutex
	stalls []stall // by shard
}

// Group returns the machine's side of a replica group. For readsEnded see replica.Node.
// REQUIRES: one call, and the engine was opened for a replica group.
func (m *Machine) Group(network replgroup.Network, readsEnded func() bool) *Group {
	network.Handle(replica.RoundsService, m.replicas.ServeRounds)
	return &Group{m: m, network: network, readsEnded: readsEnded, stalls: make([]stall, m.eng.Shards())}
}

// Halt implements replgroup.Host.
func (g *Group) Halt() {
	g.m.mu.Lock()
	defer g.m.mu.Unlock()
	if err := g.halt(); err != nil {
		g.m.log.Error("replica group: the log can't become that of a replica", "error", err)
	}
}

// halt ends leading and following. The stopped link stays, so that INFO names the last primary.
// REQUIRES: Machine.mu held.
func (g *Group) halt() error {
	m := g.m
	if link := m.link.Load(); link != nil {
		link.Stop()
	}
	if g.rounds != nil {
		g.rounds.Close()
		g.rounds = nil
		m.unconfirmed.Store(true)
		m.replicas.Dismiss()
	}
	m.setReadOnly(true)
	if m.eng.IsReplica() {
		return nil
	}
	return m.eng.BecomeReplica()
}

// Follow implements replgroup.Host.
func (g *Group) Follow(f replgroup.Following) error {
	m := g.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return ErrStopped
	}
	if err := g.halt(); err != nil {
		return err
	}
	o := m.linkOptions(Addr{f.Primary.Host, strconv.Itoa(f.Primary.Port)})
	o.FromRedis = nil
	o.Node = &replica.Node{Following: f, Network: g.network, OnState: g.setState, ReadsEnded: g.readsEnded}
	return m.startLink(o)
}

// setState records what a replica knows of the end of its log. A new connection begins with whole
// rounds, and does not take back an earlier confirmation.
func (g *Group) setState(s replica.LogState) {
	g.whole.Store(s != replica.Torn)
	if s != replica.Whole {
		g.m.unconfirmed.Store(s == replica.Torn)
		g.m.refresh()
	}
}

// Lead implements replgroup.Host.
func (g *Group) Lead(term replgroup.Term, awaited []replgroup.Member) (replgroup.Rounds, error) {
	m := g.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return nil, ErrStopped
	}
	if err := g.halt(); err != nil {
		return nil, err
	}
	if err := m.becomePrimary(); err != nil {
		return nil, err
	}
	g.whole.Store(true)
	g.rounds = m.replicas.Lead(term, awaited)
	m.unconfirmed.Store(false)
	m.refresh()
	return g.rounds, nil
}

// Progress implements replgroup.Host.
func (g *Group) Progress() replgroup.Progress {
	p := replgroup.Progress{Frames: g.m.Frames(), Whole: g.whole.Load()}
	room := g.m.eng.Disk().Room()
	p.Room = replgroup.Room{
		Known: room.Growth < diskbudget.AmpleRoom, Bytes: room.Growth, Full: room.Full, Failing: room.Exhausted,
	}
	link := g.m.link.Load()
	if link == nil {
		return p
	}
	st := link.Status()
	p.LinkFailures = st.Failures
	switch {
	case st.Syncing:
		p.Copied = st.SyncBytes
		p.Why = fmt.Sprintf("it takes a full resync: %d of %d bytes", st.SyncBytes, st.SyncTotal)
	case !st.Up:
		p.Why = st.Err
	case !p.Whole:
		p.Why = fmt.Sprintf("it catches up: %d changes are left", st.Behind)
	default:
		p.Linked = true
	}
	return p
}

// Fault implements replgroup.Host. A log is stuck if it has frames to write or to sync, and has
// made no progress with them.
func (g *Group) Fault(stuck time.Duration) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	dir, now := g.m.eng.Dir(), time.Now()
	var fault error
	for i := range g.stalls {
		l, s := dir.Log(i), &g.stalls[i]
		if err := l.Err(); err != nil && !errors.Is(err, log.ErrClosed) {
			return err
		}

		at := l.DurableTail()
		if l.Policy() == log.No {
			at = l.WrittenTail()
		}
		if at == l.Tail() {
			*s = stall{}
		} else if s.exceeds(stuck, now, at, l.Backlog()) {
			fault = fmt.Errorf("the disk has taken nothing of shard %d for %s", i, now.Sub(s.since).Round(time.Second))
		}
	}
	return fault
}
