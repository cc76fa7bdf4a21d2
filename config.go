package kevy

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"runtime"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// The default and the largest value of Config.FeedWindow, in bytes.
const (
	DefaultFeedWindow = 64 << 20
	MaxFeedWindow     = 1 << 30
)

// defaultDatabases is the number of databases that Redis has by default.
const defaultDatabases = 16

// snapshotMin is the size in bytes that a snapshot and the log after it must exceed together before
// an automatic snapshot is taken. It is a variable only for tests.
var snapshotMin int64 = 64 << 20

// Config describes how to open a Store. Start from DefaultConfig. The With methods return changed
// copies.
type Config struct {
	// Dir is the data directory. If Dir is empty, the store lives in memory and its data ends with
	// Close. On Windows, Dir must be empty.
	Dir string
	// ReadOnly opens Dir without changing any file. See WithReadOnly.
	ReadOnly bool
	// Feed enables the change feed: ChangesTail, ChangesSince, ChangesScan and Follow.
	Feed bool
	// FeedWindow is how many bytes of the newest changes stay readable. 0 means DefaultFeedWindow.
	// Events also reads older changes, as long as the log has them: see History.
	FeedWindow int64
	// OldValues lists key prefixes; "" is all keys. The changes of these keys also record what they
	// have replaced or removed: see Event.Old.
	OldValues []string
	// OldValuesMaxSize is the size in bytes above which an old value is omitted. 0 means 1 MiB.
	OldValuesMaxSize int64
	// Fsync says when a write is made durable: log.Always before it returns, log.EverySec (the
	// default) once a second, log.No when the operating system decides.
	Fsync log.Policy
	// SnapshotGrowth says when a snapshot is taken automatically. It is a percentage of the last
	// snapshot's size, and 0 means 100. The log since that snapshot must have reached this size.
	// Log and snapshot together must also exceed 64 MiB. A negative value turns automatic snapshots
	// off, and the log grows until Snapshot is called.
	//
	// While History has room, 0 means up to 300, because the log is kept anyway.
	SnapshotGrowth int
	// SnapshotKeep is how many snapshots to keep, including the newest. 0 means the stored number,
	// and at least 2.
	SnapshotKeep int
	// History is how long earlier states are kept for At, Versions, PutBack, RestorePoint and the
	// kevy command. The directory stores this time, and 0 leaves the stored time as it is. A new
	// directory then keeps only the log that its snapshots and its feed need. A directory without a
	// stored time keeps for 24 hours what Open finds. WithHistory(0) turns history off.
	//
	// A store in memory keeps its history on the Go heap. With 0 it keeps the states of its last 2 MiB
	// of changes, as long as its keys take less than 64 MiB.
	History time.Duration
	// HistoryBytes is the most disk space that History may take. When it is used up, the oldest
	// states go first. 0 means the stored size, or else the larger of 10 GiB and 50 snapshots, within
	// a fifth of the disk. For a store in memory it means 512 MiB.
	HistoryBytes int64
	// DataFormat is the format of the log. 0 means the newest one. With an older one, a release of
	// kevy that knows only that format can still open the directory. In format 4 changes have no
	// Command.
	DataFormat int
	// MaxMemory is how many bytes the keys may take. Above it, the store deletes keys with a
	// deadline, the least recently used ones first. If no key has a deadline, writes that need
	// memory fail with ErrOutOfMemory. 0 means no limit.
	MaxMemory int64
	// Shards is how many independent logs a new directory or a store in memory gets, at most 32. 0
	// means one.
	//
	// For a new replica 0 means as many as its primary has. The first Open then asks the primary,
	// and fails if the primary does not answer.
	Shards int
	// Databases is how many databases the store has; see Store.DB. 0 means 16. They take no memory
	// until they have keys. Keys in a database beyond this number stay, but can't be reached.
	Databases int
	// ReplicaOf is the host:port of a kevy server, the primary. The store becomes its replica: it
	// copies the primary's keys and changes, has the same cursors on each shard, and refuses writes
	// with ErrReadOnly. If ReplicaOf is empty, the store is not a replica.
	//
	// When a replica's directory is later opened without ReplicaOf, the store begins a new
	// generation and takes writes.
	ReplicaOf string
	// ReplicaUser and ReplicaPassword are sent to the primary with AUTH. Without a password no AUTH
	// is sent. The default user is "default".
	ReplicaUser, ReplicaPassword string
	// ReplicaTLS, if not nil, makes the connection to the primary use TLS.
	ReplicaTLS *ReplicaTLS
	// Now is the clock in milliseconds since 1970. nil means the system's clock.
	Now func() int64
	// Logger receives log messages. nil discards them.
	Logger *slog.Logger

	historySet bool   // WithHistory was called
	fs         vfs.FS // tests only
}

// ReplicaTLS names the files for a TLS connection to the primary, in PEM format. They are read
// again for each connection.
//
// CACertFile holds the authority that signed the primary's certificate. The host name in that
// certificate is not checked. Without CACertFile, the system's authorities must have signed it for
// that host. CertFile and KeyFile are the replica's own certificate, for a primary that asks for
// one; both may be empty.
type ReplicaTLS struct {
	CACertFile, CertFile, KeyFile string
}

// DefaultConfig returns the configuration of a store in memory, without the change feed.
func DefaultConfig() Config { return Config{Fsync: log.EverySec} }

// WithDir keeps the store in a directory, which Open creates if needed.
func (c Config) WithDir(dir string) Config { c.Dir = dir; return c }

// WithFeed enables the change feed and keeps the given number of bytes of changes readable. 0 means
// DefaultFeedWindow.
func (c Config) WithFeed(window int64) Config { c.Feed, c.FeedWindow = true, window; return c }

// WithOldValues records old values for the keys with these prefixes. See Config.OldValues.
func (c Config) WithOldValues(prefixes ...string) Config { c.OldValues = prefixes; return c }

// WithFsync sets when a write is made durable. See Config.Fsync.
func (c Config) WithFsync(p log.Policy) Config { c.Fsync = p; return c }

// WithHistory keeps past states for the given time. See Config.History.
func (c Config) WithHistory(keep time.Duration) Config {
	c.History, c.historySet = keep, true
	return c
}

// WithMaxMemory limits the memory of the keys. See Config.MaxMemory.
func (c Config) WithMaxMemory(bytes int64) Config { c.MaxMemory = bytes; return c }

// WithShards sets the number of shards of a new directory.
func (c Config) WithShards(n int) Config { c.Shards = n; return c }

// WithDatabases sets the number of databases. See Config.Databases.
func (c Config) WithDatabases(n int) Config { c.Databases = n; return c }

// WithReplicaOf makes the store a replica of the kevy server at host:port.
func (c Config) WithReplicaOf(addr string) Config { c.ReplicaOf = addr; return c }

// WithReplicaLogin sets the user and password that the replica sends to its primary. An empty user
// means "default".
func (c Config) WithReplicaLogin(user, password string) Config {
	c.ReplicaUser, c.ReplicaPassword = user, password
	return c
}

// WithReplicaTLS makes the connection to the primary use TLS.
func (c Config) WithReplicaTLS(files ReplicaTLS) Config { c.ReplicaTLS = &files; return c }

// WithLogger sets the logger.
func (c Config) WithLogger(l *slog.Logger) Config { c.Logger = l; return c }

// Validate returns an error that names the first field with an invalid value.
func (c Config) Validate() error {
	if err := checkPlatform(c.Dir); err != nil {
		return err
	}
	if c.FeedWindow < 0 || c.FeedWindow > MaxFeedWindow {
		return fmt.Errorf("kevy: FeedWindow = %d: must be 0 to %d bytes", c.FeedWindow, MaxFeedWindow)
	}
	if c.OldValuesMaxSize < 0 || c.OldValuesMaxSize > oldvalue.MostMaxSize {
		return fmt.Errorf("kevy: OldValuesMaxSize = %d: must be 0 to %d bytes", c.OldValuesMaxSize, oldvalue.MostMaxSize)
	}
	if len(c.OldValues) > 0 && c.DataFormat == dataformat.Oldest {
		return fmt.Errorf("kevy: OldValues: DataFormat %d has no room for old values", dataformat.Oldest)
	}
	if c.SnapshotKeep < 0 {
		return fmt.Errorf("kevy: SnapshotKeep = %d: the newest snapshot always stays", c.SnapshotKeep)
	}
	if c.History < 0 || c.HistoryBytes < 0 {
		return fmt.Errorf("kevy: History = %v, HistoryBytes = %d: must not be negative", c.History, c.HistoryBytes)
	}
	if c.MaxMemory < 0 {
		return fmt.Errorf("kevy: MaxMemory = %d: must not be negative", c.MaxMemory)
	}
	if c.Shards < 0 || c.Shards > engine.MaxShards {
		return fmt.Errorf("kevy: Shards = %d: must be 0 to %d", c.Shards, engine.MaxShards)
	}

	if c.Databases < 0 || c.Databases > keyspaces.MaxDatabases {
		return fmt.Errorf("kevy: Databases = %d: must be 0 to %d", c.Databases, keyspaces.MaxDatabases)
	}
	if c.ReadOnly && (c.Dir == "" || c.ReplicaOf != "") {
		return errors.New("kevy: ReadOnly needs Dir, and can't be combined with ReplicaOf")
	}
	if c.ReplicaOf != "" {
		if _, _, err := net.SplitHostPort(c.ReplicaOf); err != nil {
			return fmt.Errorf("kevy: ReplicaOf = %q: want host:port", c.ReplicaOf)
		}
	}
	if c.ReplicaTLS != nil {
		if _, err := c.ReplicaTLS.settings().ToServer(c.ReplicaOf); err != nil {
			return fmt.Errorf("kevy: ReplicaTLS: %w", err)
		}
	}

	switch c.Fsync {
	case log.Always, log.EverySec, log.No:
		return nil
	}
	return errors.New("kevy: Fsync must be log.Always, log.EverySec or log.No")
}

// checkPlatform returns an error if this system can't keep a store in a directory.
func checkPlatform(dir string) error {
	if dir != "" && runtime.GOOS == "windows" {
		return fmt.Errorf("kevy: directory %q: %w: on Windows a store lives in memory only", dir, errors.ErrUnsupported)
	}
	return nil
}

func (t *ReplicaTLS) settings() *client.TLS {
	return &client.TLS{CACert: t.CACertFile, Cert: t.CertFile, Key: t.KeyFile}
}

// snapshots returns when snapshots are taken and how many are kept.
func (c Config) snapshots() *upkeep.Policy {
	p := upkeep.Policy{
		GrowthPercent: 100, GrowthMin: snapshotMin, Keep: 2, History: c.History, HistoryBytes: c.HistoryBytes,
	}
	if p.GrowthIsDefault = c.SnapshotGrowth == 0; !p.GrowthIsDefault {
		p.GrowthPercent = int64(max(0, c.SnapshotGrowth))
	}
	if c.SnapshotKeep != 0 {
		p.Keep = c.SnapshotKeep
	}
	return &p
}

// options translates the configuration for the engine.
func (c Config) options() engine.Options {
	o := engine.Options{
		Now:       c.Now,
		Logger:    c.Logger,
		Snapshots: c.snapshots(),
		Chosen: &upkeep.Chosen{
			Time: c.History != 0 || c.historySet, Size: c.HistoryBytes != 0, Sets: c.SnapshotKeep != 0,
		},
		AwaitOldValues: len(c.OldValues) > 0,
		Databases:      cmp.Or(c.Databases, defaultDatabases),
		Log: log.Options{
			FS: c.fs, Dir: filepath.ToSlash(c.Dir), Shards: c.Shards, Window: c.FeedWindow, Policy: c.Fsync,
			Follower: c.ReplicaOf != "", ServeHistory: true,
		},
	}
	if c.Dir == "" {
		o.Log.FS, o.Log.Dir, o.Log.Ephemeral = vfs.NewMem(), "mem", true
		o.Log.SegmentBytes = retention.RecentBytes
		if !c.Feed {
			o.Log.Window = 1 // nobody reads it
		}
	} else if o.Log.FS == nil {
		o.Log.FS = vfs.OS()
	}
	return o
}
