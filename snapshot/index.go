package snapshot

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Beside the file of a shard lies its index, shard-NN.index. With the index a single key is found
// without reading the whole file. The index can be missing: older versions write none, and copies
// of a set may leave it out. It is one block (log/block.go) with the raw bytes
//
//	for each block of the shard's file: uvarint stored length; uvarint 0 if no key begins in the
//	block, else 1 + raw bytes before the first one; then about this key: uvarint frames since that
//	of the entry before, uvarint database, uvarint length, and up to maxIndexKey bytes of the key
const (
	indexSuffix = ".index"
	maxIndexKey = 64
	// indexPlace is the position that the checksum of the index covers. No block of the shard's file
	// has it.
	indexPlace = 0
)

func indexPath(shard string) string { return strings.TrimSuffix(shard, ".snap") + indexSuffix }

// indexer makes the index while the shard's file is written.
type indexer struct {
	buf   []byte
	block int64  // raw position of the block that is filled next
	found bool   // a key that begins in that block is known
	at    int64  // its raw position
	frame uint64 // number of its first frame
	last  uint64 // that of the entry before
	db    uint16
	key   []byte
}

// begin notes that the effects of a key begin at a raw position.
func (x *indexer) begin(pos int64, frame uint64, e *effect.Effect) {
	if x.found || pos < x.block {
		return
	}
	key, ok := e.SingleKey()
	if !ok {
		return // a marker or libraries of functions, before all keys
	}
	x.found, x.at, x.frame, x.db = true, pos, frame, e.DB
	x.key = append(x.key[:0], key[:min(len(key), maxIndexKey)]...)
}

// end notes that a block of n raw bytes was written, which take stored bytes in the file.
func (x *indexer) end(n, stored int) {
	x.buf = binary.AppendUvarint(x.buf, uint64(stored))
	first := x.block
	x.block += int64(n)
	if !x.found || x.at >= x.block {
		x.buf = append(x.buf, 0)
		return
	}
	x.buf = binary.AppendUvarint(x.buf, uint64(x.at-first)+1)
	x.buf = binary.AppendUvarint(x.buf, x.frame-x.last)
	x.buf = binary.AppendUvarint(x.buf, uint64(x.db))
	x.buf = binary.AppendUvarint(x.buf, uint64(len(x.key)))
	x.buf = append(x.buf, x.key...)
	x.last, x.found = x.frame, false
}

// write writes the index file. A set without it is complete, so an error only costs the index.
func (x *indexer) write(fsys vfs.FS, path string, h *Header) {
	if len(x.buf) == 0 || len(x.buf) > log.MaxBlock {
		return
	}
	b := log.NewBlockEncoder(false, 1, log.MaxBlock).Append(nil, x.buf, h.place(indexPlace))
	if vfs.WriteFile(fsys, path, b) != nil {
		_ = removal.Discard(removal.Unfinished, fsys, path) // what is left is recognised by its checksum
	}
}

// entry is a block of a shard's file.
type entry struct {
	pos, size int64 // where it is stored
	key       []byte
	db        uint16
	at        int64  // raw position of the first key that begins in the block; -1: none does
	frame     uint64 // number of that key's first frame
}

// readIndex reads the index of a shard's file. The error matches fs.ErrNotExist if there is none.
func readIndex(fsys vfs.FS, path string, h *Header) ([]entry, error) {
	b, err := vfs.ReadFile(fsys, path, log.MaxBlock+log.BlockHeader)
	if err != nil {
		return nil, err
	}
	if b, err = log.DecodeBlock(nil, b, h.place(indexPlace)); err != nil {
		return nil, classed(err)
	}

	var list []entry
	next := func() uint64 {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			err, n = fmt.Errorf("%w: %s", ErrCorrupt, path), len(b)
		}
		b = b[n:]
		return v
	}
	pos, frame := int64(headerSize), uint64(0)
	for len(b) > 0 && err == nil {
		e := entry{pos: pos, size: int64(next()), at: -1}
		pos += e.size
		if before := next(); before > 0 {
			frame += next()
			e.at, e.frame = int64(len(list))*blockBytes+int64(before)-1, frame
			e.db = uint16(next())
			n := int(min(next(), uint64(len(b))))
			e.key, b = b[:n], b[n:]
		}
		list = append(list, e)
	}
	return list, err
}

// ErrNoIndex means that single keys can't be found in a shard's file: it must be read completely.
var ErrNoIndex = errors.New("snapshot: the file has no index")

// KeysFrom calls visit with the keys of a database in the shard's file, in order, starting at from.
// A large key may come several times. The key is valid during the call. KeysFrom ends when visit
// returns false or an error. It fails with ErrNoIndex as Find does.
func KeysFrom(fsys vfs.FS, path string, db uint16, from []byte, visit func(key []byte) (bool, error)) error {
	_, err := readFrom(fsys, path, db, from, func(fr *log.Frame) (bool, error) {
		if fr.DB != db {
			return false, nil
		}
		return visit(fr.Key)
	})
	return err
}

// LoadRange calls fold with the effects that rebuild a range of keys in each database. The range
// begins at from, and ends at the first key for which within returns false. LoadRange fails with
// ErrNoIndex as Find does.
func LoadRange(
	fsys vfs.FS, path string, from []byte, within func(key []byte) bool, fold func(*effect.Effect) error,
) error {
	var e effect.Effect
	for next := 0; next <= math.MaxUint16; {
		db := uint16(next)
		next = math.MaxInt // unless a frame follows the range
		_, err := readFrom(fsys, path, db, from, func(fr *log.Frame) (bool, error) {
			if fr.DB != db || !within(fr.Key) {
				next = max(int(fr.DB), int(db)+1)
				return false, nil
			}
			if err := fr.Effect(&e); err != nil {
				return false, err
			}
			return true, fold(&e)
		})

		// The set was removed after an earlier database. A caller that went on to read the whole file
		// would fold that database twice.
		if db > 0 && errors.Is(err, ErrNoIndex) {
			return fmt.Errorf("%s: %w", indexPath(path), fs.ErrNotExist)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readFrom calls visit with the frames from a key of a database on, while visit returns true. Those
// of later databases follow.
func readFrom(
	fsys vfs.FS, path string, db uint16, key []byte, visit func(*log.Frame) (bool, error),
) (Header, error) {
	return withIndex(fsys, path, func(x *indexed) error {
		_, err := x.frames(x.before(db, key), x.size, db, key, visit)
		return err
	})
}

// withIndex opens a shard's file with its index, and calls read unless the file has no keys.
func withIndex(fsys vfs.FS, path string, read func(*indexed) error) (h Header, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return h, fmt.Errorf("snapshot: %w", err)
	}
	defer f.Close()
	if h, err = readHeader(f); err != nil {
		return h, fmt.Errorf("%s: %w", path, err)
	}
	foot, _, err := readFooter(f)
	if err != nil {
		return h, fmt.Errorf("%s: %w", path, err)
	}
	blocks, err := readIndex(fsys, indexPath(path), &h)
	if err != nil {
		return h, ErrNoIndex // the file itself has everything
	}

	x := &indexed{f: f, path: path, h: h, size: foot.raw, blocks: blocks, now: -1}
	for i := range blocks {
		if blocks[i].at >= 0 {
			x.keyed = append(x.keyed, &blocks[i])
		}
	}
	if len(x.keyed) == 0 {
		return h, nil
	}
	if err := read(x); err != nil {
		return h, fmt.Errorf("%s: %w", path, classed(err))
	}
	return h, nil
}

// indexed reads a shard's file at any raw position.
type indexed struct {
	f           vfs.File
	path        string
	h           Header
	size        int64 // of the raw frames
	blocks      []entry
	keyed       []*entry // the blocks in which a key begins
	now         int      // number of the block in raw, -1: none
	raw, stored []byte
}

// place is where the frames of a key begin.
type place struct {
	pos   int64 // raw
	frame uint64
}

func (x *indexed) cursor(at place) log.Cursor {
	return log.Cursor{Generation: x.h.Set, Offset: at.frame}
}

// before returns the last key of the index that is certainly before a key, or else the first one.
// Of long keys the index has only the beginning.
func (x *indexed) before(db uint16, key []byte) place {
	short := key[:min(len(key), maxIndexKey)]
	i := sort.Search(len(x.keyed), func(i int) bool {
		return cmp.Or(cmp.Compare(x.keyed[i].db, db), bytes.Compare(x.keyed[i].key, short)) >= 0
	})
	from := x.keyed[max(0, i-1)]
	return place{from.at, from.frame}
}

// frames is readFrom within a raw range. It returns the place of the first frame that visit has not
// accepted.
func (x *indexed) frames(
	from place, end int64, db uint16, key []byte, visit func(*log.Frame) (bool, error),
) (place, error) {
	s := log.NewStream(x, x.path, x.h.Shard, x.cursor(from), from.pos, end)
	defer s.Close()
	for {
		at := place{s.Position(), s.Cursor().Offset}
		fr, err := s.Next()
		if errors.Is(err, io.EOF) {
			return at, nil
		}
		if err != nil {
			return at, err
		}
		if compareFrame(fr, db, key) < 0 {
			continue
		}
		if more, err := visit(fr); !more || err != nil {
			return at, err
		}
	}
}

// ReadAt implements io.ReaderAt for raw positions.
func (x *indexed) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) && err == nil {
		var rest []byte
		rest, err = x.restOfBlock(off + int64(n))
		n += longcopy.Copy(p[n:], rest)
	}
	return n, err
}

// restOfBlock returns the raw bytes from a position to the end of its block, or io.EOF. They are
// valid until the next call.
func (x *indexed) restOfBlock(pos int64) ([]byte, error) {
	i, from := int(pos/blockBytes), int(pos%blockBytes)
	if i >= len(x.blocks) {
		return nil, io.EOF
	}
	if i != x.now {
		if err := x.load(i); err != nil {
			return nil, err
		}
	}
	if from >= len(x.raw) {
		return nil, io.EOF
	}
	return x.raw[from:], nil
}

// load decodes a block.
func (x *indexed) load(i int) error {
	x.stored, x.now = slices.Grow(x.stored, int(x.blocks[i].size)), -1
	b := x.stored[:x.blocks[i].size]
	if n, err := x.f.ReadAt(b, x.blocks[i].pos); n < len(b) {
		return cmp.Or(err, io.ErrUnexpectedEOF)
	}
	raw, err := log.DecodeBlock(x.raw[:0], b, x.h.place(x.blocks[i].pos))
	if err != nil {
		return err
	}
	x.raw, x.now = raw, i
	return nil
}
