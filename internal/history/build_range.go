package history

import (
	"bytes"
	"errors"

	"github.com/kevydb/kevy/snapshot"
)

// BuildRange is Build for a question about keys. If keep is not nil, it builds only the keys for
// which that is true. Libraries of functions may be missing.
func (h *History) BuildRange(p Point, prefix []byte, keep func(key []byte) bool) (*Built, error) {
	if p.kind == empty || (len(prefix) == 0 && keep == nil) {
		return h.Build(p, nil, nil)
	}

	// In an archive each block of the range would be a request of its own.
	ranged := *h
	ranged.byRange = h.live && len(prefix) > 0
	wanted := func(key []byte) bool { return bytes.HasPrefix(key, prefix) && (keep == nil || keep(key)) }
	return h.attempt(p, nil, nil, func(pl *Plan) (*Built, error) {
		if err := h.checkMixed(pl, nil); err != nil {
			return nil, err
		}
		return ranged.executeOnly(pl, prefix, wanted, nil)
	})
}

// foldBase is foldSet. For BuildRange it reads only the blocks that have the folder's prefix.
func (h *History) foldBase(set *snapshot.Set, shard int, f *folder) error {
	if !h.byRange {
		return h.foldSet(set, shard, f)
	}
	file := h.shardFile(set, shard)
	header, err := snapshot.ReadHeader(h.fs, file)
	if err == nil {
		err = set.Check(&header, shard, h.Seed())
	}
	if err == nil {
		within := func(key []byte) bool { return bytes.HasPrefix(key, f.prefix) }
		err = snapshot.LoadRange(h.fs, file, f.prefix, within, f.fold)
	}
	switch {
	case errors.Is(err, snapshot.ErrNoIndex):
		return h.foldSet(set, shard, f)
	case err != nil:
		return &setError{set.ID, err}
	}
	return nil
}
