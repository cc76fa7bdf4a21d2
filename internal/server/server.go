package server

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/cadence"
	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/history/incident"
	"github.com/kevydb/kevy/internal/history/selfaudit"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/migrate/transfer"
	"github.com/kevydb/kevy/internal/replica/toredis"
	"github.com/kevydb/kevy/internal/server/audit"
	"github.com/kevydb/kevy/internal/server/diskwatch"
	"github.com/kevydb/kevy/internal/server/erasure"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/internal/server/memory"
	"github.com/kevydb/kevy/internal/server/metrics"
	"github.com/kevydb/kevy/internal/server/pause"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/internal/server/role"
	"github.com/kevydb/kevy/internal/server/stats"
	"github.com/kevydb/kevy/internal/server/tracking"
	"github.com/kevydb/kevy/internal/server/unread"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// cronPeriod is the time between two runs of the server's periodic checks.
const cronPeriod = 100 * time.Millisecond

// Options configure a Server.
type Options struct {
	Config *config.Config
	Engine *engine.Engine
	Logger *slog.Logger // nil discards
	// LogLevel, if set, is changed with the setting loglevel.
	LogLevel *slog.LevelVar
	// Version and Commit are kevy's own.
	Version, Commit string
	// Archive returns the state of the archive for INFO, or nil without one. SetArchive puts
	// changed archive settings into force. Both functions may be nil.
	Archive    func() *archive.Status
	SetArchive func(*config.Config) error
	// ArchiveKey decrypts the archive. It is nil without archive-key-file.
	ArchiveKey *vault.Key
	// Auditor compares the snapshots with the log. It may be nil.
	Auditor *selfaudit.Auditor
	// Incidents counts flushes, lost data and mass removals. It may be nil.
	Incidents *incident.Watcher
	// BeforeFsyncPolicy, if set, is called before a value of appendfsync is put into force. An error
	// keeps the old value.
	BeforeFsyncPolicy func(log.Policy) error
	// Joining, if set, returns what a node waits for before it takes part in its group, or "".
	Joining func() string
	// OnMemory, if set, gets a reading of the memory each second, or later while a shard is locked.
	OnMemory func(spare.Reading)
	// EarlierStarts are the times at which servers were started on the engine's directory, oldest
	// first. PAST.INFO lists them.
	EarlierStarts []time.Time
	// Portable serves each connection with a goroutine, as on systems without epoll.
	Portable bool
	// Guest is set if the engine belongs to an embedded store.
	Guest *Guest
	// Predecessor, if set, is a retired server whose users and scripts this one takes over.
	Predecessor *Server
	// Clock is the engine's clock, if that is not the system's. It may stand still.
	Clock func() time.Time
}

// Server serves an engine to RESP clients. All methods are safe for concurrent use.
type Server struct {
	failure atomic.Pointer[string] // see FailAll

	opt  Options
	eng  *engine.Engine
	feed *feed.Feed
	log  *slog.Logger
	rs   *resp.Server

	cfg       atomic.Pointer[config.Config]
	cfgMu     lockorder.Mutex[lockorder.Config]        // held by CONFIG SET, CONFIG REWRITE and Listen
	applying  lockorder.Mutex[lockorder.ShardSettings] // one applyToShards at a time
	retaining lockorder.Mutex[lockorder.ShardSettings] // one applyRetention at a time

	disk     diskwatch.Watch
	gate     atomic.Uint32              // reasons to send requests through slowPath, see request_admit.go
	lfu      atomic.Bool                // maxmemory-policy is an LFU policy
	handlers []func(*session, [][]byte) // by command id

	clients   clients
	access    access
	audit     *audit.Log
	role      *role.Machine
	group     group
	routing   routing
	expiry    lockorder.Mutex[lockorder.Expiry] // one pauseExpiry at a time
	pause     pause.Clients
	diskQueue pause.Disk
	loops     pause.Loops
	longExec  lockorder.Mutex[lockorder.LongExec] // held by a transaction that runs alone, off its loop
	scripts   scripts
	lister    activity.Lister
	undoer    *undo.Undoer
	downloads archive.Recent
	erasedOn  erasure.Nodes
	jobMemory *spare.Account
	system    *spare.System
	rdbFile   *toredis.DumpFile
	dumpAtEnd atomic.Bool      // see WriteLastDump
	stopNow   atomic.Bool      // SHUTDOWN NOW: the stop waits for no replica
	targets   transfer.Targets // of MIGRATE

	// What clients get besides replies.
	hub      *pubsub.Hub
	outgoing outgoing
	tracking *tracking.Table
	monitors stats.Monitors
	events   atomic.Uint32                     // notify-keyspace-events, as command.EventClass
	wantedMu lockorder.Mutex[lockorder.Wanted] // one applyWanted at a time

	// Memory.
	memory       *memory.Meter
	clientMemory memory.Clients
	bounds       outputBounds
	memoryQueue  pause.Memory
	unread       *unread.Watch

	// Statistics.
	stats          *stats.Counters
	outliers       stats.Outliers
	evictedClients atomic.Uint64
	droppedClients atomic.Uint64              // have hung up, and a command of theirs has not run
	netBase        atomic.Pointer[resp.Stats] // counters at the last CONFIG RESETSTAT
	selectLog      stats.OncePerSecond        // limits the log lines of refuseDatabase

	// Ports.
	ports            *listen.Ports
	metrics, console *listen.HTTP

	ctx     context.Context // ends when the server stops
	cancel  context.CancelCauseFunc
	jobs    sync.WaitGroup // goroutines of the server, which Shutdown waits for
	blocked atomic.Int64   // clients that wait for something
	commits atomic.Int32   // large groups that hold the loops; see holdLoops
	ctxs    sync.Pool      // free contexts, see takeCtx

	stop    chan StopRequest
	started sync.Once // the background jobs

	shardsWanted chan struct{} // see ShardsWanted
}

// StopRequest is a SHUTDOWN command of a client.
type StopRequest struct {
	// Save reports that the client asked for a snapshot. The snapshot has been taken.
	Save bool
	// Hangup closes the client's connection. Otherwise it closes when the process ends. So a client
	// that sees the connection close knows that nobody uses the data directory.
	Hangup func()
}

// New returns a server with the settings of o.Config in force. It does not listen yet.
func New(o Options) (*Server, error) {
	srv := &Server{opt: o, eng: o.Engine, log: o.Logger, stats: stats.NewCounters(), stop: make(chan StopRequest, 1)}
	if srv.log == nil {
		srv.log = slog.New(slog.DiscardHandler)
	}

	srv.shardsWanted = make(chan struct{})
	srv.audit = audit.New(srv.log)
	srv.system = spare.NewSystem(os.DirFS("/"), func() int64 { return srv.config().MemoryLimit })
	srv.eng.SetSpareMemory(srv.system.Read)
	srv.jobMemory = spare.New(srv.system.Read)
	srv.unread = unread.New(srv.system.ReadWith)
	srv.cfg.Store(o.Config.Clone())
	srv.warnUnits(o.Config.WithoutUnit)

	// The parts keep callbacks into srv. Most are not called before Serve. The role may call back at
	// once, so the pauses come before it. The ports need the two HTTP servers.
	srv.hub = pubsub.New(command.Match)
	srv.tracking = tracking.NewTable(srv.clients.receiver)
	srv.monitors.OnChange = func(active bool) { srv.setGate(gateMonitor, active) }
	srv.eng.Listen(notifier{srv})
	srv.clients.byID = make(map[uint64]*session)
	srv.initPauses()
	srv.initGroup()
	srv.initRouting()
	srv.scripts.init(srv)
	srv.netBase.Store(&resp.Stats{})
	srv.role = srv.newRole()
	srv.rdbFile = toredis.NewDumpFile(srv.eng, func() uint64 { return srv.role.Frames() }, srv.log)
	srv.handlers = handlers()
	srv.access.init(srv)
	srv.metrics = listen.NewHTTP("metrics", metrics.Handler(srv.sample), srv.log)
	srv.console = srv.newConsole()
	srv.ports = srv.newPorts()

	srv.ctx, srv.cancel = context.WithCancelCause(context.Background())

	cfg := o.Config
	rs, err := resp.NewServer(handler{srv}, srv.respConfig(cfg))
	if err != nil {
		return nil, err
	}

	srv.rs = rs
	srv.feed = srv.newFeed(cfg.FeedEnabled)
	srv.memory = srv.newMeter()
	srv.takeEngine()
	if cfg.TLSPort != 0 {
		if _, err := listen.TLSConfig(cfg); err != nil { // apply's error does not say what is wrong with the files
			return nil, err
		}
	}

	// Put the settings into force. The ports are opened later, by Listen.
	rest, err := srv.apply(cfg, config.Keys())
	if err != nil {
		return nil, err
	}
	srv.applyToShards(rest)
	srv.applyRetention(rest)
	if err := srv.access.load(); err != nil {
		return nil, err
	}
	if o.Predecessor != nil {
		srv.inherit(o.Predecessor)
		srv.opt.Predecessor = nil
	}
	return srv, nil
}

// respConfig returns the settings of cfg that concern connections.
func (srv *Server) respConfig(cfg *config.Config) resp.Config {
	return resp.Config{
		Loops:       cfg.LoopCount(),
		MaxClients:  int(cfg.MaxClients),
		Spare:       listen.Spare(cfg),
		MaxBulk:     cfg.ProtoMaxBulkLen,
		QueryBuffer: cfg.QueryBufLimit,
		Output:      &srv.bounds.normal,
		IdleTimeout: time.Duration(cfg.Timeout) * time.Second,
		KeepAlive:   keepAlive(cfg),
		Backlog:     int(cfg.TCPBacklog),
		Portable:    srv.opt.Portable,
		Logger:      srv.log,
	}
}

// keepAlive returns the setting tcp-keepalive in the form of package resp: negative for none.
func keepAlive(cfg *config.Config) time.Duration {
	if cfg.TCPKeepalive == 0 {
		return -1
	}
	return time.Duration(cfg.TCPKeepalive) * time.Second
}

// Serve runs the server until Shutdown is called.
func (srv *Server) Serve() error {
	srv.started.Do(func() {
		srv.role.Start()
		srv.jobs.Go(srv.cron)
		srv.jobs.Go(func() { srv.disk.Run(srv.ctx, srv.eng.Dir, srv.log) })
		if srv.routing.on && srv.group.on {
			srv.jobs.Go(srv.watchRoutes)
		}
		srv.jobs.Go(func() { srv.memory.Run(srv.ctx) })
		srv.jobs.Go(srv.paceWrites)
		srv.jobs.Go(srv.economize)
		srv.jobs.Go(func() { srv.unread.Run(srv.ctx) })
	})
	err := srv.rs.Serve()
	if errors.Is(err, resp.ErrServerClosed) {
		return nil
	}
	return err
}

// Shutdown stops accepting connections, lets running commands finish and sends their replies. If
// ctx ends first, the remaining connections are closed and some commands may still run. Otherwise
// nothing uses the engine afterwards, and the positions of Redis replicas are saved for the next
// start. The engine stays open.
func (srv *Server) Shutdown(ctx context.Context) error {
	srv.started.Do(func() {}) // a Serve that has not begun yet starts no jobs
	defer srv.audit.Flush()

	// Postponed commands run now, and waiting ones end.
	srv.pause.End()
	srv.role.Stop()
	srv.scripts.rt.Stop()
	srv.cancel(errStopping)
	srv.awaitConsumers()

	err := errors.Join(srv.rs.Shutdown(ctx), srv.metrics.Stop(ctx), srv.console.Stop(ctx))
	srv.pause.HoldForStop(false) // the keys of an embedded store go on expiring

	// Positions are saved only if no goroutine can still append to the log. Otherwise they might be
	// wrong, and without them replicas just take a full copy.
	done := make(chan struct{})
	go func() { srv.jobs.Wait(); srv.targets.Close(); close(done) }()
	select {
	case <-done:
		srv.role.Close()
	case <-ctx.Done():
		err = errors.Join(err, ctx.Err())
	}
	return err
}

// ShutdownTimeout returns the setting shutdown-timeout: how long Shutdown may take.
func (srv *Server) ShutdownTimeout() time.Duration {
	return time.Duration(srv.config().ShutdownTimeout) * time.Second
}

// StopRequested returns the channel on which SHUTDOWN commands of clients arrive.
func (srv *Server) StopRequested() <-chan StopRequest { return srv.stop }

// config returns the configuration in force. The caller must not change it.
func (srv *Server) config() *config.Config { return srv.cfg.Load() }

// setGate sets or clears reasons to send requests through slowPath.
func (srv *Server) setGate(bits uint32, on bool) {
	for {
		old := srv.gate.Load()
		next := old &^ bits
		if on {
			next = old | bits
		}
		if srv.gate.CompareAndSwap(old, next) {
			return
		}
	}
}

// cron runs the periodic checks until the server stops.
func (srv *Server) cron() {
	for {
		select {
		case now := <-cadence.After(cronPeriod):
			net := srv.rs.Stats()
			srv.stats.SampleRates(now, net.BytesIn, net.BytesOut)
			srv.eng.ShowSafe()
			srv.setGate(gateDisk, srv.eng.DiskIsSlow())
			srv.memory.Check()
			srv.checkSnapshots()
			srv.dumpIfDue()
			srv.checkShards()
			srv.targets.Expire(now)
			srv.role.Tick(time.Duration(srv.config().ReplBacklogTTL) * time.Second)
		case <-srv.ctx.Done():
			return
		}
	}
}

func (srv *Server) newCtx() *command.Ctx { return srv.eng.NewCtx() }

// takeCtx returns a context for use on a goroutine. giveCtx takes it back.
func (srv *Server) takeCtx() *command.Ctx {
	if c, ok := srv.ctxs.Get().(*command.Ctx); ok {
		return c
	}
	return srv.newCtx()
}

// giveCtx takes back a context of takeCtx.
func (srv *Server) giveCtx(c *command.Ctx) {
	clearCtx(c)
	srv.ctxs.Put(c)
}

// clearCtx removes from a context what refers to the command that has used it.
func clearCtx(c *command.Ctx) {
	c.Reset()
	c.Select(0)
	c.W, c.Args, c.Cmd, c.Before = nil, nil, nil, nil
	c.Hits, c.Misses = 0, 0
}

func (srv *Server) random() uint64 { return rand.Uint64() } //nolint:gosec // RANDOMKEY
