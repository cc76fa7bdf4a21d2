package etcd

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
)

// Service is the name under which a founder answers on replgroup.Network. A connection carries
// requests and their replies, one at a time, in JSON. A watch gets a reply for each event.
const Service = "etcd"

const (
	maxMessage = 4 << 20
	keepAlive  = time.Second      // between the replies to a watch of a key that does not change
	idleLimit  = 30 * time.Second // between two requests on one connection
)

type op string

// The operations, each with the fields of request and reply that it uses.
const (
	opRead        op = "read"         // Key -> Stored, Revision
	opSwap        op = "swap"         // Key, Revision, Value -> Stored, Swapped
	opWatch       op = "watch"        // Key -> Changed, ...
	opDelete      op = "delete"       // Key, Revision -> Stored
	opList        op = "list"         // Key, Revision -> Entries, Revision
	opWatchPrefix op = "watch_prefix" // Key -> Changed, Entries, ...
	opState       op = "state"        // -> State
	opVouch       op = "vouch"        // PublicKey -> Voucher
	opAdmit       op = "admit"        // Member, Founders -> Members
	opForget      op = "forget"       // Member.Addr ->
	opRebuild     op = "rebuild"      // ->
)

type request struct {
	Op      op            `json:"op"`
	Timeout time.Duration `json:"timeout,omitzero"`

	Key       string     `json:"key,omitzero"`
	Revision  int64      `json:"revision,omitzero"`
	Value     []byte     `json:"value,omitzero"`
	PublicKey []byte     `json:"public_key,omitzero"`
	Member    memberInfo `json:"member,omitzero"`
	Founders  []string   `json:"founders,omitzero"`
}

type reply struct {
	Error  string `json:"error,omitzero"`
	Unsent bool   `json:"unsent,omitzero"` // Error is an unsentError

	Stored   replgroup.Stored `json:"stored,omitzero"`
	Swapped  bool             `json:"swapped,omitzero"`
	Revision int64            `json:"revision,omitzero"` // of etcd
	Changed  bool             `json:"changed,omitzero"`  // in a way that Entries do not describe
	Entries  []entry          `json:"entries,omitzero"`
	State    state            `json:"state,omitzero"`
	Voucher  voucher          `json:"voucher,omitzero"`
	Members  []memberInfo     `json:"members,omitzero"`
}

// memberInfo describes a member of etcd.
type memberInfo struct {
	ID      uint64 `json:"id"`
	Addr    string `json:"addr"` // of the cluster port; etcd has it as the member's name
	PeerURL string `json:"peer_url"`
	Learner bool   `json:"learner"`
}

// state is what a founder says of itself. It needs no quorum for that.
type state struct {
	Addr     string   `json:"addr,omitzero"` // its own entry of cluster-nodes; an older version sends none
	Founders []string `json:"founders"`      // its cluster-nodes
	HasData  bool     `json:"has_data"`
	Copy     bool     `json:"copy,omitzero"`     // the data may be old: see MarkCopy
	Starting bool     `json:"starting,omitzero"` // its member is still opening the data

	// These are zero unless its member runs. An older version does not send them.
	Cluster uint64       `json:"cluster,omitzero"` // etcd's id, which a rebuild from data keeps
	Members []memberInfo `json:"members,omitzero"`
	Led     bool         `json:"led,omitzero"`   // the member knows a leader
	Moved   bool         `json:"moved,omitzero"` // etcd has other addresses for it than it has now

	// These are zero unless its member runs and is a voter.
	Applied uint64 `json:"applied"` // the index of the last Raft entry in its data
	Voters  int    `json:"voters"`  // how many it knows of
}

// serve answers the requests of another node.
func (f *founder) serve(conn net.Conn) {
	limited := &io.LimitedReader{R: conn}
	requests := json.NewDecoder(limited)
	send := func(rep reply) error {
		conn.SetWriteDeadline(time.Now().Add(requestTimeout))
		return json.NewEncoder(conn).Encode(rep)
	}
	for {
		var req request
		limited.N = maxMessage
		conn.SetReadDeadline(time.Now().Add(idleLimit))
		if requests.Decode(&req) != nil {
			return
		}
		if req.Op == opWatch || req.Op == opWatchPrefix {
			f.serveWatch(req, send)
			return
		}
		if send(f.answer(req)) != nil {
			return // the node may have got its answer from another founder
		}
	}
}

func (f *founder) answer(req request) reply {
	ctx, cancel := context.WithTimeout(context.Background(), req.Timeout)
	defer cancel()
	rep, err := f.do(ctx, req)
	if err != nil {
		return reply{Error: reason(err), Unsent: isUnsent(err)}
	}
	return rep
}

func (f *founder) serveWatch(req request, send func(reply) error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	news := newInbox()
	go func() {
		defer cancel()
		f.watch(ctx, req, news.add)
	}()
	for err := error(nil); err == nil; {
		select {
		case <-news.filled:
			rep := reply{Changed: true}
			if events, gap := news.take(); req.Op == opWatchPrefix {
				rep = reply{Entries: events, Changed: gap}
			}
			err = send(rep)
		case <-time.After(keepAlive):
			err = send(reply{})
		case <-ctx.Done():
			return
		}
	}
}

// founders are the nodes of cluster-nodes, as another node reaches them.
type founders struct {
	network replgroup.Network
	addrs   []string // sorted
	times   timing
}

func (fs *founders) at(addr string) remote { return remote{network: fs.network, addr: addr} }

// states asks the given founders at once. An element of errs is nil if that founder has answered.
func (fs *founders) states(ctx context.Context, addrs []string) (states []state, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, fs.times.answer)
	defer cancel()
	states, errs = make([]state, len(addrs)), make([]error, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() {
			rep, err := fs.at(addr).do(ctx, request{Op: opState})
			states[i], errs[i] = rep.State, err
		})
	}
	all.Wait()
	return states, errs
}
