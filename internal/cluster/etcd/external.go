package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/status"
)

// External describes an etcd that runs outside kevy.
type External struct {
	URLs           []string // http://host:port or https://host:port
	User, Password string

	// These are for https. Without CAFile the system's CAs are trusted.
	CAFile, CertFile, KeyFile string
}

// rewatchEvery is the life of one watch. A wiped etcd keeps a watch for a revision that it has not
// reached, and says nothing. So each new watch causes a read.
const rewatchEvery = 2 * time.Second

// silenceGRPC runs before the first client is made. gRPC logs to stderr by default.
var silenceGRPC = sync.OnceFunc(func() {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
})

// endpoints checks e, and returns a source for each URL.
func (e External) endpoints() ([]source, error) {
	if (e.User == "") != (e.Password == "") {
		return nil, errors.New("cluster-etcd-user and cluster-etcd-password must be set together")
	}
	if (e.CertFile == "") != (e.KeyFile == "") {
		return nil, errors.New("cluster-etcd-cert-file and cluster-etcd-key-file must be set together")
	}
	files := transport.TLSInfo{TrustedCAFile: e.CAFile, CertFile: e.CertFile, KeyFile: e.KeyFile}
	tls, err := files.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("the TLS files of cluster-etcd: %w", err)
	}

	silenceGRPC()
	var sources []source
	for i, raw := range e.URLs {
		u, err := url.Parse(strings.TrimSuffix(raw, "/"))
		switch {
		case strings.Contains(raw, "@"):
			return nil, errors.New("cluster-etcd: a URL must not have a user or a password: " +
				"use cluster-etcd-user and cluster-etcd-password")
		case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || u.Path+u.RawQuery != "":
			return nil, fmt.Errorf("cluster-etcd: URL %d is not http://host:port or https://host:port", i+1)
		case u.Scheme == "http" && e.CAFile+e.CertFile != "":
			return nil, fmt.Errorf("cluster-etcd: TLS files are set, but %s is not https", u)
		}
		ep := &endpoint{config: clientConfig(u.String(), e), turn: make(chan struct{}, 1)}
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

// failFast makes a call fail with the reason why there is no connection, such as an unknown CA.
// etcd's client would wait for a connection, and then report only a timeout.
func failFast(
	ctx context.Context, method string, req, rep any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout) // the first login has no other limit
	defer cancel()
	return invoke(ctx, method, req, rep, conn, append(opts[:len(opts):len(opts)], grpc.WaitForReady(false))...)
}

// endpoint is one URL of an external etcd as a source.
type endpoint struct {
	config clientv3.Config
	cancel context.CancelFunc // ends config.Context

	turn   chan struct{} // has an element while client is read or made
	client *clientv3.Client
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
	err := e.config.Context.Err()
	if err == nil && e.client == nil {
		e.client, err = clientv3.New(e.config)
	}
	return e.client, err
}

func (e *endpoint) close() {
	e.cancel()
	e.turn <- struct{}{}
	defer func() { <-e.turn }()
	if e.client != nil {
		e.client.Close()
	}
}

func (e *endpoint) do(ctx context.Context, req request) (reply, error) {
	client, err := e.connect(ctx)
	if err != nil {
		return reply{}, unsentError{errors.New(status.Convert(err).Message())}
	}
	return transact(ctx, req, func(ctx context.Context, t *pb.TxnRequest) (*pb.TxnResponse, error) {
		resp, err := pb.NewKVClient(client.ActiveConnection()).Txn(clientv3.WithRequireLeader(ctx), t)
		switch {
		case err == nil:
			return resp, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		}
		return nil, errors.New(status.Convert(err).Message())
	})
}

// watch begins each watch before it ends the previous one, so that no change falls between them.
func (e *endpoint) watch(ctx context.Context, key string, wake func()) {
	client, err := e.connect(ctx)
	if err != nil {
		return
	}
	var watches sync.WaitGroup
	defer watches.Wait()
	for ok := true; ok; ok = sleep(ctx, rewatchEvery) {
		watches.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, rewatchEvery+headStart)
			defer cancel()
			watcher := clientv3.NewWatcher(client) // a stream of its own, with the present login
			defer watcher.Close()
			for range watcher.Watch(ctx, key, clientv3.WithCreatedNotify()) {
				wake()
			}
		})
	}
}
