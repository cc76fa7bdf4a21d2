package kevyserve

import (
	"cmp"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/acl"
)

// programOnly are the ACL rules that keep clients from what only the program may decide.
const programOnly = "-config|set -config|rewrite -acl|setuser -acl|deluser -acl|load -acl|save " +
	"-shutdown -debug -client|pause -replicaof -slaveof -failover -repl.takeover -repl.freeze"

// settingsOf returns the settings of a store's server. CONFIG GET and INFO show the store's values.
func settingsOf(store *kevy.Config, o Options, addr net.Addr) (*config.Config, error) {
	// The rule has the password's hash, because the password itself may contain spaces.
	login := "nopass"
	if o.Password != "" {
		login = "#" + acl.Hash([]byte(o.Password))
	}
	rules := "default on " + login + " ~* &* +@all " + programOnly
	if o.ReadOnly {
		rules += " -past.forget" // it erases history without a write
	}
	if store.Dir == "" {
		rules += " -psync -repl.hello" // a replica begins with a snapshot, which needs a directory
	}
	cfg, err := config.Load([]string{"--user", rules}, nil, io.Discard)
	if err != nil {
		return nil, err
	}

	if tcp, ok := addr.(*net.TCPAddr); ok {
		cfg.Port = int64(tcp.Port)
	}
	if store.DataFormat != 0 {
		cfg.DataFormat = strconv.Itoa(store.DataFormat)
	}
	cfg.Dir, cfg.AppendFsync = store.Dir, store.Fsync.String()
	cfg.Databases = cmp.Or(int64(store.Databases), cfg.Databases)
	cfg.FeedEnabled, cfg.FeedBufferSize = store.Feed, cmp.Or(store.FeedWindow, kevy.DefaultFeedWindow)
	cfg.FeedOldValues = store.OldValues
	cfg.FeedOldValuesMaxSize = cmp.Or(store.OldValuesMaxSize, cfg.FeedOldValuesMaxSize)
	cfg.HistoryKeepTime, cfg.HistoryMaxSize = store.History, store.HistoryBytes
	cfg.MaxMemory, cfg.MaxMemoryPolicy = store.MaxMemory, "volatile-lru"
	cfg.SnapshotKeep = cmp.Or(int64(store.SnapshotKeep), cfg.SnapshotKeep)
	if store.SnapshotGrowth != 0 {
		cfg.GrowthPercent = int64(max(0, store.SnapshotGrowth))
	}
	return cfg, nil
}

// clockOf returns the store's own clock, or nil if it has the system's.
func clockOf(store *kevy.Config) func() time.Time {
	if store.Now == nil {
		return nil
	}
	return func() time.Time { return time.UnixMilli(store.Now()) }
}
