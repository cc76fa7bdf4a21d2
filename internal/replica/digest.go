package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
)

const (
	// maxViews is how many digests a primary computes for its replicas at a time. Each of them
	// keeps a view of the keyspace.
	maxViews = 4
	// maxDigests is how many digests a primary remembers.
	maxDigests = 16
)

// Digest describes the keys with a prefix, at a cursor of each shard.
type Digest struct {
	Keys    int
	Digest  string // in the format of PREFIX.DIGEST
	Cursors []log.Cursor
}

// DigestOf computes the digest of the keys with a prefix in the views, and closes the views.
func DigestOf(v *engine.Views, prefix []byte) (d Digest, err error) {
	d.Cursors = v.Cursors()
	d.Keys, d.Digest = v.Digest(prefix)
	return d, v.Close()
}

// requestedDigest is a digest that a replica has requested.
type requestedDigest struct {
	prefix string
	at     []log.Cursor
	done   chan struct{} // closed when digest and err are set
	digest Digest
	err    error
}

// Freeze answers REPL.FREEZE. It freezes the state at the end of the log and returns the cursors.
// The caller must then call run, which computes the digest of the keys with the prefix. Afterwards
// Primary.At returns that digest.
func (p *Primary) Freeze(prefix []byte) (at []log.Cursor, run func(), err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.views == maxViews {
		return nil, nil, fmt.Errorf("ERR %d digests are being computed already: ask again", maxViews)
	}
	v, err := p.eng.FreezeAll()
	if err != nil {
		return nil, nil, err
	}

	// The digest is registered before it is computed, because the question for it may arrive first.
	p.views++
	t := &requestedDigest{prefix: string(prefix), at: v.Cursors(), done: make(chan struct{})}
	p.digests = append(p.digests, t)
	if len(p.digests) > maxDigests {
		p.digests = slices.Delete(p.digests, 0, 1)
	}
	return t.at, func() {
		defer close(t.done)
		t.digest, t.err = DigestOf(v, []byte(t.prefix))
		p.mu.Lock()
		p.views--
		p.mu.Unlock()
	}, nil
}

// errNotAt is returned for a digest at cursors that the store has already passed or not reached.
var errNotAt = errors.New("ERR the state at these cursors is not at hand: the store is not there, and no replica " +
	"has had it frozen there lately")

// At returns the digest of the keys with a prefix at the given cursors. This works if the store is
// there now, or if a replica has frozen the state there with Freeze. At waits for a digest that is
// still being computed, until ctx ends.
func (p *Primary) At(ctx context.Context, prefix []byte, at []log.Cursor) (Digest, error) {
	p.mu.Lock()
	i := slices.IndexFunc(p.digests, func(t *requestedDigest) bool {
		return t.prefix == string(prefix) && slices.Equal(t.at, at)
	})
	if i >= 0 {
		t := p.digests[i]
		p.mu.Unlock()
		select {
		case <-t.done:
			return t.digest, t.err
		case <-ctx.Done():
			return Digest{}, context.Cause(ctx)
		}
	}
	p.mu.Unlock()

	// No replica has asked for this digest. A store without writes may still be at these cursors.
	v, err := p.eng.FreezeAll()
	if err != nil {
		return Digest{}, err
	}
	if !slices.Equal(v.Cursors(), at) {
		return Digest{}, errors.Join(errNotAt, v.Close())
	}
	return DigestOf(v, prefix)
}

// digestRequest is a request for a digest at a state that the primary has frozen too. The pulling
// goroutine gets the cursors from the primary. The applying goroutine stops there and freezes the
// state. The caller of Digest computes the digest.
type digestRequest struct {
	prefix []byte
	at     []log.Cursor
	views  chan frozen // has room for the single answer
}

type frozen struct {
	v   *engine.Views
	err error
}

func (q *digestRequest) answer(v *engine.Views, err error) { q.views <- frozen{v, err} }

// Digest returns the digest of the keys with a prefix, at cursors where the primary has frozen its
// state too. The primary's PREFIX.DIGEST AT then returns its own digest for the same cursors.
// Digest waits until this store has reached the cursors, until ctx ends or the connection breaks.
func (r *Replica) Digest(ctx context.Context, prefix []byte) (Digest, error) {
	q := &digestRequest{prefix: prefix, views: make(chan frozen, 1)}
	if err := r.passRequest(ctx, q); err != nil {
		return Digest{}, err
	}
	select {
	case a := <-q.views:
		if a.err != nil {
			return Digest{}, a.err
		}
		return DigestOf(a.v, prefix)
	case <-ctx.Done():
		go func() { // the answer comes when the connection ends, at the latest
			if a := <-q.views; a.v != nil {
				_ = a.v.Close() // nobody needs what it showed
			}
		}()
		return Digest{}, context.Cause(ctx)
	}
}

// passRequest passes a request to the pulling goroutine, which takes it between two pulls.
func (r *Replica) passRequest(ctx context.Context, q *digestRequest) error {
	// Nobody takes requests while the link is down. The ticker makes the loop look at the status
	// again.
	tick := time.NewTicker(pullWait)
	defer tick.Stop()
	for {
		switch st := r.Status(); {
		case !st.Up:
			return fmt.Errorf("ERR the link to the source is down: %s", st.Err)
		case st.FromRedis:
			return errors.New("ERR the primary is not a kevy server, and has no digests")
		}
		select {
		case r.asks <- q:
			return nil
		case <-tick.C:
		case <-r.done:
			return ErrStopped
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// freeze asks the primary for the cursors of a requested digest. Without a request it returns nil.
// An error means that the connection is broken.
func (r *Replica) freeze(c *client.Conn) (*digestRequest, error) {
	var q *digestRequest
	select {
	case q = <-r.asks:
	default:
		return nil, nil // no request
	}
	at, err := readFrozen(c, r, q.prefix)
	if err == nil {
		q.at = at
		return q, nil
	}
	q.answer(nil, fmt.Errorf("ERR asking the source: %w", err))
	if _, reply := errors.AsType[client.Error](err); reply {
		return nil, nil // an error reply: the connection still works
	}
	return nil, err
}

// freezeAside is freeze for a link that pushed frames occupy. It uses a connection of its own.
func (r *Replica) freezeAside(ctx context.Context) (q *digestRequest) {
	select {
	case q = <-r.asks:
	default:
		return nil
	}
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	c, err := r.dial(ctx)
	if err == nil {
		q.at, err = readFrozen(c, r, q.prefix)
	}
	if err != nil {
		q.answer(nil, fmt.Errorf("ERR asking the source: %w", err))
		return nil
	}
	return q
}

// readFrozen sends REPL.FREEZE and reads the cursors in the reply.
func readFrozen(c *client.Conn, r *Replica, prefix []byte) ([]log.Cursor, error) {
	if err := c.Send(r.o.Timeout(), []byte("REPL.FREEZE"), prefix); err != nil {
		return nil, err
	}
	at := make([]log.Cursor, r.o.Engine.Shards())
	if err := c.Tuple(2 * len(at)); err != nil {
		return nil, err
	}
	numbers := reader{c: c}
	for i := range at {
		at[i] = log.Cursor{Generation: numbers.uint(), Offset: numbers.uint()}
	}
	return at, numbers.err
}

// ParseCursors parses a generation and an offset for each shard.
func ParseCursors(args [][]byte, shards int) ([]log.Cursor, error) {
	if len(args) != 2*shards {
		return nil, fmt.Errorf("ERR %d numbers for %d shards: a generation and an offset for each", len(args), shards)
	}
	at := make([]log.Cursor, shards)
	for i := range at {
		gen, err1 := strconv.ParseUint(string(args[2*i]), 10, 64)
		off, err2 := strconv.ParseUint(string(args[2*i+1]), 10, 64)
		switch {
		case err1 != nil:
			return nil, errors.New("ERR invalid generation")
		case err2 != nil:
			return nil, errors.New("ERR invalid offset")
		}
		at[i] = log.Cursor{Generation: gen, Offset: off}
	}
	return at, nil
}
