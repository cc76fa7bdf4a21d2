package etcd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/etcdhttp"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3compactor"
	"go.etcd.io/etcd/server/v3/features"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/wal"
)

const (
	transferTimeout = shortestElection // how long a stop waits for a transfer of the leadership
	stopTimeout     = time.Second
)

var (
	errRemoved       = errors.New("this voting node was removed from etcd")
	errStopped       = errors.New("the etcd member has stopped")
	errNoLeader      = errors.New("etcd has no leader")
	errLeaderChanged = errors.New("etcd's leader has changed")
)

// walFileSize replaces etcd's default of 64 MB. etcd allocates two such files in advance.
const walFileSize = 1 << 20

// shrinkWAL runs before the first member starts.
var shrinkWAL = sync.OnceFunc(func() { wal.SegmentSizeBytes = walFileSize })

// launch says how a member starts.
type launch struct {
	dir string
	// members is set if dir is empty. If it has only this member, the member founds etcd.
	members []memberInfo
	// force makes the member the only one of its etcd.
	force bool
}

// serverConfig returns the configuration of a member that keeps a few small keys.
func serverConfig(self memberInfo, how launch, tls transport.TLSInfo, times timing) (config.ServerConfig, error) {
	urls, err := types.NewURLs([]string{self.PeerURL})
	peers := types.URLsMap{}
	for _, m := range how.members {
		if err == nil {
			peers[m.Addr], err = types.NewURLs([]string{m.PeerURL})
		}
	}
	return config.ServerConfig{
		Name:        self.Addr,
		DataDir:     how.dir,
		PeerURLs:    urls,
		PeerTLSInfo: tls,

		InitialPeerURLsMap:  peers,
		InitialClusterToken: fmt.Sprint(self.ID), // gives each founding other ids
		NewCluster:          len(how.members) == 1,
		ForceNewCluster:     how.force && how.members == nil,
		MaxLearners:         64,

		TickMs:        uint(heartbeat.Milliseconds()),
		ElectionTicks: int(times.election / heartbeat),
		PreVote:       true,

		SnapshotCount:           100, // entries, each of which may have all shared users
		SnapshotCatchUpEntries:  100,
		MaxSnapFiles:            2,
		MaxWALFiles:             2,
		AutoCompactionMode:      v3compactor.ModeRevision,
		AutoCompactionRetention: 100, // revisions
		QuotaBackendBytes:       quota,
		BackendFreelistType:     bbolt.FreelistMapType,
		BackendBatchInterval:    spaceEvery, // rarer than the default, which wakes an idle node
		MaxTxnOps:               8,
		MaxRequestBytes:         1 << 20,

		WarningApplyDuration: time.Second,
		BcryptCost:           10,
		V2Deprecation:        config.V2DeprDefault,
	}, err
}

// member is one run of an etcd server. It uses etcdserver and not package embed, which opens the
// ports itself.
type member struct {
	ctx  context.Context // ends when the member fails or is stopped; its cause says why
	fail context.CancelCauseFunc

	started chan struct{} // closed when srv and handler are set
	srv     *etcdserver.EtcdServer
	handler http.Handler // for the etcd port

	stopped  chan struct{} // closed when etcd has released its files; a failure can prevent that
	changing chan struct{} // has an element while this member changes the membership

	full atomic.Bool // etcd has an alarm for space; asking etcd itself may wait for the disk
}

// startMember starts etcd in the background.
func startMember(cfg config.ServerConfig, log *slog.Logger) *member {
	shrinkWAL()
	m := &member{started: make(chan struct{}), stopped: make(chan struct{}), changing: make(chan struct{}, 1)}
	m.ctx, m.fail = context.WithCancelCause(context.Background())
	cfg.Logger = newLogger(log, m.fail)
	cfg.ServerFeatureGate = features.NewDefaultServerFeatureGate(cfg.Name, cfg.Logger)
	go m.run(cfg)
	return m
}

func (m *member) run(cfg config.ServerConfig) {
	defer func() {
		if p := recover(); p != nil { // some damage in etcd's files causes a plain panic
			m.fail(fmt.Errorf("%v", p))
		}
	}()
	var srv *etcdserver.EtcdServer
	var err error
	if len(cfg.InitialPeerURLsMap) == 0 { // the member has run before
		err = checkFiles(cfg.DataDir)
	}
	if err == nil {
		srv, err = etcdserver.NewServer(cfg)
	}
	if err != nil {
		m.fail(err)
		close(m.stopped)
		return
	}
	srv.Start()
	m.srv, m.handler = srv, etcdhttp.NewPeerHandler(cfg.Logger, srv)
	close(m.started)

	// etcd commits once more when it stops, so the last checksum comes after that.
	open, closed := context.WithCancel(context.Background())
	defer closed()
	var summing sync.WaitGroup
	summing.Go(func() { keepSum(open, cfg.DataDir) })

	select {
	case <-m.ctx.Done():
	case <-srv.StoppingNotify():
		m.fail(errRemoved) // etcd stops by itself for no other reason
	}
	srv.HardStop()
	closed()
	summing.Wait()
	close(m.stopped)
}

// handOver passes etcd's leadership on, if the member has it.
func (m *member) handOver() {
	ctx, cancel := context.WithTimeout(context.Background(), transferTimeout)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = m.srv.TryTransferLeadershipOnShutdown() // if this fails, the others hold an election
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// call runs f, unless the member stops first. etcd keeps its files open until f has returned. call
// itself returns when ctx ends, even if f waits for the disk.
func call[T any](ctx context.Context, m *member, f func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var value, none T
	done := make(chan error, 1)
	m.srv.GoAttach(func() {
		var err error
		value, err = f(ctx)
		done <- err
	})
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return none, ctx.Err()
	case <-m.ctx.Done():
		return none, errStopped
	}
}

// txn runs a transaction. It fails as soon as the leader changes, because the old leader may have
// lost the proposal, and etcd would wait seconds for it.
func (m *member) txn(ctx context.Context, t *pb.TxnRequest) (*pb.TxnResponse, error) {
	changed := m.srv.LeaderChangedNotify()
	for m.srv.Lead() == 0 {
		select {
		case <-changed:
			changed = m.srv.LeaderChangedNotify()
		case <-ctx.Done():
			return nil, unsentError{errNoLeader}
		case <-m.ctx.Done():
			return nil, unsentError{errStopped}
		}
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-changed:
			cancel(errLeaderChanged)
		case <-ctx.Done():
		}
	}()
	resp, err := call(ctx, m, func(ctx context.Context) (*pb.TxnResponse, error) { return m.srv.Txn(ctx, t) })
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return resp, err
}

// watch calls notify once it is watching, and with the events in the member's data.
func (m *member) watch(ctx context.Context, req request, notify func([]entry)) {
	var end []byte
	if req.Op == opWatchPrefix {
		end = prefixEnd(req.Key)
	}
	_, _ = call(ctx, m, func(ctx context.Context) (struct{}, error) {
		stream := m.srv.Watchable().NewWatchStream()
		defer stream.Close()
		_, err := stream.Watch(ctx, 0, []byte(req.Key), end, 0)
		for event := (mvcc.WatchResponse{}); err == nil && event.CompactRevision == 0; {
			var events []entry
			for i := range event.Events {
				events = append(events, entryOf(event.Events[i].Kv, event.Events[i].Type))
			}
			notify(events)
			select {
			case event = <-stream.Chan():
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		return struct{}{}, err
	})
}

// known returns the members that this member knows of. The list may be out of date.
func (m *member) known() []memberInfo { return describe(m.srv.Cluster().Members()) }

// members returns the present members. It needs a quorum.
func (m *member) members(ctx context.Context) ([]memberInfo, error) {
	if m.srv.Lead() == 0 {
		return nil, errNoLeader
	}
	return call(ctx, m, func(ctx context.Context) ([]memberInfo, error) {
		members, err := m.srv.MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
		return describe(members), err
	})
}

func describe(members []*membership.Member) []memberInfo {
	infos := make([]memberInfo, len(members))
	for i, m := range members {
		infos[i] = memberInfo{ID: uint64(m.ID), Addr: m.Name, PeerURL: m.PeerURLs[0], Learner: m.IsLearner}
	}
	return infos
}

func (i memberInfo) member() membership.Member {
	return membership.Member{ID: types.ID(i.ID), Name: i.Addr, PeerURLs: []string{i.PeerURL}, IsLearner: i.Learner}
}
