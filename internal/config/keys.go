package config

import (
	"math"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
)

// ownKeys are the settings that have an effect in kevy.
func ownKeys() []Key {
	rows := append(networkKeys(), tlsKeys()...)
	rows = append(rows, accessKeys()...)
	rows = append(rows, clientKeys()...)
	rows = append(rows, processKeys()...)
	rows = append(rows, storageKeys()...)
	rows = append(rows, snapshotKeys()...)
	rows = append(rows, feedKeys()...)
	return append(rows, archiveKeys()...)
}

// networkKeys say where the server listens.
func networkKeys() []Key {
	return []Key{
		{
			Name: "bind", Kind: List, Default: "127.0.0.1", Again: true, Max: 16,
			Help: "IP addresses to listen on; *: all IPv4 addresses, ::*: all IPv6 addresses; prefix an address with - to " +
				"skip it if this machine lacks it, as in -::1",
			Apply: ToPorts, field: func(c *Config) any { return &c.Bind },
		},
		{
			Name: "port", Kind: Int, Default: "6379", Max: 65535,
			Help:  "TCP port without TLS; 0: none",
			Apply: ToPorts, field: func(c *Config) any { return &c.Port },
		},
		{
			Name: "unixsocket", Kind: Text, Path: true,
			Help:  "path of a Unix socket to listen on as well",
			Apply: AtStart, field: func(c *Config) any { return &c.UnixSocket },
		},
		{
			Name: "unixsocketperm", Kind: Octal, Default: "0", Max: 0o777,
			Help:  "permissions of the Unix socket, octal; 0: set by the umask",
			Apply: AtStart, field: func(c *Config) any { return &c.UnixSocketPerm },
		},
		{
			Name: "metrics-port", Kind: Int, Default: "0", Max: 65535,
			Help:  "HTTP port that serves /metrics for Prometheus, on the addresses of bind; 0: none",
			Apply: ToPorts, field: func(c *Config) any { return &c.MetricsPort },
		},
		{
			Name: "console-port", Kind: Int, Default: "0", Max: 65535,
			Help:  "HTTP port of the web console, which shows history and restores keys; 0: none",
			Apply: ToPorts, field: func(c *Config) any { return &c.ConsolePort },
		},
		{
			Name: "console-bind", Kind: List, Default: "127.0.0.1", Max: 16,
			Help:  "IP addresses on which the console listens, written as for bind",
			Apply: ToPorts, field: func(c *Config) any { return &c.ConsoleBind },
		},
		{
			Name: "tcp-backlog", Kind: Int, Default: "511", Max: math.MaxInt32,
			Help:  "has no effect: the kernel's somaxconn decides",
			Apply: AtStart, field: func(c *Config) any { return &c.TCPBacklog },
		},
		{
			Name: "tcp-keepalive", Kind: Int, Unit: time.Second, Default: "300", Max: math.MaxInt32,
			Help:  "seconds between TCP keep-alive probes; 0: no probes",
			Apply: ToKeepAlive, field: func(c *Config) any { return &c.TCPKeepalive },
		},
	}
}

// tlsKeys are the settings for TLS.
func tlsKeys() []Key {
	return []Key{
		{
			Name: "tls-port", Kind: Int, Default: "0", Max: 65535,
			Help:  "TCP port that speaks TLS; 0: none",
			Apply: ToPorts, field: func(c *Config) any { return &c.TLSPort },
		},
		{
			Name: "tls-cert-file", Kind: Text, Path: true, Again: true,
			Help:  "PEM file of the server's certificate",
			Apply: ToTLS, field: func(c *Config) any { return &c.TLSCert },
		},
		{
			Name: "tls-key-file", Kind: Text, Path: true, Again: true,
			Help:  "PEM file of the certificate's private key",
			Apply: ToTLS, field: func(c *Config) any { return &c.TLSKey },
		},
		{
			Name: "tls-ca-cert-file", Kind: Text, Path: true, Again: true,
			Help:  "PEM file of the CA certificates that verify clients and the primary",
			Apply: ToTLS, field: func(c *Config) any { return &c.TLSCACert },
		},
		{
			Name: "tls-ca-cert-dir", Kind: Text, Path: true, Again: true,
			Help:  "directory of further CA certificates, under the names that openssl rehash gives them",
			Apply: ToTLS, field: func(c *Config) any { return &c.TLSCADir },
		},
		{
			Name: "tls-auth-clients", Kind: Enum, Default: "yes", Enum: []string{"no", "yes", "optional"},
			Help:  "whether TLS clients need a client certificate (mutual TLS); optional: one is verified if it is sent",
			Apply: ToTLS, field: func(c *Config) any { return &c.TLSAuthClients },
		},
		{
			Name: "tls-protocols", Kind: Text,
			Help:  "allowed versions of TLS; empty: TLSv1.2 TLSv1.3",
			Apply: ToTLS, field: func(c *Config) any { return &c.TLSProtocols },
		},
		{
			Name: "tls-replication", Kind: Bool, Default: "no",
			Help:  "connect to the primary (replicaof) with TLS",
			Apply: OnUse, field: func(c *Config) any { return &c.TLSReplication },
		},
		{
			Name: "tls-cluster", Kind: Enum, Default: "no", Enum: []string{"no", "yes"},
			Help:  "connect to the target of MIGRATE with TLS; the links between nodes follow tls-replication",
			Apply: OnUse, field: func(c *Config) any { return &c.TLSCluster },
		},
		{
			Name: "tls-verify-name", Kind: Bool, Default: "no",
			Help:  "check the host name in other servers' certificates also with tls-ca-cert-file",
			Apply: OnUse, field: func(c *Config) any { return &c.TLSVerifyName },
		},
	}
}

// clientKeys limit what clients may do.
func clientKeys() []Key {
	return []Key{
		{
			Name: "timeout", Kind: Int, Unit: time.Second, Default: "0", Max: math.MaxInt32,
			Help:  "seconds after which an idle client is disconnected; 0: never",
			Apply: ToIdleTimeout, field: func(c *Config) any { return &c.Timeout },
		},
		{
			Name: "maxclients", Kind: Int, Default: "10000", Min: 1, Max: math.MaxUint32,
			Help:  "maximum number of connected clients; further connections are refused",
			Apply: ToMaxClients, field: func(c *Config) any { return &c.MaxClients },
		},
		{
			Name: "databases", Kind: Int, Default: "16", Min: 1, Max: 1 << 16,
			Help:  "number of databases that clients may select",
			Apply: AtStart, field: func(c *Config) any { return &c.Databases },
		},
		{
			Name: "proto-max-bulk-len", Kind: Size, Default: "512mb", Min: 1 << 20,
			Help:  "largest single argument of a request",
			Apply: ToMaxBulk, field: func(c *Config) any { return &c.ProtoMaxBulkLen },
		},
		{
			Name: "client-query-buffer-limit", Kind: Size, Default: "1gb", Min: 1 << 20,
			Help:  "largest unfinished request of one client",
			Apply: ToQueryBuffer, field: func(c *Config) any { return &c.QueryBufLimit },
		},
		{
			Name: "client-output-buffer-limit", Kind: OutputBounds,
			Default: "normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60",
			Help:    "limits on unread replies, above which a client is disconnected: CLASS HARD SOFT SECONDS ...",
			Apply:   ToOutputLimits, field: func(c *Config) any { return &c.OutputLimits },
		},
		{
			Name: "client-default-resp", Kind: Int, Default: "2", Min: 2, Max: 3,
			Help:  "RESP version of a connection until HELLO changes it",
			Apply: OnUse, field: func(c *Config) any { return &c.DefaultRESP },
		},
		{
			Name: "redis-version", Kind: Version, Default: "7.2.4",
			Help: "version of Redis that HELLO and INFO report; some clients use features only from a certain version on, " +
				"such as client-side caching from 7.4.0 on",
			Apply: OnUse, field: func(c *Config) any { return &c.RedisVersion },
		},
		{
			Name: "enable-debug-command", Kind: Enum, Default: "no",
			Enum:  []string{"no", "yes", "local"},
			Help:  "whether DEBUG may be used; local: only by clients on this machine",
			Apply: AtStart, field: func(c *Config) any { return &c.DebugCommand },
		},
	}
}

// accessKeys say who may connect.
func accessKeys() []Key {
	return []Key{
		{
			Name: "protected-mode", Kind: Bool, Default: "yes",
			Help:  "refuse remote clients while the default user has no password",
			Apply: OnUse, field: func(c *Config) any { return &c.ProtectedMode },
		},
		{
			Name: "requirepass", Kind: Text, Secret: true,
			Help:  "password of the default user; empty: none needed",
			Apply: ToPassword, field: func(c *Config) any { return &c.RequirePass },
		},
		{
			Name: "requirepass-file", Kind: Text, Path: true,
			Help:  "file with that password, such as a secret of Docker or Kubernetes; read at startup",
			Apply: AtStart, field: func(c *Config) any { return &c.RequirePassFile },
		},
		{
			Name: "aclfile", Kind: Text, Path: true,
			Help:  "ACL file with the users, read at startup; ACL LOAD and ACL SAVE use it",
			Apply: AtStart, field: func(c *Config) any { return &c.ACLFile },
		},
		{
			Name: "user", Local: "users", Kind: Users, Private: true, Secret: true,
			Help: "a user and its ACL rules: name rule ...; one flag for each user, an array in the file, lines in the " +
				"environment",
			Apply: AtStart, field: func(c *Config) any { return &c.Users },
		},
	}
}

// processKeys are the settings for the process.
func processKeys() []Key {
	return []Key{
		{
			Name: "loops", Kind: Int, Default: "0", Max: 1024,
			Help:  "threads that serve connections; 0: half the CPUs",
			Apply: AtStart, field: func(c *Config) any { return &c.Loops },
		},
		{
			Name: "shutdown-timeout", Kind: Int, Unit: time.Second, Default: "10", Max: math.MaxInt32,
			Help:  "seconds that a shutdown may take, including the last upload to the archive; then the process exits anyway",
			Apply: OnUse, field: func(c *Config) any { return &c.ShutdownTimeout },
		},
		{
			Name: "loglevel", Kind: Enum, Default: "notice",
			Enum:  []string{"debug", "verbose", "notice", "warning", "nothing"},
			Help:  "lowest level of messages in the server's log",
			Apply: ToLogLevel, field: func(c *Config) any { return &c.LogLevel },
		},
		{
			Name: "logformat", Kind: Enum, Default: "text", Enum: []string{"text", "json"},
			Help:  "format of the server's log",
			Apply: AtStart, field: func(c *Config) any { return &c.LogFormat },
		},
		{
			Name: "logfile", Kind: Text, Path: true,
			Help:  "file for the server's log; log rotation may rename it at any time; empty: stderr",
			Apply: AtStart, field: func(c *Config) any { return &c.LogFile },
		},
		{
			Name: "pidfile", Kind: Text, Path: true,
			Help:  "file that has the process ID while the server runs; empty: none",
			Apply: AtStart, field: func(c *Config) any { return &c.PIDFile },
		},
		{
			Name: "daemonize", Kind: Bool, Default: "no",
			Help:  "run in the background: the command returns once the server accepts clients; only logfile gets the log",
			Apply: AtStart, field: func(c *Config) any { return &c.Daemonize },
		},
	}
}

// storageKeys are the settings for data and memory.
func storageKeys() []Key {
	return []Key{
		{
			Name: "dir", Kind: Text, Path: true, Default: "./kevy-data",
			Help:  "data directory",
			Apply: AtStart, field: func(c *Config) any { return &c.Dir },
		},
		{
			Name: "import-on-start", Kind: Enum, Default: "auto", Enum: []string{"auto", "yes", "no"},
			Help: "if dir has the RDB or AOF files of Redis and no store, import them first, except on a replica; " +
				"auto: if the program is called redis-server or valkey-server",
			Apply: AtStart, field: func(c *Config) any { return &c.ImportOnStart },
		},
		{
			Name: "in-memory", Kind: Enum, Default: "no", Enum: []string{"no", "yes", "auto"},
			Help: "write no data to dir, and keep a short history; auto, the default of redis-server and valkey-server: " +
				"if save is given as empty, appendonly is not yes, and dir has no store and is a tmpfs or not writable",
			Apply: AtStart, field: func(c *Config) any { return &c.InMemory },
		},
		{
			Name: "shards", Kind: Int, Default: "0", Max: 32,
			Help:  "shards of a new data directory, at most 32; 0: one for each CPU, at most 16",
			Apply: AtStart, field: func(c *Config) any { return &c.Shards },
		},
		{
			Name: "appendfsync", Kind: Enum, Default: "everysec",
			Enum: []string{"everysec", "always", "no"},
			Help: "when to fsync the change log: always before the reply, everysec once a second, no when the operating " +
				"system chooses",
			Apply: ToFsync, field: func(c *Config) any { return &c.AppendFsync },
		},
		{
			Name: "maxmemory", Kind: Size, Default: "0",
			Help:  "memory limit, above which keys are evicted or writes refused; 0: no limit",
			Apply: ToMaxMemory, field: func(c *Config) any { return &c.MaxMemory },
		},
		{
			Name: "memory-limit", Kind: Size, Default: "0",
			Help: "memory that the process may use in all, if that is less than its container or machine shows, as under " +
				"the limit of a pod; 0: as shown",
			Apply: OnUse, field: func(c *Config) any { return &c.MemoryLimit },
		},
		{
			Name: "maxmemory-policy", Kind: Enum, Default: "noeviction",
			Enum: []string{
				"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
				"allkeys-lru", "allkeys-lfu", "allkeys-random", "noeviction",
			},
			Help:  "eviction policy above maxmemory; volatile-*: only keys with a TTL; noeviction: refuse writes",
			Apply: ToEviction, field: func(c *Config) any { return &c.MaxMemoryPolicy },
		},
	}
}

// snapshotKeys say when snapshots are taken and how many are kept. The log alone keeps the data
// safe, and a snapshot only limits the log's size. So by default the growth of the log triggers
// snapshots, and there are no rules of time.
func snapshotKeys() []Key {
	return []Key{
		{
			Name: "save", Kind: SaveRules,
			Help: "take a snapshot after SECONDS if there were at least CHANGES writes: SECONDS CHANGES ...; called " +
				"redis-server or valkey-server, kevy also writes the RDB file then, by default with Redis's rules",
			Apply: ToSnapshots, field: func(c *Config) any { return &c.Save },
		},
		{
			Name: "auto-aof-rewrite-percentage", Section: "snapshot", Local: "growth_percentage", Kind: Int,
			Default: "100", Max: math.MaxInt32,
			Help: "take a snapshot when the log since the last one reaches this percentage of that snapshot's size; " +
				"0: never; if it is not set, up to 300 while the history has room",
			Apply: ToSnapshots, field: func(c *Config) any { return &c.GrowthPercent },
		},
		{
			Name: "auto-aof-rewrite-min-size", Section: "snapshot", Local: "growth_min_size", Kind: Size,
			Default: "64mb",
			Help:    "no automatic snapshot while snapshot and log together are smaller than this",
			Apply:   ToSnapshots, field: func(c *Config) any { return &c.GrowthMin },
		},
		{
			Name: "stop-writes-on-bgsave-error", Kind: Bool, Default: "yes",
			Help:  "refuse writes after a failed snapshot, if there are save rules",
			Apply: ToSnapshots, field: func(c *Config) any { return &c.StopWrites },
		},
		{
			Name: "snapshot-keep", Section: "snapshot", Kind: Int, Default: "2", Min: 1, Max: 1 << 20,
			Help:  "number of snapshot sets to keep, including the newest",
			Apply: ToSnapshots, field: func(c *Config) any { return &c.SnapshotKeep },
		},
		{
			Name: "snapshot-keep-time", Section: "snapshot", Kind: Duration, Default: "0",
			Help:  "also keep all snapshot sets younger than this",
			Apply: ToSnapshots, field: func(c *Config) any { return &c.SnapshotKeepTime },
		},
	}
}

// feedKeys are the settings for the change feed and its log.
func feedKeys() []Key {
	return []Key{
		{
			Name: "feed-enabled", Section: "feed", Kind: Bool, Default: "yes",
			Help:  "serve the change feed (CDC): the FEED.* commands",
			Apply: AtStart, field: func(c *Config) any { return &c.FeedEnabled },
		},
		{
			Name: "feed-buffer-size", Section: "feed", Local: "feed_buffer_size", Kind: Size,
			Default: "64mb", Min: 1, Max: 1 << 30,
			Help:  "how much of each shard's newest log is kept for the feed, at most 1gb",
			Apply: AtStart, field: func(c *Config) any { return &c.FeedBufferSize },
		},
		{
			Name: "feed-retention", Section: "feed", Kind: Enum, Default: "auto",
			Enum: []string{"auto", "window", "log"},
			Help: "what consumers of the feed can read; window: feed-buffer-size; log: all log on the disk; " +
				"auto: log for FEED.FOLLOW, window for FEED.READ",
			Apply: AtStart, field: func(c *Config) any { return &c.FeedRetention },
		},
		{
			Name: "feed-old-values", Section: "feed", Kind: List, Quoted: true, Default: noPrefixes,
			Help:  `prefixes of the keys whose changes also record the old value, for WITHOLD; "": all keys`,
			Apply: ToOldValuePrefixes, field: func(c *Config) any { return &c.FeedOldValues },
		},
		{
			Name: "feed-old-values-max-size", Section: "feed", Kind: Size,
			Default: "1mb", Min: 1, Max: 128 << 20,
			Help:  "largest old value that is recorded, at most 128mb",
			Apply: ToOldValues, field: func(c *Config) any { return &c.FeedOldValuesMaxSize },
		},
		{
			Name: "log-keep-bytes", Section: "log", Kind: Size, Default: "0",
			Help:  "minimum log to keep for each shard, even above history-max-size",
			Apply: AtStart, field: func(c *Config) any { return &c.LogKeepBytes },
		},
		{
			Name: "log-keep-time", Section: "log", Kind: Duration, Default: "0",
			Help:  "keep all log younger than this, even above history-max-size",
			Apply: AtStart, field: func(c *Config) any { return &c.LogKeepTime },
		},
		{
			Name: "data-format", Section: "log", Kind: Enum, Default: "auto", Enum: dataformat.Settings(),
			Help: "format of the log. auto: the newest one that all nodes and replicas read; a number: that format, " +
				"without waiting for replicas outside a replica group",
			Apply: ToDataFormat, field: func(c *Config) any { return &c.DataFormat },
		},
		{
			Name: "log-seal-after", Section: "log", Kind: Duration, Default: "10m",
			Help:  "age at which a full log segment is compressed",
			Apply: AtStart, field: func(c *Config) any { return &c.LogSealAfter },
		},
		{
			Name: "log-segment-size", Section: "log", Kind: Size, Default: "64mb",
			Min: 64 << 10, Max: 4 << 30,
			Help:  "size at which a new log segment begins",
			Apply: AtStart, field: func(c *Config) any { return &c.LogSegmentSize },
		},
	}
}

// archiveKeys are the settings for the archive.
func archiveKeys() []Key {
	return []Key{
		{
			Name: "archive-url", Section: "archive", Kind: Text,
			Help: "where the continuous backup goes: file:///dir or s3://bucket/prefix?endpoint=...&region=...; empty: no " +
				"archive",
			Apply: ToArchive, field: func(c *Config) any { return &c.ArchiveURL },
		},
		{
			Name: "archive-interval", Section: "archive", Kind: Duration, Default: "60s",
			Help:  "how often new data is sent to the archive",
			Apply: ToArchive, field: func(c *Config) any { return &c.ArchiveInterval },
		},
		{
			Name: "archive-keep-time", Section: "archive", Kind: Duration, Default: "0",
			Help:  "retention of the archive: how far back point-in-time recovery reaches; 0: archive-keep-sets decides",
			Apply: ToArchive, field: func(c *Config) any { return &c.ArchiveKeepTime },
		},
		{
			Name: "archive-keep-sets", Section: "archive", Kind: Int, Default: "0", Max: 1 << 20,
			Help: "minimum number of snapshot sets in the archive; if this and archive-keep-time are 0, the archive keeps " +
				"everything",
			Apply: ToArchive, field: func(c *Config) any { return &c.ArchiveKeepSets },
		},
		{
			Name: "archive-key-file", Section: "archive", Kind: Text,
			Help:  "file of age identities with which the archive is encrypted; kevy archive keygen makes one",
			Apply: AtStart, field: func(c *Config) any { return &c.ArchiveKeyFile },
		},
		{
			Name: "archive-lock-time", Section: "archive", Kind: Duration, Default: "0",
			Help:  "no command of a client can remove a moment of this age or younger from the archive; 0: no lock",
			Apply: AtStart, field: func(c *Config) any { return &c.ArchiveLockTime },
		},
		{
			Name: "archive-restore-on-start", Section: "archive", Kind: Bool, Default: "no",
			Help:  "a single server with an empty data directory first restores the newest state of its archive",
			Apply: AtStart, field: func(c *Config) any { return &c.ArchiveRestoreOnStart },
		},
	}
}
