package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server"
)

// stopGrace is the time that a stop may take in addition to shutdown-timeout. It is needed to
// abandon running commands and to report that.
const stopGrace = time.Second

// limitStop calls end if a stop takes longer than limit and stopGrace. The time starts again
// whenever progress returns another number: a snapshot may take as long as it needs, as long as it
// makes progress. cancel ends the supervision.
func limitStop(limit time.Duration, progress func() int64, end func()) (cancel func()) {
	var seen atomic.Int64 // unix nanoseconds of the last progress
	seen.Store(time.Now().UnixNano())
	ctx, cancel := context.WithCancel(context.Background())

	go func() { // a goroutine of its own, because progress itself may block
		last := progress()
		for ctx.Err() == nil {
			time.Sleep(stopGrace / 10)
			if now := progress(); now != last {
				last = now
				seen.Store(time.Now().UnixNano())
			}
		}
	}()
	go func() {
		for {
			left := time.Until(time.Unix(0, seen.Load()).Add(limit + stopGrace))
			if left <= 0 {
				end()
				return
			}
			if retry.Sleep(ctx, left) != nil {
				return
			}
		}
	}()
	return cancel
}

// giveUp ends the process during a stop, and logs what all goroutines were doing.
func giveUp(logger *slog.Logger) {
	stacks := make([]byte, 64<<10)
	stacks = stacks[:runtime.Stack(stacks, true)]
	logger.Error("the stop takes longer than shutdown-timeout: ending at once; what was acknowledged is in the log, "+
		"and the next start recovers",
		"goroutines", string(stacks))
	os.Exit(1)
}

// serveUntilStopped serves clients until a signal, SHUTDOWN or a failure ends that. Then it closes
// the engine.
func serveUntilStopped(
	srv *server.Server, eng *engine.Engine, shipping *archiving, g *groupNode, cfg *config.Config,
	logger *slog.Logger, signals <-chan os.Signal,
) error {
	served := make(chan error, 1)
	go func() { served <- srv.Serve() }()

	supervise := func() (cancel func()) {
		return limitStop(srv.ShutdownTimeout(), srv.SaveProgress, func() { giveUp(logger) })
	}
	// begin begins an orderly stop.
	begin := func(signal string) (cancel func()) {
		cancel = supervise()
		logger.Info("stopping", "signal", signal)
		shipping.beginStop(srv.ShutdownTimeout())
		g.handOver()
		return cancel
	}
	// abandon stops without a snapshot or a handover.
	abandon := func() error {
		defer supervise()()
		return closeServer(srv, eng, shipping, g, cfg)
	}
	for {
		select {
		case sig := <-signals:
			cancel := begin(sig.String())
			if srv.SaveAtSignal(sig) != nil {
				cancel()
				continue // as in Redis: the server continues if the requested snapshot has failed
			}
		case <-srv.StopRequested():
			begin("SHUTDOWN")
		case refusal := <-g.refusal():
			return cmp.Or(abandon(), refusal)
		case <-srv.ShardsWanted():
			next := &successionError{srv, srv.Retire()}
			return cmp.Or(abandon(), error(next))
		case err := <-eng.Inconsistent():
			return errors.Join(err, abandon())
		case err := <-served:
			shipping.end()
			return errors.Join(err, closeStore(eng, g))
		}
		return stop(srv, eng, shipping, g, cfg, logger, signals)
	}
}

// stop ends the server. It accepts no new connections, lets running commands finish, syncs the log
// and marks it as clean.
//
// A SIGINT during the stop ends the process at once, as in Redis: somebody at a terminal does not
// want to wait. Further SIGTERMs are ignored, because supervisors may send several.
func stop(
	srv *server.Server, eng *engine.Engine, shipping *archiving, g *groupNode, cfg *config.Config,
	logger *slog.Logger, signals <-chan os.Signal,
) error {
	notify(logger, "STOPPING=1")
	go func() {
		for sig := range signals {
			if sig == syscall.SIGINT {
				logger.Warn("interrupted while stopping: ending at once; the next start recovers")
				os.Exit(1)
			}
			logger.Info("already stopping; an interrupt (SIGINT) ends it at once", "signal", sig.String())
		}
	}()

	if err := closeServer(srv, eng, shipping, g, cfg); err != nil {
		return err
	}

	switch {
	case shipping.incomplete == nil:
		logger.Info("stopped cleanly")
	case cfg.ArchiveRestoreOnStart:
		return fmt.Errorf("a server that starts from the archive will lack the newest writes: %w", shipping.incomplete)
	default:
		logger.Warn("stopped with an incomplete archive")
	}
	return nil
}

// closeServer stops the node, the server and the archiver, and closes the engine.
func closeServer(srv *server.Server, eng *engine.Engine, shipping *archiving, g *groupNode, cfg *config.Config) error {
	limit := srv.ShutdownTimeout()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	defer shipping.end()

	g.stop()

	// The archive may be all that the next server has. So commands get half of the time before their
	// connections are closed, and the rest after the last upload.
	half, cancelHalf := context.WithTimeout(ctx, limit/2)
	defer cancelHalf()
	srv.AwaitReplicas(shipping.flush)
	err := srv.Shutdown(half)
	shipping.finish(ctx)
	if err != nil {
		err = srv.Shutdown(ctx)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("commands still ran after shutdown-timeout (%s): the log has all acknowledged "+
			"writes, but the next start begins a new generation: %w", limit, err), shipping.incomplete)
	}

	dumpErr := srv.WriteLastDump()
	if err := closeStore(eng, g); err != nil {
		return fmt.Errorf("closing the log: %w (what was acknowledged is safe as far as appendfsync %s promises)",
			err, cfg.AppendFsync)
	}
	if dumpErr != nil {
		return fmt.Errorf("the RDB file lacks the newest writes, which are safe in the log: %w", dumpErr)
	}
	return nil
}
