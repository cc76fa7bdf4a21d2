package toredis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/vfs"
)

const (
	// tempName is the RDB file while it is being written.
	tempName = "RDBFILE.tmp"
	// checksumBytes is the length of the checksum at the end of an RDB file.
	checksumBytes = 8
)

// KeptInfix follows the name of a file that kevy did not write, when Save has to move it out of the
// way. A time comes after it.
const KeptInfix = ".kept-"

// WriterField is a field in the header of the RDB file that Save writes. Its value is "kevy".
const WriterField = "written-by"

// DumpFile writes the RDB file in the data directory that SAVE and BGSAVE promise to Redis's backup
// jobs. All methods are safe for concurrent use.
type DumpFile struct {
	eng    *engine.Engine
	logger *slog.Logger
	frames func() uint64 // counts all frames that the store has ever logged
	bytes  atomic.Int64  // written so far, to all files
	turn   chan struct{} // has an element from Begin or Wait until Save returns

	mu     sync.Mutex
	status Status
	last   record
}

// Status describes the saves of a DumpFile. Times are in unix ms.
type Status struct {
	Running   bool
	StartedMS int64 // of the running save, or the last one
	TookMS    int64 // of the last save
	Tried     bool  // a save has ended
	Err       error // of the last save
	LastMS    int64 // when the newest file was complete; the time of the start if there is none yet
	Count     int   // files written since the start
}

// NewDumpFile returns the DumpFile of an engine's directory. It removes what a crash has left of an
// incomplete file. frames returns how many frames the store has ever logged.
func NewDumpFile(eng *engine.Engine, frames func() uint64, logger *slog.Logger) *DumpFile {
	_ = vfs.RemoveIfThere(eng.FS(), path.Join(eng.Dir().Path(), tempName)) // Save tries again
	return &DumpFile{
		eng: eng, logger: logger, frames: frames, turn: make(chan struct{}, 1), status: Status{LastMS: eng.Now()},
		last: readRecord(eng.FS(), eng.Dir().Path()),
	}
}

// Status returns the state of the saves.
func (d *DumpFile) Status() Status {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.status
}

// Files returns the names of the RDB files in the data directory: the file name, all that end in
// .rdb, and those that Save has moved out of the way.
func (d *DumpFile) Files(name string) []string {
	names, _ := d.eng.FS().ReadDir(d.eng.Dir().Path()) // an unreadable directory shows none
	return slices.DeleteFunc(names, func(n string) bool {
		return n != name && path.Ext(n) != ".rdb" && !strings.Contains(n, KeptInfix)
	})
}

// Begin takes the right to call Save. It returns upkeep.ErrSaving while another save runs.
func (d *DumpFile) Begin() error {
	select {
	case d.turn <- struct{}{}:
		d.began()
		return nil
	default:
		return upkeep.ErrSaving
	}
}

// Wait is Begin, but waits for the end of another save.
func (d *DumpFile) Wait() {
	d.turn <- struct{}{}
	d.began()
}

func (d *DumpFile) began() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.status.Running, d.status.StartedMS = true, d.eng.Now()
}

// Save takes a snapshot, and then replaces the file name in the data directory by an RDB file of
// the present data. After an error, or if ctx ends, the old file is unchanged. REQUIRES: Begin or
// Wait has succeeded.
func (d *DumpFile) Save(ctx context.Context, name string, form rdb.Form) error {
	if err := d.snapshot(ctx); err != nil {
		return d.end(ctx, name, err)
	}
	return d.Write(ctx, name, form)
}

// Write is Save without the snapshot.
func (d *DumpFile) Write(ctx context.Context, name string, form rdb.Form) error {
	return d.end(ctx, name, d.replace(ctx, path.Join(d.eng.Dir().Path(), name), form))
}

// end reports the outcome of a save, and returns err.
func (d *DumpFile) end(ctx context.Context, name string, err error) error {
	file := path.Join(d.eng.Dir().Path(), name)
	if err == nil {
		d.logger.Info("RDB file written", "file", file)
	} else if ctx.Err() == nil {
		d.logger.Error("the RDB file was not written; the one before is kept", "file", file, "error", err)
	}

	// The turn is free before the status shows the end, so a client that has seen it can save again.
	d.mu.Lock()
	defer d.mu.Unlock()
	s, now := &d.status, d.eng.Now()
	s.Running, s.Tried, s.Err, s.TookMS = false, true, err, now-s.StartedMS
	if err == nil {
		s.LastMS, s.Count = now, s.Count+1
	}
	<-d.turn
	return err
}

// snapshot takes a snapshot, after one that is running. Only closing the engine interrupts a
// snapshot, so the wait must end with ctx, or a server could not stop.
func (d *DumpFile) snapshot(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- d.eng.Snapshots().SaveAfter() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// replace writes the RDB file under a temporary name, and renames it to file when it is durable.
func (d *DumpFile) replace(ctx context.Context, file string, form rdb.Form) error {
	fsys, dir := d.eng.FS(), path.Dir(file)
	temp := path.Join(dir, tempName)
	next := record{Version: recordVersion, Cursors: d.eng.LogTails(), Frames: d.frames(), TimeMS: d.eng.Now()}
	err := vfs.RemoveIfThere(fsys, temp)
	if err == nil {
		err = d.write(ctx, temp, form)
	}
	if err == nil {
		next.Written, err = digestOf(fsys, temp)
	}
	if err == nil {
		err = d.keepForeign(file)
	}
	if err == nil {
		err = announce(fsys, file, next.Written)
	}
	if err == nil {
		err = fsys.Rename(temp, file)
	}
	if err != nil {
		return errors.Join(err, vfs.RemoveIfThere(fsys, temp))
	}

	// The record may forget the old file only when the rename is durable.
	next.identity, err = identify(fsys, file)
	if err = cmp.Or(err, fsys.SyncDir(dir)); err == nil {
		err = next.write(fsys, dir)
	}
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.last = next
	}
	return err
}

// announce records the digest of the file that is about to replace file. After a crash, the store
// then knows both as its own.
func announce(fsys vfs.FS, file, digest string) error {
	r := readRecord(fsys, path.Dir(file))
	if r.Next != "" { // an earlier save was cut off, perhaps after its rename
		if present, _ := digestOf(fsys, file); present == r.Next {
			r.Written = r.Next
		}
	}
	r.Next = digest
	return r.write(fsys, path.Dir(file))
}

// write writes the present data into a new file, durably.
func (d *DumpFile) write(ctx context.Context, name string, form rdb.Form) error {
	f, err := d.eng.FS().Create(name)
	if err != nil {
		return err
	}
	views, err := d.eng.FreezeAll()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	o := Options{Form: form, TimeMS: d.eng.Now(), Aux: []string{WriterField, "kevy"}}
	o.Pace = d.eng.Pacer().Begin(pace.Job{What: "RDB file", Keys: views.Keys()})
	err = WriteRDB(&appender{ctx: ctx, f: f, total: &d.bytes}, views, o)
	o.Pace.End()

	// Close fails if the log has lost a write that the views show.
	if err = errors.Join(err, views.Close()); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// appender writes a file from its beginning, until ctx ends.
type appender struct {
	ctx   context.Context
	f     vfs.File
	size  int64
	total *atomic.Int64
}

// Write implements io.Writer.
func (a *appender) Write(b []byte) (int, error) {
	if a.ctx.Err() != nil {
		return 0, context.Cause(a.ctx)
	}
	n, err := a.f.WriteAt(b, a.size)
	a.f.WriteBack(a.size, int64(n)) // one large fsync at the end would delay those of the log
	a.size += int64(n)
	a.total.Add(int64(n))
	return n, err
}

// keepForeign renames file if it exists and is not the last one that kevy wrote. It may be the only
// copy of a Redis server's data, or a backup that somebody wants to restore.
func (d *DumpFile) keepForeign(file string) error {
	fsys := d.eng.FS()
	info, err := fsys.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file", file)
	case WroteLast(fsys, file):
		return nil
	}

	stem := file + KeptInfix + time.UnixMilli(d.eng.Now()).UTC().Format("20060102T150405Z")
	kept := stem
	for n := 2; vfs.HasRecord(fsys, kept); n++ {
		kept = fmt.Sprint(stem, "-", n)
	}
	if err := fsys.Rename(file, kept); err != nil {
		return err
	}
	d.logger.Warn("this server did not write the RDB file that it replaces: the file is kept under another name",
		"file", file, "kept", kept)
	return fsys.SyncDir(path.Dir(file))
}
