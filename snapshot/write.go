package snapshot

import (
	"errors"
	"hash/crc32"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	// blockBytes is how many raw bytes a block has. Compressing a block takes a CPU for tenths of a
	// millisecond. Nothing else runs on that CPU in this time, unless the system is given a chance
	// between blocks.
	blockBytes = 64 << 10
	// syncEvery is how many bytes are written between two syncs. A single sync at the end would
	// give the disk the whole file at once, and writes of the logs would wait for it.
	syncEvery = 8 << 20
)

// Info describes the content of a snapshot file that was written or loaded.
type Info struct {
	Frames, Keys uint64
	Bytes        int64 // size of the file
	FrameBytes   int64 // size of the frames, uncompressed
}

// Source calls emit with the effects that rebuild each key on an empty shard, in key order. After
// the last effect of each key it calls done. It stops at the first error of either function and
// returns that error.
type Source func(emit func(*effect.Effect) error, done func() error) error

// WriteShard writes a new snapshot file and syncs it. After an error the file is removed.
//
// All work is done on the caller's goroutine. Compressing on a second goroutine would save a third
// of the time. But on two CPUs, the slowest 1% of the clients' writes would then take three times
// as long.
func WriteShard(fs vfs.FS, path string, h Header, src Source) (info Info, err error) {
	if err := h.Validate(); err != nil {
		return info, err
	}
	f, err := fs.Create(path)
	if err != nil {
		return info, err
	}
	w := &writer{
		f: f, h: h, frames: log.NewEncoder(h.Shard, log.Cursor{Generation: h.Set}, h.TimeMS),
		blocks: log.NewBlockEncoder(false, 1, blockBytes),
	}
	info, err = w.run(src)
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return info, errors.Join(err, removal.Discard(removal.Unfinished, fs, path))
	}
	w.index.write(fs, indexPath(path), &h)
	return info, nil
}

// writer encodes effects as frames, puts frames into blocks, and writes the blocks.
type writer struct {
	f      vfs.File
	h      Header
	frames *log.Encoder
	open   bool // a group is open
	marker bool // that group is a marker, which does not count as a key
	keys   uint64
	raw    int64 // bytes of frames written

	blocks *log.BlockEncoder
	buf    []byte // one encoded block
	pos    int64
	synced int64 // what was written up to the last sync
	sum    uint32
	index  indexer
}

func (w *writer) run(src Source) (info Info, err error) {
	if err := w.put(w.h.encode()); err != nil {
		return info, err
	}
	if err := src(w.emit, w.done); err != nil {
		return info, err
	}
	if err := w.flush(1); err != nil {
		return info, err
	}
	info = Info{Frames: w.frames.Next(), Keys: w.keys, Bytes: w.pos + footerSize, FrameBytes: w.raw}
	foot := footer{frames: info.Frames, keys: info.Keys, raw: info.FrameBytes, sum: w.sum}
	if _, err := w.f.WriteAt(foot.encode(), w.pos); err != nil {
		return info, err
	}
	return info, w.f.Sync()
}

func (w *writer) emit(e *effect.Effect) error {
	if !w.open {
		w.index.begin(w.raw+int64(len(w.frames.Buf)), w.frames.Next(), e)
		w.frames.Begin(w.h.TimeMS, log.ByClient, 0, 0)
		w.open, w.marker = true, e.Op == effect.Marker
	}
	w.frames.Append(e)
	return w.flush(blockBytes)
}

func (w *writer) done() error {
	w.frames.End()
	w.open = false
	if !w.marker {
		w.keys++
	}
	return w.flush(blockBytes)
}

// flush writes blocks as long as there are at least least bytes of final frames.
func (w *writer) flush(least int) error {
	ready := w.frames.Buf[:w.frames.Sealed()]
	if len(ready) < least {
		return nil
	}
	done := 0
	for len(ready)-done >= least {
		n := min(len(ready)-done, blockBytes)
		w.buf = w.blocks.Append(w.buf[:0], ready[done:done+n], w.h.place(w.pos))
		if err := w.put(w.buf); err != nil {
			return err
		}
		w.index.end(n, len(w.buf))
		done += n
	}
	w.frames.Drop(done)
	w.raw += int64(done)
	return nil
}

// put writes b after what is written, and syncs the file now and then.
func (w *writer) put(b []byte) error {
	if _, err := w.f.WriteAt(b, w.pos); err != nil {
		return err
	}
	w.sum = crc32.Update(w.sum, castagnoli, b)
	w.pos += int64(len(b))
	if w.pos-w.synced < syncEvery {
		return nil
	}
	w.synced = w.pos
	return w.f.Sync()
}
