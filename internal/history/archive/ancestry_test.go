package archive

import (
	"testing"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/log"
)

func TestRelations(t *testing.T) {
	// of returns a line whose shards end at some offsets of the last generation.
	of := func(seed uint64, lineage []log.Lineage, offsets ...uint64) line {
		l := line{seed: seed}
		for _, offset := range offsets {
			end := log.Cursor{Generation: lineage[len(lineage)-1].Generation, Offset: offset}
			l.shards = append(l.shards, shardPart{End: end, Lineage: lineage})
		}
		return l
	}
	imported := []log.Lineage{{Generation: 7, Parent: dataformat.ImportParent, Cause: log.CauseRestore}}
	crashedAt := func(offset uint64) []log.Lineage {
		return []log.Lineage{imported[0], {Generation: 8, Parent: 7, ParentOffset: offset}}
	}
	restored := func(parent uint64) []log.Lineage {
		return []log.Lineage{{Generation: 20, Parent: parent, ParentOffset: 5, Cause: log.CauseRestore}}
	}

	store := of(1, imported, 5, 5)
	for name, c := range map[string]struct {
		other    line
		is, back relation
	}{
		"itself":                   {store, same, same},
		"a replica amid a stream":  {of(1, imported, 4, 6), same, same},
		"an older copy":            {of(1, imported, 4, 5), ancestor, descendant},
		"after a crash":            {of(1, crashedAt(5), 0, 0), descendant, ancestor},
		"after a loss of frames":   {of(1, crashedAt(4), 9, 9), fork, fork},
		"a restored copy":          {of(1, restored(7), 0, 0), fork, fork},
		"a restore of a restore":   {of(1, restored(15), 0, 0), fork, fork},
		"a copy with another seed": {of(2, restored(7), 0, 0), fork, fork},
		"another import":           {of(2, imported, 5, 5), stranger, stranger},
	} {
		if is, back := c.other.to(store), store.to(c.other); is != c.is || back != c.back {
			t.Errorf("%s: %d and %d, want %d and %d", name, is, back, c.is, c.back)
		}
	}
}
