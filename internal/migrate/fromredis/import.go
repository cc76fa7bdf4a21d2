package fromredis

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"time"

	"github.com/kevydb/kevy/internal/client/slotclient"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// Options say what to import, and into what. Set one of RDB, AOF and From. Set also one of To and
// Addr, unless DryRun is set.
type Options struct {
	RDB  string  // an RDB file
	AOF  string  // an append-only file, the manifest of several, or their directory
	From *Source // a running server

	FS     vfs.FS // file system of To; nil: the operating system's
	To     string // new data directory; must be empty or not exist
	Shards int    // shards of To; 0: one for each CPU, up to 16

	Addr      string             // host:port of a running server, or of any node of a cluster
	ConnectTo slotclient.Connect // connects to Addr or another node, and logs in
	Replace   bool               // allow keys there, and replace those with the same name

	// Chosen imports only the database with the number DB, as database 0. Otherwise all databases
	// keep their numbers.
	Chosen bool
	DB     int
	// Truncated accepts an append-only file that ends within a command or a transaction. Everything
	// before that is imported.
	Truncated bool
	DryRun    bool // only check the files
	// LeaveOut skips what kevy does not have, such as data and commands of modules.
	LeaveOut bool
	// Follow continues to apply commands of From until ctx ends.
	Follow bool
	// Based is called when the base is complete and To can be opened. It may be nil.
	Based  func(r *Result)
	Meter  *history.Meter // counts bytes; may be nil
	Logger *slog.Logger   // nil: no log messages
	Now    func() int64   // present time in unix ms; nil: the system's
}

// Result says what was found and imported.
type Result struct {
	To      string            `json:"to,omitempty"`
	Addr    string            `json:"addr,omitempty"`
	Version int               `json:"rdb_version,omitempty"`
	Aux     map[string]string `json:"aux,omitempty"` // what the RDB file says about itself
	// Values counts the values of the RDB file by type. Deadlines counts those with a deadline, and
	// Overdue those whose deadline has passed.
	Values    map[string]uint64 `json:"values,omitempty"`
	Deadlines uint64            `json:"deadlines"`
	Overdue   uint64            `json:"overdue"`
	Libraries uint64            `json:"libraries"`        // of functions
	Empty     uint64            `json:"empty"`            // empty collections, which are left out
	Others    map[string]uint64 `json:"others,omitempty"` // keys of other databases, by database
	Commands  uint64            `json:"commands"`         // commands of an append-only file or of a running server
	Skipped   uint64            `json:"skipped"`          // commands of other databases
	Databases int               `json:"databases"`        // how many databases the data needs, at least
	// LeftOut counts what was left out because kevy does not have it. LeftOutNames describes the
	// first of these.
	LeftOut      uint64   `json:"left_out,omitempty"`
	LeftOutNames []string `json:"left_out_names,omitempty"`
	Tail         *Tail    `json:"tail,omitempty"`

	Replid string `json:"replid,omitempty"` // replication ID of a running server; Offset is how far it was followed
	Offset int64  `json:"offset,omitempty"`

	New    []log.Cursor `json:"new,omitempty"` // tail of each shard of To
	Keys   uint64       `json:"keys"`          // keys in To, including those whose deadline has passed
	Digest string       `json:"digest,omitempty"`
	DryRun bool         `json:"dry_run,omitempty"`
}

func newResult() *Result { return &Result{Values: map[string]uint64{}, Others: map[string]uint64{}} }

// Tail is the part of an append-only file after its last complete command or transaction.
type Tail struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"` // where this part begins
	Bytes  int64  `json:"bytes"`
}

// omit returns the function that records what is left out, or nil if such data must be refused.
func (o *Options) omit(r *Result) func(what string) {
	if !o.LeaveOut {
		return nil
	}
	return r.leaveOut
}

// Run imports data. It checks files completely before it changes anything. If Run fails, nothing is
// left in o.To. A running server may have received a part of the data, and the error then says so.
// At the end, Run reads a new directory again to verify it.
func Run(ctx context.Context, o Options) (*Result, error) {
	if o.FS == nil {
		o.FS = vfs.OS()
	}
	if o.Shards == 0 {
		o.Shards = min(runtime.NumCPU(), 16)
	}
	if o.Now == nil {
		o.Now = func() int64 { return time.Now().UnixMilli() }
	}
	o.Logger = discard(o.Logger)
	r := newResult()
	r.DryRun = o.DryRun

	if o.From != nil {
		return r, runLive(ctx, &o, r)
	}
	load, err := readFiles(ctx, &o, r)
	if err != nil || o.DryRun {
		return r, err
	}

	if o.Addr != "" {
		return r, fillServer(ctx, &o, r, load)
	}

	to, err := newDir(&o)
	if err != nil {
		return r, err
	}
	to.leaveOut = o.omit(r)
	if err := errors.Join(load(to), ctx.Err()); err != nil {
		return r, errors.Join(err, to.abandon())
	}
	return r, to.finish(r, position{})
}

// readFiles checks the files. It returns a function that reads them again and imports them.
func readFiles(ctx context.Context, o *Options, r *Result) (load func(target) error, err error) {
	files := []part{{path: o.RDB}}
	if o.AOF != "" {
		if files, err = aofParts(o.AOF); err != nil {
			return nil, err
		}
	}
	if err := (&reading{ctx: ctx, o: o, r: r, dbs: o.databases()}).all(files, "checking"); err != nil {
		return nil, err
	}
	return func(to target) error {
		return (&reading{ctx: ctx, o: o, r: newResult(), dbs: o.databases(), to: to}).all(files, "importing")
	}, nil
}
