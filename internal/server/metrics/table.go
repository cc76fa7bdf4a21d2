package metrics

import (
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/incident"
	"github.com/kevydb/kevy/internal/history/selfaudit"
	"github.com/kevydb/kevy/internal/server/stats"
)

// table has all metrics of kevy itself. Names and labels of a released version stay, because
// dashboards and alerts depend on them. After a change, write docs/reference/metrics.md again:
//
//	REWRITE=1 go test ./internal/server/metrics -run TestMetricsDoc
var table = []group{
	serverGroup, tlsGroup, commandsGroup, keysGroup, logGroup, snapshotsGroup, diskGroup, archiveGroup,
	replicasGroup, linkGroup, failoverGroup, clusterGroup, feedGroup,
}

var serverGroup = group{title: "Server and clients", metrics: []metric{
	gauges("build_info", "Always 1. The label has kevy's version.", []string{"version"},
		func(x *Sample, emit emitter) { emit(1, x.Version) }),
	gauge("start_time_seconds", "Unix time at which the server started.",
		func(x *Sample) float64 { return seconds(x.Counters.Start.UnixMilli()) }),
	gauge("connected_clients", "Open client connections, including those of replicas.",
		func(x *Sample) int64 { return x.Clients }),
	gauge("max_clients", "The setting maxclients.",
		func(x *Sample) int64 { return x.MaxClients }),
	gauge("blocked_clients", "Clients that wait in a blocking command, or for a pause or a script to end.",
		func(x *Sample) int64 { return x.BlockedClients }),
	counter("connections_total", "Connections accepted.",
		func(x *Sample) uint64 { return x.Net.Connections }),
	counter("rejected_connections_total", "Connections refused, for example because of maxclients.",
		func(x *Sample) uint64 { return x.Net.Rejected }),
	counter("net_input_bytes_total", "Bytes received from clients.",
		func(x *Sample) uint64 { return x.Net.BytesIn }),
	counter("net_output_bytes_total", "Bytes sent to clients.",
		func(x *Sample) uint64 { return x.Net.BytesOut }),
}}

var tlsGroup = group{
	title: "TLS", note: "Only with a `tls-port`.", present: func(x *Sample) bool { return x.Certificate != nil },
	metrics: []metric{
		gauge("tls_certificate_expiry_time_seconds", "Unix time at which the certificate, or that of its CA, expires.",
			func(x *Sample) int64 { return x.Certificate.At.Unix() }),
		gauge("tls_certificate_warning_time_seconds", "Unix time from which its renewal is overdue: 14 days before the "+
			"expiry, or a fifth of its life if that is less.",
			func(x *Sample) int64 { return x.Certificate.Soon.Unix() }),
	},
}

var commandsGroup = group{
	title: "Commands", note: "`CONFIG RESETSTAT` sets these counters to 0.",
	metrics: []metric{
		counter("commands_total", "Commands processed.",
			func(x *Sample) uint64 { return x.Counters.Totals().Commands }),
		counter("error_replies_total", "Error replies sent.",
			func(x *Sample) uint64 { return x.Counters.Totals().ErrorReplies }),
		counter("auth_failures_total", "Logins with a wrong user or password.",
			func(x *Sample) uint64 { return x.Counters.Totals().AuthFailures }),
		counter("keyspace_hits_total", "Key lookups of read commands that found the key.",
			func(x *Sample) uint64 { return x.Counters.Totals().Hits }),
		counter("keyspace_misses_total", "Key lookups of read commands that did not find the key.",
			func(x *Sample) uint64 { return x.Counters.Totals().Misses }),
		perCommand("command_calls_total", "Calls of a command.",
			func(c *stats.Command) uint64 { return c.Calls }),
		perCommand("command_failed_calls_total", "Calls that ran and replied an error.",
			func(c *stats.Command) uint64 { return c.Failed }),
		perCommand("command_rejected_calls_total", "Calls that were refused before they ran, such as with OOM or NOPERM.",
			func(c *stats.Command) uint64 { return c.Rejected }),
		perCommand("command_duration_seconds_total", "Time spent running a command. The wait for fsync or for a key is "+
			"not included; the waits of WAIT, FEED.* and REPL.* are.",
			func(c *stats.Command) float64 { return c.Timed.Seconds() }),
	},
}

var keysGroup = group{title: "Keys and memory", metrics: []metric{
	perShard("keys", "Keys in all databases.",
		func(s *engine.ShardStats) int { return s.Keys }),
	perShard("expiring_keys", "Keys with a TTL.",
		func(s *engine.ShardStats) int { return s.Expires }),
	counter("expired_keys_total", "Keys deleted because their TTL expired.",
		func(x *Sample) uint64 { return x.Engine.Expired }),
	counter("evicted_keys_total", "Keys evicted because of maxmemory.",
		func(x *Sample) uint64 { return x.EvictedKeys }),
	counters("incidents_total", "Incidents. kind is flush, swap, loss or removal.", []string{"kind"},
		func(x *Sample, emit emitter) {
			for _, kind := range incident.Kinds {
				emit(float64(x.Incidents[kind]), string(kind))
			}
		}),
	gauge("memory_used_bytes", "Memory that counts toward maxmemory.",
		func(x *Sample) int64 { return x.MemoryUsed }),
	gauge("memory_limit_bytes", "The setting maxmemory, or 0 for no limit.",
		func(x *Sample) int64 { return x.MaxMemory }),
	flag("memory_evicts_any_key", "1 if maxmemory-policy is one of allkeys-*, so that full memory refuses no writes.",
		func(x *Sample) bool { return x.EvictsAnyKey }),
	gauge("memory_resident_bytes", "Resident memory (RSS) of the process.",
		func(x *Sample) int64 { return x.MemoryResident }),
	counter("memory_wait_seconds_total", "Time in which writes have waited for a snapshot, because memory was short.",
		func(x *Sample) float64 { return x.MemoryWaits.Waited.Seconds() }),
	gauge("memory_needed_bytes", "The limit of the container that would have avoided those waits, or 0 without any.",
		func(x *Sample) int64 { return x.MemoryWaits.Needed }),
}}

var logGroup = group{title: "Change log", metrics: []metric{
	flag("log_failed", "1 if a write or fsync of the log has failed. Writes are refused until a restart.",
		func(x *Sample) bool { return x.Engine.Err != nil }),
	flag("log_disk_full", "1 while writes are refused because the disk is full.",
		func(x *Sample) bool { return x.Engine.Disk.DiskFull }),
	counter("log_delayed_fsyncs_total", "Grows by one for every two seconds that the log waits for a slow disk.",
		func(x *Sample) float64 { return float64(x.Syncs.Delays) }),
	gauge("log_unsynced_seconds", "Age of the oldest write that a power failure would lose.",
		func(x *Sample) int64 { return int64(x.Syncs.Unsynced.Seconds()) }),
	gauge("log_bytes", "Size of the log on disk.",
		func(x *Sample) int64 { return x.Engine.Disk.Bytes }),
	gauge("log_bytes_since_snapshot", "Log written since the newest snapshot. A restart replays that much.",
		func(x *Sample) int64 { return x.Engine.LogGrown }),
	gauge("log_segments", "Segment files of the log.",
		func(x *Sample) int { return x.Engine.Disk.Segments }),
	gauge("log_damaged_segments", "Segment files in which corruption was found.",
		func(x *Sample) int { return x.Engine.Disk.Damaged }),
	counter("log_seal_failures_total", "Failed attempts to compress a segment.",
		func(x *Sample) float64 { return float64(x.Engine.Disk.SealFailures) }),
	perShard("log_generation", "The shard's generation. It changes after FLUSHALL, a crash, a restore or a promotion.",
		func(s *engine.ShardStats) uint64 { return s.Cursor.Generation }),
	gauges("log_offset", "Offsets in the shard's generation. mark is base (the oldest that the feed serves), "+
		"written, durable, visible or tail.", []string{"shard", "mark"}, logOffsets),
}}

var snapshotsGroup = group{title: "Snapshots", metrics: []metric{
	gauge("snapshot_timestamp_seconds", "Unix time of the newest snapshot, or of the server's start if there is none.",
		func(x *Sample) float64 { return seconds(x.Engine.Save.LastMS) }),
	flag("snapshot_running", "1 while a snapshot is being written.",
		func(x *Sample) bool { return x.Engine.Save.Running }),
	gauge("snapshot_failures", "Failed snapshots since the last successful one.",
		func(x *Sample) int { return x.Engine.Save.Failures }),
	gauge("snapshot_sets", "Snapshot sets on disk.",
		func(x *Sample) int { return x.Engine.Save.Sets }),
	gauge("snapshot_sets_bytes", "Size of all snapshot sets on disk.",
		func(x *Sample) int64 { return x.Engine.Save.SetBytes }),
	flag("audit_differs", "1 if the audit has found a snapshot that differs from the log.",
		func(x *Sample) bool { return x.Audit.State == selfaudit.Differs }),
	gauge("audit_timestamp_seconds", "Unix time of the audit's last comparison, or 0.",
		func(x *Sample) float64 { return seconds(x.Audit.TimeMS) }),
	gauge("audit_covered_ratio", "Share of that snapshot's keys that the audit has covered. Samples count as 0.",
		func(x *Sample) float64 { return x.Audit.Share }),
}}

var diskGroup = group{title: "Disk space and history", metrics: []metric{
	gauge("disk_free_bytes", "Free space on the disk of the data directory.",
		func(x *Sample) int64 { return x.Engine.Save.Space.Free }),
	gauge("disk_reserved_bytes", "Free space that is reserved for the next snapshot.",
		func(x *Sample) int64 { return x.Engine.Save.Space.Reserved }),
	counter("disk_writes_refused_total", "Writes refused because the disk was full.",
		func(x *Sample) uint64 { return x.Engine.Save.Space.Refused }),
	counter("disk_given_up_history_bytes_total", "History deleted early because disk space was low.",
		func(x *Sample) int64 { return x.Engine.Save.Space.GivenUp[upkeep.GivenHistory] }),
	counter("disk_given_up_snapshots_bytes_total", "Old snapshot sets deleted early because disk space was low.",
		func(x *Sample) int64 { return x.Engine.Save.Space.GivenUp[upkeep.GivenSets] }),
	counter("disk_given_up_feed_bytes_total", "Log of the feed window deleted early because disk space was low.",
		func(x *Sample) int64 { return x.Engine.Save.Space.GivenUp[upkeep.GivenWindow] }),
	gauge("history_since_timestamp_seconds", "Unix time of the oldest state that can be restored from the data "+
		"directory, or 0 if no history is kept.",
		func(x *Sample) float64 { return seconds(x.Engine.Save.Space.HistoryFromMS) }),
	gauge("history_age_seconds", "Age of the oldest state that can be restored from the data directory, "+
		"or 0 if no history is kept.", historyAge),
	flag("history_shortened", "1 while history is shorter than configured, because of its size limit or disk space.",
		func(x *Sample) bool { return x.Engine.Save.Space.LacksHistory() }),
	gauge("history_max_bytes", "The limit on the size of history.",
		func(x *Sample) int64 { return x.Engine.Save.Space.HistoryMost }),
	gauge("history_needed_bytes", "The limit that history-keep-time would need at the recent rate of writes.",
		func(x *Sample) int64 { return x.Engine.Save.Space.HistoryNeeded }),
	gauge("forget_pending", "Places that may still have values which PAST.FORGET or history-max-age must erase.",
		func(x *Sample) int { return x.ForgetPending }),
}}

func historyAge(x *Sample) float64 { return x.Engine.Save.Space.Reach(x.Now.UnixMilli()).Seconds() }

var archiveGroup = group{
	title: "Archive (continuous backup)", note: "Only with `archive-url`.",
	present: func(x *Sample) bool { return x.Archive != nil },
	metrics: []metric{
		flag("archive_ok", "1 if a restore would give this store's keys, as far as the last check could see.",
			func(x *Sample) bool { return x.Archive.State == archive.StateOK }),
		flag("archive_ambiguous", "1 if a person must choose among the archive's histories.",
			func(x *Sample) bool { return x.Archive.State == archive.StateAmbiguous }),
		gauge("archive_lost_objects", "Objects that the server could not send again, and older ones that it can't read.",
			func(x *Sample) int { return x.Archive.Lost }),
		flag("archive_cleanup_failing", "1 if objects that the archive no longer needs can't be deleted.",
			func(x *Sample) bool { return x.Archive.CleanupErr != nil }),
		flag("archive_forget_waiting", "1 if a PAST.FORGET waits for archive-lock-time.",
			func(x *Sample) bool { return x.Archive.ForgetWaits }),
		gauge("archive_lag_seconds", "Age of the oldest change that is not in the archive. 0 if the archive is "+
			"complete, -1 if it is empty.",
			func(x *Sample) float64 {
				if x.Archive.LagMS < 0 {
					return -1
				}
				return seconds(x.Archive.LagMS)
			}),
		gauge("archive_interval_seconds", "The setting archive-interval. A lag up to it is normal.",
			func(x *Sample) float64 { return x.ArchiveInterval.Seconds() }),
		gauge("archive_lag_bytes", "Uncompressed size of the changes that are not in the archive.",
			func(x *Sample) int64 { return x.Archive.LagBytes }),
		gauge("archive_bytes", "Size of the archive.",
			func(x *Sample) int64 { return x.Archive.Bytes }),
		counter("archive_sent_bytes_total", "Bytes uploaded to the archive.",
			func(x *Sample) uint64 { return x.Archive.Shipped }),
		counter("archive_failures_total", "Failed attempts to update the archive.",
			func(x *Sample) uint64 { return x.Archive.Failures }),
		gauge("archive_consecutive_failures", "Failed attempts since the last successful one.",
			func(x *Sample) uint64 { return x.Archive.InRow }),
		gauge("archive_success_timestamp_seconds", "Unix time of the last successful update, or 0 if there was none.",
			func(x *Sample) float64 { return seconds(x.Archive.LastOK) }),
	},
}

var replicasGroup = group{
	title: "Replication",
	note:  "The label `replica` is the address that a replica announces. A replica that disconnects has no series.",
	metrics: []metric{
		flag("following", "1 on a replica, 0 on a primary.",
			func(x *Sample) bool { return x.IsReplica }),
		gauge("replicas", "Connected replicas.",
			func(x *Sample) int { return len(x.Replicas) }),
		perReplica("replica_online", "1 if the replica receives changes, 0 during its full resync.",
			func(r *Replica) float64 { return bit(r.Online) }),
		perReplica("replica_lag_frames", "Changes that the replica has not acknowledged.",
			func(r *Replica) uint64 { return r.Behind }),
		perReplica("replica_last_ack_seconds", "Time since the replica's last acknowledgement, or 0 before the first.",
			func(r *Replica) float64 { return r.SinceAck.Seconds() }),
	},
}

var linkGroup = group{
	title: "A replica's link to its primary", note: "Only on a replica. The counters restart with each new primary.",
	present: func(x *Sample) bool { return x.Link != nil },
	metrics: []metric{
		flag("replication_link_up", "1 while the replica is connected to its primary and receives changes.",
			func(x *Sample) bool { return x.Link.Up }),
		flag("replication_full_copy_running", "1 while the replica receives a full resync.",
			func(x *Sample) bool { return x.Link.Syncing }),
		gauge("replication_lag_seconds", "How far the replica is behind its primary. It grows while the link is down.",
			func(x *Sample) float64 { return x.Link.Lag(x.Now).Seconds() }),
		gauge("replication_lag_frames", "Changes that the replica lacked when its primary last replied.",
			func(x *Sample) uint64 { return x.Link.Behind }),
		counter("replication_connects_total", "Successful connections to the primary.",
			func(x *Sample) uint64 { return x.Link.Connects }),
		counter("replication_full_copies_total", "Full resyncs received from the primary.",
			func(x *Sample) uint64 { return x.Link.FullCopies }),
	},
}

var feedGroup = group{
	title: "Change feed (CDC)",
	note: "The label `consumer` is the name from `CLIENT SETNAME`. Connections with the same name, or with none, are " +
		"one consumer. Only the 100 connected consumers with the greatest lag have series.",
	metrics: []metric{
		counter("feed_frames_total", "Changes delivered to consumers.",
			func(x *Sample) uint64 { return x.FeedFrames }),
		counter("feed_resyncs_total", "Times that a consumer's position was no longer available.",
			func(x *Sample) uint64 { return x.FeedResyncs }),
		perConsumer("feed_consumer_lag_frames", "Changes after the position in the consumer's last request, including "+
			"those that its PREFIX filters out.",
			func(c *namedConsumer) uint64 { return c.behind }),
		perConsumer("feed_consumer_idle_seconds", "Time since the consumer's last request.",
			func(c *namedConsumer) float64 { return c.idle.Seconds() }),
	},
}
