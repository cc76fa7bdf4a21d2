package replica

import (
	"context"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

// A Redis replica that cannot load its copy drops its data, disconnects and asks for the next copy
// a second later. Only its own log says why. So this file records for each address what happened to
// the copies.

const (
	// undatedFor is how long a replica gets copies without field deadlines, after it has failed to
	// load a copy with them.
	undatedFor = 24 * time.Hour
	// pauseFrom is how long a replica waits for the next copy after it has failed to load two
	// copies. Each failure doubles the time, up to pauseMost.
	pauseFrom = time.Second
	pauseMost = time.Minute
	// keepAlive is how often a waiting replica gets an empty line, so that it does not disconnect.
	keepAlive = time.Second
	// maxRefused is the greatest number of replicas that are remembered.
	maxRefused = 1 << 10
)

// refused is what is remembered about a replica.
type refused struct {
	copies  int       // number of copies sent since it last loaded one
	undated time.Time // when it failed to load a copy with field deadlines
}

// refusedBy returns what is remembered about an address. REQUIRES: p.mu.
func (p *Primary) refusedBy(addr string) *refused {
	r := p.refusals[addr]
	if r == nil {
		if len(p.refusals) >= maxRefused {
			clear(p.refusals)
		}
		r = new(refused)
		p.refusals[addr] = r
	}
	return r
}

// decideFields decides whether a replica that has not named its version gets TTLs of hash fields.
// Redis 7.4 can load them and 7.2 cannot, and both look the same. So the first copy has them. If
// the replica fails to load that copy, its next copies leave them out, for undatedFor.
func (p *Primary) decideFields(o *RedisReplicaOptions, addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if o.Fields == FieldsUnsaid && time.Since(p.refusedBy(addr).undated) < undatedFor {
		o.Fields = FieldsNone
	}
}

// isKnown reports whether the replica can be recognized by its address when it connects again.
// Tools such as redis-cli have no port, and cannot be recognized.
func (r *RedisReplica) isKnown() bool { return !r.o.Sync && !r.o.CopyOnly && r.o.Port != "0" }

// noteRefused records that the replica has disconnected without an acknowledgement after its whole
// copy was sent.
func (r *RedisReplica) noteRefused() {
	p := r.link.primary
	p.mu.Lock()
	defer p.mu.Unlock()
	if !r.copied || !r.link.acked.IsZero() || !r.isKnown() {
		return
	}
	known := p.refusedBy(r.link.addr)
	known.copies++
	if r.dated && r.o.Fields == FieldsUnsaid {
		known.undated = time.Now()
	}
}

// pause delays the next copy for a replica that has failed to load its last two copies. Each delay
// is longer than the one before. pause warns the operator once.
func (r *RedisReplica) pause(ctx context.Context) error {
	p := r.link.primary
	p.mu.Lock()
	n, pause := p.refusedBy(r.link.addr).copies, p.pause
	p.mu.Unlock()
	if n < 2 || !r.isKnown() {
		return nil
	}
	if n == 2 && r.o.Warn != nil {
		r.o.Warn("replication: a Redis replica has disconnected twice without taking its copy. Its own log says why. It " +
			"waits longer and longer for the next ones")
	}

	// Every copy costs a pass over all keys, and the replica would ask for one each second.
	backoff := retry.Backoff{Shortest: pause, Longest: pauseMost, Exact: true}
	for range n - 1 {
		pause = backoff.Next()
	}

	over := time.NewTimer(pause)
	defer over.Stop()
	alive := time.NewTicker(keepAlive)
	defer alive.Stop()
	for {
		select {
		case <-over.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-alive.C:
			if err := r.o.Send([]byte("\n")); err != nil {
				return err
			}
		}
	}
}
