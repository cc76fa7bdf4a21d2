package server

import (
	"net"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/cluster/overview"
	"github.com/kevydb/kevy/internal/server/memory"
	"github.com/kevydb/kevy/internal/server/metrics"
)

// sample returns the server's state for one scrape of the metrics port.
func (srv *Server) sample() *metrics.Sample {
	cfg := srv.config()
	x := &metrics.Sample{
		Version: srv.opt.Version, Counters: srv.stats, Engine: srv.eng.Stats(), Net: srv.rs.Stats(), Archive: srv.archived(),
		Clients: int64(srv.clients.len()), BlockedClients: srv.blocked.Load(), MaxClients: cfg.MaxClients,
		EvictsAnyKey: strings.HasPrefix(cfg.MaxMemoryPolicy, "allkeys-"), ArchiveInterval: cfg.ArchiveInterval,
		MaxMemory: cfg.MaxMemory, MemoryResident: memory.Resident(), EvictedKeys: srv.eng.Evicted(),
		IsReplica: srv.eng.IsReplica(), Link: srv.role.Status().Link, Group: srv.groupStatus(),
		Incidents:     srv.opt.Incidents.Counts(),
		Audit:         srv.opt.Auditor.Status(),
		Certificate:   srv.certificate(),
		MemoryWaits:   srv.eng.Pacer().Status(),
		Syncs:         srv.disk.Status(),
		ForgetPending: len(srv.forgetPending()),
	}
	x.Now = time.Now() // after Stats, which waits while a script runs
	if x.Cluster = srv.joined().survey.Overview(srv.clusterMap(), x.Now); x.Cluster != nil {
		x.OwnedSlots, x.HeldSlots = x.Cluster.SlotsOf(cfg.ClusterGroup), overview.Held(srv.eng.Marker())
	}
	x.MemoryUsed = srv.memory.Measure(x.Engine.UsedBytes).Used
	_, _, x.FeedFrames, x.FeedResyncs = srv.feed.Counters()

	for _, s := range srv.clients.all() {
		if behind, last := s.consumer.Lag(srv.eng.Dir()); !last.IsZero() {
			x.Consumers = append(x.Consumers, metrics.Consumer{Name: s.info().Name, Behind: behind, Idle: time.Since(last)})
		}
	}

	frames := srv.role.Frames()
	for _, r := range srv.role.Replicas().Replicas() {
		x.Replicas = append(x.Replicas, metrics.Replica{
			Addr: net.JoinHostPort(r.Host, r.Port), Online: r.Online, SinceAck: r.Since,
			Behind: frames - min(frames, srv.role.Acknowledged(&r)),
		})
	}
	return x
}
