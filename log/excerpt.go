package log

import (
	"fmt"
	"path"
	"slices"

	"github.com/kevydb/kevy/internal/vfs"
)

// Excerpt is the oldest part of a log, up to a consistent point.
type Excerpt struct {
	// Ends has for each shard the start of a segment. The excerpt has the segments before that one.
	Ends []Cursor
	// Set is a snapshot set from which the log leads to Ends, and Cursors are its cursors. "": the log
	// leads there from its beginning.
	Set     string
	Cursors []Cursor
}

// WriteExcerpt durably makes the folder dir a cleanly closed data directory with a part of the log.
// The segments are hard links, so they take no time and no space. The caller adds the snapshot
// sets.
func (d *Dir) WriteExcerpt(dir string, x *Excerpt) error {
	d.mu.Lock()
	m, err := d.man.clone(), d.syncGenerations()
	d.mu.Unlock()
	if err != nil {
		return err
	}

	// As a follower, the directory begins a generation of its own before it takes a write.
	m.Clean, m.Follower = true, true
	m.Pins, m.Snapshot = nil, nil
	m.LastTxn = d.LastTxn()
	if x.Set != "" {
		m.Snapshot = &snapshotRef{x.Set, x.Cursors}
	}
	for i, l := range d.logs {
		if m.Shards[i], err = l.writeExcerpt(shardDir(dir, i), x); err != nil {
			return fmt.Errorf("log: shard %d: %w", i, err)
		}
	}
	return writeManifest(d.o.FS, dir, m)
}

// writeExcerpt makes the folder of one shard, and returns the shard's part of the manifest.
func (l *Log) writeExcerpt(dir string, x *Excerpt) (m shardManifest, err error) {
	l.fileMu.Lock() // no file is sealed or removed meanwhile
	defer l.fileMu.Unlock()
	segs, end := l.segments(), x.Ends[l.shard]
	last := slices.IndexFunc(segs, func(s *segment) bool { return s.start() == end })
	if last < 0 {
		return m, fmt.Errorf("%w: no segment begins at %v", ErrGone, end)
	}
	if err := l.fs.MkdirAll(dir); err != nil {
		return m, err
	}

	for _, s := range segs[:last] {
		if err := vfs.LinkOrCopy(l.fs, s.path(), path.Join(dir, path.Base(s.path()))); err != nil {
			return m, err
		}
	}

	// Both directories may append to their newest segment, so each has its own.
	newest, err := createSegment(l.fs, dir, segs[last].segmentHeader)
	if err != nil {
		return m, err
	}
	return shardManifest{
		FirstLive: segs[0].number,
		End:       &shardEnd{segs[last].number, headerBytes, end},
		Lineage:   slices.DeleteFunc(l.Lineage(), func(g Lineage) bool { return g.Generation > end.Generation }),
	}, newest.file.Close()
}
