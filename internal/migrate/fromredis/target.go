package fromredis

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/script"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// target receives the commands of an import.
type target interface {
	// apply runs commands as one unit. If a command fails, apply returns a *CommandError for the
	// first one. A target may also return this error later, at the latest from settle. It may keep
	// the arguments until then.
	apply(cause log.FrameCause, cmds []request) error
	// settle waits until everything applied is as safe as the target promises.
	settle() error
}

// CommandError is the error for a command that the target has refused.
type CommandError struct {
	Name    string
	Command string // start of the command
	Reply   string
}

// Error implements error.
func (e *CommandError) Error() string { return fmt.Sprintf("%s: %s", e.Command, e.Reply) }

func refused(args [][]byte, reply string) error {
	const shown = 3
	text := fmt.Sprintf("%.40q", args[:min(shown, len(args))])
	if len(args) > shown {
		text += " ..."
	}
	return &CommandError{Name: string(args[0]), Command: text, Reply: reply}
}

// These settings are for a new directory that follows a server. It takes a snapshot when its log
// has grown by growthPercent percent of the newest snapshot, and both together exceed growthMin
// bytes. The log before the snapshot can then be removed.
const (
	growthPercent = 100
	growthMin     = 64 << 20
)

// foreign is the parent of the generations of a new directory.
var foreign = log.Cursor{Generation: dataformat.ImportParent}

// store is a target that applies commands to an engine.
type store struct {
	e       *engine.Engine
	scripts *script.Runtime
	c       *command.Ctx
	w       resp.Writer
	ticket  engine.Ticket
	replays bool // the engine serves clients and is a replica of the commands' source
	// leaveOut is called for commands that fail, because data was left out before. nil: refuse them.
	leaveOut    func(what string)
	leftOutKeys *LeftOutKeys
}

func newStore(e *engine.Engine) *store {
	d := &store{e: e, scripts: script.New(e), c: e.NewCtx()}
	d.c.KeepExpired, d.c.Propagated, d.c.NoTouch = true, true, true
	return d
}

// dir is a target that writes a new data directory.
type dir struct {
	*store
	fs   vfs.FS
	path string
	from position // position of an earlier import that continues; else the zero position

	existed bool // the directory existed before, without data
}

// newDir creates the directory. With Follow it may also open the directory of an earlier import, to
// continue that.
func newDir(o *Options) (*dir, error) {
	if o.Follow && hasRecord(o.FS, o.To) {
		return oldDir(o)
	}
	if err := engine.CheckEmpty(o.FS, o.To); err != nil {
		return nil, err
	}
	existed := engine.Exists(o.FS, o.To)

	// A restored directory cannot be opened before its first snapshot. So an import that is cut short
	// never looks complete.
	from := make([]log.Cursor, max(1, o.Shards))
	for i := range from {
		from[i] = foreign
	}
	e, _, err := engine.Open(engine.Options{
		Logger: o.Logger, Databases: o.count(),
		Log:            log.Options{FS: o.FS, Dir: o.To, Shards: len(from), RestoredFrom: from},
		NoActiveExpiry: true, // expired keys stay until the directory is served or the source deletes them
	})
	if err != nil {
		return nil, err
	}
	return &dir{store: newStore(e), fs: o.FS, path: o.To, existed: existed}, nil
}

// oldDir opens the directory of an earlier import that continues.
func oldDir(o *Options) (*dir, error) {
	e, _, err := engine.Open(engine.Options{
		Logger: o.Logger, Databases: o.count(), Log: log.Options{FS: o.FS, Dir: o.To},
		NoActiveExpiry: true,
	})
	if err != nil {
		return nil, err
	}
	d := &dir{store: newStore(e), fs: o.FS, path: o.To}
	if d.from, err = takeRecord(o.FS, o.To); err == nil && (!d.from.at(d.tails()) || !d.from.took(o)) {
		err = fmt.Errorf("%s has been written to since it was left by an import that followed, or other databases were "+
			"taken: name a new directory", o.To)
	}
	if err != nil {
		return nil, errors.Join(err, e.Close(true))
	}
	return d, nil
}

// tails returns the tail of each log.
func (d *store) tails() (all []log.Cursor) {
	for i := range d.e.Shards() {
		all = append(all, d.e.Dir().Log(i).Tail())
	}
	return all
}

func (d *store) apply(cause log.FrameCause, cmds []request) error {
	all := func(run func() error) error {
		for i := range cmds {
			if err := d.runOrLeaveOut(&cmds[i], run); err != nil {
				return err
			}
		}
		return nil
	}
	if d.replays {
		if mark := undoMarkOf(cmds); mark != nil {
			return d.applyUndo(mark, cmds)
		}
		return d.e.Replay(d.c, &d.ticket, d.local, all)
	}
	return d.e.UpdateAs(cause, d.c, &d.ticket, d.local, all)
}

// runOne runs a command with c. If the reply is an error, runOne returns it as a *CommandError. w
// is memory for the reply.
func runOne(c *command.Ctx, w *resp.Writer, q *request, run func() error) error {
	row, bad := command.ResolveForeign(q.args)
	if row == nil {
		return refused(q.args, bad)
	}
	return runRow(c, w, row, q, run)
}

// runRow is runOne for a command whose row is known.
func runRow(c *command.Ctx, w *resp.Writer, row *command.Command, q *request, run func() error) error {
	args := q.args
	w.Buf = w.Buf[:0]
	c.Select(q.db)
	c.Cmd, c.Args, c.W = row, args, w
	if err := run(); err != nil {
		return err
	}
	if b := w.Buf; len(b) > 0 && b[0] == '-' {
		return refused(args, string(b[1:len(b)-2]))
	}
	return nil
}

// local runs commands without a planner.
func (d *store) local(c *command.Ctx) error {
	switch {
	case c.Cmd.Group == "scripting" && c.Cmd.Scope == command.ScopeAll:
		return d.scripts.Run(c, &script.Host{Began: time.Now(), Local: d.local})
	case c.Cmd.Name == "select" && d.e.Databases() > 1: // a script calls it
		db, bad := command.ParseDatabase(c.Args[1], d.e.Databases())
		if bad != "" {
			c.W.Error(bad)
			return nil
		}
		c.Select(db)
		c.W.OK()
		return nil
	}
	c.W.Error("ERR the command changes no data here: it can't be imported")
	return nil
}

// settle waits until everything applied is safe. After a failure it waits again for the same data,
// and nothing is acknowledged meanwhile.
func (d *store) settle() error {
	err := d.e.Await(&d.ticket)
	if err == nil {
		d.ticket.Reset()
	}
	return err
}

// takeBase makes the directory ready to be opened: it takes the first snapshot.
func (d *dir) takeBase() error { return errors.Join(d.settle(), d.e.Snapshots().SaveAfter()) }

// follow enables snapshots, which keep a log that grows without end small.
func (d *dir) follow() {
	d.e.Snapshots().SetPolicy(upkeep.Policy{GrowthPercent: growthPercent, GrowthMin: growthMin})
}

// abandon removes the imported data. It removes the directory too, unless it existed before.
func (d *dir) abandon() error {
	return errors.Join(d.e.Close(false), engine.RemoveStore(d.fs, d.path, d.existed))
}

// finish closes the directory and reads it again to verify it. If at has a replication ID, finish
// also writes the position to the record file.
func (d *dir) finish(r *Result, at position) error {
	keys, digest := d.e.Digest()
	r.Keys, r.Digest, r.To, r.New = uint64(keys), digest, d.path, d.tails()
	err := errors.Join(d.settle(), d.e.Snapshots().SaveAfter())
	if at.Tails = r.New; err == nil && at.Replid != "" {
		err = at.write(d.fs, d.path)
	}
	if err := errors.Join(err, d.e.Close(true)); err != nil {
		return err // without its snapshot the directory cannot be opened
	}
	return history.CheckCopy(d.fs, d.path, keys, digest, nil)
}

// discard returns l, or a logger that drops everything if l is nil.
func discard(l *slog.Logger) *slog.Logger {
	if l == nil {
		return slog.New(slog.DiscardHandler)
	}
	return l
}
