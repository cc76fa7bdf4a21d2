package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/status"

	"github.com/kevydb/kevy/internal/base/retry"
)

// External describes an etcd that runs outside kevy. Package config has checked the values.
type External struct {
	URLs           []string // http://host:port or https://host:port
	User, Password string

	// These are for https. Without CAFile the system's CAs are trusted.
	CAFile, CertFile, KeyFile string
}

const (
	// pollEvery is the time between the reads of a watch. They find what etcd does not report, for
	// example that it was wiped behind a proxy.
	pollEvery = 2 * time.Second
	// loginPause follows a refused login, which costs etcd a password hash.
	loginPause = time.Second
	// loginPatience is how long all requests must fail before the node logs in again.
	loginPatience = 3 * time.Second
)

// silenceGRPC runs before the first client is made. gRPC logs to stderr by default.
var silenceGRPC = sync.OnceFunc(func() {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
})

// endpoints returns a source for each URL.
func (e External) endpoints() ([]source, error) {
	files := transport.TLSInfo{TrustedCAFile: e.CAFile, CertFile: e.CertFile, KeyFile: e.KeyFile}
	tls, err := files.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("the TLS files of cluster-etcd: %w", err)
	}

	silenceGRPC()
	var sources []source
	for _, raw := range e.URLs {
		u, err := url.Parse(raw)
		if err != nil {
			return nil, errors.New("cluster-etcd: a URL is not valid") // err quotes it, perhaps with a password
		}
		ep := &endpoint{config: clientConfig(u.Scheme+"://"+u.Host, e), turn: make(chan struct{}, 1)}
		if u.Scheme == "https" {
			ep.config.TLS = tls.Clone()
		}
		ep.config.Context, ep.cancel = context.WithCancel(context.Background())
		sources = append(sources, ep)
	}
	return sources, nil
}

func clientConfig(url string, e External) clientv3.Config {
	reconnect := backoff.DefaultConfig // waits up to two minutes
	reconnect.BaseDelay, reconnect.MaxDelay = headStart, time.Second
	return clientv3.Config{
		Endpoints:            []string{url},
		Username:             e.User,
		Password:             e.Password,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: requestTimeout,
		MaxUnaryRetries:      2, // the second attempt follows a new login
		Logger:               zap.NewNop(),
		DialOptions: []grpc.DialOption{
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: requestTimeout}),
			grpc.WithChainUnaryInterceptor(failFast),
		},
	}
}

// failFast makes a call fail with the connection error, such as an unknown CA.
// etcd's client would wait for a connection, and then report only a timeout.
func failFast(
	ctx context.Context, method string, req, rep any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout) // the first login has no other limit
	defer cancel()
	return invoke(ctx, method, req, rep, conn, append(slices.Clip(opts), grpc.WaitForReady(false))...)
}

// endpoint is one URL of an external etcd as a source.
type endpoint struct {
	config clientv3.Config
	cancel context.CancelFunc // ends config.Context

	failing atomic.Pointer[time.Time] // since when all requests have failed, or nil

	turn     chan struct{} // has an element while the following fields are used
	client   *clientv3.Client
	failure  error // of the last attempt to create the client
	failedAt time.Time
}

func (e *endpoint) String() string { return e.config.Endpoints[0] }

// connect returns the client. It is made at its first use, because making it logs in.
func (e *endpoint) connect(ctx context.Context) (*clientv3.Client, error) {
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err := e.config.Context.Err(); err != nil {
		return nil, err
	}
	if e.client == nil && time.Since(e.failedAt) > loginPause {
		e.client, e.failure = clientv3.New(e.config)
		e.failedAt = time.Now()
	}
	return e.client, e.failure
}

// needsLogin takes the result of a request, and reports whether etcd may have forgotten the
// client's token, as after a restart. etcd 3.4 refuses such a token, or does not answer at all.
func (e *endpoint) needsLogin(err error) bool {
	if err == nil || e.config.Username == "" {
		e.failing.Store(nil)
		return false
	}
	since := e.failing.Load()
	if since == nil {
		e.failing.Store(new(time.Now()))
	}
	refused := errors.Is(rpctypes.Error(err), rpctypes.ErrInvalidAuthToken)
	return refused || since != nil && time.Since(*since) > loginPatience
}

// discard closes a client, so that the next request logs in on a new one. etcd's client logs in
// again by itself, but sends the old token along, and etcd 3.4 refuses that.
func (e *endpoint) discard(client *clientv3.Client) {
	e.turn <- struct{}{}
	defer func() { <-e.turn }()
	if e.client == client {
		_ = client.Close() // it reports only that the context has ended
		e.client, e.failure = nil, errors.New("the node logs in again")
		e.failing.Store(nil)
	}
}

func (e *endpoint) close() {
	e.cancel()
	e.turn <- struct{}{}
	defer func() { <-e.turn }()
	if e.client != nil {
		_ = e.client.Close() // it reports only that the context has ended
	}
}

func (e *endpoint) do(ctx context.Context, req request) (reply, error) {
	client, err := e.connect(ctx)
	if err != nil {
		return reply{}, unsentError{errors.New(status.Convert(err).Message())}
	}
	return transact(ctx, req, func(ctx context.Context, t *pb.TxnRequest) (*pb.TxnResponse, error) {
		resp, err := pb.NewKVClient(client.ActiveConnection()).Txn(clientv3.WithRequireLeader(ctx), t)
		if !errors.Is(ctx.Err(), context.Canceled) && e.needsLogin(err) {
			e.discard(client)
		}
		switch {
		case err == nil:
			return resp, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		}
		return nil, errors.New(status.Convert(err).Message())
	})
}

// watch ends with the connection. etcd's client would continue at the last revision, and a wiped
// etcd would say nothing until it has reached that revision again.
func (e *endpoint) watch(ctx context.Context, req request, notify func([]entry)) {
	client, err := e.connect(ctx)
	if err != nil {
		return
	}
	conn := client.ActiveConnection()
	if conn.GetState() != connectivity.Ready {
		conn.Connect()
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		conn.WaitForStateChange(ctx, connectivity.Ready)
	}()

	go func() {
		defer cancel()
		options := []clientv3.OpOption{clientv3.WithCreatedNotify()}
		if req.Op == opWatchPrefix {
			options = append(options, clientv3.WithPrefix())
		}
		for resp := range client.Watch(ctx, req.Key, options...) {
			var events []entry
			for _, event := range resp.Events {
				events = append(events, entryOf(event.Kv, event.Type))
			}
			notify(events)
		}
		_ = retry.Sleep(ctx, pollEvery) // etcd has ended the watch, and may refuse the next one too
	}()
	if req.Op == opWatchPrefix { // it has a cheaper check of its own
		<-ctx.Done()
		return
	}
	for ok := true; ok; {
		ok = retry.Sleep(ctx, pollEvery) == nil
		notify(nil)
	}
}
