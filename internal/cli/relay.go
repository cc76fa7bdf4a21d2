package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/daemon"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay"
	"github.com/kevydb/kevy/internal/relay/settings"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/watch"
	"github.com/kevydb/kevy/internal/server/listen"
)

const relayHelp = `Usage: kevy feed relay --from SERVER --to URL [flags]

Sends the changes of a server to another system, the sink. The relay commits its position together
with the events, and continues there after a restart. It waits for a server or a sink that is down.
Given any node of a cluster, it sends the changes of all replica groups.

A setting can be given as a flag, as an environment variable (KEVY_RELAY_ON_GAP=copy), or in the file
that --config or KEVY_RELAY_CONFIG names (on_gap = "copy"). The first of these wins. Several servers or
prefixes are an array in the file, and lines in a variable.

The flags for login and TLS are those of the server, and may begin with from-, as in --from-password.
`

const relayExitCodes = `Exit codes:
  0  stopped by SIGTERM or SIGINT, or --check or --start-over has succeeded
  1  the server or the sink can't be used, for example because of a wrong password
  2  a wrong flag, environment variable or configuration file
  3  changes are missing (--on-gap)
  4  a newer relay of the same name has taken over
  5  an event was rejected (--on-reject)
`

func relayCommand() *command {
	return &command{
		name: "relay", summary: "send the changes to PostgreSQL, Kafka, NATS, a search index, a webhook or a file",
		help: relayHelp, exitCodes: relayExitCodes,
		rawFlags: func() []config.FlagGroup { return splitLoginFlags(settings.Flags()) },
		runRaw:   relayChanges,
	}
}

// relayChanges runs kevy feed relay.
func relayChanges(c *command, args []string, std streams) int {
	stdout, stderr := std.stdout, std.stderr
	s, err := settings.Load(args, os.Environ(), relaySinks)
	if errors.Is(err, pflag.ErrHelp) {
		return c.printHelp(std)
	}
	var to sink.Sink
	if err == nil {
		to, err = openRelay(s, stdout, stderr)
	}
	if err != nil {
		fmt.Fprintln(stderr, "kevy feed relay:", err)
		return exitUsage
	}

	// After the first signal, a second one ends the process at once.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)

	err = runRelay(ctx, s, to)
	if closeErr := to.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		return exitOK
	}
	if s.LogFormat == "json" && !s.Check {
		s.Relay.Log.Error("the relay has stopped", "error", login.Explain(err))
	} else {
		fmt.Fprintln(stderr, "kevy feed relay:", login.Explain(err))
	}
	return relayExitCode(err)
}

// openRelay completes the settings with the log and the way to the server, and opens the sink. It
// connects to neither.
func openRelay(s *settings.Settings, stdout, stderr io.Writer) (sink.Sink, error) {
	from, err := newRelaySource(s)
	if err != nil {
		return nil, err
	}
	logger := daemon.NewLogger(stderr, s.LogFormat, slog.LevelInfo)
	for _, flag := range s.Repeated {
		logger.Warn("a flag is given twice, and the last value counts", "flag", flag)
	}
	s.Relay.Cluster, s.Relay.Log = feedclient.NewCluster(from), logger
	s.Relay.Dial = func(ctx context.Context) (*client.Conn, error) {
		c, err := from.Dial(ctx)
		if _, isReply := errors.AsType[client.Error](err); err != nil && !isReply && ctx.Err() == nil {
			err = login.Explain(err, from.List...)
		}
		return c, err
	}
	s.Target.Stdout, s.Target.Log = stdout, logger
	s.Target.StartOver = s.Relay.StartOver

	to, err := s.Kind.Open(s.Target)
	if err != nil {
		return nil, fmt.Errorf("--to: %w", err)
	}
	s.From = strings.Split(from.String(), ",") // without passwords
	return to, nil
}

// newRelaySource returns the servers in --from.
func newRelaySource(s *settings.Settings) (*feedclient.Servers, error) {
	from := &feedclient.Servers{ClientName: "relay-" + s.Target.Name}
	for _, text := range s.From {
		server, err := s.Login.Endpoint(text)
		if err != nil {
			return nil, fmt.Errorf("--from: %w", err)
		}
		from.List = append(from.List, server)
	}
	return from, nil
}

// runRelay relays until ctx ends or the relay can't continue. With --check it only checks.
func runRelay(ctx context.Context, s *settings.Settings, to sink.Sink) error {
	if s.Check {
		return watch.Check(ctx, s.Relay, to, s.Target.Stdout)
	}
	r, logger := relay.New(s.Relay, to), s.Relay.Log
	if s.Relay.StartOver {
		return startOver(ctx, r, logger)
	}
	watcher := watch.New(s.Relay, r.Status)

	// The port is opened first: a relay that can't start must not take over from one that runs.
	if s.MetricsAddr != "" {
		server := listen.NewHTTP("metrics", watcher.Handler(s.Target.Name), logger)
		defer server.Close() //nolint:errcheck // the relay is ending
		if _, err := server.Open("tcp", s.MetricsAddr); err != nil {
			return fmt.Errorf("--metrics-addr: %w", err)
		}
	}
	logger.Info("relay starting", "name", s.Target.Name, "from", strings.Join(s.From, ","), "to", s.SinkName(),
		"emit", s.Relay.Emit)

	ctx, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { watcher.Run(ctx) })
	err := r.Run(ctx)
	stop()
	watching.Wait()
	return err
}

// startOver runs a relay with --start-over.
func startOver(ctx context.Context, r *relay.Relay, logger *slog.Logger) error {
	if err := r.Run(ctx); err != nil {
		return err
	}
	if r.Status().Commits == 0 {
		return errors.New("--start-over was interrupted: run it again")
	}
	logger.Info("the sink has a new position; now start the relay without --start-over")
	return nil
}

func relayExitCode(err error) int {
	switch {
	case errors.Is(err, relay.ErrPattern), errors.Is(err, relay.ErrWouldEmpty):
		return exitUsage
	case errors.Is(err, relay.ErrGap):
		return exitGap
	case errors.Is(err, sink.ErrFenced):
		return exitFenced
	case errors.Is(err, sink.ErrRejected):
		return exitRejected
	}
	return exitFailed
}
