package server

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/log"
)

// applyAll puts changed settings into force, with those of the ports and of the archive.
// REQUIRES: srv.cfgMu held.
func (srv *Server) applyAll(cfg *config.Config, keys []*config.Key) (rest shardSettings, err error) {
	if err := srv.mayServe(cfg); err != nil {
		return rest, err
	}
	if rest, err = srv.apply(cfg, keys); err != nil {
		return rest, err
	}
	if err := srv.ports.Apply(cfg, keys); err != nil {
		return rest, err
	}
	return rest, srv.applyArchive(cfg, keys)
}

// applyArchive puts the settings of the archive into force, all at once.
func (srv *Server) applyArchive(cfg *config.Config, keys []*config.Key) error {
	at := slices.IndexFunc(keys, func(k *config.Key) bool { return k.Apply == config.ToArchive })
	if at < 0 || srv.opt.SetArchive == nil {
		return nil
	}
	if err := srv.opt.SetArchive(cfg); err != nil {
		return config.SetFailed(keys[at].Name, err)
	}
	return nil
}

// apply puts changed settings into force, and returns what is left for applyToShards. The error is
// CONFIG SET's reply.
func (srv *Server) apply(cfg *config.Config, keys []*config.Key) (rest shardSettings, err error) {
	// cfg is not stored yet, so no case may read srv.config(). CONFIG SET may run in a transaction,
	// so no case may take a shard lock.
	for _, k := range keys {
		//exhaustive:enforce
		switch k.Apply {
		case config.AtStart, config.OnUse:
		// Their users read them.
		case config.ToPorts, config.ToArchive:
		// They open after the start, and applyAll changes them.

		// The log.
		case config.ToFsync:
			err = srv.applyFsync(cfg)
		case config.ToDataFormat:
			version, _ := strconv.Atoi(cfg.DataFormat) // "auto" gives 0, which is engine.AutoFormat
			err = srv.eng.SetFormat(version)
		case config.ToOldValuePrefixes:
			cfg.WarnOfOddPrefixes(srv.log)
			fallthrough
		case config.ToOldValues:
			srv.eng.SetOldValues(cfg.FeedOldValues, cfg.FeedOldValuesMaxSize)
		case config.ToClientAddresses:
			srv.eng.SetClientAddresses(cfg.ClientAddresses)

		// Connections, and what they may do.
		case config.ToTLS:
			if err := srv.ports.LoadTLS(cfg, k.Name); err != nil {
				return rest, err
			}
		case config.ToMaxClients:
			srv.rs.SetMaxClients(int(cfg.MaxClients))
			srv.rs.SetMaxFiles(listen.ClientFiles(cfg, srv.eng.Shards()))
		case config.ToIdleTimeout:
			srv.rs.SetIdleTimeout(time.Duration(cfg.Timeout) * time.Second)
		case config.ToKeepAlive:
			err = srv.rs.SetKeepAlive(keepAlive(cfg))
		case config.ToMaxBulk:
			srv.rs.Limits().MaxBulk.Store(cfg.ProtoMaxBulkLen)
			srv.eng.SetMaxBulk(cfg.ProtoMaxBulkLen)
		case config.ToQueryBuffer:
			srv.rs.Limits().QueryBuffer.Store(cfg.QueryBufLimit)
		case config.ToOutputLimits:
			srv.bounds.set(&cfg.OutputLimits)
			srv.rs.CheckOutput() // a client that takes no output would never be checked again
		case config.ToClientMemory:
			srv.setClientLimit(clientLimit(cfg))
		case config.ToPassword:
			srv.access.users.SetPassword(cfg.RequirePass)
			srv.access.changed()
		case config.ToACL:
			srv.access.log.SetMax(int(cfg.ACLLogMaxLen))
			srv.access.users.AllChannels.Store(cfg.ACLPubSubDefault == "allchannels")
		case config.ToReplication:
			srv.applyReplication(cfg)

		// What the server measures and tells.
		case config.ToHistograms:
			srv.stats.KeepHistograms(cfg.LatencyTracking)
		case config.ToLatencyMonitor:
			srv.outliers.Latency.SetThreshold(cfg.LatencyThreshold)
		case config.ToCommandLogs:
			srv.applyCommandLogs(cfg)
		case config.ToEvents:
			srv.applyEvents(cfg)
		case config.ToTracking:
			srv.tracking.SetMaxKeys(cfg.TrackingMaxKeys)
		case config.ToLogLevel:
			if v := srv.opt.LogLevel; v != nil {
				v.Set(SlogLevel(cfg.LogLevel))
			}

		// The shards.
		case config.ToMaxMemory:
			srv.setClientLimit(clientLimit(cfg)) // it may be a percentage of maxmemory
			rest.maxMemory = true
		case config.ToEviction:
			srv.lfu.Store(strings.HasSuffix(cfg.MaxMemoryPolicy, "-lfu"))
			rest.eviction = true
		case config.ToEncodings:
			rest.encodings = true
		case config.ToSnapshots:
			rest.snapshots = true
		case config.ToMaxAge:
			rest.snapshots, rest.maxAge = true, true
		}
		if err != nil {
			return rest, config.SetFailed(k.Name, err)
		}
	}
	return rest, nil
}

// applyFsync puts the setting appendfsync into force.
func (srv *Server) applyFsync(cfg *config.Config) error {
	p, err := log.ParsePolicy(cfg.AppendFsync)
	if err == nil && srv.opt.BeforeFsyncPolicy != nil {
		err = srv.opt.BeforeFsyncPolicy(p)
	}
	if err == nil {
		srv.eng.SetPolicy(p)
	}
	return err
}

// shardSettings says which settings have changed, of those that need the shard locks.
type shardSettings struct{ maxMemory, eviction, encodings, snapshots, maxAge bool }

// applyToShards puts these settings into force. REQUIRES: the caller holds no shard lock.
func (srv *Server) applyToShards(changed shardSettings) {
	srv.applying.Lock()
	defer srv.applying.Unlock()
	cfg := srv.config() // another CONFIG SET may have come since the caller's

	if changed.maxMemory {
		srv.setMaxMemory(cfg.MaxMemory)
	}
	if srv.opt.Guest != nil { // the store has made its own choices
		return
	}
	if changed.eviction {
		srv.eng.SetEviction(eviction(cfg))
	}
	if changed.encodings {
		srv.eng.SetLimits(Limits(cfg))
	}
}

// applyRetention puts the settings of snapshots and history into force. It waits for the disk,
// because the manifest records what is kept. REQUIRES: the caller holds no shard lock.
func (srv *Server) applyRetention(changed shardSettings) {
	if !changed.snapshots || srv.opt.Guest != nil {
		return
	}
	srv.retaining.Lock()
	defer srv.retaining.Unlock()
	srv.eng.Snapshots().SetPolicy(SnapshotPolicy(srv.config()))
	srv.checkSnapshots()
	if changed.maxAge && !srv.eng.IsReplica() {
		srv.eng.Eraser().FollowMaxAge(0) // ends the limit that a failover has brought
	}
}
