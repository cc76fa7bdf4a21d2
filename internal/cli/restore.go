package cli

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/migrate/livecopy"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

const restoreHelp = `Usage: kevy restore --from DIR --to NEWDIR [point] [flags]
       kevy restore --from SERVER --to NEWDIR [--follow] [--prefix P]
       kevy restore --cluster --from URL... --to NEWDIR [--time T] [flags]
       kevy restore --from URL --rebuild-manifest [--dry-run]

Makes a new data directory with the state that DIR had at a point in time. DIR is only read, so a server
may be using it. It can also be an archive: its folder, file:///dir or s3://bucket/prefix?region=...

Points:
  --latest           the newest state (the default)
  --time T           the state at a time
  --before COMMAND   the state before the newest such command: FLUSHALL, "INCR hits", "DEL user:*". Write
                     it as it was typed; words at the end may be left out. With --since T it is the first
                     one since then
  --shard-cursors    the state at cursors, GENERATION:OFFSET for each shard, with commas; --at has one each
  --before-damage    the newest state that needs no damaged or missing file

` + timeUsage + `
A transaction is in the state completely or not at all. If an archive does not reach the time yet, the
restore waits for up to two archive intervals. With --before it waits as long for the server's next
upload, which may have the command. It refuses an ambiguous archive: see kevy archive list.
The state must fit the spare memory. Otherwise the restore stops in time, and leaves nothing behind.

With --cluster it makes NEWDIR/GROUP for each replica group of a cluster, all at one time. URL is the
archive-url of the nodes. Or repeat --from, with the archive or a data directory of each group. Without
--time it takes the newest time that all archives have reached.

From a running server it copies the keys as they are now. With --follow it then keeps the copy up to date
until it is interrupted. Run the same command again to continue. A name without a port or a scheme is a
directory here, so write redis://HOST for a server on the default port.

With --rebuild-manifest it restores from a directory that has lost its file MANIFEST, or it repairs an
archive that has lost its object ARCHIVE. All other files must be there and undamaged.
`

const restoreExitCodes = `Exit codes: 0 restored and checked, or planned; 1 not restored; 2 a wrong flag.
`

// restoreOptions are the flags of kevy restore.
type restoreOptions struct {
	places       []string        // each --from
	from, to     string          // from is the first of places
	server       client.Endpoint // has an address if from is a server
	cluster      bool
	sameCluster  bool
	latest       bool
	time, before string
	since        string
	at           []string
	shardCursors string
	beforeDamage bool
	fromLog      bool
	prefix       string
	db           dbFlag
	keepExpired  bool
	dryRun       bool
	rebuild      bool
	follow       bool
	verbose      bool

	archiveGrows bool // a server seems to be writing the archive in from
}

func restoreCommand() *command {
	return &command{
		name: "restore", summary: "point-in-time recovery from a backup or a data directory", readsArchives: true,
		help: restoreHelp, exitCodes: restoreExitCodes,
		outputs: []jsonOutput{
			prints[history.Restored]("from a directory or an archive"),
			prints[livecopy.Result]("from a server"),
			prints[history.RestoredCluster]("with --cluster"),
			prints[archive.Rebuilt]("with --rebuild-manifest for an archive"),
		},
		define: defineRestore,
	}
}

func defineRestore(t *tool) (check func() error, run func() int) {
	o := new(restoreOptions)
	o.addFlags(t.flags)
	t.alias("command", "before") // as kevy undo spells it
	t.loginFlags()

	var point history.Point
	check = func() (err error) {
		point, err = o.check(t)
		return err
	}
	return check, func() int { return t.restore(o, point) }
}

func (o *restoreOptions) addFlags(fs *pflag.FlagSet) {
	fs.StringArrayVar(&o.places, "from", nil, "`place` to restore from: a data directory, an archive or a server")
	fs.BoolVar(&o.cluster, "cluster", false, "restore all replica groups of a cluster")
	fs.BoolVar(&o.sameCluster, "same-cluster", false, "restore one group with its slots, to replace it in its cluster")
	fs.StringVar(&o.to, "to", "", "data directory to make; must not exist or be empty")
	fs.BoolVar(&o.latest, "latest", false, "the newest state")
	fs.StringVar(&o.time, "time", "", "point in time")
	fs.StringVar(&o.before, "before", "", "the state before this command")
	fs.StringVar(&o.since, "since", "", "with --before: the first such command since this time, not the newest")
	fs.StringArrayVar(&o.at, "at", nil, "cursor of the first change to leave out; one for each shard, in their order")
	fs.StringVar(&o.shardCursors, "shard-cursors", "", "these cursors in one list, separated by commas")
	fs.BoolVar(&o.beforeDamage, "before-damage", false, "the newest state that needs no damaged or missing file")
	fs.BoolVar(&o.fromLog, "from-log", false, "replay the log from the oldest snapshot, and trust no later one")
	fs.StringVar(&o.prefix, "prefix", "", "only keys with this prefix")
	fs.Var(&o.db, "db", "only the keys of this database, which keeps its number")
	fs.BoolVar(&o.keepExpired, "keep-expired", false, "restore keys and fields that have expired since then, without "+
		"their TTL")
	fs.BoolVar(&o.dryRun, "dry-run", false, "only print what would be done")
	fs.BoolVar(&o.rebuild, "rebuild-manifest", false, "the directory has lost its file MANIFEST, or the archive its "+
		"object ARCHIVE")
	fs.BoolVar(&o.follow, "follow", false, "from a server: keep the copy up to date until interrupted")
	fs.BoolVar(&o.verbose, "verbose", false, "also print the plan, the cursor of each shard and the digest")
}

// point returns the point that the flags name. Without such a flag it is the latest state.
func (o *restoreOptions) point(now time.Time) (history.Point, error) {
	var p history.Point
	var err error
	named := 0

	for _, f := range []struct {
		set  bool
		read func() (history.Point, error)
	}{
		{o.latest, func() (history.Point, error) { return history.Latest(), nil }},
		{o.beforeDamage, func() (history.Point, error) { return history.BeforeDamage(), nil }},
		{o.time != "", func() (history.Point, error) { return timePoint("--time", o.time, now, history.AtTime) }},
		{o.before != "", func() (history.Point, error) { return o.beforePoint(now) }},
		{len(o.at) > 0, func() (history.Point, error) { return cursorPoint("--at", o.at...) }},
		{o.shardCursors != "", func() (history.Point, error) { return cursorPoint("--shard-cursors", o.shardCursors) }},
	} {
		if !f.set {
			continue
		}
		if named++; named > 1 {
			return p, errors.New("--latest, --time, --before, --at, --shard-cursors and --before-damage exclude each other: " +
				"name one point")
		}
		if p, err = f.read(); err != nil {
			return p, err
		}
	}

	if o.since != "" && o.before == "" {
		return p, errors.New("--since goes with --before")
	}
	if o.fromLog {
		p = p.FromLog()
	}
	return p, nil
}

func timePoint(flag, text string, now time.Time, point func(ms int64) history.Point) (history.Point, error) {
	t, err := history.ParseTime(text, now)
	if err != nil {
		return history.Point{}, fmt.Errorf("%s: %w", flag, err)
	}
	return point(t.UnixMilli()), nil
}

func (o *restoreOptions) beforePoint(now time.Time) (history.Point, error) {
	p, err := history.ParsePattern(o.before)
	if err != nil {
		return history.Point{}, fmt.Errorf("--before: %w", err)
	}
	if o.since == "" {
		return history.Before(p), nil
	}
	return timePoint("--since", o.since, now, func(ms int64) history.Point { return history.BeforeSince(p, ms) })
}

func cursorPoint(flag string, lists ...string) (history.Point, error) {
	var all []log.Cursor
	for _, l := range lists {
		cs, err := history.ParseCursors(l)
		if err != nil {
			return history.Point{}, fmt.Errorf("%s: %w", flag, err)
		}
		all = append(all, cs...)
	}
	return history.At(all...), nil
}

// check refuses flags that contradict each other, and returns the point.
func (o *restoreOptions) check(t *tool) (point history.Point, err error) {
	if slices.Contains(o.places, "") {
		return point, errors.New("--from is empty")
	}
	if len(o.places) > 0 {
		o.from = o.places[0]
	}
	switch {
	case t.flags.NArg() > 0:
		return point, t.noArguments()
	case !o.cluster && slices.ContainsFunc(o.places, func(place string) bool { return place != o.from }):
		return point, errors.New("--from is given twice with different values, and takes only one without --cluster")
	case o.from == "":
		return point, errors.New("--from is missing: name the data directory to restore from")
	case o.to == "" && !o.dryRun && !o.rebuildsArchive():
		return point, errors.New("--to is missing: name the data directory to make")
	case o.sameCluster && (o.cluster || isServer(o.from)):
		return point, errors.New("--same-cluster goes with the archive or a data directory of one group, without --cluster")
	case o.fromLog && (o.cluster || isServer(o.from) || o.rebuildsArchive()):
		return point, errors.New("--from-log restores from the archive or a data directory of one server or group")
	case archive.IsURL(o.to):
		return point, errors.New("--to is the URL of an archive: name a data directory to make; a server that uses it " +
			"archives it")
	case source.IsURL(o.to):
		return point, fmt.Errorf("--to %s: name a data directory to make", o.to)
	}

	if o.cluster {
		if point, err = o.point(time.Now()); err == nil {
			err = o.checkCluster(point)
		}
		return point, err
	}
	if err := o.checkServer(t); err != nil {
		return point, err
	}

	if point, err = o.point(time.Now()); err == nil && o.rebuildsArchive() {
		err = o.checkRebuild(point)
	}
	return point, err
}

// restore runs kevy restore.
func (t *tool) restore(o *restoreOptions, point history.Point) (code int) {
	if o.rebuildsArchive() {
		return t.rebuildArchive(o)
	}
	owner := ownerFor(o.to, strings.TrimPrefix(o.from, "file://"))
	switch {
	case o.cluster:
		code = t.restoreCluster(o, point)
	case o.server.Addr != "":
		code = t.restoreServer(o)
	default:
		code = t.restoreDirectory(o, point)
	}
	if code == exitOK && !o.dryRun && owner != nil {
		t.handOver(owner)
	}
	return code
}

// exitOnSignal makes Ctrl-C and SIGTERM remove an unfinished directory before the process ends.
// Call stop when the restore has returned.
func (t *tool) exitOnSignal() (interrupt *history.Interrupt, stop func()) {
	interrupt = new(history.Interrupt)
	signals, handled := make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		defer close(handled)
		if _, signalled := <-signals; signalled && interrupt.Now() {
			os.Exit(t.fail(history.ErrInterrupted))
		}
	}()
	return interrupt, func() {
		signal.Stop(signals)
		close(signals)
		<-handled
	}
}

// restoreDirectory restores from a data directory or an archive.
func (t *tool) restoreDirectory(o *restoreOptions, point history.Point) int {
	ctx := t.archiveContext()
	from, err := source.OpenAt(ctx, o.from, point, t.sayWaiting)
	if err != nil {
		return t.fail(err)
	}
	defer from.Close()
	t.warnIfNotRecorded(from, point)
	src := from.Source

	stop := t.watch()
	if o.rebuild {
		src.Memory = t.accountForRestore()
		if src, err = history.Rebuilt(src, &t.meter); err != nil {
			stop()
			return t.fail(adviseOnMemory(err))
		}
	}

	// The plan is printed if the restore fails. A terminal shows the point at once, so that a long
	// restore to the wrong point can be interrupted.
	var plan []byte
	interrupt, restored := t.exitOnSignal()
	res, err := history.Restore(history.RestoreOptions{
		From: src, Point: point, To: vfs.AbsPath(o.to), Prefix: []byte(o.prefix), DB: o.db.n,
		KeepExpired: o.keepExpired, SameCluster: o.sameCluster, DryRun: o.dryRun, Meter: &t.meter, Interrupt: interrupt,
		Memory: t.accountForRestore(),
		Planned: func(p *history.Plan) {
			plan = describePlan(o, p)
			if f, ok := terminal(t.stderr); ok {
				fmt.Fprintf(f, "\r\x1b[Krestoring: %s\n", p.Point)
			}
		},
	})

	restored()
	stop()
	err = from.Explain(ctx, point, err)
	if errors.Is(err, log.ErrCorrupt) && !o.beforeDamage {
		err = log.Advise(err, words.ForShell(o.from))
	}
	if err != nil {
		if !t.json {
			_, _ = t.stdout.Write(plan) // the error of the restore matters more than one of this write
		}
		return t.fail(adviseOnMemory(err))
	}
	res.ArchiveEndMS, o.archiveGrows = from.End()
	return t.print(res, func() []byte { return describeRestored(o, point, res) })
}
