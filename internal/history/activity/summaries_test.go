package activity

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// countingFS counts the bytes that are read.
type countingFS struct {
	vfs.FS
	read atomic.Int64
}

type countingFile struct {
	vfs.File
	fs *countingFS
}

func (fs *countingFS) Open(name string) (vfs.File, error) {
	f, err := fs.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return countingFile{f, fs}, nil
}

func (f countingFile) ReadAt(p []byte, at int64) (int, error) {
	f.fs.read.Add(int64(len(p)))
	return f.File.ReadAt(p, at)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeHours writes a compressed log of 100 changes a second. In its middle, port 7 deletes
// sessions among those that the application deletes.
func writeHours(t *testing.T, e *engine.Engine, nowMS *atomic.Int64) {
	random, c := rand.New(rand.NewPCG(1, 1)), e.NewCtx()
	c.W = new(resp.Writer)
	var ticket engine.Ticket
	run := func(from int, format string, args ...any) {
		c.Args, c.W.Buf = bytes.Fields(fmt.Appendf(nil, format, args...)), c.W.Buf[:0]
		c.Cmd, ticket.Author = command.Lookup(c.Args[0]), log.Author{}.WithAddress(port(from).Addr)
		e.Run(c, &ticket)
	}

	const writes = 300_000
	for i := range writes {
		nowMS.Add(10)
		run(100+random.IntN(8), "SET %s:%d %0400x", []string{"sess", "secret"}[i%2], i%5000, random.Uint64())
		if i%50 == 0 {
			run(100+random.IntN(8), "DEL sess:%d", i%5000)
			must(t, e.Await(&ticket))
		}
		for k := 0; i == writes/2 && k < 500; k++ {
			run(7, "DEL sess:%d", 10*k+2)
		}
	}
	must(t, e.Await(&ticket))
	must(t, e.Dir().EndSegments())
	_, err := e.Dir().Seal()
	must(t, err)
}

func TestSummaries(t *testing.T) {
	tier.Long(t)
	var nowMS atomic.Int64
	nowMS.Store(start)
	fs, dir := &countingFS{FS: vfs.OS()}, t.TempDir()
	e, _, err := engine.Open(engine.Options{
		Now: nowMS.Load, Snapshots: &upkeep.Policy{History: 24 * time.Hour},
		Log: log.Options{FS: fs, Dir: dir, Shards: 1, Policy: log.No, SegmentBytes: 16 << 20, SealAfter: 24 * time.Hour},
	})
	must(t, err)
	defer e.Close(true)
	writeHours(t, e, &nowMS)

	list := func(ctx context.Context, viewer history.Viewer) ([]Row, int64) {
		before := fs.read.Load()
		q := &Query{Since: new(history.Empty()), Viewer: viewer}
		rows, err := List(ctx, &past.Past{Engine: e}, q)
		must(t, err)
		return rows, fs.read.Load() - before
	}
	want, all := list(history.WithoutSkipping(t.Context()), history.Viewer{})
	if want[0].Changes != 500 || want[0].Address != "10.0.0.1:7" {
		t.Fatalf("the first row is %+v", want[0])
	}
	check := func(when string, mostBytes int64) {
		t.Helper()
		if got, read := list(t.Context(), history.Viewer{}); !reflect.DeepEqual(got, want) || read > mostBytes {
			t.Errorf("%s: %d bytes of %d are read; rows: %+v", when, read, all, got)
		}
	}
	check("with summaries", all/10)

	// One summary is missing, one is that of another segment, and one is damaged.
	pattern := filepath.Join(dir, "shard-00", "*.summary.tmp")
	files, _ := filepath.Glob(pattern)
	must(t, os.Rename(files[1], files[2]))
	must(t, os.Truncate(files[3], 100))
	check("with bad summaries", all)
	check("after they were made again", all/10)

	rows, _ := list(t.Context(), history.Viewer{MayUse: func(key []byte) bool { return string(key) == "sess:2" }})
	for _, r := range rows {
		if r.Prefix != "sess:" || r.Changes > 60 {
			t.Errorf("a user who may read one key sees %+v", r)
		}
	}

	_, err = e.Eraser().Forget(e.LogTails(), false)
	must(t, err)
	if files, _ = filepath.Glob(pattern); len(files) > 0 {
		t.Errorf("an erasure has left %q", files)
	}
}
