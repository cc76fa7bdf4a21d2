package config

import (
	"math"
	"time"
)

const maxInt = math.MaxInt32

// redisKeys are the other parameters of Redis 7.2, with Redis's defaults. Those that call acts
// have an effect. The others (Compat) are only stored and reported. Parameters that Redis cannot
// change at run time, and for which kevy has no equivalent, are Fixed.
func redisKeys() []Key {
	rows := redisStructureKeys()
	rows = append(rows, redisServerKeys()...)
	rows = append(rows, redisPersistenceKeys()...)
	rows = append(rows, redisReplicationKeys()...)
	rows = append(rows, redisClusterKeys()...)
	rows = append(rows, redisTLSKeys()...)
	rows = append(rows, redisFixedKeys()...)
	for i := range rows {
		row := &rows[i]
		if row.Apply != 0 {
			continue
		}
		row.Compat, row.Apply = true, OnUse
		if row.Fixed {
			row.Apply = AtStart
		}
		if row.Help == "" {
			row.Help = noEffect
		}
	}
	return rows
}

const noEffect = "Redis parameter: stored and reported, no effect"

// acts returns k as a parameter that the server reads. With the help noEffect it stays Compat: hz,
// for example, only shows in INFO.
func (k Key) acts(apply Apply, field func(*Config) any, help string) Key {
	k.Apply, k.field = apply, field
	k.Help, k.Compat = help, help == noEffect
	return k
}

func flag(name, value string, aliases ...string) Key {
	return Key{Name: name, Kind: Bool, Default: value, Aliases: aliases}
}

func number(name, value string, low, high int64, aliases ...string) Key {
	return Key{Name: name, Kind: Int, Default: value, Min: low, Max: high, Aliases: aliases}
}

func size(name, value string, low int64, aliases ...string) Key {
	return Key{Name: name, Kind: Size, Default: value, Min: low, Aliases: aliases}
}

func word(name, value string, words ...string) Key {
	return Key{Name: name, Kind: Enum, Default: value, Enum: words}
}

func text(name, value string, aliases ...string) Key {
	return Key{Name: name, Kind: Text, Default: value, Aliases: aliases}
}

func fixed(name, value string) Key {
	return Key{Name: name, Kind: Text, Default: value, Fixed: true}
}

// only returns a parameter that has a single allowed value.
func only(name, value string) Key {
	return Key{Name: name, Kind: Enum, Default: value, Enum: []string{value}, Help: "Redis parameter: this value only"}
}

// counting returns k as a number of this unit of time.
func counting(unit time.Duration, k Key) Key {
	k.Unit = unit
	return k
}

// countingBytes returns k as a number of bytes that may be negative, which a Size can't be.
func countingBytes(k Key) Key {
	k.Bytes = true
	return k
}

func hidden(k Key) Key {
	k.Hidden = true
	return k
}

// redisStructureKeys say how Redis stores values.
func redisStructureKeys() []Key {
	return []Key{
		number("hash-max-listpack-entries", "512", 0, 0, "hash-max-ziplist-entries").
			acts(ToEncodings, func(c *Config) any { return &c.HashMaxEntries },
				"maximum fields of a hash that OBJECT ENCODING reports as listpack"),
		size("hash-max-listpack-value", "64", 0, "hash-max-ziplist-value").
			acts(ToEncodings, func(c *Config) any { return &c.HashMaxValue },
				"longest field or value of such a hash"),
		number("set-max-intset-entries", "512", 0, 0).
			acts(ToEncodings, func(c *Config) any { return &c.SetMaxIntsetEntries },
				"maximum members of a set that OBJECT ENCODING reports as intset"),
		number("set-max-listpack-entries", "128", 0, 0).
			acts(ToEncodings, func(c *Config) any { return &c.SetMaxEntries },
				"maximum members of a set that OBJECT ENCODING reports as listpack"),
		size("set-max-listpack-value", "64", 0).
			acts(ToEncodings, func(c *Config) any { return &c.SetMaxValue },
				"longest member of such a set"),
		number("zset-max-listpack-entries", "128", 0, 0, "zset-max-ziplist-entries").
			acts(ToEncodings, func(c *Config) any { return &c.ZSetMaxEntries },
				"maximum members of a sorted set that OBJECT ENCODING reports as listpack"),
		size("zset-max-listpack-value", "64", 0, "zset-max-ziplist-value").
			acts(ToEncodings, func(c *Config) any { return &c.ZSetMaxValue },
				"longest member of such a sorted set"),
		number("list-max-listpack-size", "-2", math.MinInt32, maxInt, "list-max-ziplist-size").
			acts(ToEncodings, func(c *Config) any { return &c.ListMaxSize },
				"largest list that OBJECT ENCODING calls a listpack: elements, or -1 to -5 for 4, 8, 16, 32 or 64 kb"),
		number("list-compress-depth", "0", 0, maxInt),
		size("stream-node-max-bytes", "4096", 0).
			acts(ToEncodings, func(c *Config) any { return &c.StreamNodeMaxBytes },
				noEffect),
		number("stream-node-max-entries", "100", 0, 0).
			acts(ToEncodings, func(c *Config) any { return &c.StreamNodeMaxEntries },
				"entries that XADD and XTRIM with ~ remove together, at most 100"),
		counting(time.Second, number("stream-idmp-duration", "100", 1, 86_400)).
			acts(ToEncodings, func(c *Config) any { return &c.StreamIDMPDuration },
				"seconds for which a new stream remembers the IDs of producers (XADD IDMP)"),
		number("stream-idmp-maxsize", "100", 1, 10_000).
			acts(ToEncodings, func(c *Config) any { return &c.StreamIDMPMaxSize },
				"how many IDs of each producer a new stream remembers"),
		size("hll-sparse-max-bytes", "3000", 0).
			acts(ToEncodings, func(c *Config) any { return &c.HLLSparseMaxBytes },
				"largest HyperLogLog in the sparse format"),
		number("lfu-log-factor", "10", 0, maxInt).
			acts(ToEviction, func(c *Config) any { return &c.LFULogFactor },
				"how slowly the LFU counter of a key grows"),
		counting(time.Minute, number("lfu-decay-time", "1", 0, maxInt)).
			acts(ToEviction, func(c *Config) any { return &c.LFUDecayTime },
				"minutes after which the LFU counter of an unused key falls by one"),
		number("maxmemory-samples", "5", 1, maxInt).
			acts(ToEviction, func(c *Config) any { return &c.MaxMemorySamples },
				"number of keys sampled for each eviction"),
		number("maxmemory-eviction-tenacity", "10", 0, 100).
			acts(ToEviction, func(c *Config) any { return &c.EvictionTenacity },
				"how long one eviction may delay commands: 0 shortest, 100 as long as it takes"),
		Key{Name: "maxmemory-clients", Kind: SizePercent, Default: "0"}.
			acts(ToClientMemory, func(c *Config) any { return &c.MaxMemoryClients },
				"memory of all clients above which the largest are disconnected: bytes, or % of maxmemory; 0: no limit"),
		number("active-expire-effort", "1", 1, 10),
		flag("activerehashing", "yes"),
		flag("lazyfree-lazy-eviction", "no"),
		flag("lazyfree-lazy-expire", "no"),
		flag("lazyfree-lazy-server-del", "no"),
		flag("lazyfree-lazy-user-del", "no"),
		flag("lazyfree-lazy-user-flush", "no"),
		flag("activedefrag", "no"),
		size("active-defrag-ignore-bytes", "104857600", 1),
		number("active-defrag-threshold-lower", "10", 0, 1000),
		number("active-defrag-threshold-upper", "100", 0, 1000),
		number("active-defrag-cycle-min", "1", 1, 99),
		number("active-defrag-cycle-max", "25", 1, 99),
		number("active-defrag-max-scan-fields", "1000", 1, 0),
		flag("jemalloc-bg-thread", "yes"),
		number("tracking-table-max-keys", "1000000", 0, 0).
			acts(ToTracking, func(c *Config) any { return &c.TrackingMaxKeys },
				"maximum number of keys tracked for client-side caching; 0: no limit"),
		word("sanitize-dump-payload", "no", "no", "yes", "clients"),
	}
}

// redisServerKeys concern clients, scripts and monitoring.
func redisServerKeys() []Key {
	return []Key{
		counting(time.Microsecond, number("slowlog-log-slower-than", "10000", -1, 0, "commandlog-execution-slower-than")).
			acts(ToCommandLogs, func(c *Config) any { return &c.SlowLog.Threshold },
				"SLOWLOG records commands that take at least this many microseconds; -1: off"),
		number("slowlog-max-len", "128", 0, 0, "commandlog-slow-execution-max-len").
			acts(ToCommandLogs, func(c *Config) any { return &c.SlowLog.MaxLen },
				"maximum entries of SLOWLOG"),
		countingBytes(number("commandlog-request-larger-than", "1048576", -1, 0)).
			acts(ToCommandLogs, func(c *Config) any { return &c.LargeRequestLog.Threshold },
				"COMMANDLOG records requests from this size on; -1: off"),
		number("commandlog-large-request-max-len", "128", 0, 0).
			acts(ToCommandLogs, func(c *Config) any { return &c.LargeRequestLog.MaxLen },
				"maximum entries of COMMANDLOG for large requests"),
		countingBytes(number("commandlog-reply-larger-than", "1048576", -1, 0)).
			acts(ToCommandLogs, func(c *Config) any { return &c.LargeReplyLog.Threshold },
				"COMMANDLOG records replies from this size on; -1: off"),
		number("commandlog-large-reply-max-len", "128", 0, 0).
			acts(ToCommandLogs, func(c *Config) any { return &c.LargeReplyLog.MaxLen },
				"maximum entries of COMMANDLOG for large replies"),
		number("acllog-max-len", "128", 0, 0).
			acts(ToACL, func(c *Config) any { return &c.ACLLogMaxLen },
				"maximum entries of ACL LOG"),
		counting(time.Millisecond, number("latency-monitor-threshold", "0", 0, 0)).
			acts(ToLatencyMonitor, func(c *Config) any { return &c.LatencyThreshold },
				"LATENCY records events that take at least this many milliseconds; 0: off"),
		flag("latency-tracking", "yes").
			acts(ToHistograms, func(c *Config) any { return &c.LatencyTracking },
				"measure the latency of each command"),
		Key{Name: "latency-tracking-info-percentiles", Kind: Percentiles, Default: "50 99 99.9"}.
			acts(OnUse, func(c *Config) any { return &c.LatencyPercentiles },
				"percentiles that INFO latencystats shows"),
		Key{Name: "notify-keyspace-events", Kind: Events}.
			acts(ToEvents, func(c *Config) any { return &c.KeyspaceEvents },
				"classes of keyspace notifications that are published; empty: none"),
		counting(time.Millisecond, number("busy-reply-threshold", "5000", 0, 0, "lua-time-limit")).
			acts(OnUse, func(c *Config) any { return &c.BusyReplyThreshold },
				"milliseconds after which other clients get BUSY while a script runs; 0: never"),
		Key{Name: "hz", Kind: Int, Default: "10", Max: maxInt, Least: 1, Most: 500}.
			acts(OnUse, func(c *Config) any { return &c.Hz },
				noEffect),
		flag("dynamic-hz", "yes"),
		word("acl-pubsub-default", "resetchannels", "allchannels", "resetchannels").
			acts(ToACL, func(c *Config) any { return &c.ACLPubSubDefault },
				"whether a new ACL user may use all channels or none"),
		flag("crash-log-enabled", "yes"),
		flag("crash-memcheck-enabled", "yes"),
		word("oom-score-adj", "no", "no", "yes", "relative", "absolute"),
		text("oom-score-adj-values", "0 200 800"),
		text("proc-title-template", "{title} {listen-addr} {server-mode}"),
		text("ignore-warnings", ""),
		text("bind-source-addr", "").
			acts(OnUse, func(c *Config) any { return &c.BindSourceAddr },
				"local address of connections to the primary"),
		text("locale-collate", ""),
		Key{Name: "shutdown-on-sigint", Kind: List, Default: "default", Enum: shutdownWords()}.
			acts(OnUse, func(c *Config) any { return &c.ShutdownOnSigint },
				"options of SHUTDOWN that apply to SIGINT"),
		Key{Name: "shutdown-on-sigterm", Kind: List, Default: "default", Enum: shutdownWords()}.
			acts(OnUse, func(c *Config) any { return &c.ShutdownOnSigterm },
				"options of SHUTDOWN that apply to SIGTERM"),
		word("propagation-error-behavior", "ignore", "ignore", "panic", "panic-on-replicas"),
		hidden(flag("use-exit-on-panic", "no")),
		hidden(number("watchdog-period", "0", 0, maxInt)),
		hidden(number("key-load-delay", "0", math.MinInt32, maxInt)),
		hidden(number("rdb-key-save-delay", "0", math.MinInt32, maxInt)),
		hidden(size("loading-process-events-interval-bytes", "2097152", 1024)),
	}
}

func shutdownWords() []string { return []string{"default", "save", "nosave", "now", "force"} }

// redisPersistenceKeys concern RDB and AOF files, which kevy does not have.
func redisPersistenceKeys() []Key {
	return []Key{
		{
			Name: "appendonly", Kind: Enum, Default: "yes", Enum: []string{"yes"},
			Help: "yes, unless in-memory: the log is the primary data structure",
		},
		flag("no-appendfsync-on-rewrite", "no"),
		flag("aof-load-truncated", "yes"),
		flag("aof-use-rdb-preamble", "yes"),
		flag("aof-timestamp-enabled", "no"),
		flag("aof-rewrite-incremental-fsync", "yes"),
		hidden(flag("aof-disable-auto-gc", "no")),
		flag("rdb-save-incremental-fsync", "yes"),
		flag("rdbcompression", "yes").
			acts(ToEncodings, func(c *Config) any { return &c.RDBCompression },
				"compress strings in DUMP and in copies for Redis replicas"),
		text("dbfilename", "").
			acts(OnUse, func(c *Config) any { return &c.DBFilename },
				"RDB file in dir that SAVE and BGSAVE write after their snapshot, for backup jobs; empty: none"),
		word("dump-format", "redis", "redis", "valkey").
			acts(ToEncodings, func(c *Config) any { return &c.DumpFormat },
				"which server can load DUMP payloads and RDB files with hash field TTLs: Redis 7.4 and later, or Valkey 9 and "+
					"later"),
		flag("rdb-del-sync-files", "no"),
	}
}

// redisReplicationKeys concern replication.
func redisReplicationKeys() []Key {
	return []Key{
		Key{Name: "replicaof", Aliases: []string{"slaveof"}, Kind: Source}.
			acts(AtStart, func(c *Config) any { return &c.ReplicaOf },
				"the primary to follow: HOST PORT; at run time REPLICAOF changes it"),
		flag("replica-serve-stale-data", "yes", "slave-serve-stale-data").
			acts(ToReplication, func(c *Config) any { return &c.ServeStaleData },
				"serve reads while the link to the primary is down"),
		flag("replica-read-only", "yes", "slave-read-only"),
		flag("replica-lazy-flush", "no", "slave-lazy-flush"),
		flag("replica-ignore-maxmemory", "yes", "slave-ignore-maxmemory"),
		flag("replica-ignore-disk-write-errors", "no"),
		flag("replica-announced", "yes").
			acts(OnUse, func(c *Config) any { return &c.Announced },
				"show this replica to Sentinel"),
		text("replica-announce-ip", "", "slave-announce-ip").
			acts(OnUse, func(c *Config) any { return &c.AnnounceIP },
				"IP address or host name that this replica reports to its primary"),
		number("replica-announce-port", "0", 0, 65535, "slave-announce-port").
			acts(OnUse, func(c *Config) any { return &c.AnnouncePort },
				"port that this replica reports to its primary; 0: the one it listens on"),
		number("replica-priority", "100", 0, maxInt, "slave-priority").
			acts(OnUse, func(c *Config) any { return &c.ReplicaPriority },
				"in a failover Sentinel promotes the replica with the lowest value; 0: never this one"),
		flag("replica-leave-out", "no").
			acts(OnUse, func(c *Config) any { return &c.ReplicaLeaveOut },
				"as a replica of Redis, skip data of modules; such a replica can't be promoted"),
		flag("repl-disable-tcp-nodelay", "no"),
		flag("repl-diskless-sync", "yes"),
		number("repl-diskless-sync-delay", "5", 0, maxInt),
		number("repl-diskless-sync-max-replicas", "0", 0, maxInt),
		word("repl-diskless-load", "disabled", "disabled", "on-empty-db", "swapdb"),
		counting(time.Second, number("repl-timeout", "60", 1, maxInt)).
			acts(OnUse, func(c *Config) any { return &c.ReplTimeout },
				"seconds of silence after which a replication link is closed"),
		number("repl-ping-replica-period", "10", 1, maxInt, "repl-ping-slave-period"),
		Key{Name: "repl-backlog-size", Kind: Size, Default: "1048576", Min: 1, Least: 16 << 10, Most: math.MaxInt64}.
			acts(OnUse, func(c *Config) any { return &c.ReplBacklogSize },
				"backlog for each Redis replica, which allows a partial resync after a disconnect"),
		counting(time.Second, number("repl-backlog-ttl", "3600", 0, 0)).
			acts(OnUse, func(c *Config) any { return &c.ReplBacklogTTL },
				"seconds for which the backlog of a disconnected Redis replica is kept; 0: for ever"),
		number("min-replicas-to-write", "0", 0, maxInt, "min-slaves-to-write").
			acts(ToReplication, func(c *Config) any { return &c.MinReplicasToWrite },
				"refuse writes with fewer replicas than this; 0: never"),
		counting(time.Second, number("min-replicas-max-lag", "10", 0, maxInt, "min-slaves-max-lag")).
			acts(ToReplication, func(c *Config) any { return &c.MinReplicasMaxLag },
				"seconds of silence after which a replica does not count for min-replicas-to-write"),
		secret(text("masteruser", "")).
			acts(OnUse, func(c *Config) any { return &c.MasterUser },
				"user that logs in to the primary; empty: the default user"),
		secret(text("masterauth", "")).
			acts(OnUse, func(c *Config) any { return &c.MasterAuth },
				"password for the primary"),
	}
}

// redisClusterKeys are stored. Most of them adjust the cluster bus, which kevy does not have.
func redisClusterKeys() []Key {
	return []Key{
		flag("cluster-require-full-coverage", "yes"),
		flag("cluster-replica-no-failover", "no", "cluster-slave-no-failover"),
		flag("cluster-allow-reads-when-down", "no"),
		flag("cluster-allow-pubsubshard-when-down", "yes"),
		flag("cluster-allow-replica-migration", "yes"),
		number("cluster-replica-validity-factor", "10", 0, maxInt, "cluster-slave-validity-factor"),
		number("cluster-migration-barrier", "1", 0, maxInt),
		number("cluster-node-timeout", "15000", 0, 0),
		hidden(number("cluster-ping-interval", "1000", 1, maxInt)),
		text("cluster-announce-human-nodename", ""),
		size("cluster-link-sendbuf-limit", "0", 0),
		word("cluster-preferred-endpoint-type", "ip", "ip", "hostname", "unknown-endpoint"),
	}
}

// redisTLSKeys are the TLS parameters of Redis that are not in tlsKeys. Go's TLS library decides
// these things.
func redisTLSKeys() []Key {
	return []Key{
		secret(only("tls-key-file-pass", "")),
		only("tls-client-cert-file", ""),
		only("tls-client-key-file", ""),
		secret(only("tls-client-key-file-pass", "")),
		only("tls-dh-params-file", ""),
		only("tls-ciphers", ""),
		only("tls-ciphersuites", ""),
		only("tls-prefer-server-ciphers", "no"),
		only("tls-session-caching", "yes"), // session tickets, which need no memory on the server
		only("tls-session-cache-size", "0"),
		only("tls-session-cache-timeout", "604800"),
	}
}

// redisFixedKeys describe facts about this server under the names that Redis uses.
func redisFixedKeys() []Key {
	return []Key{
		fixed("cluster-config-file", ""),
		fixed("supervised", "no"),
		fixed("always-show-logo", "no"),
		fixed("set-proc-title", "no"),
		fixed("disable-thp", "no"),
		fixed("io-threads", "1"),
		fixed("io-threads-do-reads", "no"),
		fixed("socket-mark-id", "0"),
		fixed("syslog-enabled", "no"),
		fixed("syslog-ident", "redis"),
		fixed("syslog-facility", "local0"),
		fixed("server_cpulist", ""),
		fixed("bio_cpulist", ""),
		fixed("aof_rewrite_cpulist", ""),
		fixed("bgsave_cpulist", ""),
		fixed("rdbchecksum", "yes"),
		fixed("appendfilename", ""), // a backup job must not copy a file that kevy does not write
		fixed("appenddirname", ""),
		fixed("enable-protected-configs", "no"),
		fixed("enable-module-command", "no"),
	}
}
