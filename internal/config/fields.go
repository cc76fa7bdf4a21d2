package config

// RedisSettings are the settings that the table takes over from Redis, with Redis's units.
type RedisSettings struct {
	// The limits up to which OBJECT ENCODING reports a compact encoding.
	HashMaxEntries, HashMaxValue                    int64
	SetMaxIntsetEntries, SetMaxEntries, SetMaxValue int64
	ZSetMaxEntries, ZSetMaxValue                    int64
	ListMaxSize                                     int64
	HLLSparseMaxBytes                               int64

	StreamNodeMaxEntries int64
	StreamNodeMaxBytes   int64
	StreamIDMPDuration   int64 // seconds
	StreamIDMPMaxSize    int64

	RDBCompression bool
	DumpFormat     string // redis or valkey
	DBFilename     string // empty means that SAVE and BGSAVE write no RDB file

	LFULogFactor     int64
	LFUDecayTime     int64 // minutes
	MaxMemorySamples int64
	EvictionTenacity int64
	MaxMemoryClients SizeOrPercent // a percentage is one of MaxMemory
	TrackingMaxKeys  int64

	SlowLog            CommandLog // the threshold is in microseconds
	LargeRequestLog    CommandLog // the threshold is in bytes
	LargeReplyLog      CommandLog // the threshold is in bytes
	LatencyThreshold   int64      // milliseconds
	LatencyTracking    bool
	LatencyPercentiles []float64
	KeyspaceEvents     string // one letter for each class
	BusyReplyThreshold int64  // milliseconds
	Hz                 int64  // only shown in INFO

	ACLLogMaxLen     int64
	ACLPubSubDefault string // allchannels or resetchannels

	ReplicaOf          HostPort // the zero value on a primary
	MasterUser         string
	MasterAuth         string
	BindSourceAddr     string
	MinReplicasToWrite int64
	MinReplicasMaxLag  int64 // seconds
	ServeStaleData     bool
	AnnounceIP         string
	AnnouncePort       int64 // 0 means the port that the server listens on
	Announced          bool
	ReplicaPriority    int64
	ReplicaLeaveOut    bool
	ReplTimeout        int64 // seconds
	ReplBacklogSize    int64
	ReplBacklogTTL     int64 // seconds; 0 means for ever

	ShutdownOnSigint  []string // options of SHUTDOWN, or "default"
	ShutdownOnSigterm []string
}

// CommandLog has the settings of SLOWLOG, or of another log of COMMANDLOG.
type CommandLog struct {
	Threshold int64 // from which a command is logged; -1 means that none is
	MaxLen    int64
}

// SizeOrPercent is a number of bytes, or a percentage of another size.
type SizeOrPercent struct {
	N       int64
	Percent bool
}

// HostPort is the address of another server. The zero value means none.
type HostPort struct{ Host, Port string }

// IsZero reports whether the address is empty.
func (a HostPort) IsZero() bool { return a == HostPort{} }

// redisFields has the field of each row of redisKeys that the server reads.
var redisFields = map[string]func(*Config) any{
	"hash-max-listpack-entries":         func(c *Config) any { return &c.HashMaxEntries },
	"hash-max-listpack-value":           func(c *Config) any { return &c.HashMaxValue },
	"set-max-intset-entries":            func(c *Config) any { return &c.SetMaxIntsetEntries },
	"set-max-listpack-entries":          func(c *Config) any { return &c.SetMaxEntries },
	"set-max-listpack-value":            func(c *Config) any { return &c.SetMaxValue },
	"zset-max-listpack-entries":         func(c *Config) any { return &c.ZSetMaxEntries },
	"zset-max-listpack-value":           func(c *Config) any { return &c.ZSetMaxValue },
	"list-max-listpack-size":            func(c *Config) any { return &c.ListMaxSize },
	"stream-node-max-entries":           func(c *Config) any { return &c.StreamNodeMaxEntries },
	"stream-node-max-bytes":             func(c *Config) any { return &c.StreamNodeMaxBytes },
	"stream-idmp-duration":              func(c *Config) any { return &c.StreamIDMPDuration },
	"stream-idmp-maxsize":               func(c *Config) any { return &c.StreamIDMPMaxSize },
	"hll-sparse-max-bytes":              func(c *Config) any { return &c.HLLSparseMaxBytes },
	"lfu-log-factor":                    func(c *Config) any { return &c.LFULogFactor },
	"lfu-decay-time":                    func(c *Config) any { return &c.LFUDecayTime },
	"maxmemory-samples":                 func(c *Config) any { return &c.MaxMemorySamples },
	"maxmemory-eviction-tenacity":       func(c *Config) any { return &c.EvictionTenacity },
	"maxmemory-clients":                 func(c *Config) any { return &c.MaxMemoryClients },
	"tracking-table-max-keys":           func(c *Config) any { return &c.TrackingMaxKeys },
	"slowlog-log-slower-than":           func(c *Config) any { return &c.SlowLog.Threshold },
	"slowlog-max-len":                   func(c *Config) any { return &c.SlowLog.MaxLen },
	"commandlog-request-larger-than":    func(c *Config) any { return &c.LargeRequestLog.Threshold },
	"commandlog-large-request-max-len":  func(c *Config) any { return &c.LargeRequestLog.MaxLen },
	"commandlog-reply-larger-than":      func(c *Config) any { return &c.LargeReplyLog.Threshold },
	"commandlog-large-reply-max-len":    func(c *Config) any { return &c.LargeReplyLog.MaxLen },
	"acllog-max-len":                    func(c *Config) any { return &c.ACLLogMaxLen },
	"acl-pubsub-default":                func(c *Config) any { return &c.ACLPubSubDefault },
	"latency-monitor-threshold":         func(c *Config) any { return &c.LatencyThreshold },
	"latency-tracking":                  func(c *Config) any { return &c.LatencyTracking },
	"latency-tracking-info-percentiles": func(c *Config) any { return &c.LatencyPercentiles },
	"notify-keyspace-events":            func(c *Config) any { return &c.KeyspaceEvents },
	"busy-reply-threshold":              func(c *Config) any { return &c.BusyReplyThreshold },
	"hz":                                func(c *Config) any { return &c.Hz },
	"min-replicas-to-write":             func(c *Config) any { return &c.MinReplicasToWrite },
	"min-replicas-max-lag":              func(c *Config) any { return &c.MinReplicasMaxLag },
	"replicaof":                         func(c *Config) any { return &c.ReplicaOf },
	"replica-serve-stale-data":          func(c *Config) any { return &c.ServeStaleData },
	"replica-announce-ip":               func(c *Config) any { return &c.AnnounceIP },
	"replica-announce-port":             func(c *Config) any { return &c.AnnouncePort },
	"replica-announced":                 func(c *Config) any { return &c.Announced },
	"replica-priority":                  func(c *Config) any { return &c.ReplicaPriority },
	"replica-leave-out":                 func(c *Config) any { return &c.ReplicaLeaveOut },
	"repl-timeout":                      func(c *Config) any { return &c.ReplTimeout },
	"repl-backlog-size":                 func(c *Config) any { return &c.ReplBacklogSize },
	"repl-backlog-ttl":                  func(c *Config) any { return &c.ReplBacklogTTL },
	"masteruser":                        func(c *Config) any { return &c.MasterUser },
	"masterauth":                        func(c *Config) any { return &c.MasterAuth },
	"rdbcompression":                    func(c *Config) any { return &c.RDBCompression },
	"dbfilename":                        func(c *Config) any { return &c.DBFilename },
	"dump-format":                       func(c *Config) any { return &c.DumpFormat },
	"bind-source-addr":                  func(c *Config) any { return &c.BindSourceAddr },
	"shutdown-on-sigint":                func(c *Config) any { return &c.ShutdownOnSigint },
	"shutdown-on-sigterm":               func(c *Config) any { return &c.ShutdownOnSigterm },
}
