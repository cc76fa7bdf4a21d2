package log

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/vfs"
)

// Lost has those facts of a lost MANIFEST that are not in any segment. The files of a snapshot set
// have them.
type Lost struct {
	HashSeed uint64
	Set      string   // a complete set
	Cursors  []Cursor // its cursors, one for each shard
}

// Rebuild makes the bytes of a directory's lost MANIFEST from the headers of the segments. The
// result is for OpenReadOnly and Examine. Rebuild changes nothing, and reads only headers: the
// caller must read all frames before relying on the result. Headers don't say which features the
// frames have, so the result allows them all.
//
// Headers prove much: each names the segment before it, that one's end, and its own generation.
// They don't prove that the newest segment of a shard is there. For that Rebuild uses the durable
// mark and the other shards. All shards begin generations together. So after the set's cursors all
// must have begun the same number, for the same causes. If they have not, segments are missing, and
// the error matches ErrCorrupt or ErrGone.
func Rebuild(fsys vfs.FS, dir string, l Lost) ([]byte, error) {
	m := &manifest{HashSeed: l.HashSeed, Snapshot: &snapshotRef{l.Set, l.Cursors}}
	m.allow(dataformat.All())
	behind := make([]begun, len(l.Cursors))
	for i, c := range l.Cursors {
		s := &shardScan{fs: fsys, shard: i, dir: shardDir(dir, i), man: &shardManifest{}}
		lastTxn, err := s.rebuild()
		if err != nil {
			return nil, fmt.Errorf("log: shard %d: %w", i, err)
		}

		at := slices.IndexFunc(s.man.Lineage, func(g Lineage) bool { return g.Generation == c.Generation })
		if at < 0 {
			return nil, fmt.Errorf("%w: shard %d has no segment of %s", ErrGone, i, c)
		}
		behind[i] = begun{s.man.Lineage[at+1:], s.size}
		m.LastTxn = max(m.LastTxn, lastTxn)
		m.Shards = append(m.Shards, *s.man)
	}
	if err := together(m, behind); err != nil {
		return nil, err
	}
	return m.encode()
}

// rebuild finds the segments that follow each other up to the newest one, and makes the shard's
// manifest from their headers.
func (s *shardScan) rebuild() (lastTxn uint64, err error) {
	numbers, err := s.numbers()
	if err != nil {
		return 0, err
	}

	for i, n := range numbers {
		name, err := s.fileOf(n)
		if err != nil {
			return 0, err
		}
		seg, size, err := s.openHeader(name, n)
		if err != nil && i > 0 && i == len(numbers)-1 && size <= headerBytes && errors.Is(err, ErrCorrupt) {
			break // recovery knows how to handle such a file
		}
		if err != nil {
			return 0, err
		}

		// Segments before a gap don't belong to the log.
		if i == 0 || n != numbers[i-1]+1 {
			s.man.FirstLive, s.man.Lineage = n, nil
		}

		g := seg.lineage()
		if !seg.begins() { // the first segment of the generation is gone, and with it the record of the parent
			g.Parent, g.ParentOffset = 0, 0
		}

		if k := len(s.man.Lineage); k == 0 || s.man.Lineage[k-1].Generation != g.Generation {
			s.man.Lineage = append(s.man.Lineage, g)
		}
		s.size, lastTxn = size, max(lastTxn, seg.lastTxn)
	}

	if len(s.man.Lineage) == 0 {
		return 0, s.missing(1, ": there is none")
	}

	// The durable mark may name a later segment than there is.
	mark, err := readMark(s.fs, s.dir)
	if err == nil && (mark.cursor.Generation > s.generation() || mark.segment > numbers[len(numbers)-1]) {
		err = s.missing(mark.segment, fmt.Sprintf(": frames of it were durable, up to %s", mark.cursor))
	}
	return lastTxn, err
}

// begun has the generations that a shard has begun after a snapshot set, and the size of its newest
// segment.
type begun struct {
	lineage []Lineage
	size    int64
}

// together compares the generations that the shards have begun. One shard may have one more than
// another if its newest segment is empty: the process ended while it was making that segment.
// together then leaves that generation out of the manifest, so that recovery handles the segment as
// after a crash.
func together(m *manifest, shards []begun) error {
	least := slices.MinFunc(shards, func(a, b begun) int { return len(a.lineage) - len(b.lineage) }).lineage
	for i, b := range shards {
		for n := range least {
			if b.lineage[n].Cause != least[n].Cause {
				return corruptf("shard %d has begun generation %d for the cause %s, another shard one for %s: segments are missing",
					i, b.lineage[n].Generation, b.lineage[n].Cause, least[n].Cause)
			}
		}
		switch more := len(b.lineage) - len(least); {
		case more > 1 || more == 1 && b.size > headerBytes:
			return corruptf("shard %d has begun %d generations behind snapshot set %s, another shard %d: segments are missing",
				i, len(b.lineage), m.Snapshot.ID, len(least))
		case more == 1:
			s := &m.Shards[i]
			s.Lineage = slices.Clip(s.Lineage[:len(s.Lineage)-1])
		}
	}
	return nil
}
