package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Config is the server's configuration. Change fields with Set, which checks the value.
type Config struct {
	Bind            []string // addresses to listen on; a leading "-" makes one optional
	Port            int64    // 0 means no TCP
	UnixSocket      string   // path; empty means none
	UnixSocketPerm  int64    // file mode of the socket; 0 leaves it to the umask
	TCPBacklog      int64
	TCPKeepalive    int64 // seconds; 0 means off
	Timeout         int64 // how many seconds a client may be idle; 0 means for ever
	MaxClients      int64
	Databases       int64 // number of databases that clients may select
	ProtectedMode   bool
	RequirePass     string
	RequirePassFile string
	ACLFile         string
	Users           []User
	TLSPort         int64
	TLSCert         string
	TLSKey          string
	TLSCACert       string
	TLSCADir        string
	TLSAuthClients  string
	TLSProtocols    string
	TLSReplication  bool
	TLSCluster      string
	TLSVerifyName   bool
	MetricsPort     int64 // 0 means none
	ConsolePort     int64 // 0 means none
	ConsoleBind     []string
	DebugCommand    string // who may use DEBUG: no, yes, local
	ProtoMaxBulkLen int64
	QueryBufLimit   int64        // bytes of unfinished requests of one client
	OutputLimits    OutputLimits // client-output-buffer-limit
	DefaultRESP     int64        // protocol of new connections: 2 or 3
	RedisVersion    string       // version of Redis that clients are told
	Loops           int64        // event loops; 0 means half the number of CPUs

	Dir         string
	DirGiven    bool  // by the user or an image
	Shards      int64 // for a new directory; 0 means the number of CPUs, at most 16
	AppendFsync string
	Save        []SavePoint
	SaveGiven   bool // by the user, and not as a default

	InMemory string // yes, no or auto
	Diskless bool   // what InMemory has come to; not a setting

	ImportOnStart string    // yes, no, or auto: if AsRedis
	RedisData     RedisData // what import-on-start reads
	AsRedis       bool      // the program was called redis-server or valkey-server; not a setting

	GrowthPercent    int64         // auto-aof-rewrite-percentage
	GrowthMin        int64         // auto-aof-rewrite-min-size, bytes
	SnapshotKeep     int64         // number of sets, including the newest
	SnapshotKeepTime time.Duration // age up to which all sets are kept
	StopWrites       bool          // stop-writes-on-bgsave-error

	MaxMemory       int64
	MemoryLimit     int64
	MaxMemoryPolicy string

	ShutdownTimeout int64 // seconds

	LogLevel  string
	LogFormat string
	LogFile   string // path; empty means stderr
	PIDFile   string // path; empty means none
	Daemonize bool   // run in the background

	Renames  []Rename // what the lines rename-command of a redis.conf say
	Input    []byte   // the part of a redis.conf that was read from standard input
	defaults []given  // of an image, or of the program's name; the next start has them again

	FeedEnabled          bool
	FeedBufferSize       int64
	FeedRetention        string
	FeedOldValues        Prefixes
	FeedOldValuesMaxSize int64

	HistoryKeepTime time.Duration // age up to which every state can be restored
	HistoryMaxSize  int64         // greatest size of this history in bytes; 0 follows the data and the disk
	HistoryMaxAge   time.Duration // deleted values leave all history at this age; 0 means no limit

	LogKeepBytes int64
	LogKeepTime  time.Duration
	DataFormat   string

	ClientAddresses bool
	LogSealAfter    time.Duration
	LogSegmentSize  int64

	ArchiveURL      string
	ArchiveKeyFile  string
	ArchiveInterval time.Duration
	ArchiveKeepTime time.Duration
	ArchiveKeepSets int64
	ArchiveLockTime time.Duration

	ArchiveRestoreOnStart bool

	GroupSettings
	RedisSettings

	// File is the file from which the configuration was read, or "". It is not a setting.
	File string
	// RedisFile is true if File has the format of redis.conf. Otherwise it is TOML.
	RedisFile bool
	// Follow is the address in the URL of kevy follow. It is zero for other commands.
	Follow HostPort
	// Ignored are the parameters that were given but have no effect.
	Ignored []Ignored
	// Warnings are sentences about what was accepted, but may not mean what the user thinks.
	Warnings []string
	// WithoutUnit are the durations and sizes that were given as a number without a unit.
	WithoutUnit []Pair
	// KeepTimeGiven and MaxSizeGiven say that the start has named history-keep-time and
	// history-max-size. Only then may these shorten what the data directory has stored.
	KeepTimeGiven, MaxSizeGiven bool
	// ArchiveKeyEmptied names the flag, variable or line whose empty value is the last word on
	// archive-key-file, or is "". ArchiveKeyFile keeps the value before it.
	ArchiveKeyEmptied string
	// GrowthGiven says that auto-aof-rewrite-percentage was set, perhaps to its default.
	GrowthGiven bool

	compat map[string]string // values of the rows without a field, by name
}

// SavePoint is a rule of the setting save: take a snapshot after Seconds if there were Changes.
type SavePoint struct{ Seconds, Changes int64 }

// OutputLimit limits how many bytes of replies a client may leave unread: Hard at any moment, and
// Soft for SoftSeconds. 0 means no limit.
type OutputLimit struct{ Hard, Soft, SoftSeconds int64 }

// OutputLimits are the limits for each class of clients.
type OutputLimits struct{ Normal, Replica, PubSub OutputLimit }

// Default returns a Config in which every setting has its default.
func Default() *Config {
	c := &Config{compat: make(map[string]string)}
	for _, k := range Keys() {
		if err := c.Set(k, k.Default); err != nil {
			panic(fmt.Sprintf("config: default of %s: %v", k.Name, err)) // invariant: table tested
		}
	}
	c.GrowthGiven = false
	return c
}

// Clone returns a deep copy.
func (c *Config) Clone() *Config {
	d := *c
	d.Bind = slices.Clone(c.Bind)
	d.Save = slices.Clone(c.Save)
	d.Users = slices.Clone(c.Users)
	d.ConsoleBind = slices.Clone(c.ConsoleBind)
	d.ClusterNodes = slices.Clone(c.ClusterNodes)
	d.ClusterEtcd = slices.Clone(c.ClusterEtcd)
	d.LatencyPercentiles = slices.Clone(c.LatencyPercentiles)
	d.ShutdownOnSigint = slices.Clone(c.ShutdownOnSigint)
	d.ShutdownOnSigterm = slices.Clone(c.ShutdownOnSigterm)
	d.compat = maps.Clone(c.compat)
	return &d
}

// Set parses text and stores the value under k. A wrong value leaves c unchanged, and the error has
// the words of Redis's CONFIG SET.
func (c *Config) Set(k *Key, text string) error {
	if k.field == nil {
		canonical, err := k.parseCompat(text)
		if err != nil {
			return err
		}
		c.compat[k.Name] = canonical
		return nil
	}
	field := k.field(c)
	if field == &c.DBFilename {
		if err := checkDBFilename(text); err != nil {
			return err
		}
	}
	if field == &c.HistoryMaxAge {
		if err := checkMaxAge(text); err != nil {
			return err
		}
	}
	if err := k.store(field, text); err != nil {
		return err
	}
	c.SaveGiven = c.SaveGiven || field == &c.Save
	c.GrowthGiven = c.GrowthGiven || field == &c.GrowthPercent
	return nil
}

// differs reports whether a setting has another effect in c than in other.
func (c *Config) differs(other *Config, k *Key) bool {
	if k.field != nil && k.field(c) == &c.GrowthPercent && c.GrowthGiven && !other.GrowthGiven {
		return true
	}
	return c.text(k) != other.text(k)
}

// text returns the value of k as CONFIG GET shows it.
func (c *Config) text(k *Key) string {
	if k.field == nil {
		return c.compat[k.Name]
	}
	return k.format(k.field(c))
}

// ShardCount returns the number of shards for a new directory.
func (c *Config) ShardCount() int {
	if c.Shards > 0 {
		return int(c.Shards)
	}
	return ThisMachine().Shards
}

// LoopCount returns the number of event loops.
func (c *Config) LoopCount() int {
	if c.Loops > 0 {
		return int(c.Loops)
	}
	return ThisMachine().Loops
}

// Validate checks settings that depend on each other. The error names one of them.
func (c *Config) Validate() error {
	if c.Port == 0 && c.TLSPort == 0 && c.UnixSocket == "" {
		return fmt.Errorf("port: 0 turns TCP off, so unixsocket or tls-port must be set")
	}
	if len(c.Bind) == 0 && c.UnixSocket == "" {
		return fmt.Errorf("bind: no address turns TCP off, so unixsocket must be set")
	}
	if c.Dir == "" {
		return fmt.Errorf("dir: must not be empty")
	}
	if len(c.Users) > 0 && c.ACLFile != "" {
		return fmt.Errorf("users: cannot be given together with aclfile: define users in one place only, " +
			"the ACL file or the configuration file")
	}
	if c.ArchiveInterval <= 0 {
		return fmt.Errorf("archive-interval: must be more than 0")
	}
	if err := c.checkArchiveLock(); err != nil {
		return err
	}
	if strings.ContainsRune(c.UnixSocket, 0) {
		return fmt.Errorf("unixsocket: contains a zero byte")
	}
	if err := c.checkOldValues(); err != nil {
		return err
	}
	return c.validateGroup()
}
