package server

import (
	"cmp"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/memory"
	"github.com/kevydb/kevy/resp"
)

// outputBounds are the limits of client-output-buffer-limit for normal clients and subscribers. The
// limits for replicas have no effect.
type outputBounds struct{ normal, pubsub resp.OutputBounds }

func (b *outputBounds) set(o *config.OutputLimits) {
	b.normal.Set(o.Normal.Hard, o.Normal.Soft, o.Normal.SoftSeconds)
	b.pubsub.Set(o.PubSub.Hard, o.PubSub.Soft, o.PubSub.SoftSeconds)
}

func (b *outputBounds) of(subscriber bool) *resp.OutputBounds {
	if subscriber {
		return &b.pubsub
	}
	return &b.normal
}

// leastClientMemory is the smallest limit that maxmemory-clients can set. It leaves a client enough
// to send a request.
const leastClientMemory = 128 << 10

// largeRequest is the size from which a request's arguments count before it runs. Smaller requests
// come and go too fast.
const largeRequest = 32 << 10

// clientLimit returns maxmemory-clients in bytes, or 0 for no limit.
func clientLimit(cfg *config.Config) int64 {
	n, percent := cfg.MaxMemoryClients.N, cfg.MaxMemoryClients.Percent
	switch {
	case n == 0, percent && cfg.MaxMemory == 0:
		return 0
	case percent:
		n = int64(float64(cfg.MaxMemory) * float64(n) / 100)
	}
	return max(n, leastClientMemory)
}

// setClientLimit puts maxmemory-clients into force.
func (srv *Server) setClientLimit(n int64) {
	srv.clientMemory.SetLimit(n)
	srv.setGate(gateClients, n > 0)
	srv.evictClients()
}

// evictClients closes clients, the largest first, while they take as much as maxmemory-clients. Any
// goroutine may call it.
func (srv *Server) evictClients() {
	if !srv.clientMemory.AtLimit() {
		return
	}

	// The sizes change while the list is sorted, so each is read once.
	type candidate struct {
		s    *session
		size int64
	}
	var list []candidate
	for _, s := range srv.clients.all() {
		s.pub.mu.Lock()
		if size := s.pub.account.Evictable(); size > 0 {
			list = append(list, candidate{s, size})
		}
		s.pub.mu.Unlock()
	}
	slices.SortStableFunc(list, func(a, b candidate) int { return cmp.Compare(b.size, a.size) })

	// Several loops may evict at the same time. Leaving the registry lowers the sum at once, and
	// only one loop succeeds in removing a client.
	for _, c := range list {
		if !srv.clientMemory.AtLimit() {
			return
		}
		if !srv.clients.remove(c.s) {
			continue
		}
		srv.evictedClients.Add(1)
		i := c.s.info()
		srv.log.Info("evicting client", "client", i.Line(time.Now()))
		c.s.conn.Close()
		c.s.work.stopWaiting() // from now on no element is popped for this client
	}
}

// Unsent implements resp.OutputObserver. It is called when the amount of output that the client has
// not taken has changed.
func (h handler) Unsent(c *resp.Conn) {
	s, ok := c.Data.(*session)
	if !ok {
		return
	}
	s.pub.mu.Lock()
	s.pub.Output = c.Unsent()
	s.pub.count(&h.srv.clientMemory)
	s.pub.mu.Unlock()
	h.srv.unread.Queued(&s.unread, c.Unsent())
	h.srv.evictClients()
}

// count updates the sums of all clients with this client's memory. REQUIRES: p.mu held.
func (p *published) count(sums *memory.Clients) {
	sums.Update(&p.account, int64(p.Memory()), !p.NoEvict)
}

// Approximate memory in bytes of one more of each thing.
const (
	watchBytes   = 72 // a watched key, without its name
	subBytes     = 88 // a subscription, without its name
	queuedBytes  = 48 // a queued command
	argumentSize = 24 // an argument, without its bytes
)

// extraMemory returns the memory that the session takes besides buffers and arguments.
func (s *session) extraMemory() int {
	n := s.subs.Memory(subBytes) + s.track.Memory()
	if w := s.multi.watch; w != nil {
		n += w.Memory(watchBytes)
	}
	for i := range s.multi.queue {
		n += queuedBytes + argumentSize*len(s.multi.queue[i].Args)
	}
	return n
}
