package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

const logDumpHelp = `Usage: kevy log dump DIR [flags]

Prints the changes in the log, beginning with the oldest one on the disk. Changes of several shards are
in the order of their times, and those of one transaction stay together.

  --format text   one line for each change: shard, cursor, time, user and client, command (the default)
  --format json   one JSON object for each change
  --format resp   the commands for another server: kevy log dump DIR --format resp | redis-cli --pipe

Older changes may exist only as a snapshot. A server that runs these commands later also loses each key
whose first TTL has run out by then, even if a later command extends it. To copy all keys into an empty Redis:
  kevy diff DIR@empty @latest --format resp | redis-cli --pipe
`

const logDumpExitCodes = `Exit codes: 0 printed, 1 the log can't be read (what was printed before is right), 2 a wrong flag.
`

type dumpFlags struct {
	from, to, prefix, format string
	since, until             string
	sinceMS, untilMS         int64 // set by readTimes
	shard                    int
	db                       dbFlag
}

func logDumpCommand() *command {
	return &command{
		name: "dump", summary: "print the changes in the log", readsArchives: true,
		help: logDumpHelp, exitCodes: logDumpExitCodes, outputs: []jsonOutput{prints[change]("one line for each change")},
		define: defineLogDump,
	}
}

func defineLogDump(t *tool) (check func() error, run func() int) {
	o, fs := new(dumpFlags), t.flags
	fs.StringVar(&o.since, "since", "", "only changes after this `time`, such as 10:42 or -15m")
	fs.StringVar(&o.until, "until", "", "only changes up to this `time`")
	fs.StringVar(&o.from, "from", "", "cursor of the first change to print, GENERATION:OFFSET, with --shard")
	fs.StringVar(&o.to, "to", "", "cursor of the first change not to print, with --shard")
	fs.StringVar(&o.prefix, "prefix", "", "only changes of keys with this prefix, and those of several keys")
	fs.Var(&o.db, "db", "only changes of this database, and FLUSHALL")
	fs.StringVar(&o.format, "format", "text", "text, json or resp")
	fs.IntVar(&o.shard, "shard", -1, "only this shard; default: all")
	t.lastWins("format")

	var opts history.DumpOptions
	check = func() (err error) {
		opts, err = o.options()
		return cmp.Or(t.oneDir(), err, o.readTimes(time.Now()))
	}
	return check, func() int { return t.dumpLog(o, opts) }
}

// options checks the flags and translates them.
func (o *dumpFlags) options() (d history.DumpOptions, err error) {
	d = history.DumpOptions{Shard: o.shard, Prefix: []byte(o.prefix), DB: o.db.n}
	if o.format != "text" && o.format != "json" && o.format != "resp" {
		return d, fmt.Errorf("--format %q: want text, json or resp", o.format)
	}
	for _, f := range []struct {
		name, text string
		to         **log.Cursor
	}{{"--from", o.from, &d.From}, {"--to", o.to, &d.To}} {
		if f.text == "" {
			continue
		}
		c, err := log.ParseCursor(f.text)
		if err != nil {
			return d, fmt.Errorf("%s: %w", f.name, err)
		}
		*f.to = &c
	}
	return d, nil
}

// readTimes reads --since and --until.
func (o *dumpFlags) readTimes(now time.Time) error {
	o.sinceMS, o.untilMS = math.MinInt64, math.MaxInt64
	for _, f := range []struct {
		name, text string
		ms         *int64
	}{{"--since", o.since, &o.sinceMS}, {"--until", o.until, &o.untilMS}} {
		if f.text == "" {
			continue
		}
		at, err := history.ParseTime(f.text, now)
		if err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		*f.ms = at.UnixMilli()
	}
	if o.sinceMS > o.untilMS {
		return errors.New("--since is later than --until")
	}
	return nil
}

// dumpLog runs kevy log dump.
func (t *tool) dumpLog(o *dumpFlags, opts history.DumpOptions) int {
	dir := t.flags.Arg(0)
	if t.json {
		o.format = "json"
	}

	var need history.Need
	if opts.From == nil && opts.To == nil && o.sinceMS > 0 {
		need = history.Need{FromMS: o.sinceMS - 1}
	}
	h, done, err := t.openHistory(dir, need)
	if err != nil {
		return t.fail(err)
	}
	defer done()
	switch {
	case opts.Shard >= h.Shards():
		return t.fail(fmt.Errorf("--shard %d: %s has %d shards", opts.Shard, dir, h.Shards()))
	case opts.Shard < 0 && h.Shards() > 1 && (opts.From != nil || opts.To != nil):
		return t.fail(errors.New("--from and --to name cursors of one shard: say which with --shard"))
	}

	if o.format == "resp" && opts.From == nil && !h.FromFirst() {
		fmt.Fprintf(t.stderr, "%s: note: the log on disk does not go back to the first frame, so these commands alone do "+
			"not make the whole state: kevy diff %s@empty @latest --format resp prints all keys\n", t.name, words.ForShell(dir))
	}

	opts.Meter = &t.meter
	stop := func() {}
	if _, both := terminal(t.stdout); !both { // progress lines between the lines of the dump would be confusing
		stop = t.watch()
	}

	out := bufio.NewWriterSize(t.stdout, 64<<10)
	db := noDatabase // that the commands of --format resp have selected
	unmatched := history.MeantAsPattern(opts.Prefix)
	hasPrefix := func(arg []byte) bool { return bytes.HasPrefix(arg, opts.Prefix) }
	err = h.Dump(opts, func(d *history.Dumped) error {
		if unmatched != nil && slices.ContainsFunc(d.Argv, hasPrefix) {
			unmatched = nil
		}
		if d.TimeMS <= o.sinceMS || d.TimeMS > o.untilMS {
			return nil
		}
		if o.format == "resp" {
			return writeCommand(out, d, &db)
		}
		return writeDumped(out, d, o.format == "json")
	})
	if ferr := out.Flush(); err == nil { // a failed writer returns its first error again
		err = ferr
	}
	stop()
	if err := cmp.Or(err, unmatched); err != nil {
		return t.fail(err)
	}
	return exitOK
}

// writeCommand writes the command of one frame for another server, after a SELECT if it needs
// another database than selected.
func writeCommand(w *bufio.Writer, d *history.Dumped, selected *int) error {
	if d.Twin {
		return nil
	}
	if _, err := w.Write(appendSelect(w.AvailableBuffer(), selected, d.Database())); err != nil {
		return err
	}
	_, err := w.Write(d.Payload)
	return err
}

// noDatabase is the selected database before the first SELECT. So commands always begin with one,
// whichever database the connection that gets them has selected.
const noDatabase = -1

// appendSelect appends the command that selects db, unless db is selected.
func appendSelect(dst []byte, selected *int, db int) []byte {
	if db == *selected {
		return dst
	}
	*selected = db
	number := strconv.Itoa(db)
	return fmt.Appendf(dst, "*2\r\n$6\r\nSELECT\r\n$%d\r\n%s\r\n", len(number), number)
}

// writeDumped writes one frame as a line of text or of JSON.
func writeDumped(w *bufio.Writer, d *history.Dumped, asJSON bool) error {
	c := change{
		Shard: d.Shard, Generation: d.Cursor.Generation, Offset: int64(d.Cursor.Offset), Time: d.TimeMS,
		DB: d.Database(), Cause: d.Cause.String(), First: &d.Group, Txn: d.Txn, Command: d.Command.String(),
	}
	c.User, c.Client = d.Author()
	c.Address = d.AddressText()
	for _, a := range d.Argv {
		c.Argv = append(c.Argv, string(a))
	}
	line, err := c.line(asJSON)
	if err != nil {
		return err
	}
	_, err = w.WriteString(line + "\n")
	return err
}
