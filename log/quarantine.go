package log

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// The directory "cut" of a shard is its quarantine. It has what was truncated from the log: unclean
// tails, and segments of a history that was given up. It keeps the newest files, at most
// maxQuarantineFiles and at most maxQuarantineBytes in all. The files of the last truncation always
// stay, however large they are. A snapshot set of another log is a folder here. It counts as one
// file, and its size does not count.
const (
	maxQuarantineFiles = 100
	maxQuarantineBytes = 256 << 20
)

// quarantineFile is a file in a quarantine directory.
type quarantineFile struct {
	name  string
	event string // the same for all files of one truncation
	made  time.Time
	size  int64
}

// quarantineFiles lists a quarantine directory, the newest file first.
func quarantineFiles(fsys vfs.FS, dir string) (files []quarantineFile, err error) {
	names, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, name := range names {
		fi, err := fsys.Stat(path.Join(dir, name))
		if err != nil {
			return nil, err
		}
		f := quarantineFile{name: name, event: name, made: fi.ModTime(), size: fi.Size()}
		if _, from, ok := strings.Cut(name, "-from-"); ok { // quarantineFrom names the copies of one rewind alike
			f.event = from
		}
		files = append(files, f)
	}
	slices.SortFunc(files, func(a, b quarantineFile) int {
		return cmp.Or(b.made.Compare(a.made), cmp.Compare(b.name, a.name))
	})
	return files, err
}

// trimQuarantine removes the oldest files of the shard's quarantine directory if there are too
// many.
func (l *Log) trimQuarantine() {
	dir := path.Join(l.path, "cut")
	files, err := quarantineFiles(l.fs, dir)
	if err == nil {
		total := int64(0)
		for i, f := range files {
			total += f.size
			if i < maxQuarantineFiles && total <= maxQuarantineBytes || f.event == files[0].event {
				continue
			}
			if err = l.removeQuarantined(removal.Size, f); err != nil {
				break
			}
		}
	}
	if err != nil { // only old evidence is concerned: the log can work
		l.logger.Warn("old parts that were cut off the log can't be deleted", "shard", l.shard, "err", err)
	}
}

// removeQuarantined removes a file of the shard's quarantine directory.
func (l *Log) removeQuarantined(why removal.Reason, f quarantineFile) error {
	span := removal.Span{What: "file in cut/", ToMS: f.made.UnixMilli(), Bytes: f.size}
	return l.dir.o.Gate.Remove(why, span, func() error { return l.fs.RemoveAll(path.Join(l.path, "cut", f.name)) })
}

// AgeQuarantine removes the files of the quarantine directories that have frames from before a time
// (unix ms).
//
// REQUIRES: no Rewind or Replace is running.
func (d *Dir) AgeQuarantine(cutoffMS int64) (all error) {
	for _, l := range d.logs {
		files, err := quarantineFiles(l.fs, path.Join(l.path, "cut"))
		for _, f := range files {
			if l.quarantinedSince(f) < cutoffMS {
				err = errors.Join(err, l.removeQuarantined(removal.MaxAge, f))
			}
		}
		all = errors.Join(all, err)
	}
	return all
}

// quarantinedSince returns the age of a file's content in unix ms. A rewind copies whole segments,
// which may be much older than the copy. An unclean tail has no header, and counts from its
// truncation.
func (l *Log) quarantinedSince(q quarantineFile) int64 {
	f, err := l.fs.Open(path.Join(l.path, "cut", q.name))
	if err != nil {
		return q.made.UnixMilli()
	}
	defer func() { _ = f.Close() }() // opened for reading only
	h, firstMS, err := readHeader(f, q.name, q.size)
	if err != nil {
		return q.made.UnixMilli()
	}
	return cmp.Or(firstMS, h.lastTimeMS, h.createdMS)
}

// Quarantine durably moves a file or a folder into the quarantine directory of shard 0, and returns
// its new path. An erasure covers it there. It is for kevy's own engine.
func (d *Dir) Quarantine(from, name string) (kept string, err error) {
	l := d.logs[0]
	dir := path.Join(l.path, "cut")
	if err := errors.Join(l.fs.MkdirAll(dir), l.fs.SyncDir(l.path)); err != nil {
		return "", err
	}

	// A backup that is unpacked twice brings the same file twice.
	kept = path.Join(dir, name)
	for n := 2; vfs.HasRecord(l.fs, kept); n++ {
		kept = path.Join(dir, fmt.Sprint(name, "-", n))
	}
	if err := l.fs.Rename(from, kept); err != nil {
		return "", err
	}
	return kept, errors.Join(l.fs.SyncDir(dir), l.fs.SyncDir(path.Dir(from)))
}
