package toredis

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
)

const (
	// recordName is the file in the data directory that identifies the last RDB file that kevy wrote.
	recordName = sidefile.RDBFile
	maxRecord  = 4 << 10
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
// jobs. A store never loads this file. All methods are safe for concurrent use.
type DumpFile struct {
	eng    *engine.Engine
	logger *slog.Logger
	turn   chan struct{} // has an element from Begin or Wait until Save returns

	mu     sync.Mutex
	status Status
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
// incomplete file.
func NewDumpFile(eng *engine.Engine, logger *slog.Logger) *DumpFile {
	_ = vfs.RemoveIfThere(eng.FS(), path.Join(eng.Dir().Path(), tempName)) // Save tries again
	return &DumpFile{eng: eng, logger: logger, turn: make(chan struct{}, 1), status: Status{LastMS: eng.Now()}}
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

// Begin takes the right to call Save. It returns engine.ErrSaving while another save runs.
func (d *DumpFile) Begin() error {
	select {
	case d.turn <- struct{}{}:
		d.began()
		return nil
	default:
		return engine.ErrSaving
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
	file := path.Join(d.eng.Dir().Path(), name)
	err := d.snapshot(ctx)
	if err == nil {
		err = d.replace(ctx, file, form)
	}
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
	go func() { done <- d.eng.SaveAfter() }()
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
	err := vfs.RemoveIfThere(fsys, temp)
	if err == nil {
		err = d.write(ctx, temp, form)
	}
	if err == nil {
		err = d.keepForeign(file)
	}
	if err == nil {
		err = fsys.Rename(temp, file)
	}
	if err != nil {
		return errors.Join(err, vfs.RemoveIfThere(fsys, temp))
	}

	// A crash before the record is durable makes the new file look foreign. That costs only the space
	// of one file that is kept. WriteRecord also makes the rename durable.
	id, err := identify(fsys, file)
	if err != nil {
		return err
	}
	return vfs.WriteRecord(fsys, path.Join(dir, recordName), id)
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
	err = WriteRDB(&appender{ctx: ctx, f: f}, views, o)

	// Close fails if the log has lost a write that the views show.
	if err = errors.Join(err, views.Close()); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// appender writes a file from its beginning, until ctx ends.
type appender struct {
	ctx  context.Context
	f    vfs.File
	size int64
}

// Write implements io.Writer.
func (a *appender) Write(b []byte) (int, error) {
	if a.ctx.Err() != nil {
		return 0, context.Cause(a.ctx)
	}
	n, err := a.f.WriteAt(b, a.size)
	a.f.WriteBack(a.size, int64(n)) // one large fsync at the end would delay those of the log
	a.size += int64(n)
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

// identity tells a file from others, and from a copy that was put in its place.
type identity struct {
	Name     string `json:"name"`
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"` // unix ns
	Checksum string `json:"checksum"`
}

func identify(fsys vfs.FS, file string) (id identity, err error) {
	info, err := fsys.Stat(file)
	if err != nil {
		return id, err
	}
	f, err := fsys.Open(file)
	if err != nil {
		return id, err
	}
	sum := make([]byte, checksumBytes)
	_, err = f.ReadAt(sum, max(0, info.Size()-checksumBytes))
	id = identity{path.Base(file), info.Size(), info.ModTime().UnixNano(), fmt.Sprintf("%x", sum)}
	return id, errors.Join(err, f.Close())
}

// WroteLast reports whether a file in a data directory is the last one that a DumpFile wrote there.
// In doubt it returns false.
func WroteLast(fsys vfs.FS, file string) bool {
	b, err := vfs.ReadFile(fsys, path.Join(path.Dir(file), recordName), maxRecord)
	text, ok := vfs.CutChecksum(b)
	var want identity
	if err != nil || !ok || json.Unmarshal(text, &want) != nil || want.Name != path.Base(file) {
		return false
	}
	got, err := identify(fsys, file)
	return err == nil && got == want
}
