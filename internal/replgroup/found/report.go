package found

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
)

// Service is the name of the service of replgroup.Network that answers with a report.
const Service = "found"

const (
	askLimit  = 2 * time.Second // for one report
	maxReport = 16 << 20
)

// report is what a node tells others of itself.
type report struct {
	Node replgroup.Peer `json:"node"`
	Term replgroup.Term `json:"term"`
	Log  Log            `json:"log"`

	// Group is the node's cluster-group. A version without clusters leaves it empty, and answers only
	// its own group.
	Group string `json:"group,omitzero"`

	// An older version sends neither of these.
	Incarnation uint64   `json:"incarnation,omitzero"`
	Founders    []string `json:"founders,omitzero"` // Options.Listed
}

// of reports whether the node has the given cluster-group.
func (r *report) of(group string) bool { return r.Group == "" || r.Group == group }

// askGroup asks several nodes at once, until one answers that has been part of the given group. It
// returns the reports of that group's nodes, those of other groups, and the errors of the rest.
func askGroup(ctx context.Context, d Dialer, group string, addrs []string) (own, others []*report, silent error) {
	reports, silent := askAll(ctx, d, addrs, func(r *report) bool { return r.of(group) && r.inGroup() })
	for _, r := range reports {
		if r.of(group) {
			own = append(own, r)
		} else {
			others = append(others, r)
		}
	}
	return own, others, silent
}

// inGroup reports whether the node has been part of a group.
func (r *report) inGroup() bool { return r.Term != replgroup.Term{} }

// Dialer is the half of replgroup.Network that a node has before its ports are open.
type Dialer interface {
	Dial(ctx context.Context, addr, service string) (net.Conn, error)
}

// ask returns the report of the node whose cluster port is at addr.
func ask(ctx context.Context, d Dialer, addr string) (*report, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	conn, err := d.Dial(ctx, addr, Service)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // at the latest when ask returns

	var r report
	if err := json.NewDecoder(io.LimitReader(conn, maxReport)).Decode(&r); err != nil {
		return nil, fmt.Errorf("node at %s: reading its report: %w", addr, err)
	}
	if !r.Log.valid() {
		return nil, fmt.Errorf("node at %s: its report describes no log", addr)
	}
	return &r, nil
}

// askAll asks several nodes at once. It returns the reports that have arrived, and the errors of
// the other nodes. It does not wait for further reports once enough, which may be nil, accepts one.
func askAll(ctx context.Context, d Dialer, addrs []string, enough func(*report) bool) ([]*report, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers, errs := make([]*report, len(addrs)), make([]error, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() {
			if answers[i], errs[i] = ask(ctx, d, addr); errs[i] == nil && enough != nil && enough(answers[i]) {
				cancel()
			}
		})
	}
	wg.Wait()

	var reports []*report
	for _, r := range answers {
		if r != nil {
			reports = append(reports, r)
		}
	}
	return reports, errors.Join(errs...)
}

// AskShards returns the number of shards that a new data directory most likely needs. It asks the
// founders at these cluster ports once, and returns 0 if none of the group answers.
func AskShards(ctx context.Context, d Dialer, group string, founders []string) int {
	reports, _, _ := askGroup(ctx, d, group, founders) // a wrong guess is corrected later
	if r := firstInGroup(reports); r != nil {
		return len(r.Log.Shards)
	}
	if first, err := choose(reports); err == nil {
		return len(first.Log.Shards)
	}
	return 0
}

// Runs reports whether the node with this id answers at a cluster port.
func Runs(ctx context.Context, d Dialer, id, addr string) bool {
	r, err := ask(ctx, d, addr)
	return err == nil && r.Node.ID == id
}

// OtherMember returns the address of a node besides self that is in sync by the record, and runs
// with that very log. Such a node has every acknowledged write.
func OtherMember(ctx context.Context, d Dialer, record *replgroup.Record, self string) (string, error) {
	var addrs []string
	for _, m := range record.InSync {
		if p, ok := record.Node(m.ID); ok && m.ID != self {
			addrs = append(addrs, p.ClusterAddr())
		}
	}
	isMember := func(r *report) bool {
		m := replgroup.Member{ID: r.Node.ID, Incarnation: r.Incarnation}
		return m.ID != self && slices.Contains(record.InSync, m)
	}
	reports, _ := askAll(ctx, d, addrs, isMember)
	if i := slices.IndexFunc(reports, isMember); i >= 0 {
		return reports[i].Node.Addr(), nil
	}
	return "", errors.New("no other node that is in sync answers")
}

// firstInGroup returns the first report of a node that has been part of a group, or nil.
func firstInGroup(reports []*report) *report {
	for _, r := range reports {
		if r.inGroup() {
			return r
		}
	}
	return nil
}
