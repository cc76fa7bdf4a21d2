package toredis

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// watchedFS calls a function after each rename of the RDB file or its record.
type watchedFS struct {
	vfs.FS
	renamed func()
}

func (w watchedFS) Rename(from, to string) error {
	if strings.Contains(from, recordName) {
		defer w.renamed()
	}
	return w.FS.Rename(from, to)
}

func TestKillWithinASaveIsNoRestore(t *testing.T) {
	const file = "data/dump.rdb"
	disk, steps := vfs.NewMem(), 0
	var now atomic.Int64
	eng, _, err := engine.Open(engine.Options{Now: now.Load, Log: log.Options{Dir: "data", FS: watchedFS{disk, func() {
		steps++
		if origin, err := OriginOf(disk, file); origin != Known {
			t.Errorf("after %d renames the origin is %d, %v", steps, origin, err)
		}
	}}}})
	if err != nil {
		t.Fatal(err)
	}
	defer eng.Close(true)

	err = Adopt(disk, file)
	d := NewDumpFile(eng, func() uint64 { return 0 }, slog.New(slog.DiscardHandler))
	for range 2 {
		now.Add(1000) // the time is in the file, so the two files differ
		d.Wait()
		err = errors.Join(err, d.Write(t.Context(), "dump.rdb", rdb.Redis))
	}
	if err != nil || steps != 6 {
		t.Errorf("%d renames, %v", steps, err)
	}
}
