package overview

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/found"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// Service is the name of the service of the cluster port that answers with a replgroup.Status.
const Service = "status"

const (
	maxStatus = 1 << 20
	// asksPerTime is how many groups a node asks in one failover time. So in a large cluster the
	// answers are older, and a node's work stays the same.
	asksPerTime = 4
)

// errOlder says that a node runs, and lacks Service.
var errOlder = errors.New("its nodes have an older kevy")

// Answer is what a group says of itself. Both fields are nil if the group has not been asked.
type Answer struct {
	Status *replgroup.Status
	Err    error // why no node has answered
}

// Ask asks the nodes of a group, the primary first, until one knows whether the group takes writes.
func Ask(record *replgroup.Record, ask func(*replgroup.Peer) (*replgroup.Status, error)) (a Answer) {
	nodes := slices.Clone(record.Nodes)
	if i := slices.IndexFunc(nodes, func(p replgroup.Peer) bool { return p.ID == record.Primary }); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	for i := range nodes {
		status, err := ask(&nodes[i])
		if err == nil && status.TakesWrites != health.Unknown {
			return Answer{Status: status}
		}
		if a.Status = cmp.Or(a.Status, status); a.Err == nil || errors.Is(err, errOlder) {
			a.Err = err
		}
	}
	if a.Status != nil {
		a.Err = nil
	}
	return a
}

// Survey keeps a node informed of the health of the other groups. Its methods are safe for
// concurrent use.
type Survey struct {
	group   string
	own     func() *replgroup.Status
	network replgroup.Network
	pause   time.Duration

	mu      sync.Mutex
	answers map[string]Answer
	asking  map[string]bool
}

// NewSurvey returns the survey of a node of the given group, and answers those of other nodes with
// own.
func NewSurvey(
	group string, own func() *replgroup.Status, network replgroup.Network, failoverTime time.Duration,
) *Survey {
	network.Handle(Service, func(conn net.Conn) {
		_ = conn.SetDeadline(time.Now().Add(failoverTime)) // a closed connection fails the write too
		_ = json.NewEncoder(conn).Encode(own())            // the other node asks again
	})
	return &Survey{
		group: group, own: own, network: network, pause: failoverTime,
		answers: map[string]Answer{}, asking: map[string]bool{},
	}
}

// Overview returns the overview of a map with the newest answers, or nil if m is nil. s is nil on a
// single server, which has no health beside its own.
func (s *Survey) Overview(m *topology.Map, now time.Time) *Overview {
	return Of(m, now, func(group string) Answer {
		if s == nil {
			return Alone()
		}
		if group == s.group {
			return Answer{Status: s.own()}
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.answers[group]
	})
}

// Alone returns the answer of a server that is in no replica group.
func Alone() Answer { return Answer{Status: &replgroup.Status{TakesWrites: health.Yes}} }

// Run asks the other groups in turn, until ctx ends.
func (s *Survey) Run(ctx context.Context, source topology.Source) {
	var asks sync.WaitGroup
	defer asks.Wait()
	for ctx.Err() == nil {
		records := map[string]*replgroup.Record{}
		if m := source.Map(); m != nil {
			maps.Copy(records, m.Records)
			maps.Copy(records, m.Outside)
			delete(records, s.group)
		}
		s.mu.Lock()
		maps.DeleteFunc(s.answers, func(group string, _ Answer) bool { return records[group] == nil })
		s.mu.Unlock()

		// A group that is slow to answer delays no other one.
		pause := s.pause / time.Duration(min(len(records)+1, asksPerTime))
		for _, group := range slices.Sorted(maps.Keys(records)) {
			asks.Go(func() { s.askGroup(ctx, group, records[group]) })
			if retry.Sleep(ctx, pause) != nil {
				return
			}
		}
		_ = retry.Sleep(ctx, pause) // the loop notices the end of ctx
	}
}

// askGroup renews the answer of a group, unless that is under way.
func (s *Survey) askGroup(ctx context.Context, group string, record *replgroup.Record) {
	s.mu.Lock()
	busy := s.asking[group]
	s.asking[group] = true
	s.mu.Unlock()
	if busy {
		return
	}

	a := Ask(record, func(p *replgroup.Peer) (*replgroup.Status, error) { return s.askNode(ctx, p) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[group] = a
	delete(s.asking, group)
}

func (s *Survey) askNode(ctx context.Context, p *replgroup.Peer) (*replgroup.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, s.pause)
	defer cancel()
	conn, err := s.network.Dial(ctx, p.ClusterAddr(), Service)
	if err != nil && p.Format == 0 && found.Runs(ctx, s.network, p.ID, p.ClusterAddr()) {
		return nil, errOlder
	}
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // at the latest when askNode returns

	var status replgroup.Status
	if err := json.NewDecoder(io.LimitReader(conn, maxStatus)).Decode(&status); err != nil {
		return nil, err
	}
	if status.Self.ID != p.ID {
		return nil, errors.New("another node has the address " + p.Addr())
	}
	return &status, nil
}
