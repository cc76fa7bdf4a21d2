package server

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/internal/server/stats"
	"github.com/kevydb/kevy/internal/server/tracking"
)

// clients is the registry of open sessions.
type clients struct {
	mu   sync.RWMutex
	byID map[uint64]*session
}

func (r *clients) add(s *session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byID[s.id] = s
}

// remove removes a session from the registry, and reports whether it was there.
func (r *clients) remove(s *session) bool {
	r.mu.Lock()
	_, ok := r.byID[s.id]
	delete(r.byID, s.id)
	r.mu.Unlock()
	s.pub.mu.Lock()
	defer s.pub.mu.Unlock()
	s.srv.clientMemory.Close(&s.pub.account)
	return ok
}

func (r *clients) find(id uint64) *session {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.byID[id]
}

// receiver is find for the tracking table.
func (r *clients) receiver(id uint64) tracking.Receiver {
	if s := r.find(id); s != nil {
		return s
	}
	return nil // not a nil *session, which would be a non-nil interface
}

func (r *clients) len() int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return len(r.byID)
}

// all returns the sessions in the order of their ids.
func (r *clients) all() []*session {
	r.mu.RLock()
	out := make([]*session, 0, len(r.byID))
	for _, s := range r.byID {
		out = append(out, s)
	}
	r.mu.RUnlock()
	slices.SortFunc(out, func(a, b *session) int { return cmp.Compare(a.id, b.id) })
	return out
}

// setInfo changes what CLIENT LIST shows of the session. Any goroutine may call it.
func (s *session) setInfo(fn func(*clientinfo.Info)) {
	s.pub.mu.Lock()
	defer s.pub.mu.Unlock()
	fn(&s.pub.Info)
}

// info returns what CLIENT LIST shows of the session. Any goroutine may call it.
func (s *session) info() clientinfo.Info {
	s.pub.mu.Lock()
	defer s.pub.mu.Unlock()
	return s.pub.Info
}

// publish updates what other goroutines see of the session. It runs on the loop.
func (s *session) publish() {
	if s.offLoop {
		return // a goroutine owns the session, and may be changing it
	}
	args, used, free := s.conn.QueryBuffer()
	active := s.conn.LastActive()
	s.pub.mu.Lock()
	defer s.pub.mu.Unlock()
	if s.pub.account.Closed() {
		return // the connection closed in this turn, and another goroutine may be releasing the session
	}
	i := &s.pub.Info
	i.ArgBytes, i.QueryUsed, i.QueryFree = args, used, free
	i.Output = s.conn.Unsent()
	i.Active = active
	i.Blocked = s.conn.Parked()
	i.Closing = s.conn.IsClosed()
	i.Proto = s.conn.W.Proto
	s.publishState(i)
	s.pub.count(&s.srv.clientMemory)
}

// publishState updates the part of i that comes from the session alone, not from its connection.
func (s *session) publishState(i *clientinfo.Info) {
	i.Cmd, i.User, i.DB = s.cmd, s.user, s.db
	if s.outer != nil {
		i.Cmd = s.outer
	}
	i.NoEvict, i.NoTouch, i.ReadOnly = s.noEvict, s.noTouch, s.readsReplica
	i.Monitor = s.monitor
	i.Tracking = s.srv.tracking.State(&s.track)
	for k := range i.Subs {
		i.Subs[k] = s.subs.Len(pubsub.Kind(k))
	}
	i.Queued, i.QueuedBytes = -1, 0
	if s.multi.on {
		i.Queued, i.QueuedBytes = len(s.multi.queue), s.multi.bytes
	}
	i.Extra = s.extraMemory()
	i.WatchDirty = s.multi.watch != nil && s.multi.watch.Dirty()
}

// own returns what CLIENT LIST and CLIENT INFO show of the session that runs them. It includes the
// request that is being executed.
func (s *session) own() clientinfo.Info {
	i := s.info()
	s.publishState(&i)
	i.Blocked = false
	i.Proto = s.w.Proto
	if !s.multi.running {
		i.QueryUsed += int(stats.RequestBytes(s.args))
	}
	for _, a := range s.args {
		i.ArgBytes += len(a)
	}
	i.Output = 0
	i.Active = time.Now()
	return i
}

func seconds(d time.Duration) int64 { return max(0, int64(d/time.Second)) }
