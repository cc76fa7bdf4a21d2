package listen

import (
	"fmt"
	"log/slog"
	"math"

	"github.com/kevydb/kevy/internal/config"
)

// Numbers of file descriptors that maxclients must leave free. The reserved ones are for the log,
// snapshots, the archive, replication and tools that connect. The others are for the files that
// each shard and each event loop has open, also while a new generation begins.
const (
	reservedFiles = 32
	filesPerShard = 6
	filesPerLoop  = 3
)

// groupFiles is how many more descriptors a node of a replica group needs. They are for etcd's
// files and connections, for several connections to each other node, for the 64 peers that may be
// logging in on cluster-port, and for twice spareClients.
const groupFiles = 256

// rlimit is unix.Rlimit with the same types on every system. On FreeBSD its fields are signed.
type rlimit struct{ Cur, Max uint64 }

// fileLimit reads and changes the limit of open files of the process.
type fileLimit struct {
	get func() (rlimit, error)
	set func(rlimit) error
}

// LimitClients makes sure that maxclients clients leave enough file descriptors for everything
// else. It raises the process's limit of open files if that is allowed, and lowers maxclients
// otherwise. It logs what it did.
func LimitClients(cfg *config.Config, shards int, logger *slog.Logger) error {
	return systemFiles.limitClients(cfg, shards, logger)
}

// ClientFiles returns how many file descriptors all clients together may use. That is at least
// maxclients. A client that a node relays to the primary needs two.
func ClientFiles(cfg *config.Config, shards int) int {
	limit, err := systemFiles.get()
	if err != nil {
		return int(cfg.MaxClients)
	}
	return max(int(cfg.MaxClients), int(min(limit.Cur, math.MaxInt32))-int(ownFiles(cfg, shards)))
}

// ownFiles returns how many file descriptors clients must leave free.
func ownFiles(cfg *config.Config, shards int) uint64 {
	n := uint64(reservedFiles + filesPerShard*shards + filesPerLoop*cfg.LoopCount())
	if cfg.InGroup() {
		n += groupFiles
	}
	for _, port := range []int64{cfg.MetricsPort, cfg.ConsolePort} {
		if port != 0 {
			n += maxHTTPConns
		}
	}
	return n
}

// limitClients is LimitClients for a limit that tests can replace.
func (f fileLimit) limitClients(cfg *config.Config, shards int, logger *slog.Logger) error {
	reserved := ownFiles(cfg, shards)
	want := uint64(cfg.MaxClients) + reserved
	limit, err := f.get()
	if err != nil {
		logger.Warn("can't read the limit of open files, so kevy assumes 1024", "err", err)
		limit.Cur = 1024
	}

	had := limit.Cur
	if had >= want {
		return nil
	}

	// The system may grant only a part. Then clients get what the store does not need.
	best, refused := f.raise(limit, want)
	if best >= want {
		logger.Info("raised the limit of open files", "from", had, "to", want)
		return nil
	}
	if best <= reserved {
		return fmt.Errorf("maxclients: a limit of %d open files leaves none for clients: raise 'ulimit -n' to %d",
			had, want)
	}

	asked := cfg.MaxClients
	cfg.MaxClients = int64(best - reserved)
	logger.Warn("lowered maxclients to fit the limit of open files: raise 'ulimit -n' to what is needed",
		"from", asked, "to", cfg.MaxClients, "limit", best, "needed", want, "err", refused)
	return nil
}

// raise raises the limit to want, or as near to it as the system allows. It returns the limit then
// in force, and the error of the last try that was refused.
func (f fileLimit) raise(now rlimit, want uint64) (best uint64, refused error) {
	// No call tells which limit the system would accept, so try lower and lower ones, as Redis does.
	const step = 16
	for best = want; best > now.Cur; best -= min(best, step) {
		err := f.set(rlimit{Cur: best, Max: max(best, now.Max)})
		if err == nil {
			return best, refused
		}
		refused = err
	}
	return now.Cur, refused
}
