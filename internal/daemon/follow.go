package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/migrate/beside"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/server/memory"
)

// Follow is the Redis that kevy follow names.
type Follow struct {
	Redis          config.HostPort
	User, Password string // "": as the settings say
	TLS            bool
	SkipChecks     bool
	// Args is the whole command line, for a server in the background.
	Args []string
}

// environment returns the variables that turn a server into a follower. The URL takes precedence
// over the inherited variables.
func (f *Follow) environment(inherited []string) []string {
	if f == nil {
		return inherited
	}

	// A copy of Redis's own file has replica-priority 100, so a default would not be enough.
	env := append([]string{"KEVY_REPLICA_PRIORITY=0", "KEVY_REPLICA_ANNOUNCED=no"}, inherited...)
	env = append(env, "KEVY_DEFAULT_PORT=6380", "KEVY_REPLICAOF="+f.Redis.Host+" "+f.Redis.Port)
	if f.User != "" {
		env = append(env, "KEVY_MASTERUSER="+f.User)
	}
	if f.Password != "" {
		env = append(env, "KEVY_MASTERAUTH="+f.Password)
	}
	if f.TLS {
		env = append(env, "KEVY_TLS_REPLICATION=yes")
	}
	return env
}

// prepare chooses the primary to follow, and checks it.
func (f *Follow) prepare(cfg *config.Config, logger *slog.Logger) (err error) {
	if f == nil {
		return nil
	}
	if cfg.ReplicaOf != f.Redis {
		return config.Wrong(errors.New("--replicaof names another server than the URL of kevy follow: leave it out"))
	}
	cfg.Follow = f.Redis
	cfg.ReplicaOf = beside.CurrentPrimary(cfg.Dir, f.Redis, logger)
	addr := net.JoinHostPort(cfg.ReplicaOf.Host, cfg.ReplicaOf.Port)
	if cfg.ReplicaOf != f.Redis {
		logger.Info("following the primary that Sentinel or REPLICAOF has named since, not that of the URL", "redis", addr)
	}
	if f.SkipChecks {
		return nil
	}

	redis := client.Endpoint{Addr: addr, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		return server.DialPrimary(ctx, cfg, addr, cfg.TLSReplication)
	}}
	redis.User, redis.Password = cfg.ReplicationLogin()

	// A directory with history always starts: it is needed most while Redis is down.
	_, noStore := os.Stat(filepath.Join(cfg.Dir, "MANIFEST"))
	for _, finding := range beside.Check(context.Background(), redis, cfg, memory.Available(config.MemoryLimit())) {
		if finding.Fatal && noStore != nil {
			logger.Error(finding.Text)
			err = fmt.Errorf("can't follow %s, for the reasons above. --skip-checks starts all the same", addr)
		} else {
			logger.Warn(finding.Text)
		}
	}
	return err
}
