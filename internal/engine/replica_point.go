package engine

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// A replica remembers the newest consistent point of its primary that its logs contain: one cursor
// for each shard. The primary takes such points one after the other, so of two points one is before
// the other on every shard (replica.Primary). The ends of the logs have no such order: of two
// replicas each may be ahead on a shard. So the points are what a replica acknowledges, and what
// its offset for comparison with other replicas is made of. A point is written to the file DIR/CUT
// before anybody hears of it, so that it is known after a restart:
//
//	off size
//	  0   4  CRC32C of what follows
//	  4   4  version = 1
//	  8  16  for each shard: generation, offset
//
// The file is overwritten in place and not synced. After a power loss it may hold an older point,
// or none. A store with one shard needs no file, because every position in its log is a consistent
// point.
const (
	pointName    = sidefile.Cut
	pointVersion = 1
	pointHeader  = 8
	pointEach    = 16
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// primaryPoint is the newest consistent point of the primary that the logs contain.
type primaryPoint struct {
	changing sync.Mutex // held while the file is written, and taken before mu
	file     vfs.File   // nil if it is not open

	// INFO takes mu, so nobody holds it while waiting for the disk. A change needs both locks.
	mu    sync.Mutex
	at    []log.Cursor  // nil if there is none; never changed in place
	moved chan struct{} // closed and set to nil when at changes; nil if nobody waits for that

	reachedMS atomic.Int64 // see Engine.SetReached
}

// PrimaryPoint returns the newest consistent point of the primary that the logs contain, or nil.
// The channel moved is closed when this point changes. With one shard PrimaryPoint returns the
// written tail and no channel. The result is read-only.
func (e *Engine) PrimaryPoint() (at []log.Cursor, moved <-chan struct{}) {
	if len(e.shards) == 1 {
		return e.written(), nil
	}
	h := &e.primaryPoint
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.moved == nil {
		h.moved = make(chan struct{})
	}
	return h.at, h.moved
}

// RecordPrimaryPoint records a consistent point of the primary if the logs contain it, and reports
// whether they do. It keeps the slice. REQUIRES: the store is a replica.
func (e *Engine) RecordPrimaryPoint(at []log.Cursor) (held bool, err error) {
	if !catalog.Precedes(e.Dir(), at, e.written()) {
		return false, nil
	}
	h := &e.primaryPoint
	h.changing.Lock()
	defer h.changing.Unlock()

	// The recorded point only moves forward.
	if len(e.shards) == 1 || (h.at != nil && (slices.Equal(h.at, at) || !catalog.Precedes(e.Dir(), h.at, at))) {
		return true, nil
	}
	if err := e.writePoint(at); err != nil {
		return true, err
	}
	h.setLocked(at)
	return true, nil
}

// written returns the cursors after what has reached the log files.
func (e *Engine) written() []log.Cursor {
	at := make([]log.Cursor, len(e.shards))
	for i, sh := range e.shards {
		at[i] = sh.log().WrittenTail()
	}
	return at
}

// set records the point at, which may be nil.
func (h *primaryPoint) set(at []log.Cursor) {
	h.changing.Lock()
	defer h.changing.Unlock()
	h.setLocked(at)
}

// setLocked is set for a caller that holds changing.
func (h *primaryPoint) setLocked(at []log.Cursor) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.at = at
	if h.moved != nil {
		close(h.moved)
		h.moved = nil
	}
}

// fitPrimaryPoint fits the recorded point to logs that end at the cursors to. Where the point is
// after an end, that end replaces it. A point that is not part of the log's history is forgotten.
func (e *Engine) fitPrimaryPoint(to []log.Cursor) error {
	h := &e.primaryPoint
	h.changing.Lock()
	defer h.changing.Unlock()
	fit := slices.Clone(h.at)
	for i, c := range fit {
		switch l := e.Dir().Log(i); {
		case l.Before(c, to[i]):
		case l.Before(to[i], c):
			fit[i] = to[i]
		default:
			h.setLocked(nil)
			return e.removePoint()
		}
	}
	if slices.Equal(fit, h.at) {
		return nil
	}
	h.setLocked(fit)
	return e.writePoint(fit)
}

func (e *Engine) pointPath() string { return path.Join(e.Dir().Path(), pointName) }

// removePoint removes the file CUT. REQUIRES: nobody calls RecordPrimaryPoint.
func (e *Engine) removePoint() error {
	return errors.Join(e.primaryPoint.close(), vfs.RemoveIfThere(e.fs, e.pointPath()))
}

// writePoint writes the file CUT. REQUIRES: primaryPoint.changing held.
func (e *Engine) writePoint(at []log.Cursor) (err error) {
	h := &e.primaryPoint
	if h.file == nil {
		if h.file, err = e.openPoint(); err != nil {
			h.file = nil
			return err
		}
	}
	_, err = h.file.WriteAt(encodePoint(at), 0)
	return err
}

func (e *Engine) openPoint() (vfs.File, error) {
	f, err := e.fs.OpenReadWrite(e.pointPath())
	if errors.Is(err, fs.ErrNotExist) {
		f, err = e.fs.Create(e.pointPath())
	}
	return f, err
}

// encodePoint returns the content of the file CUT for a point.
func encodePoint(at []log.Cursor) []byte {
	le := binary.LittleEndian
	b := le.AppendUint32(make([]byte, 4, pointHeader+pointEach*len(at)), pointVersion)
	for _, c := range at {
		b = le.AppendUint64(le.AppendUint64(b, c.Generation), c.Offset)
	}
	le.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return b
}

// decodePoint returns the point in b, or nil if b holds no valid point for that many shards.
func decodePoint(b []byte, shards int) []log.Cursor {
	le := binary.LittleEndian
	if len(b) != pointHeader+pointEach*shards || le.Uint32(b[4:]) != pointVersion ||
		le.Uint32(b) != crc32.Checksum(b[4:], castagnoli) {
		return nil
	}
	at := make([]log.Cursor, shards)
	for i := range at {
		c := b[pointHeader+pointEach*i:]
		at[i] = log.Cursor{Generation: le.Uint64(c), Offset: le.Uint64(c[8:])}
	}
	return at
}

// loadPoint reads the point that was recorded before a restart.
func (e *Engine) loadPoint() error {
	b, err := vfs.ReadFile(e.fs, e.pointPath(), pointHeader+pointEach*MaxShards)
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, vfs.ErrTooLarge):
		return nil
	case err != nil:
		return err
	}
	e.primaryPoint.at = decodePoint(b, len(e.shards))
	return e.fitPrimaryPoint(e.written())
}

func (h *primaryPoint) close() error {
	f := h.file
	h.file = nil
	if f == nil {
		return nil
	}
	return f.Close()
}
