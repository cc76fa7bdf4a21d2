package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/replgroup"
)

// DirName is the folder of a founder's etcd member in the data directory.
const DirName = "etcd"

// Options says where etcd is.
type Options struct {
	// Founders has the address of the cluster port of each node in cluster-nodes. All nodes must
	// spell an address alike.
	Founders []string
	// Self is this node's element of Founders. It is empty on a later node.
	Self    string
	Network replgroup.Network
	// FailoverTime is cluster-failover-time. etcd's election timeout grows with it.
	FailoverTime time.Duration

	// Only a founder needs these.
	Addr      string         // of its ordinary port, for problems and their commands
	PeerAddr  string         // where the other founders reach Listeners
	Listeners []net.Listener // of the etcd port, without TLS; the Store closes them
	Dir       string         // for the member's files

	// If External has URLs, the fields above are ignored.
	External External

	Logger *slog.Logger
}

// Store is a node's access to etcd. All methods are safe for concurrent use.
type Store struct {
	sources  []source
	first    atomic.Int32 // the index of the source that is asked first
	founders *founders    // nil with an external etcd
	own      *founder     // nil unless this node is a founder
	addr     string       // Options.Addr

	steppingBack atomic.Bool

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
}

var (
	_ replgroup.PrefixStore = (*Store)(nil)
	_ replgroup.Founders    = (*Store)(nil)
)

// source is one way to etcd: the node's own member, another founder, or a URL.
type source interface {
	fmt.Stringer
	// do makes one attempt at a request.
	do(ctx context.Context, req request) (reply, error)
	// watch passes the events of a key or prefix to notify. It calls notify without events once it
	// is watching, and when it may have missed some. It returns when ctx ends or the source fails.
	watch(ctx context.Context, req request, notify func([]entry))
	close()
}

// Open returns a Store without waiting for etcd. A founder starts, founds or joins etcd in the
// background. Until then requests wait, and their errors say what is missing.
func Open(o Options) (*Store, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Store{addr: o.Addr}
	var err error
	if len(o.External.URLs) > 0 {
		s.sources, err = o.External.endpoints()
	} else {
		err = s.openFounders(o)
	}
	if err != nil {
		for _, l := range o.Listeners {
			l.Close()
		}
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

func (s *Store) openFounders(o Options) (err error) {
	s.founders = &founders{o.Network, slices.Compact(slices.Sorted(slices.Values(o.Founders))), timingFor(o.FailoverTime)}
	switch {
	case len(o.Founders) == 0:
		return errors.New("a replica group needs cluster-nodes or cluster-etcd")
	case o.Self != "" && !slices.Contains(o.Founders, o.Self):
		return fmt.Errorf("%s is not in cluster-nodes", o.Self)
	case o.Self != "":
		if s.own, err = startFounder(o, s.founders); err != nil {
			return err
		}
		s.sources = append(s.sources, s.own)
	}
	for _, addr := range s.founders.addrs {
		if addr != o.Self {
			s.sources = append(s.sources, remote{o.Network, addr, make(chan net.Conn, 1)})
		}
	}
	if s.own == nil { // the later nodes of a cluster must not all ask the same founder
		s.first.Store(rand.Int32N(int32(len(s.sources))))
	}
	return nil
}

// Close ends all requests and stops the node's member. A member that leads etcd passes the
// leadership on first, which needs the Network. Close does not wait for a stuck disk.
func (s *Store) Close() {
	s.cancel()
	for _, src := range s.sources {
		src.close()
	}
}

// Read returns the newest value of a key. The read is linearizable.
func (s *Store) Read(ctx context.Context, key string) (replgroup.Stored, error) {
	rep, _, err := s.race(ctx, request{Op: opRead, Key: key})
	return rep.Stored, err
}

// Swap writes value if the key still has the given revision. It returns what the key has
// afterwards. After an error the write may have happened, or may still happen.
func (s *Store) Swap(ctx context.Context, key string, revision int64, value []byte) (replgroup.Stored, bool, error) {
	rep, repeated, err := s.race(ctx, request{Op: opSwap, Key: key, Revision: revision, Value: value})
	if err != nil || rep.Swapped || !repeated {
		return rep.Stored, rep.Swapped, err
	}

	// The revision may have been changed by another attempt of this very call.
	switch {
	case rep.Stored.Revision <= revision:
		return rep.Stored, false, nil // etcd was wiped
	case bytes.Equal(rep.Stored.Value, value):
		return rep.Stored, true, nil
	case rep.Stored.Revision == revision+1:
		return rep.Stored, false, nil // there was only one write, with another value
	}
	return rep.Stored, false, errors.New("etcd may have taken the write, but the key has changed since")
}

// Watch calls changed with the key's value, and again after changes, until ctx ends or the Store
// is closed. It may skip values. The revision falls if etcd loses data.
func (s *Store) Watch(ctx context.Context, key string, changed func(replgroup.Stored)) {
	woken := make(chan struct{}, 1)
	ctx, stop := s.listen(ctx, request{Op: opWatch, Key: key}, func([]entry) { signal(woken) })
	defer stop()

	last := replgroup.Stored{Revision: -1}
	for {
		now, err := s.Read(ctx, key)
		if err != nil {
			signal(woken)
		} else if now.Revision != last.Revision || !bytes.Equal(now.Value, last.Value) {
			last = now
			changed(now)
		}
		select {
		case <-woken:
		case <-ctx.Done():
			return
		}
	}
}

// listen keeps a watch running at each source, until stop is called or the returned context ends.
// That context also ends when the Store is closed.
func (s *Store) listen(parent context.Context, req request, notify func([]entry)) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(parent)
	detach := context.AfterFunc(s.ctx, cancel)
	var watchers sync.WaitGroup
	for _, src := range s.sources {
		watchers.Go(func() {
			for ok := true; ok; ok = retry.Sleep(ctx, longestPause) == nil {
				src.watch(ctx, req, notify)
			}
		})
	}
	return ctx, func() {
		detach()
		cancel()
		watchers.Wait()
	}
}

// signal puts an element into c unless c is full.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
