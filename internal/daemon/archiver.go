package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// archiving runs the server's archiver. CONFIG SET can start, change and stop the archiver.
type archiving struct {
	eng    *engine.Engine
	logger *slog.Logger
	server atomic.Pointer[server.Server] // nil until it is made

	startsAsReplica bool
	key             *vault.Key // of all archives that this server writes or reads; may be nil

	// Only the goroutine that stops the server uses these.
	retryUntil time.Time // set by beginStop
	incomplete error     // why finish has left the archive without the newest frames

	mu  sync.Mutex
	now *runningArchiver // nil if there has been no archive since the start
}

// runningArchiver is a running archiver. After archiving was turned off, Archiver is nil, and the
// goroutine only releases the log that was kept for the last archive.
type runningArchiver struct {
	*archive.Archiver
	quit context.CancelFunc
	done chan struct{}
}

// archiveKey reads the key of the archive. It returns nil if there is none.
func archiveKey(cfg *config.Config) (*vault.Key, error) {
	key := vault.KeyFile(cfg.ArchiveKeyFile)
	if key == nil {
		return nil, nil
	}
	key.Optional = cfg.ArchiveKeyEmptied != ""

	// A pipe has its content only once, and the start reads the key more often.
	if info, err := os.Stat(cfg.ArchiveKeyFile); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("archive-key-file: %s is not a regular file", cfg.ArchiveKeyFile)
	}

	// A plain archive goes on without an optional key, whose file need not exist then.
	if err := key.Check(); err != nil && !key.Optional {
		return nil, err
	}

	// There a client could also displace it, with CONFIG SET dbfilename and SAVE.
	if path.Dir(vfs.AbsPath(cfg.ArchiveKeyFile)) == vfs.AbsPath(cfg.Dir) {
		return nil, fmt.Errorf("archive-key-file: %s would be lost with the data directory: move it elsewhere",
			cfg.ArchiveKeyFile)
	}
	return key, nil
}

// checkArchive returns an error if the settings of the archive are wrong. It does not connect.
func checkArchive(cfg *config.Config) error {
	key, err := archiveKey(cfg)
	if err == nil {
		_, err = archiveStore(archive.WithKey(context.Background(), key), cfg)
	}
	return err
}

// archiveStore returns the store of the configured archive, or nil if there is none.
func archiveStore(ctx context.Context, cfg *config.Config) (archive.Store, error) {
	if cfg.ArchiveURL == "" {
		return nil, nil
	}
	s, err := archive.Open(ctx, cfg.ArchiveURL)
	if err != nil {
		return nil, fmt.Errorf("archive-url: %w", err)
	}
	if place, ok := strings.CutPrefix(cfg.ArchiveURL, "file://"); ok {
		if cfg.ArchiveKeyFile != "" && within(vfs.AbsPath(cfg.ArchiveKeyFile), path.Clean(place)) {
			return nil, fmt.Errorf("archive-key-file: %s is inside the archive: move it elsewhere", cfg.ArchiveKeyFile)
		}
		if within(vfs.AbsPath(cfg.Dir), path.Clean(place)) || within(path.Clean(place), vfs.AbsPath(cfg.Dir)) {
			return nil, fmt.Errorf("archive-url: %s and the data directory %s are one in the other: name another place",
				cfg.ArchiveURL, cfg.Dir)
		}
	}
	return s, nil
}

// within reports whether dir is parent or lies below it. It compares only the names.
func within(dir, parent string) bool { return strings.HasPrefix(dir+"/", parent+"/") }

// startArchiving starts the archiver, if an archive is configured.
func startArchiving(cfg *config.Config, eng *engine.Engine, logger *slog.Logger) (*archiving, error) {
	key, err := archiveKey(cfg)
	if err != nil {
		return nil, err
	}
	a := &archiving{eng: eng, key: key, logger: logger, startsAsReplica: follows(cfg)}
	eng.Pruner().SetArchiveEnds(a.ends)
	eng.Eraser().SetArchiveRemembers(a.remembers)
	if cfg.ArchiveURL == "" { // release the log that was kept for an earlier archive
		return a, eng.Dir().ClearPin(archive.Pin)
	}
	return a, a.configure(cfg)
}

// configure replaces the running archiver by one for the configuration cfg. After an error the old
// archiver continues. Otherwise the old one is stopped in the background before the new one starts.
func (a *archiving) configure(cfg *config.Config) error {
	keyed := archive.WithKey(context.Background(), a.key)
	store, err := archiveStore(keyed, cfg)
	var folder archive.Store
	if store != nil && cfg.ClusterEnabled && cfg.InGroup() {
		folder, err = archive.Open(keyed, archive.GroupURL(cfg.ArchiveURL, cfg.ClusterGroup))
	}
	if err == nil && cfg.ArchiveInterval <= 0 {
		err = errors.New("archive-interval must be more than 0")
	}
	if err != nil {
		return err
	}

	if store != nil && a.key == nil && cfg.ArchiveKeyEmptied != "" {
		a.logger.Warn("the archive is not encrypted, because archive-key-file has an empty value",
			"archive", store.String(), "given", cfg.ArchiveKeyEmptied)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	ctx, quit := context.WithCancel(context.Background())
	before, next := a.now, &runningArchiver{quit: quit, done: make(chan struct{})}
	// Set even without an archive: the next archiver must wait until the kept log is released.
	a.now = next

	if store != nil {
		next.Archiver = archive.New(a.source(), archive.Options{
			Store: store, Interval: cfg.ArchiveInterval, KeepTime: cfg.ArchiveKeepTime, KeepSets: int(cfg.ArchiveKeepSets),
			LockTime: cfg.ArchiveLockTime, MaxAge: a.eng.Eraser().Age, StopTime: a.stopTime,
			Folder: folder, Writer: writerName(cfg), Logger: a.logger,
		})
	}

	go func() {
		defer close(next.done)
		if before != nil {
			before.end()
		}
		if next.Archiver != nil {
			next.Run(ctx)
		} else if err := a.eng.Dir().ClearPin(archive.Pin); err != nil {
			a.logger.Error("the log that was kept for the archive can't be released", "error", err)
		}
	}()
	return nil
}

// source describes the data directory to the archiver.
func (a *archiving) source() archive.Source {
	src := archive.Source{
		FS: vfs.OS(), Dir: a.eng.DirAfter, ConsistentPoint: a.eng.ConsistentPoint, Now: a.eng.Now,
		IsReplica: a.followsKevy, HasPrimary: a.hasPrimary, Describe: a.describe, Gaps: a.gaps,
		RequestedSets: a.eng.Snapshots().RequestedSets, SetBackFrom: a.eng.SetBackFrom,
		AwaitHorizon: a.eng.Eraser().AwaitHorizon, SaveAtNewSegments: a.eng.Snapshots().SaveAtNewSegments,
		Forgotten: func() ([]log.Cursor, <-chan struct{}) {
			s := a.eng.Eraser().Status()
			return s.Before, s.Changed
		},
	}
	if a.eng.InGroup() {
		src.Leads, src.CommittedPoint = a.leads, a.eng.CommittedPoint
	}
	return src
}

// stopTime returns shutdown-timeout, or 0 while the server is being made.
func (a *archiving) stopTime() time.Duration {
	if srv := a.server.Load(); srv != nil {
		return srv.ShutdownTimeout()
	}
	return 0
}

// gaps returns the times in which the store has not followed its Redis.
func (a *archiving) gaps() (all []archive.Gap) {
	for _, gap := range fromredis.ReadGaps(a.eng.FS(), a.eng.Dir().Path()) {
		all = append(all, archive.Gap(gap))
	}
	return all
}

// hasPrimary reports whether the server is a replica, or is configured to become one. A former
// primary that starts with --replicaof must not take the archive before its link has started.
func (a *archiving) hasPrimary() bool {
	configured := a.startsAsReplica
	if srv := a.server.Load(); srv != nil {
		configured = srv.HasPrimary()
	}
	return configured || a.eng.IsReplica()
}

// followsKevy reports whether the server is a replica whose primary may write the archive.
func (a *archiving) followsKevy() bool {
	srv := a.server.Load()
	return a.hasPrimary() && (srv == nil || !srv.FollowsRedis())
}

// describe returns the number of keys, and the id of the store's cluster or "".
func (a *archiving) describe() (keys int, cluster string) {
	if marker := a.eng.Marker(); marker != nil {
		cluster = marker.Cluster
	}
	return a.eng.Stats().Keys, cluster
}

// ends returns where the archive ends, for upkeep.Pruner.SetArchiveEnds.
func (a *archiving) ends() (ends []log.Cursor, archived bool) {
	status := a.status()
	if status == nil {
		return nil, false
	}
	return status.Ends, true
}

// remembers is for upkeep.Eraser.SetArchiveRemembers. A replica that stands by sees the work of the
// archive's writer late, and that writer answers for the archive.
func (a *archiving) remembers(before []log.Cursor) bool {
	status := a.status()
	return status.Remembers(before) && !status.Standby
}

// writerName returns the name of this server in its archive: host and directory.
func writerName(cfg *config.Config) string {
	host, err := os.Hostname()
	if err != nil {
		host = "localhost"
	}
	dir, err := filepath.Abs(cfg.Dir)
	if err != nil {
		dir = cfg.Dir
	}
	return host + ":" + filepath.ToSlash(dir)
}

// status returns the archive's status for INFO, or nil if there is no archive.
func (a *archiving) status() *archive.Status {
	a.mu.Lock()
	now := a.now
	a.mu.Unlock()
	if now == nil || now.Archiver == nil {
		return nil
	}
	st := now.Status()
	return &st
}

// end stops the archiver. New frames stay in the log for the next start.
func (s *runningArchiver) end() {
	s.quit()
	<-s.done
}

// end stops the archiver and returns it, or nil if there has been none.
func (a *archiving) end() *runningArchiver {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.now
	if a.now = nil; now != nil {
		now.end()
	}
	return now
}

// flushTime is how long the primary of a replica group delays its stop for the archive.
const flushTime = 2 * time.Second

// flushAsPrimary brings the archive up to date, if the server is the primary of a replica group.
// The other nodes may be stopping too. Without its lease, finish can only append committed frames.
func (a *archiving) flushAsPrimary() {
	if a.leads() {
		ctx, cancel := context.WithTimeout(context.Background(), flushTime)
		defer cancel()
		a.flush(ctx)
	}
}

// flush returns when the archive has all frames up to now, or when ctx ends.
func (a *archiving) flush(ctx context.Context) {
	a.mu.Lock()
	now := a.now
	a.mu.Unlock()
	if now != nil && now.Archiver != nil {
		now.Flush(ctx)
	}
}

// leads reports whether the server is the primary of a replica group and has a lease.
func (a *archiving) leads() bool {
	srv := a.server.Load()
	return srv != nil && srv.Leads()
}

// finish stops the archiver after it has sent the newest frames. It repeats a failed upload until
// retryUntil, and gives up when ctx ends.
func (a *archiving) finish(ctx context.Context) {
	last := a.end()
	if last == nil || last.Archiver == nil {
		return
	}
	if a.incomplete = last.FinishBy(ctx, a.retryUntil); a.incomplete != nil {
		a.logger.Error("the archive does not have the newest frames: the next start with this directory sends them",
			"error", a.incomplete)
	}
}

// beginStop prepares the last upload of a stop that may take limit from now on. The retries leave
// time to close the log.
func (a *archiving) beginStop(limit time.Duration) {
	a.retryUntil = time.Now().Add(limit - stopGrace)
	a.flushAsPrimary()
}
