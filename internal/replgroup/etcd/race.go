package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

const (
	requestTimeout = 5 * time.Second        // of a request with all its attempts
	headStart      = 100 * time.Millisecond // of one source before the next

	// etcd does not answer a proposal that was lost on its way to the leader. So an attempt has a
	// timeout, which doubles in case etcd is only slow.
	firstTimeout = 500 * time.Millisecond

	// The pause after a failed attempt doubles too.
	firstPause   = 5 * time.Millisecond
	longestPause = 200 * time.Millisecond
)

var errClosed = errors.New("the node is stopping")

// unsentError is the failure of an attempt that has certainly not reached etcd.
type unsentError struct{ error }

func (e unsentError) Unwrap() error { return e.error }

func isUnsent(err error) bool {
	_, is := errors.AsType[unsentError](err)
	return is
}

// race is one request that is sent to several sources.
type race struct {
	req   request
	won   chan result
	store context.Context // ends when the Store is closed

	mu       sync.Mutex
	sent     int              // attempts that have or may have reached etcd
	failures map[source]error // the last of each source
}

type result struct {
	reply
	index int // of the source
}

// race returns the first answer that any source gives to req. repeated says that another attempt
// may have reached etcd too.
func (s *Store) race(ctx context.Context, req request) (rep reply, repeated bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r := &race{req: req, won: make(chan result, len(s.sources)), store: s.ctx, failures: map[source]error{}}

	first := int(s.first.Load())
	for n := 0; ; n++ {
		// The next source joins when this one has had its head start, or has failed.
		var next chan struct{}
		var late <-chan time.Time
		if n < len(s.sources) {
			i := (first + n) % len(s.sources)
			next, late = make(chan struct{}, 1), time.After(headStart+r.extraTime())
			go r.run(ctx, s.sources[i], i, next)
		}
		select {
		case <-next:
		case <-late:
		case res := <-r.won:
			if s.own == nil {
				s.first.Store(int32(res.index))
			}
			return res.reply, r.count(0) > 1, nil
		case <-ctx.Done():
			return reply{}, false, r.explain(s.sources, ctx.Err())
		case <-s.ctx.Done():
			return reply{}, false, errClosed
		}
	}
}

// extraTime returns how much longer an attempt may take because of its size: a second per megabyte.
// Each attempt at a write goes through the Raft log of all members, even if it loses. So early
// copies of a large set of users would make a slow etcd slower.
func (r *race) extraTime() time.Duration { return time.Duration(len(r.req.Value)) * time.Microsecond }

// run repeats the request at one source until it is answered or ctx ends.
func (r *race) run(ctx context.Context, src source, index int, failed chan<- struct{}) {
	timeout := firstTimeout + r.extraTime()
	backoff := retry.Backoff{Shortest: firstPause, Longest: longestPause, Exact: true}
	for ctx.Err() == nil {
		r.count(+1)
		began := time.Now()
		attempt, cancel := context.WithTimeout(r.parent(ctx), timeout)
		rep, err := src.do(attempt, r.req)
		cancel()
		if err == nil {
			r.won <- result{rep, index}
			return
		}

		if isUnsent(err) {
			r.count(-1)
		}
		if ctx.Err() == nil {
			r.mu.Lock()
			r.failures[src] = err
			r.mu.Unlock()
		}
		signal(failed)
		if time.Since(began) > timeout/2 {
			timeout *= 2
			continue
		}
		_ = backoff.Wait(ctx) // the loop notices the end of ctx
	}
}

// parent returns the context that an attempt ends with. A read continues when another source has
// won, because its end would close its connection. The next read would need a login, and so a slow
// etcd would get more and more work.
func (r *race) parent(ctx context.Context) context.Context {
	if r.req.Op == opRead {
		return r.store
	}
	return ctx
}

// count adds to the number of attempts that may have reached etcd, and returns the sum.
func (r *race) count(n int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent += n
	return r.sent
}

// explain returns an error that says how each source has failed. It wraps cause.
func (r *race) explain(sources []source, cause error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	reasons := make([]string, len(sources))
	for i, src := range sources {
		reasons[i] = fmt.Sprintf("%v: %s", src, reason(r.failures[src]))
	}
	return &unavailableError{"etcd is not available (" + strings.Join(reasons, "; ") + ")", cause}
}

// reason returns the text of an attempt's error. err is nil if the attempt has not ended.
func reason(err error) string {
	if err == nil || errors.Is(err, context.DeadlineExceeded) {
		return "no answer"
	}
	return err.Error()
}

// unavailableError says that no source has answered before a context ended.
type unavailableError struct {
	text  string
	cause error
}

func (e *unavailableError) Error() string { return e.text }
func (e *unavailableError) Unwrap() error { return e.cause }
