package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/migrate/livecopy"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/mirror"
)

// lagEvery is how often --follow reports how far the copy is behind.
const lagEvery = 10 * time.Second

// isServer reports whether --from names a server. A directory has precedence, so an address without
// a scheme must be a socket, or have a port and be no file.
func isServer(from string) bool {
	if strings.Contains(from, "://") {
		return login.IsURL(from)
	}
	if file, err := os.Stat(from); err == nil {
		return file.Mode()&os.ModeSocket != 0
	}
	from = login.Split(from)[0]
	_, port, err := net.SplitHostPort(from)
	return err == nil && port != "" && !strings.Contains(from, "/") && login.Check(from) == nil
}

// checkServer refuses flags that do not work with the kind of source in --from.
func (o *restoreOptions) checkServer(t *tool) (err error) {
	if !isServer(o.from) {
		if o.follow {
			return errors.New("--follow goes with --from redis://host:port")
		}
		return nil
	}

	for _, f := range []struct {
		name string
		set  bool
	}{
		{"--time", o.time != ""},
		{"--before", o.before != ""},
		{"--since", o.since != ""},
		{"--at", len(o.at) > 0},
		{"--shard-cursors", o.shardCursors != ""},
		{"--before-damage", o.beforeDamage},
		{"--db", o.db.n != nil},
		{"--keep-expired", o.keepExpired},
		{"--dry-run", o.dryRun},
		{"--rebuild-manifest", o.rebuild},
	} {
		if f.set {
			return fmt.Errorf("%s goes with a data directory: of a server there is only what it has now", f.name)
		}
	}
	_, o.server, err = t.choose("from", o.from, t.login().Endpoint)
	return err
}

// mirror returns a Mirror that can reach the server in --from.
func (o *restoreOptions) mirror() *mirror.Mirror {
	m := &mirror.Mirror{Addr: o.server.Addr, User: o.server.User, Password: o.server.Password, Dial: o.server.Dial}
	m.Slots = slot.All().String() // a data directory is of one replica group
	if o.prefix != "" {
		m.Prefixes = []string{o.prefix}
	}
	return m
}

// restoreServer runs kevy restore for a running server.
func (t *tool) restoreServer(o *restoreOptions) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	o.server = o.server.Settled(ctx)
	m := o.mirror()
	m.Logger = slog.New(slog.NewTextHandler(t.stderr, nil))

	t.sayGroup(ctx, o.server)

	based := make(chan struct{})
	said := make(chan struct{})
	go func() {
		defer close(said)
		t.sayLag(ctx, m, based)
	}()

	res, err := livecopy.Run(ctx, livecopy.Options{
		From: m, To: vfs.AbsPath(o.to), Follow: o.follow, Memory: spare.NewGauge(t.system().Shared),
		Resumed: func(keys int, digest string) {
			fmt.Fprintf(t.stderr, "continuing a copy of %d keys, digest %s\n", keys, digest)
		},
		Based: func(keys int, digest string) {
			if o.follow {
				fmt.Fprintf(t.stderr, "copied %d keys, digest %s; following %s until interrupted\n", keys, digest, m.Addr)
				close(based)
			}
		},
	})

	stop()
	<-said
	if err != nil {
		return t.fail(adviseOnMemory(err))
	}
	return t.print(res, func() []byte { return describeCopied(o, res) })
}

// sayGroup warns if the server has only a part of a cluster's keys. Errors are left to the copy.
func (t *tool) sayGroup(ctx context.Context, server client.Endpoint) {
	m, err := feedclient.NewCluster(&feedclient.Servers{List: []client.Endpoint{server}}).Map(ctx)
	if err == nil && len(m.Topology.Groups) > 1 {
		fmt.Fprintf(t.stderr, "warning: %s is a node of a cluster with %d replica groups. The copy gets only the keys of "+
			"this node's group, with those that a move is copying to it. kevy restore --cluster restores all groups\n",
			server.Addr, len(m.Topology.Groups))
	}
}

func describeCopied(o *restoreOptions, res *livecopy.Result) []byte {
	out := fmt.Appendf(nil, "Copied %s into %s.\n", counted(int64(res.Keys), "key"), words.ForShell(o.to))
	if o.verbose {
		for i, c := range res.Source {
			out = fmt.Appendf(out, "shard %d of the server: up to %s\n", i, c)
		}
		for i, c := range res.New {
			out = fmt.Appendf(out, "shard %d continues as %s\n", i, c)
		}
	}
	return fmt.Appendf(out, "%d keys, digest %s, verified\nStart it with: kevy --dir %s\n", res.Keys, res.Digest,
		words.ForShell(o.to))
}

// sayLag prints how far the copy is behind. It begins when based is closed, which means that the
// copy is complete, and ends with ctx.
func (t *tool) sayLag(ctx context.Context, m *mirror.Mirror, based <-chan struct{}) {
	select {
	case <-based:
	case <-ctx.Done():
		return
	}
	for {
		fmt.Fprintln(t.stderr, lagLine(m.Status()))
		if retry.Sleep(ctx, lagEvery) != nil {
			return
		}
	}
}

// lagLine describes how far the shards of a copy are behind.
func lagLine(shards []mirror.Status) string {
	var behind, changes uint64
	for i := range shards {
		s := &shards[i]
		changes += s.Changes
		n, known := s.Behind()
		behind += n
		switch {
		case s.Err != nil:
			return fmt.Sprintf("behind: unknown, shard %d can't be read: %v", i, s.Err)
		case s.Rebuilding:
			return fmt.Sprintf("behind: shard %d is being copied again", i)
		case !known:
			return fmt.Sprintf("behind: unknown, shard %d has begun another generation", i)
		}
	}
	return fmt.Sprintf("behind: %d frames; %d changes applied", behind, changes)
}
