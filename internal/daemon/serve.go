package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/incident"
	"github.com/kevydb/kevy/internal/history/selfaudit"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/migrate/beside"
	"github.com/kevydb/kevy/internal/migrate/takeover"
	"github.com/kevydb/kevy/internal/replgroup/found"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/internal/server/role"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// ErrSettings says that a flag, an environment variable or the configuration file is wrong.
var ErrSettings = config.ErrWrong

// Options are the arguments of Serve.
type Options struct {
	Args           []string // the command line, without the program's name and the word serve
	AsRedis        bool     // the program was called redis-server or valkey-server
	AsValkey       bool     // the latter
	Follow         *Follow  // nil unless the command is kevy follow
	Stdout, Stderr io.Writer
}

// Serve runs the server until it is stopped. It has already printed or logged each error that it
// returns. It returns config.ErrHelp after it has printed the help, and ErrSettings for wrong
// settings.
func Serve(o Options) error {
	surviveHangup()
	back := asBackground()
	if back != nil {
		o.Stdout, o.Stderr = back, back
	}

	// Wrong settings are reported before there is a log.
	cfg, err := loadConfig(o)
	if errors.Is(err, config.ErrHelp) {
		return err
	}
	if err == nil {
		err = server.RenameCommands(cfg.Renames)
	}
	if err != nil {
		fmt.Fprintln(o.Stderr, "kevy:", err)
		return ErrSettings
	}

	// With daemonize, this process only starts another one, which comes here again.
	switch {
	case back != nil:
		cfg.PIDFile = cmp.Or(cfg.PIDFile, defaultPIDFile)
	case cfg.Daemonize && o.Follow != nil:
		return startInBackground(o.Follow.Args, cfg, o.Stderr)
	case cfg.Daemonize:
		return startInBackground(o.Args, cfg, o.Stderr)
	}
	return serveWithLog(cfg, o, back)
}

// serveWithLog opens the server's log, runs the server, and logs why it has failed. back is nil if
// the server runs in the foreground.
func serveWithLog(cfg *config.Config, o Options, back *background) error {
	output := o.Stderr
	if cfg.LogFile != "" {
		output = &logFile{path: cfg.LogFile}
		if _, err := output.Write(nil); err != nil {
			fmt.Fprintln(o.Stderr, "kevy: logfile:", err)
			return err
		}
	}
	level := new(slog.LevelVar)
	level.Set(server.SlogLevel(cfg.LogLevel))
	logger := NewLogger(output, cfg.LogFormat, level)
	logWarnings(logger, cfg)
	leaveFilesInUse(cfg, logger)

	releaseProgramPages()
	ready := func() {
		if o.AsRedis {
			announceAsRedis(cfg, logger, o.Stdout)
		}
		announceReady(logger, back)
	}
	started, err := false, o.Follow.prepare(cfg, logger)
	if err == nil {
		started, err = serveConfig(cfg, logger, level, ready)
	}
	if err == nil {
		return nil
	}
	if started {
		logger.Error("kevy stopped with an error", "error", err)
		return err
	}

	// The parent of a server in the background does not see the log file.
	logger.Error("kevy could not start", "error", err)
	if back != nil && cfg.LogFile != "" {
		fmt.Fprintln(o.Stderr, "kevy could not start:", err)
	}
	return err
}

// logWarnings logs what may not work as the user has meant it.
func logWarnings(logger *slog.Logger, cfg *config.Config) {
	for _, warning := range cfg.Warnings {
		logger.Warn(warning)
	}
	for _, group := range cfg.Ignored {
		logger.Warn("parameters without effect", "given", strings.Join(group.Given, ", "), "reason", group.Reason)
	}
	warnOfMemory(logger, cfg)
	if err := CheckTimeZone(); err != nil {
		logger.Warn(err.Error())
	}
}

// announceReady tells systemd, and the parent of a server in the background, that clients can
// connect. back is nil if the server runs in the foreground.
func announceReady(logger *slog.Logger, back *background) {
	notify(logger, "READY=1")
	if back == nil {
		return
	}
	if err := back.ready(); err != nil {
		logger.Warn("can't tell the process that has started the server that it is ready", "error", err)
	}
}

// NewLogger returns a logger for the setting log-format.
func NewLogger(w io.Writer, format string, level slog.Leveler) *slog.Logger {
	o := &slog.HandlerOptions{Level: level}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(w, o))
	}
	return slog.New(slog.NewTextHandler(w, o))
}

// serveConfig runs a server until a signal, SHUTDOWN or a failure ends it. started reports whether
// it has served clients. It calls ready when clients can connect.
func serveConfig(
	cfg *config.Config, logger *slog.Logger, level *slog.LevelVar, ready func(),
) (started bool, err error) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	defer signal.Stop(signals)

	spareProcessors(cfg.LoopCount())
	defer tendHeap(cfg)()

	ofRedis := redisDirectory(cfg, logger)
	ready = sync.OnceFunc(ready)
	if cfg.Diskless {
		started, err = serveStore(cfg, nil, ofRedis, logger, level, signals, ready)
		return started, unlessStopped(err, logger)
	}

	// Check the places first: an error must not leave a new data directory, or files in an archive.
	if err := source.CheckWritable(cfg.Dir); err != nil {
		return false, fmt.Errorf("dir: %w", err)
	}
	if err := checkArchive(cfg); err != nil {
		return false, config.Wrong(err)
	}

	keepStoredRetention(cfg, logger)

	// The archive comes first: it is newer than the files of a Redis that the store once began with.
	if err = restoreOnStart(cfg, logger, signals); err == nil {
		err = importOnStart(cfg, ofRedis, signals, ofRedis.Prepare)
	}
	var g *groupNode
	if err == nil {
		g, err = locateNode(cfg, logger, signals)
	}
	for err == nil {
		started, err = serveStore(cfg, g, ofRedis, logger, level, signals, ready)

		// A node starts again with an empty log if its own is damaged. A new node also does, because
		// it may learn only from its group how many shards it needs.
		var shards int
		if wanted, wrong := errors.AsType[found.ShardsError](err); wrong {
			shards = int(wanted)
			logger.Info("the empty data directory is created again with the replica group's number of shards",
				"shards", shards)
			err = discardLog(cfg.Dir, logger, removal.Unfinished)
		} else if g != nil && g.eng == nil && !g.emptied && isDamage(err) {
			shards, err = g.replaceDamagedLog(err, signals)
		} else {
			break
		}
		g = g.again(shards)
	}
	return started, unlessStopped(err, logger)
}

// unlessStopped returns err, unless it only says that a signal has ended the load.
func unlessStopped(err error, logger *slog.Logger) error {
	if errors.Is(err, engine.ErrLoadStopped) {
		logger.Info("stopped while loading")
		return nil
	}
	return err
}

// serveStore opens the data directory and serves it. g is nil outside a replica group. The results
// are those of serveConfig.
func serveStore(
	cfg *config.Config, g *groupNode, ofRedis *takeover.Directory, logger *slog.Logger, level *slog.LevelVar,
	signals <-chan os.Signal, ready func(),
) (started bool, err error) {
	var after successionError
	for {
		started, err = serveOnce(cfg, g, after, ofRedis, logger, level, signals, ready)
		next, again := errors.AsType[*successionError](err)
		if !again {
			return started, err
		}
		cfg, after = next.retired.CurrentConfig(), *next
		if err := after.discardStore(cfg, logger); err != nil {
			return true, err
		}
	}
}

// serveOnce runs one server. after is zero for the first one.
func serveOnce(
	cfg *config.Config, g *groupNode, after successionError, ofRedis *takeover.Directory, logger *slog.Logger,
	level *slog.LevelVar, signals <-chan os.Signal, ready func(),
) (started bool, err error) {
	if err := g.checkDirectory(cfg); err != nil {
		return false, err
	}
	forStore := cfg.Clone() // CONFIG REWRITE must not pin the primary's number
	forStore.Shards = cmp.Or(int64(after.shards), cfg.Shards)
	eng, report, err := loadStore(cfg, g.adjust(engineOptions(forStore, logger)), signals)
	if err != nil {
		return false, explain(cfg, err)
	}

	err = g.claim(cfg, eng, report, logger)
	if err == nil && follows(cfg) {
		err = role.CheckStart(eng, role.Addr(cfg.ReplicaOf))
	}
	if err == nil {
		err = listen.LimitClients(cfg, eng.Shards(), logger)
	}
	if err == nil && after.retired == nil {
		err = importOnStart(cfg, ofRedis, signals, func(ctx context.Context) error { return ofRedis.Restore(ctx, eng) })
	}
	if err != nil {
		return false, errors.Join(err, closeStore(eng, g))
	}

	// A node of a replica group checks its slots when it has caught up.
	if err := eng.CheckAllSlots(); err != nil && !cfg.InGroup() && !cfg.ClusterEnabled && !follows(cfg) {
		return false, errors.Join(fmt.Errorf("%s: %w", cfg.Dir, err), closeStore(eng, g))
	}
	shipping, err := startArchiving(cfg, eng, logger)
	if err != nil {
		return false, errors.Join(err, closeStore(eng, g))
	}

	starts, build := readStarts(cfg.Dir), thisBuild()
	auditor := selfaudit.New(eng, cfg.LogSegmentSize, logger)
	watcher := incident.New(eng, logger)
	srv, err := server.New(server.Options{
		Portable: config.ThisMachine().Portable,
		Config:   cfg, Engine: eng, Logger: logger, LogLevel: level, Version: build.version, Commit: build.commit,
		Archive: shipping.status, SetArchive: shipping.configure, ArchiveKey: shipping.key, EarlierStarts: starts,
		BeforeFsyncPolicy: g.beforeFsyncPolicy, Joining: g.joining, Auditor: auditor, Incidents: watcher,
		Predecessor: after.retired, OnMemory: limitHeap,
	})
	if err == nil {
		shipping.server.Store(srv)
		err = srv.Listen()
	}
	if err == nil {
		err = g.open(srv)
	}

	if err != nil {
		shipping.end()
		return false, errors.Join(err, closeStore(eng, g))
	}

	if !cfg.Diskless {
		writeStarts(cfg.Dir, append(starts, time.Now()), logger)
	}
	logUnreachable(logger, eng)
	logReady(logger, cfg, report)
	logRedisFiles(ofRedis, cfg.DBFilename)
	auditor.Paused = srv.UndoRuns
	defer auditor.Start()()
	watcher.Addresses = func() (own, redis string) { return toolAddresses(cfg, srv.Link()) }
	defer watcher.Start()()
	defer writePID(cfg.PIDFile, logger)()
	if !cfg.Follow.IsZero() {
		eng.SetReached(math.MaxInt64) // the past can be read while Redis is down
		defer beside.Watch(cfg, srv.Link, logger)()
	}
	ready()
	return true, serveUntilStopped(srv, eng, shipping, g, cfg, logger, signals)
}

// spareProcessors lets the Go runtime use two more threads than there are event loops. So a
// snapshot or a reader of the feed shares the CPUs with the loops as the operating system decides.
// Its scheduler is finer than that of Go.
//
// If a control group allows fewer CPUs than the machine has, more threads would only use up the
// allowed time sooner. Then the runtime's own choice stays. GOMAXPROCS in the environment always
// takes precedence.
func spareProcessors(loops int) {
	if config.CPUs() == runtime.NumCPU() && os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) < loops+2 {
		runtime.GOMAXPROCS(loops + 2)
	}
}

// sealAfter translates log-seal-after. In the log's options 0 means the default, and a negative
// value means at once.
func sealAfter(cfg *config.Config) time.Duration {
	if cfg.LogSealAfter == 0 {
		return -time.Millisecond
	}
	return cfg.LogSealAfter
}

// engineOptions translates the configuration for the engine.
func engineOptions(cfg *config.Config, logger *slog.Logger) engine.Options {
	policy, err := log.ParsePolicy(cfg.AppendFsync)
	if err != nil {
		policy = log.Always // not reached: the configuration allows only known words
	}
	limits := server.Limits(cfg)
	snapshots := server.SnapshotPolicy(cfg)
	holdFor := ""
	if cfg.ArchiveURL != "" {
		holdFor = archive.Pin
	}
	return engine.Options{
		Logger: logger, PinFor: holdFor, Databases: int(cfg.Databases),
		Limits: &limits, Snapshots: &snapshots, Collect: debug.FreeOSMemory, AwaitOldValues: len(cfg.FeedOldValues) > 0,
		Ceiling:   memoryOf(cfg).Ceiling,
		AuditHold: selfaudit.Held(vfs.OS(), filepath.ToSlash(cfg.Dir)),
		Chosen:    &upkeep.Chosen{Time: true, Size: true, Sets: true}, // see keepStoredRetention
		Log: log.Options{
			FS: vfs.OS(), Dir: filepath.ToSlash(cfg.Dir), Shards: shardCount(cfg, logger),
			SegmentBytes: cfg.LogSegmentSize, Window: cfg.FeedBufferSize, SealAfter: sealAfter(cfg),
			ServeAll: cfg.FeedRetention == "log", ServeHistory: cfg.FeedRetention == "auto",
			Policy: policy, Follower: follows(cfg),
		},
	}
}

// follows reports whether the server is configured as a replica.
func follows(cfg *config.Config) bool {
	return !cfg.ReplicaOf.IsZero()
}

// logUnreachable warns of keys in databases that the setting databases leaves out.
func logUnreachable(logger *slog.Logger, eng *engine.Engine) {
	for _, d := range eng.Stats().Databases {
		if d.DB >= eng.Databases() {
			logger.Warn("clients can't select a database that has keys: raise the setting databases",
				"database", d.DB, "keys", d.Keys, "databases", eng.Databases())
		}
	}
}

// logReady logs the line that says where the server runs and what recovery did.
func logReady(logger *slog.Logger, cfg *config.Config, r *engine.Report) {
	var generations []string
	for _, sh := range r.Log.Shards {
		generations = append(generations, sh.Tail.String())
	}
	recovery := "unclean stop: a new generation begins"
	switch {
	case cfg.Diskless:
		recovery = "none: in memory"
	case r.Log.Created:
		recovery = "new data directory"
	case r.Log.Clean:
		recovery = "clean stop: the cursors stay valid"
	case cfg.InGroup():
		recovery = "unclean stop: the node catches up with its replica group"
	}

	dir, err := filepath.Abs(cfg.Dir)
	if err != nil {
		dir = cfg.Dir
	}

	if cfg.Shards > 0 && int(cfg.Shards) != len(r.Log.Shards) {
		logger.Warn("the setting shards is ignored: a data directory keeps the number that it was created with",
			"setting", cfg.Shards, "shards", len(r.Log.Shards))
	}
	logger.Info("kevy is ready",
		"version", thisBuild().version, "pid", os.Getpid(), "address", addresses(cfg), "dir", dir,
		"shards", len(r.Log.Shards), "cursors", strings.Join(generations, " "), "recovery", recovery,
		"snapshot", r.Snapshot, "keys", r.Keys, "frames", r.Frames, "took", r.Took.Round(time.Millisecond).String(),
		"appendfsync", cfg.AppendFsync)
	if cfg.ConsolePort != 0 && len(cfg.ConsoleBind) > 0 {
		host := strings.TrimPrefix(cfg.ConsoleBind[0], "-")
		if strings.HasSuffix(host, "*") {
			host = "localhost"
		}
		logger.Info("the console is open", "url", "http://"+net.JoinHostPort(host, strconv.FormatInt(cfg.ConsolePort, 10)))
	}
}

// addresses returns the addresses on which the server listens.
func addresses(cfg *config.Config) string {
	var out []string
	for _, at := range []struct {
		port int64
		kind string
	}{{cfg.Port, ""}, {cfg.TLSPort, "tls://"}} {
		for _, host := range cfg.Bind {
			if at.port != 0 {
				out = append(out, at.kind+net.JoinHostPort(strings.TrimPrefix(host, "-"), fmt.Sprint(at.port)))
			}
		}
	}
	if cfg.UnixSocket != "" {
		out = append(out, cfg.UnixSocket)
	}
	return strings.Join(out, " ")
}

// explain adds to an error of opening the data directory what the user can do.
func explain(cfg *config.Config, err error) error {
	if short, ok := errors.AsType[*engine.MemoryError](err); ok {
		return refuseStart(cfg, short)
	}
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("data directory %s is in use by another kevy: stop that one, or choose another "+
			"directory with --dir: %w", cfg.Dir, err)
	case errors.Is(err, log.ErrVersion) || errors.Is(err, snapshot.ErrVersion):
		if cfg.InGroup() { // damage to a version number looks the same
			err = fmt.Errorf("%w; if there is no such version, start this node with an empty directory", err)
		}
		return fmt.Errorf("data directory %s was written by another version of kevy: start that version: %w",
			cfg.Dir, err)
	case errors.Is(err, log.ErrCorrupt) || errors.Is(err, snapshot.ErrCorrupt):
		// tar leaves the newer segments in place. No repair can tell which of the two logs is wanted.
		return fmt.Errorf("data directory %s is damaged; nothing was changed: %w. If a backup was unpacked over this "+
			"directory, don't repair it: move all its files away, and unpack the backup again", cfg.Dir, err)
	case errors.Is(err, log.ErrNoManifest):
		return fmt.Errorf("data directory %s; nothing was changed: %w", cfg.Dir, err)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("data directory %s: not permitted for this user: %w", cfg.Dir, err)
	}
	return fmt.Errorf("data directory %s: %w", cfg.Dir, err)
}
