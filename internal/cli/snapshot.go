package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

const snapshotHelp = `Usage: kevy snapshot list DIR [flags]
       kevy snapshot create|prune DIR [flags]
       kevy snapshot create|prune --addr SERVER [flags]

Manages the snapshots of a data directory. For a directory that a server is using, give create and prune
the server's address instead.
`

const snapshotListHelp = `Usage: kevy snapshot list DIR [flags]

Shows the snapshots of a data directory, or of an archive (its folder, file:///dir, s3://bucket/prefix).
DIR is only read, so a server may be using it.
`

const snapshotCreateHelp = `Usage: kevy snapshot create DIR [flags]
       kevy snapshot create --addr SERVER [flags]

Takes a snapshot of a data directory that is not in use, or asks a server to take one.
In DIR, expired keys stay until a server starts with the directory.
`

const snapshotPruneHelp = `Usage: kevy snapshot prune DIR [flags]
       kevy snapshot prune --addr SERVER [flags]

Deletes the snapshots that are not needed, and says why the others stay. DIR must not be in use. The
history that its server keeps stays restorable, unless --log-keep-time names another time.
`

const snapshotExitCodes = "Exit codes: 0 done, 1 not done, 2 a wrong flag.\n"

var errArchiveSets = errors.New("an archive takes and removes sets by itself, as archive-keep-time and " +
	"archive-keep-sets say; kevy snapshot list shows them")

// pruneFlags are the flags that only kevy snapshot prune obeys.
var pruneFlags = []string{"dry-run", "keep", "keep-time", "log-keep-time"}

func snapshotCommand() *command {
	list := &command{
		readsArchives: true,
		name:          "list", summary: "show the snapshots of a directory or an archive", help: snapshotListHelp,
		exitCodes: "Exit codes: 0 listed, 1 the directory or a snapshot can't be read, 2 a wrong flag.\n",
		outputs:   []jsonOutput{prints[[]listedSet]("")}, define: defineSnapshot("list", (*tool).listSets),
	}
	create := &command{
		name: "create", summary: "take a snapshot", help: snapshotCreateHelp, exitCodes: snapshotExitCodes,
		outputs: []jsonOutput{prints[createdSet]("")}, define: defineSnapshot("create", (*tool).createSet),
	}
	prune := &command{
		name: "prune", summary: "delete the snapshots that are not needed",
		help: snapshotPruneHelp, exitCodes: snapshotExitCodes,
		outputs: []jsonOutput{prints[[]snapshot.Decision]("")}, define: defineSnapshot("prune", (*tool).pruneSets),
	}
	return &command{
		name: "snapshot", summary: "manage snapshots", help: snapshotHelp,
		verbs: []*command{list, create, prune}, verbAfterFlags: true,
	}
}

// snapshotOptions are the flags of kevy snapshot.
type snapshotOptions struct {
	verb, dir string
	server    client.Endpoint // has no address if dir is set
	dryRun    bool
	policy    upkeep.Policy
}

// defineSnapshot returns command.define for a verb. Each verb knows the flags of all three, so that
// its errors can say where a flag belongs. Its help shows only its own.
func defineSnapshot(verb string, work func(*tool, *snapshotOptions) int) func(*tool) (func() error, func() int) {
	return func(t *tool) (check func() error, run func() int) {
		o, fs := &snapshotOptions{verb: verb}, t.flags
		t.serverFlag("addr", "", "`server` to do it, in place of a directory")
		t.userAlias()
		fs.BoolVar(&o.dryRun, "dry-run", false, "only print what would be done")
		fs.IntVar(&o.policy.Keep, "keep", 2, "how many snapshots stay, the newest included")
		fs.DurationVar(&o.policy.KeepTime, "keep-time", 0, "with DIR: age up to which all snapshots stay")
		fs.DurationVar(&o.policy.LogKeepTime, "log-keep-time", 0, "with DIR: age up to which every state must stay "+
			"restorable")
		t.lastWins(pruneFlags...)
		fs.VisitAll(func(f *pflag.Flag) {
			f.Hidden = verb == "list" || verb == "create" && slices.Contains(pruneFlags, f.Name)
		})

		return func() error { return o.check(t) }, func() int {
			if o.dir == "" {
				t.noteOneGroup(context.Background(), o.server, "Each node has its own snapshots.")
			}
			return work(t, o)
		}
	}
}

// check reads the arguments and refuses flags that contradict them.
func (o *snapshotOptions) check(t *tool) (err error) {
	fs := t.flags
	for _, name := range pruneFlags {
		if fs.Changed(name) && o.verb != "prune" {
			return fmt.Errorf("--%s goes with prune", name)
		}
	}

	o.dir = fs.Arg(0)
	switch onServer := fs.Changed("addr"); {
	case fs.NArg() > 1:
		return t.atMostArguments(1)
	case o.verb == "list" && onServer:
		return errors.New("--addr: list reads the directory, also of a server that runs")
	case (o.dir != "") == onServer:
		return errors.New("name a data directory, or a server with --addr")
	case o.verb != "list" && archive.IsURL(o.dir) && isArchive(o.dir):
		return fmt.Errorf("%s: %w", o.dir, errArchiveSets)
	case o.policy.Keep < 1:
		return fmt.Errorf("--keep %d: the newest set always stays", o.policy.Keep)
	case onServer && (fs.Changed("keep-time") || fs.Changed("log-keep-time")):
		return errors.New("--keep-time and --log-keep-time are for directories: a server has its configuration")
	case onServer:
		o.server, err = t.endpoint("addr")
	}
	return err
}

// directory returns the absolute path of the data directory that create or prune changes.
func (o *snapshotOptions) directory() (string, error) {
	if isArchive(o.dir) {
		return "", fmt.Errorf("%s: %w", o.dir, errArchiveSets)
	}
	dir := source.Resolve(o.dir)
	if err := source.CheckWritable(dir); err != nil {
		return "", err
	}
	_, err := log.SnapshotOnRecord(vfs.OS(), dir) // taking the lock would create files in any other folder
	return dir, err
}

// listedSet is one set in the output of list.
type listedSet struct {
	ID      string       `json:"id"`
	TimeMS  int64        `json:"time_ms"`
	Keys    uint64       `json:"keys"`
	Bytes   int64        `json:"bytes"`
	Cursors []log.Cursor `json:"cursors"`
	InUse   bool         `json:"in_use"` // the next start loads it
	Error   string       `json:"error,omitempty"`
}

// listSets runs kevy snapshot list.
func (t *tool) listSets(o *snapshotOptions) int {
	src, done, err := t.openPlace(o.dir)
	if err != nil {
		return t.fail(err)
	}
	defer done()

	inUse, err := log.SnapshotOnRecord(src.FS, src.Dir)
	if err != nil {
		return t.fail(err)
	}
	ids, err := snapshot.List(src.FS, src.Dir)
	if err != nil {
		return t.fail(err)
	}

	sets, bad, found := []listedSet{}, false, inUse == ""
	for _, id := range ids {
		l := listedSet{ID: id, InUse: id == inUse}
		found = found || l.InUse
		if set, err := snapshot.Inspect(src.FS, src.Dir, id); err != nil {
			l.Error, bad = err.Error(), true
		} else {
			l.TimeMS, l.Keys, l.Bytes, l.Cursors = set.TimeMS, set.Keys(), set.Bytes(), set.Cursors()
		}
		sets = append(sets, l)
	}

	if !found {
		sets = append(sets, listedSet{ID: inUse, InUse: true, Error: "it is missing, and the next start needs it"})
		bad = true
	}

	code := t.print(sets, func() []byte { return listText(sets) })
	if bad {
		return exitFailed
	}
	return code
}

func listText(sets []listedSet) (out []byte) {
	for _, s := range sets {
		mark := " "
		if s.InUse {
			mark = "*"
		}
		if s.Error != "" {
			out = fmt.Appendf(out, "%s %s  cannot be read: %s\n", mark, s.ID, s.Error)
			continue
		}
		out = fmt.Appendf(out, "%s %s  %s  %d keys  %d bytes ", mark, s.ID, when(s.TimeMS), s.Keys, s.Bytes)
		for _, c := range s.Cursors {
			out = fmt.Appendf(out, " %s", c)
		}
		out = append(out, '\n')
	}
	return fmt.Appendf(out, "%d sets; * is the one that the next start loads\n", len(sets))
}

func when(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// createdSet is the output of create --json.
type createdSet struct {
	ID     string `json:"set,omitempty"`   // for a directory
	Server string `json:"saved,omitempty"` // with --addr
}

// createSet runs kevy snapshot create.
func (t *tool) createSet(o *snapshotOptions) int {
	if o.dir == "" {
		if _, err := o.ask("SAVE"); err != nil {
			return t.fail(err)
		}
		return t.print(createdSet{Server: o.server.Addr}, func() []byte { return []byte("saved\n") })
	}

	dir, err := o.directory()
	if err != nil {
		return t.fail(err)
	}

	// Keep everything else. What may be deleted is decided by the server that uses the directory,
	// with its configuration. That includes expired keys, whose old values its feed may record.
	everything := upkeep.Policy{Keep: math.MaxInt32, LogKeepTime: math.MaxInt64}
	e, _, err := engine.Open(engine.Options{
		Log:       log.Options{Dir: dir, Follower: true}, // the directory of a replica stays one
		Snapshots: &everything, DigestSets: true, NoActiveExpiry: true,
	})
	if err != nil {
		return t.fail(explainUse(err))
	}

	err = e.Snapshots().Save()
	id := e.Snapshots().Status().LastID
	if err = errors.Join(err, e.Close(true)); err != nil {
		return t.fail(err)
	}
	return t.print(createdSet{ID: id}, func() []byte { return []byte("set " + id + "\n") })
}

// explainUse adds what to do if the directory is in use.
func explainUse(err error) error {
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("the directory is in use: name the server with --addr: %w", err)
	}
	return err
}

// pruneSets runs kevy snapshot prune.
func (t *tool) pruneSets(o *snapshotOptions) int {
	var plan []snapshot.Decision
	var err error
	if o.dir == "" {
		plan, err = o.pruneServer(t.flags.Changed("keep"))
	} else {
		plan, err = o.pruneDir(upkeep.Chosen{
			Time: t.flags.Changed("log-keep-time"), Sets: t.flags.Changed("keep"),
		})
	}

	if err != nil {
		return t.fail(err)
	}
	if plan == nil {
		plan = []snapshot.Decision{} // prints [] in JSON
	}
	return t.print(plan, func() (out []byte) {
		for _, d := range plan {
			verb := "removed"
			switch {
			case d.Keep:
				verb = "kept"
			case o.dryRun:
				verb = "would be removed"
			}
			out = fmt.Appendf(out, "%s  %s  %d keys  %d bytes  %s: %s\n", d.ID, when(d.TimeMS), d.Keys, d.Bytes, verb, d.Reason)
		}
		return out
	})
}

// pruneDir removes old snapshot sets from a directory that is not in use. The log stays as it is.
// The next start deletes the segments that only those sets needed.
func (o *snapshotOptions) pruneDir(chosen upkeep.Chosen) (plan []snapshot.Decision, err error) {
	at, err := o.directory()
	if err != nil {
		return nil, err
	}
	fsys := vfs.OS()
	if !o.dryRun {
		lock, err := fsys.Lock(path.Join(at, "LOCK"))
		if err != nil {
			return nil, explainUse(err)
		}
		defer lock.Close() //nolint:errcheck // gives the lock back
	}

	dir, _, err := log.OpenReadOnly(fsys, at)
	if err != nil {
		return nil, err
	}
	defer dir.Close(false) //nolint:errcheck // only read

	// Only the server applies the limits on history, because it can set aside what they remove.
	stored, _, err := upkeep.ReadRetention(fsys, at)
	if err != nil {
		return nil, err
	}
	policy := stored.Complete(o.policy, chosen)
	policy.LogKeepTime = max(policy.LogKeepTime, policy.History)

	plan, err = upkeep.PlanPrune(fsys, dir, policy, time.Now().UnixMilli())
	if err != nil || o.dryRun {
		return plan, err
	}
	return plan, catalog.CarryOut(nil, removal.Retention, fsys, at, plan)
}

// pruneServer asks the server to prune, and reads its decisions. Without withKeep, the
// server's setting says how many snapshots stay.
func (o *snapshotOptions) pruneServer(withKeep bool) (plan []snapshot.Decision, err error) {
	args := []string{"SNAPSHOT.PRUNE"}
	if withKeep {
		args = append(args, "KEEP", fmt.Sprint(o.policy.Keep))
	}
	if o.dryRun {
		args = append(args, "DRYRUN")
	}

	reply, err := o.ask(args...)
	if err != nil {
		return nil, err
	}
	return respmap.Read[[]snapshot.Decision](reply)
}

// ask sends one command to the server. It waits for the reply without a limit.
func (o *snapshotOptions) ask(args ...string) (any, error) {
	c, err := o.server.Connect(context.Background())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.DoLong(client.LongSilence, args...)
}
