package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/client"
	table "github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/migrate/clustercopy"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
)

const importHelp = `Usage: kevy import FILE --to NEWDIR | --addr SERVER  [flags]
       kevy import --from SERVER --to NEWDIR | --addr SERVER  [--follow]

Copies the data of Redis or Valkey into a new data directory, or with --addr into a running kevy. FILE is
an RDB file, an append-only file, or the directory of one.

Files are checked completely before anything is changed. --dry-run stops after that, and shows what they
have. An import that fails leaves no directory.

With --from it copies a running server, while clients write there. With --follow it then keeps the copy up
to date until it is interrupted.

With --from and --addr, each side may be a single server or any node of a cluster: Redis, Valkey or kevy.
To switch, stop the writes at the source, wait for the line "in sync", and interrupt the import. --compare
checks that both sides are equal. The flags for login and TLS apply to both sides, except where a URL
says otherwise.

All databases keep their numbers, unless --db chooses one. What kevy does not have, such as data of modules,
is refused: see --leave-out.
`

const importExitCodes = `Exit codes: 0 imported or checked, 1 not imported, 2 a wrong flag, 4 --compare has found differences.
`

func importCommand() *command {
	return &command{
		name: "import", summary: "copy the data of Redis or Valkey, from files or a running server",
		help: importHelp, exitCodes: importExitCodes,
		outputs: []jsonOutput{
			prints[fromredis.Result]("from files, or into a directory"),
			prints[clustercopy.Result]("with --from and --addr"),
			prints[clustercopy.Comparison]("with --compare"),
		},
		define: defineImport,
	}
}

func defineImport(t *tool) (check func() error, run func() int) {
	var o fromredis.Options
	var servers serverImport
	t.importFlags(&o)
	servers.addFlags(t.flags)

	check = func() error {
		if err := checkImport(&o, t.flags, t.value("from")); err != nil {
			return err
		}
		if err := t.renameCommands(); err != nil {
			return err
		}
		if err := t.importServers(&o); err != nil {
			return err
		}
		return servers.check(&o)
	}
	return check, func() int { return t.importData(o, &servers) }
}

// importFlags declares the flags of all imports.
func (t *tool) importFlags(o *fromredis.Options) {
	fs := t.flags
	fs.StringVar(&o.AOF, "aof", "", "append-only file, its manifest or its directory, if it is not recognized as one")
	t.serverFlag("from", "", "running `server` to copy; with --addr, any node of a cluster")
	fs.StringVar(&o.To, "to", "", "data directory to make; must not exist or be empty")
	fs.IntVar(&o.Shards, "shards", 0, "shards of the new directory (0: as many as CPUs, at most 16)")
	t.serverFlag("addr", "", "running `server`, or any node of a cluster, to copy to instead of a new directory")
	fs.BoolVar(&o.Replace, "replace", false, "with --addr: also if it has keys; keys with the same name are replaced")
	fs.IntVar(&o.DB, "db", 0, "copy only this database, as database 0")
	fs.BoolVar(&o.Truncated, "truncated", false, "accept an append-only file that ends within a command or "+
		"transaction, and leave that one out")
	fs.BoolVar(&o.LeaveOut, "leave-out", false, "leave out what kevy does not have (data of modules, arrays, unknown "+
		"commands), and list it at the end")
	fs.StringArray("rename-command", nil, "a `line` rename-command of the source, as in \"FLUSHDB wipe\"; can be repeated")
	fs.BoolVar(&o.DryRun, "dry-run", false, "only check the files, and show what they have")
	fs.BoolVar(&o.Follow, "follow", false, "with --from: keep the copy up to date until interrupted")
	t.lastWins("shards")
}

// renameCommands makes the import understand the names of --rename-command.
func (t *tool) renameCommands() error {
	lines, _ := t.flags.GetStringArray("rename-command") // the flag has this type
	for _, line := range lines {
		names, _ := words.Split(line)
		if len(names) != 2 {
			return errors.New(`--rename-command: want a command and its new name, as in "FLUSHDB wipe"`)
		}
		if err := table.Rename(names[0], names[1]); err != nil {
			return fmt.Errorf("--rename-command: %w", err)
		}
	}
	return nil
}

// checkImport checks the flags and completes the options.
func checkImport(o *fromredis.Options, fs *pflag.FlagSet, from string) error {
	toServer, sources := fs.Changed("addr"), fs.NArg()
	for _, s := range []string{o.AOF, from} {
		if s != "" {
			sources++
		}
	}

	// The argument may be either kind of file. Users need not know which.
	o.RDB, o.Chosen = fs.Arg(0), fs.Changed("db")
	if o.RDB != "" && sources == 1 {
		log, err := fromredis.IsAOF(o.RDB)
		if err != nil {
			return err
		}
		if log {
			o.RDB, o.AOF = "", o.RDB
		}
	}

	switch {
	case sources != 1:
		return errors.New("name one source: a file, --aof PATH or --from URL")
	case (o.To != "") == toServer && !(o.DryRun && o.To == ""):
		return errors.New("name one target: --to DIR or --addr HOST:PORT")
	case o.Shards < 0 || o.Shards > 32:
		return fmt.Errorf("--shards %d: want 0 to 32", o.Shards)
	case o.DB < 0:
		return fmt.Errorf("--db %d: want 0 or more", o.DB)
	case o.Follow && from == "":
		return errors.New("--follow goes with --from redis://host:port")
	case o.Truncated && o.AOF == "":
		return errors.New("--truncated goes with --aof")
	case o.Replace && !toServer:
		return errors.New("--replace goes with --addr")
	}

	o.To = vfs.AbsPath(o.To)
	if from != "" && o.DryRun {
		return errors.New("--dry-run goes with a file")
	}
	return nil
}

// importServers completes the options with the servers in --from and --addr.
func (t *tool) importServers(o *fromredis.Options) (err error) {
	if err := source.Advice(t.value("from")); err != nil {
		return fmt.Errorf("--from names a server, but %w", err)
	}
	if file, err := os.Stat(t.value("from")); err == nil && file.Mode()&os.ModeSocket == 0 {
		return errors.New("--from names a server: give a file without a flag, or write redis://HOST")
	}

	var origin, target client.Endpoint
	switch from, to := t.flags.Changed("from"), t.flags.Changed("addr"); {
	case from && to:
		origin, target, err = t.twoServers("from", "addr")
	case from:
		origin, err = t.endpoint("from")
	case to:
		target, err = t.endpoint("addr")
	}
	if origin.Addr != "" {
		o.From = &fromredis.Source{Endpoint: origin}
	}
	if target.Addr != "" {
		o.Addr, o.ConnectTo = target.Addr, target.ConnectTo
	}
	return err
}

// importData runs kevy import.
func (t *tool) importData(o fromredis.Options, servers *serverImport) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if servers.copy != nil {
		context.AfterFunc(ctx, stop) // a second interrupt ends the last round too
		return servers.run(ctx, t)
	}
	o.Meter, o.Logger = &t.meter, slog.New(slog.NewTextHandler(t.stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))

	stopWatch := t.watch()
	said := make(chan struct{})

	// Based is called when the copy is complete. With --follow the lag is printed from then on.
	o.Based = func(r *fromredis.Result) {
		stopWatch()
		stopWatch = func() {}
		t.noteOneGroup(ctx, o.From.Endpoint, "With --addr in place of --to, all keys are copied.")
		if !o.Follow {
			close(said)
			return
		}
		fmt.Fprintf(t.stderr, "copied the keys as of offset %d; following %s until interrupted\n", r.Offset, o.From.Addr)
		go func() {
			defer close(said)
			t.saySourceLag(ctx, o.From)
		}()
	}

	res, err := t.importWithinMemory(ctx, o)
	stopWatch()
	if o.From != nil && res.Replid != "" { // Based was called: no line of the lag may follow the result
		stop()
		<-said
	}
	if err != nil {
		return t.fail(cmp.Or(source.Advice(cmp.Or(o.AOF, o.RDB)), err))
	}
	return t.print(res, func() []byte { return describeImport(res) })
}

// importWithinMemory stops an import of files before it gets a server in the same container killed.
// An import from a server has no memory guard. The guard cancels the context, and with --follow
// that counts as a normal stop.
func (t *tool) importWithinMemory(ctx context.Context, o fromredis.Options) (res *fromredis.Result, err error) {
	if o.From != nil || o.To == "" {
		return fromredis.Run(ctx, o)
	}
	err = spare.Guard(ctx, t.system().Shared, func(ctx context.Context) (err error) {
		res, err = fromredis.Run(ctx, o)
		return err
	})
	return res, adviseOnMemory(err)
}

// saySourceLag prints how far the import is behind the server, until ctx ends.
func (t *tool) saySourceLag(ctx context.Context, s *fromredis.Source) {
	for {
		lag, err := s.Lag(ctx)
		_, commands, resumed := s.Status()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			fmt.Fprintf(t.stderr, "behind: unknown: %v; %d commands applied\n", err, commands)
		default:
			fmt.Fprintf(t.stderr, "behind: %d %s; %d commands applied, %d reconnects\n", lag.N, lag.Unit,
				commands, resumed)
		}
		if retry.Sleep(ctx, lagEvery) != nil {
			return
		}
	}
}

// describeImport describes the result of an import for people.
func describeImport(r *fromredis.Result) (out []byte) {
	if r.Version != 0 {
		out = fmt.Appendf(out, "RDB version %d", r.Version)
		if v := r.Aux["redis-ver"] + r.Aux["valkey-ver"]; v != "" {
			out = fmt.Appendf(out, ", written by %s", v)
		}
		out = append(out, '\n')
	}

	for _, kind := range slices.Sorted(maps.Keys(r.Values)) {
		out = fmt.Appendf(out, "%-8s %d\n", kind, r.Values[kind])
	}
	out = fmt.Appendf(out, "%d with a TTL, %d of them expired; %d function libraries; %d commands\n",
		r.Deadlines, r.Overdue, r.Libraries, r.Commands)
	if r.Databases > 1 {
		out = fmt.Appendf(out, "databases up to number %d\n", r.Databases-1)
	}

	// What was left out.
	for _, db := range slices.Sorted(maps.Keys(r.Others)) {
		out = fmt.Appendf(out, "left out: %d keys of database %s\n", r.Others[db], db)
	}
	if r.Skipped > 0 {
		out = fmt.Appendf(out, "left out: %d commands of other databases\n", r.Skipped)
	}
	if r.Empty > 0 {
		out = fmt.Appendf(out, "left out: %d empty collections\n", r.Empty)
	}
	for _, what := range r.LeftOutNames {
		out = fmt.Appendf(out, "left out: %s\n", what)
	}
	if n := r.LeftOut - uint64(len(r.LeftOutNames)); n > 0 {
		out = fmt.Appendf(out, "left out: %d more\n", n)
	}
	if r.Tail != nil {
		out = fmt.Appendf(out, "left out: %d bytes from byte %d of %s on: no whole command or transaction\n", r.Tail.Bytes,
			r.Tail.Offset, r.Tail.File)
	}

	if r.Replid != "" {
		out = fmt.Appendf(out, "followed %s up to offset %d\n", r.Replid, r.Offset)
	}

	switch {
	case r.DryRun:
		return append(out, "nothing was imported: --dry-run\n"...)
	case r.Addr != "":
		return fmt.Appendf(out, "imported into %s\n", r.Addr)
	}
	out = fmt.Appendf(out, "%d keys, digest %s, verified\nStart it with: kevy --dir %s", r.Keys, r.Digest,
		words.ForShell(r.To))
	if int64(r.Databases) > config.Default().Databases {
		out = fmt.Appendf(out, " --databases %d", r.Databases)
	}
	return append(out, '\n')
}
