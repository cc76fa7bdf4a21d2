package log

import (
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// truncate truncates the newest segment at the end of the log, durably, and copies the bytes after
// it to the quarantine directory (step 5).
func (s *shardScan) truncate(r *ShardRecovery) error {
	seg := s.newest()
	if s.size > s.end.pos {
		r.CutBytes, r.CutFrames = s.size-s.end.pos, s.read-min(s.read, s.end.off)
		r.Reason = s.reason.Error()
	}
	f, err := s.fs.OpenReadWrite(seg.path())
	if err != nil {
		return err
	}
	err = s.truncateFile(f, r)
	return errors.Join(err, f.Close())
}

// truncateFile is truncate for the open file f of the newest segment.
func (s *shardScan) truncateFile(f vfs.File, r *ShardRecovery) error {
	seg := s.newest()
	if s.size == s.end.pos {
		// Nothing to truncate, but sync: the killed process may have left bytes that no fsync
		// covers. This segment is about to stop being the newest one, and in older segments
		// recovery treats damage as corruption. Truncate gives back the space that was reserved
		// ahead.
		if err := f.Truncate(s.size); err != nil {
			return err
		}
		return f.Sync()
	}

	// Copy the bytes before they are truncated.
	dir := path.Join(s.dir, "cut")
	name := path.Join(dir, fmt.Sprintf("%020d-%d", seg.number, s.end.pos))
	kept, err := quarantine(s.fs, f, s.end.pos, s.size, s.dir, dir, name)
	if err != nil {
		return fmt.Errorf("log: keeping the cut tail of %s: %w", seg.path(), err)
	}
	if kept {
		r.CutFile = name
		if r.CutDamage, err = s.damagedTail(f); err != nil {
			return err
		}
	}

	// The log may end below the durable mark, because a group is not complete on other shards. If
	// recovery starts again after a crash, that must not look like damage.
	if m := s.mark.cursor; m.Generation == s.generation() && m.Offset > s.end.off {
		if err := lowerMark(s.fs, s.dir); err != nil {
			return err
		}
	}

	if err := removal.Quietly(removal.Duplicate, func() error { return f.Truncate(s.end.pos) }); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	seg.end.Store(s.end.pos)
	s.size = s.end.pos
	return nil
}

// damagedTail reports whether the scan has stopped at a frame that a killed process can't have
// left. The kernel interrupts a write only between two pages, and only zeros follow.
func (s *shardScan) damagedTail(f vfs.File) (bool, error) {
	const (
		page  = 4096 // larger pages are multiples
		slack = 16   // the bytes that were written may end with zeros too
	)
	if s.badAt == 0 {
		return false, nil
	}
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	end, err := trimZeros(f, s.badAt, s.size, *buf)
	return end > s.badAt && (end+slack)%page > slack, err
}

// quarantine copies the bytes [from, to) of f to the new file name in dir, durably. It leaves out
// zeros at the end, and reports whether there was anything else.
func quarantine(fsys vfs.FS, f vfs.File, from, to int64, parent, dir, name string) (bool, error) {
	buf := *buffers.Get().(*[]byte)
	defer buffers.Put(&buf)
	to, err := trimZeros(f, from, to, buf)
	if err != nil || to == from {
		return false, err
	}

	if err := fsys.MkdirAll(dir); err != nil {
		return false, err
	}
	if err := removal.Discard(removal.Unfinished, fsys, name); err != nil {
		return false, err
	}

	out, err := fsys.Create(name)
	if err != nil {
		return false, err
	}

	err = copyBytes(out, 0, f, from, to, buf)
	if err == nil {
		err = out.Sync()
	}
	if err = errors.Join(err, out.Close()); err == nil {
		err = errors.Join(fsys.SyncDir(dir), fsys.SyncDir(parent))
	}
	return true, err
}

// copyBytes copies the bytes [from, to) of src to position at of dst, in pieces of the size of buf.
func copyBytes(dst vfs.File, at int64, src io.ReaderAt, from, to int64, buf []byte) error {
	for pos := from; pos < to; pos += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), to-pos)]
		if err := readFull(src, buf, pos); err != nil {
			return err
		}
		if _, err := dst.WriteAt(buf, at+pos-from); err != nil {
			return err
		}
	}
	return nil
}

// trimZeros returns the end of the last byte in [from, to) that is not zero, or from if all are
// zero.
func trimZeros(f vfs.File, from, to int64, buf []byte) (int64, error) {
	for to > from {
		n := min(int64(len(buf)), to-from)
		b := buf[:n]
		if err := readFull(f, b, to-n); err != nil {
			return 0, err
		}
		for i := len(b); i > 0; i-- {
			if b[i-1] != 0 {
				return to - n + int64(i), nil
			}
		}
		to -= n
	}
	return from, nil
}

// readFull fills b from position at of f. If the file is too short, the error is
// io.ErrUnexpectedEOF.
func readFull(f io.ReaderAt, b []byte, at int64) error {
	n, err := f.ReadAt(b, at)
	switch {
	case n == len(b):
		return nil
	case err == io.EOF: //nolint:errorlint // io.ReaderAt says io.EOF
		return io.ErrUnexpectedEOF
	default:
		return err
	}
}
