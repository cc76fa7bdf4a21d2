package sharedusers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
)

// Service is the name of the connections on the cluster port. Each has one question and one report,
// both in JSON.
const Service = "users"

// question asks a node for its report.
type question struct {
	Apply *set `json:"apply,omitzero"` // what etcd has just got
	Save  bool `json:"save,omitzero"`  // write Apply or a later set to the ACL file
}

// report is what a node says about its users.
type report struct {
	On    bool   `json:"on"` // cluster-share-users
	Set   *set   `json:"set,omitzero"`
	Sum   string `json:"sum"` // of the users in force
	Login login  `json:"login"`
	Blank bool   `json:"blank,omitzero"` // it has only the users of its files, and has not asked etcd yet
	Fault string `json:"fault,omitzero"` // why the newest set is not in force or not stored
	Saved bool   `json:"saved,omitzero"` // it has obeyed question.Save, or has no ACL file
}

// answer is a node with its report, or with the reason why there is none.
type answer struct {
	replgroup.Peer
	report
	self bool
	err  error
}

var errOldVersion = errors.New("its version of kevy can't share users")

// declines reports whether the node runs, but shares no users.
func (a *answer) declines() bool { return a.err == nil && !a.On || errors.Is(a.err, errOldVersion) }

// Serve answers a question of another node.
func (s *Sharer) Serve(c net.Conn) {
	_ = c.SetDeadline(time.Now().Add(2 * s.patience())) // fails only if the connection is closed
	var q question
	if json.NewDecoder(c).Decode(&q) != nil {
		return
	}

	// Only etcd can say that a set of another id, or the first one, is in force.
	if q.Apply != nil && s.On() {
		s.takeIfLater(q.Apply)
		if j := s.joined.Load(); j != nil && !s.current().covers(q.Apply) {
			ctx, cancel := context.WithTimeout(context.Background(), s.patience())
			defer cancel()
			_, _, _ = s.read(ctx) // the report shows the result
		}
	}
	r := s.report()
	if q.Save && q.Apply != nil && r.Set.covers(q.Apply) {
		r.Saved = s.writeACLFile()
	}
	_ = json.NewEncoder(c).Encode(r) // the other node notices a missing report
}

func (s *Sharer) report() report {
	s.applying.Lock()
	defer s.applying.Unlock()
	r := report{On: s.On(), Set: s.current(), Sum: sumOf(s.o.Users), Login: loginOf(s.o.Config()), Fault: s.fault}
	s.mu.Lock()
	defer s.mu.Unlock()
	r.Blank = r.On && r.Set == nil && s.settled == 0
	return r
}

// ask puts a question to a node.
func (s *Sharer) ask(ctx context.Context, p *replgroup.Peer, q question) answer {
	j, a := s.joined.Load(), answer{Peer: *p}
	if a.self = p.ID == j.Self; a.self {
		a.report = s.report()
		return a
	}

	ctx, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	c, err := j.Network.Dial(ctx, p.ClusterAddr(), Service)
	if err != nil {
		a.err = err
		if strings.Contains(err.Error(), "lacks the service") { // a node adds it before it listens
			a.err = errOldVersion
		}
		return a
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if a.err = json.NewEncoder(c).Encode(q); a.err == nil {
		a.err = json.NewDecoder(c).Decode(&a.report)
	}
	return a
}

// askAll puts a question to several nodes at once.
func (s *Sharer) askAll(ctx context.Context, nodes []replgroup.Peer, q question) []answer {
	answers := make([]answer, len(nodes))
	var asking sync.WaitGroup
	for i := range nodes {
		asking.Go(func() { answers[i] = s.ask(ctx, &nodes[i], q) })
	}
	asking.Wait()
	return answers
}

// allNodes returns the nodes that are to have the same users, by the records that etcd has now.
func (s *Sharer) allNodes(ctx context.Context) (nodes []replgroup.Peer, err error) {
	j, cfg := s.joined.Load(), s.o.Config()
	ctx, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	records, err := j.Store.List(ctx, replgroup.RecordKey(""))
	if err != nil {
		return nil, fmt.Errorf("etcd does not answer: %w", err)
	}

	// The same etcd may have groups that are no part of the cluster.
	groups := map[string]bool{cfg.ClusterGroup: true}
	if j.Cluster != nil {
		m, err := j.Cluster.Read(ctx)
		if err != nil {
			return nil, err
		}
		for i := range m.Topology.Groups {
			groups[m.Topology.Groups[i].Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		r, err := replgroup.DecodeRecord(records[replgroup.RecordKey(name)].Value)
		if err != nil {
			return nil, fmt.Errorf("etcd has no usable record of the replica group %s", name)
		}
		nodes = append(nodes, r.Nodes...)
	}

	// The setting decides about the key in etcd.
	differs := func(p replgroup.Peer) bool { return p.ClusterEnabled != cfg.ClusterEnabled }
	if i := slices.IndexFunc(nodes, differs); i >= 0 {
		return nil, fmt.Errorf("the node %s has another value of cluster-enabled", nodes[i].Addr())
	}
	if !slices.ContainsFunc(nodes, func(p replgroup.Peer) bool { return p.ID == j.Self }) {
		return nil, errors.New("the record of the replica group does not have this node yet")
	}
	return nodes, nil
}

// addrsOf returns the addresses of the nodes that match, for a message.
func addrsOf(answers []answer, match func(*answer) bool) string {
	var addrs []string
	for i := range answers {
		if match(&answers[i]) {
			addrs = append(addrs, answers[i].Addr())
		}
	}
	return strings.Join(addrs, ", ")
}
