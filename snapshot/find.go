package snapshot

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Find calls fold with the effects that rebuild a key of a database, if the shard's file has the
// key. It reads only the blocks that may have the key. Find fails with ErrNoIndex if the file's
// index is missing or damaged.
func Find(fsys vfs.FS, path string, db uint16, key []byte, fold func(*effect.Effect) error) (h Header, err error) {
	return FindAll(fsys, path, db, [][]byte{key}, fold)
}

// FindAll is Find for several keys, which fold gets in key order. It goes through the file once, so
// keys that share a block share its cost.
func FindAll(fsys vfs.FS, path string, db uint16, keys [][]byte, fold func(*effect.Effect) error) (Header, error) {
	keys = slices.CompactFunc(slices.SortedFunc(slices.Values(keys), bytes.Compare), bytes.Equal)
	return withIndex(fsys, path, func(x *indexed) (err error) {
		var at place
		for i := 0; i < len(keys) && err == nil; i++ {
			if start := x.before(db, keys[i]); start.pos > at.pos {
				at = start
			}
			at, err = x.find(at, db, keys[i], fold)
		}
		return err
	})
}

// find folds the effects of a key that does not begin before from. It returns where the search for
// a greater key can continue.
func (x *indexed) find(from place, db uint16, key []byte, fold func(*effect.Effect) error) (place, error) {
	from, end, err := x.narrow(from, db, key)
	if err != nil {
		return from, err
	}
	var e effect.Effect
	return x.frames(from, end, db, key, func(fr *log.Frame) (more bool, err error) {
		if compareFrame(fr, db, key) > 0 {
			return false, nil
		}
		if err := fr.Effect(&e); err != nil {
			return false, err
		}
		return true, fold(&e)
	})
}

// narrow returns the raw range that has a key's frames, as far as the block of from can tell. A
// stream reads ahead, so without that range most keys would cost a second block.
func (x *indexed) narrow(from place, db uint16, key []byte) (_ place, end int64, err error) {
	if from.pos >= x.size {
		return from, x.size, nil
	}
	rest, err := x.restOfBlock(from.pos)
	if err != nil {
		return from, 0, err
	}
	origin, s := from.pos, log.NewRawStream(rest, x.path, x.h.Shard, x.cursor(from))
	for {
		end = origin + s.Position()
		fr, cut := s.Next()
		if cut != nil {
			return from, x.size, nil //nolint:nilerr // the block ends here, or the caller finds the damage
		}
		if order := compareFrame(fr, db, key); order > 0 {
			return from, end, nil
		} else if order < 0 && fr.GroupLast {
			from = place{origin + s.Position(), s.Cursor().Offset}
		}
	}
}

// compareFrame compares a frame with a key of a database, in the order of a shard's file.
func compareFrame(fr *log.Frame, db uint16, key []byte) int {
	return cmp.Or(cmp.Compare(fr.DB, db), bytes.Compare(fr.Key, key))
}
