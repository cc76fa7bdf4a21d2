package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// RewindTarget is the point to which Rewind rewinds a directory.
type RewindTarget struct {
	// To has one cursor of each shard's lineage. Together they split no group. Frames after them
	// are copied to the shards' quarantine directories, segment by segment.
	To []Cursor
	// Set is a snapshot set from which the log leads to To, and Cursors are its cursors. "": the
	// log leads there from its beginning.
	Set     string
	Cursors []Cursor
}

// Rewind takes a directory back to earlier cursors. It closes d and opens the directory again, as a
// follower whose logs end at these cursors. The log before these cursors stays as it is, so the
// directory can be rewound further another time. A crash at any time leaves either the old or the
// new state. Readers of d end with ErrClosed. Rewind returns the names of the files that it has
// copied to quarantine directories.
//
// The error is ErrGone if the log at the cursors is not on disk any more; d then stays open. After
// any other error d is closed.
//
// REQUIRES: no appends are running.
func (d *Dir) Rewind(b *RewindTarget) (next *Dir, kept []string, err error) {
	if len(b.To) != len(d.logs) || b.Set != "" && len(b.Cursors) != len(d.logs) {
		return nil, nil, fmt.Errorf("log: %w: %d cursors for %d shards", ErrGone, len(b.To), len(d.logs))
	}
	for i, l := range d.logs {
		if l.find(b.To[i]) == nil {
			return nil, nil, fmt.Errorf("log: shard %d: %w: %v", i, ErrGone, b.To[i])
		}
	}
	return d.reopen(func() ([]string, error) { return d.rewind(b) })
}

// rewind records in the manifest of a closed directory where the logs are to end. The next Open
// changes the files accordingly (shardManifest.Rewound).
func (d *Dir) rewind(b *RewindTarget) (kept []string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.man.clone()
	m.Follower, m.Pins, m.Snapshot = true, nil, nil
	if b.Set != "" {
		m.Snapshot = &snapshotRef{b.Set, append([]Cursor(nil), b.Cursors...)}
	}

	span := removal.Span{What: "end of the log"}
	for i, l := range d.logs {
		if b.To[i] == l.Tail() {
			continue
		}
		span.Add(l.spanFrom(l.find(b.To[i]).number))
		names, err := l.quarantineFrom(b.To[i])
		kept = append(kept, names...)
		if err != nil {
			return kept, err
		}

		s := &m.Shards[i]
		if s.End, err = l.endAt(b.To[i]); err != nil {
			return kept, err
		}
		if err := unshare(l.fs, path.Join(shardDir(d.Path(), i), segmentName(s.End.Segment))); err != nil {
			return kept, err
		}
		s.Rewound = true
		for s.current() != b.To[i].Generation {
			s.Lineage = s.Lineage[:len(s.Lineage)-1] // the generation has a segment, so it is on record
		}
	}
	return kept, d.o.Gate.Remove(removal.Rewind, span, func() error { return d.publish(m) })
}

// unshare prepares a raw segment for being truncated and written again. An excerpt may have a hard
// link to the file.
func unshare(fsys vfs.FS, name string) error {
	temp := name + tempSuffix
	if err := removal.Discard(removal.Unfinished, fsys, temp); err != nil {
		return err
	}
	err := vfs.Unshare(fsys, name, temp)
	if err == nil || errors.Is(err, fs.ErrNotExist) { // finishRewind makes a new file of a sealed segment
		return nil
	}
	return errors.Join(err, removal.Discard(removal.Unfinished, fsys, temp))
}

// endAt returns the end that the log would have if it ended at c. c must be the end of a group.
func (l *Log) endAt(c Cursor) (*shardEnd, error) {
	s := l.find(c)
	h, err := s.acquire()
	if err != nil {
		return nil, err
	}
	defer h.release()
	st := NewStream(h.src, h.name, l.shard, s.start(), headerBytes, s.end.Load())
	defer st.Close()
	for st.off < c.Offset {
		if _, err := st.Next(); err != nil {
			return nil, err
		}
	}
	return &shardEnd{s.number, st.pos, c}, nil
}

// finishRewind changes the files of a shard to those of a log that ends where the manifest says.
// After a crash it can be repeated.
func finishRewind(fsys vfs.FS, dir string, shard int, man *shardManifest) error {
	end := man.End
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}

	for _, name := range names {
		n, _, isSegment := segmentNumber(name)
		summarized, isSummary := summaryNumber(name)
		if (isSegment && n > end.Segment) || (isSummary && summarized >= end.Segment) {
			if err := removal.Discard(removal.Duplicate, fsys, path.Join(dir, name)); err != nil {
				return err
			}
		}
	}

	// The last segment may be sealed. It will be written to again, so it must be a raw one.
	name := path.Join(dir, segmentName(end.Segment))
	if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
		s := &shardScan{fs: fsys, shard: shard, dir: dir, man: man}
		if err := s.unseal(end.Segment, end.Size); err != nil {
			return err
		}
	}

	f, err := fsys.OpenReadWrite(name)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil && size > end.Size {
		err = removal.Quietly(removal.Duplicate, func() error { return f.Truncate(end.Size) })
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}

	if err := errors.Join(removal.Discard(removal.Duplicate, fsys, path.Join(dir, sealedName(end.Segment))),
		lowerMark(fsys, dir)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// unseal makes a raw segment from the first size raw bytes of a sealed one, durably.
func (s *shardScan) unseal(number uint64, size int64) error {
	seg, _, err := s.openHeader(path.Join(s.dir, sealedName(number)), number)
	if err != nil {
		return err
	}
	seg.cache = new(chunkCache)
	h, err := seg.acquire()
	if err != nil {
		return err
	}
	defer h.release()

	temp := path.Join(s.dir, segmentName(number)+tempSuffix)
	if err := removal.Discard(removal.Unfinished, s.fs, temp); err != nil {
		return err
	}
	f, err := s.fs.Create(temp)
	if err != nil {
		return err
	}

	_, err = f.WriteAt(seg.encode(), 0)
	buf := *buffers.Get().(*[]byte)
	defer buffers.Put(&buf)
	if err == nil {
		err = copyBytes(f, headerBytes, h.src, headerBytes, size, buf)
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return errors.Join(s.fs.Rename(temp, path.Join(s.dir, segmentName(number))), s.fs.SyncDir(s.dir))
}
