package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/cluster"
)

// Service is the name under which a founder answers on cluster.Network. A connection carries one
// request and its reply, in JSON. A watch gets a reply for each event.
const Service = "etcd"

const (
	maxMessage = 4 << 20
	keepAlive  = time.Second // between the replies to a watch of a key that does not change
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

	Stored   cluster.Stored `json:"stored,omitzero"`
	Swapped  bool           `json:"swapped,omitzero"`
	Revision int64          `json:"revision,omitzero"` // of etcd
	Changed  bool           `json:"changed,omitzero"`  // in a way that Entries do not describe
	Entries  []entry        `json:"entries,omitzero"`
	State    state          `json:"state,omitzero"`
	Voucher  voucher        `json:"voucher,omitzero"`
	Members  []memberInfo   `json:"members,omitzero"`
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
	Founders []string `json:"founders"` // its cluster-nodes
	HasData  bool     `json:"has_data"`

	// These are zero unless its member runs and is a voter.
	Applied uint64 `json:"applied"` // the index of the last Raft entry in its data
	Voters  int    `json:"voters"`  // how many it knows of
}

// serve answers the request of another node.
func (f *founder) serve(conn net.Conn) {
	var req request
	conn.SetReadDeadline(time.Now().Add(requestTimeout))
	if json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&req) != nil {
		return
	}
	send := func(rep reply) error {
		conn.SetWriteDeadline(time.Now().Add(requestTimeout))
		return json.NewEncoder(conn).Encode(rep)
	}
	if req.Op == opWatch || req.Op == opWatchPrefix {
		f.serveWatch(req, send)
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), req.Timeout)
	defer cancel()
	rep, err := f.do(ctx, req)
	if err != nil {
		rep = reply{Error: reason(err), Unsent: isUnsent(err)}
	}
	_ = send(rep) // the node may have got its answer from another founder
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
	network cluster.Network
	addrs   []string // sorted
}

func (fs *founders) at(addr string) remote { return remote{fs.network, addr} }

// states asks the given founders at once. An element of errs is nil if that founder has answered.
func (fs *founders) states(ctx context.Context, addrs []string) (states []state, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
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

// stateTimeout is how long a founder may take to answer before it counts as down.
const stateTimeout = 2 * time.Second

// remote is a founder as a source.
type remote struct {
	network cluster.Network
	addr    string
}

func (r remote) String() string { return r.addr }
func (r remote) close()         {}

// send connects and sends req. The connection is closed when ctx ends.
func (r remote) send(ctx context.Context, req request) (net.Conn, error) {
	dialing, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := r.network.Dial(dialing, r.addr, Service)
	if err != nil {
		return nil, unsentError{errors.New(reason(err))}
	}
	context.AfterFunc(ctx, func() { conn.Close() })

	// The founder gives up a little earlier than this node, so that its reason arrives.
	req.Timeout = requestTimeout
	if end, ok := ctx.Deadline(); ok {
		req.Timeout = time.Until(end) * 9 / 10
	}
	return conn, json.NewEncoder(conn).Encode(req)
}

func (r remote) do(ctx context.Context, req request) (rep reply, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := r.send(ctx, req)
	if err != nil {
		return reply{}, err
	}
	err = json.NewDecoder(io.LimitReader(conn, maxMessage)).Decode(&rep)
	switch {
	case err != nil && ctx.Err() != nil:
		return reply{}, ctx.Err()
	case err != nil:
		return reply{}, fmt.Errorf("the connection has ended: %w", err)
	case rep.Unsent:
		return reply{}, unsentError{errors.New(rep.Error)}
	case rep.Error != "":
		return reply{}, errors.New(rep.Error)
	}
	return rep, nil
}

func (r remote) watch(ctx context.Context, req request, notify func([]entry)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := r.send(ctx, req)
	if err != nil {
		return
	}
	for replies := json.NewDecoder(conn); ; {
		var rep reply
		conn.SetReadDeadline(time.Now().Add(3 * keepAlive))
		if replies.Decode(&rep) != nil {
			return
		}
		if rep.Changed {
			notify(nil)
		}
		if len(rep.Entries) > 0 {
			notify(rep.Entries)
		}
	}
}
