package log

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"github.com/kevydb/kevy/internal/vfs"
)

// Recovery says what Open found and did, for a line in the server's log.
type Recovery struct {
	Created bool // the directory is new
	Clean   bool // it was closed cleanly, or is new
	Shards  []ShardRecovery
}

// ShardRecovery says what Open found and did in one shard.
type ShardRecovery struct {
	Generation uint64 // the current generation now
	Found      Cursor // end of the log that was found, after truncation
	Tail       Cursor // where the shard continues: at Found, or at offset 0 of a new generation
	CutBytes   int64  // bytes truncated at the end
	CutFile    string // the copy of these bytes in the quarantine directory; "": there were only zeros
	CutFrames  uint64 // whole valid frames among them: parts of groups that were not complete
	Reason     string // why the tail was truncated; "": it was not
	// CutDamage says that the end of a process can't explain the truncated bytes. A power failure or a
	// fault of the disk has damaged a frame that was completely written.
	CutDamage bool
	// Stray is set by OpenReadOnly and Examine. It says that the newest segment file has a bad
	// header and no frames. The process ended while it was making the file, and Open would remove
	// it. nil: there is no such file.
	Stray error
	// Damage, from Examine, says why Open would refuse the shard, in the order of the log. From
	// Open it says what is damaged in segments before the newest snapshot. The log then begins
	// after them.
	Damage []error
	// Lost is set by Examine. It is the damage that makes frames after Tail unreadable, or nil if
	// no such damage is known.
	Lost error
	// LostLineage is set by Examine. It has the generations after that of Tail, oldest first. They
	// are on record, but none of their segments can be read.
	LostLineage []Lineage
}

// shardScan is what recovery has found in the directory of one shard.
type shardScan struct {
	fs     vfs.FS
	shard  int
	dir    string
	man    *shardManifest
	sealed []uint64   // numbers of the segments that have a sealed file, ascending
	strays []stray    // the files after the log, ascending
	segs   []*segment // the segments of the log, ascending
	mark   mark
	size   int64     // length of the newest segment's file
	end    tailState // end of the log
	read   uint64    // offset up to which whole valid frames were found
	badAt  int64     // position of the frame at which the scan has stopped; 0: it has reached the end of the file
	reason error     // why the log ends before its file does; nil: it does not
	maxTxn uint64    // highest transaction id found, also in frames that will be truncated
	needs  needs     // transaction ids that other shards must have, from the groups found
	win    *window   // if not nil, gets the frames of the newest segment
	index  seekIndex // index of the newest segment

	liveLimit *liveLimit // how far files are read; nil: to their ends

	snapshot      *Cursor  // the newest set's cursor; nil: there is no set
	skipped       []uint64 // damaged and older segments that are left out: see skipdamage.go
	skippedDamage []error  // the damage for which they are left out

	tolerant bool    // damage is noted in damage, not returned
	damage   []error // the damage noted so far
	lost     error   // the one that made frames after the end unreadable

	lostLineage []Lineage // the generations after the end: see lostend.go
}

// broken returns err, which is damage. A tolerant scan notes err and returns nil instead.
func (s *shardScan) broken(err error) error {
	if !s.tolerant {
		return err
	}
	s.damage = append(s.damage, err)
	return nil
}

func (s *shardScan) newest() *segment { return s.segs[len(s.segs)-1] }

func (s *shardScan) generation() uint64 { return s.man.current() }

// listAll finds the segments, and checks their headers and links (step 2 of Recovery in
// doc.go). It changes nothing.
func (s *shardScan) listAll() error {
	numbers, err := s.numbers()
	if err != nil {
		return err
	}
	if len(numbers) == 0 || numbers[0] != s.man.FirstLive {
		if err := s.broken(s.missing(s.man.FirstLive, "")); err != nil {
			return err
		}
	}

	numbers = s.takeStrays(numbers)
	for i, n := range numbers {
		if i > 0 && n != numbers[i-1]+1 {
			if err := s.broken(s.missing(numbers[i-1]+1, ": there is one after it")); err != nil {
				return err
			}
		}
		if err := s.addSegment(n); err != nil {
			return err
		}
	}

	if len(s.segs) == 0 { // only a tolerant scan comes this far
		return s.endAtStart()
	}

	// A tolerant scan has noted damage above. If the newest segment is missing from the list, that
	// damage has taken its frames away.
	if n := numbers[len(numbers)-1]; s.newest().number != n {
		s.lost = s.damage[len(s.damage)-1]
	}

	// The newest segment is never sealed: one after it must have existed.
	if n := s.newest(); n.sealed.Load() {
		if err := s.broken(s.missing(n.number+1, ": the one before it is sealed")); err != nil {
			return err
		}
		s.lost = s.damage[len(s.damage)-1]
	}

	// The newest segment must be of the generation that the manifest calls current.
	if g := s.newest().generation; g != s.generation() {
		err := s.strayErr() // the manifest knows the generation, so this file was no leftover
		switch {
		case err != nil:
		case g < s.generation():
			err = s.missing(s.newest().number+1, fmt.Sprintf(": the one before it is of generation %d, the manifest's is %d", g,
				s.generation()))
		default:
			err = &CorruptError{
				File: s.newest().path(), Position: 0,
				Err: corruptf("newest segment is of generation %d, the manifest's is %d", g, s.generation()),
			}
		}
		if err := s.broken(err); err != nil {
			return err
		}
		s.lost = s.damage[len(s.damage)-1]
		return s.endAt(g)
	}
	return nil
}

func (s *shardScan) missing(number uint64, more string) error {
	return &CorruptError{
		File: path.Join(s.dir, segmentName(number)), Position: -1,
		Err: corruptf("segment is missing%s", more),
	}
}

// addSegment reads the header of segment n and appends the segment to s.segs.
func (s *shardScan) addSegment(n uint64) error {
	name, err := s.fileOf(n)
	if err != nil {
		return err
	}

	seg, size, err := s.openHeader(name, n)

	// After a rewind the log ends at man.End, even if the file is not truncated yet.
	if err == nil && s.man.Rewound && n == s.man.End.Segment && !seg.sealed.Load() {
		size = min(size, s.man.End.Size)
		seg.end.Store(size)
	}

	if err != nil {
		return s.broken(err)
	}

	if len(s.segs) > 0 {
		prev := s.newest()
		if err := forgetAhead(prev, seg); err != nil {
			return err
		}
		if err := checkNext(prev, seg); err != nil {
			if err := s.broken(err); err != nil {
				return err
			}
		}
		if seg.generation < prev.generation || seg.generation == prev.generation && seg.base < prev.base {
			return nil // the damage is noted: this segment is from somewhere else
		}
	}

	s.segs = append(s.segs, seg)
	s.size = size
	return nil
}

// numbers returns the numbers of the shard's segment files, ascending, from the first live one on.
func (s *shardScan) numbers() ([]uint64, error) {
	names, err := s.fs.ReadDir(s.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // without a directory there are no segments
		return nil, fmt.Errorf("log: shard %d: %w", s.shard, err)
	}
	var numbers []uint64
	s.sealed = nil
	for _, name := range names {
		n, sealed, ok := segmentNumber(name)
		if !ok || !s.wants(n) || s.liveLimit != nil && n > s.liveLimit.segment {
			continue
		}
		if sealed {
			s.sealed = append(s.sealed, n)
		}
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	return slices.Compact(numbers), nil
}

// wants reports whether segment n is part of the log if there is such a file.
func (s *shardScan) wants(n uint64) bool {
	return n >= s.man.FirstLive && n != s.man.Unborn && (!s.man.Rewound || n <= s.man.End.Segment)
}

// fileOf returns the name of a segment's file. If there are a raw and a sealed file, the raw one
// counts: the sealed one may not have been checked yet.
func (s *shardScan) fileOf(number uint64) (name string, err error) {
	name = path.Join(s.dir, segmentName(number))
	if !slices.Contains(s.sealed, number) {
		return name, nil
	}
	if _, err = s.fs.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return path.Join(s.dir, sealedName(number)), nil
	}
	return name, err
}

// openHeader reads the header of segment number from the file name, and checks it against the
// file's place. It also returns the size of the file.
func (s *shardScan) openHeader(name string, number uint64) (*segment, int64, error) {
	f, err := s.fs.Open(name)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = f.Close() }() // opened for reading only
	size, err := f.Size()
	if err != nil {
		return nil, 0, err
	}
	if s.liveLimit != nil && number == s.liveLimit.segment {
		size = min(size, s.liveLimit.size)
	}

	h, firstMS, err := readHeader(f, name, size)
	if err != nil {
		return nil, size, err
	}
	if h.number != number || h.shard != s.shard {
		return nil, size, &CorruptError{
			File: name, Position: 0,
			Err: corruptf("this is segment %d of shard %d", h.number, h.shard),
		}
	}

	// The segment keeps the header of the raw segment, also if this is the sealed one.
	info := h.seal
	h.seal = nil
	seg := &segment{segmentHeader: h, fs: s.fs, dir: s.dir}
	seg.end.Store(size)
	seg.firstMS.Store(firstMS)
	if info != nil {
		seg.sealed.Store(true)
		seg.end.Store(info.rawSize)
		seg.sealedBytes.Store(size)
		seg.lastCRC = info.lastCRC
	}

	if (info != nil) != (path.Base(name) == sealedName(number)) {
		return nil, size, &CorruptError{File: name, Position: 0, Err: corruptf("raw and sealed segments are swapped")}
	}
	return seg, size, nil
}

// checkNext checks the link between two neighbouring segments, as far as headers and sizes show it.
func checkNext(prev, next *segment) error {
	end := prev.end.Load()
	switch {
	case next.prev != prev.number:
	case next.prevSize != end:
		return &CorruptError{
			File: prev.path(), Position: min(end, next.prevSize),
			Err: corruptf("segment has %d bytes, segment %d says %d", end, next.number, next.prevSize),
		}
	case next.parent != prev.generation || next.parentOff < prev.base:
	case !next.mayFollow(prev.lastCRC):
	default:
		return nil
	}
	return &CorruptError{File: next.path(), Position: 0, Err: corruptf(
		"segment of %v with parent %d:%d after segment %d does not continue segment %d of %v",
		next.start(), next.parent, next.parentOff, next.prev, prev.number, prev.start())}
}

// forgetAhead leaves out zeros written ahead at the end of prev, which is no longer the newest
// segment. They are left when the process ended after it made next and before it truncated prev.
func forgetAhead(prev, next *segment) error {
	end := prev.end.Load()
	ahead := end - next.prevSize
	if next.prev != prev.number || next.prevSize < headerBytes || ahead <= 0 || ahead > int64(len(zeros)) {
		return nil
	}
	f, err := prev.fs.Open(prev.path())
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // opened for reading only
	b := make([]byte, ahead)
	if _, err := f.ReadAt(b, next.prevSize); err != nil {
		return fmt.Errorf("log: %s: %w", prev.path(), err)
	}
	if bytes.Equal(b, zeros[:ahead]) {
		prev.end.Store(next.prevSize)
	}
	return nil
}

// scan reads the newest segment up to its last whole group (step 3).
func (s *shardScan) scan() error {
	seg := s.newest()
	if seg.absent {
		return nil
	}
	f, err := s.fs.Open(seg.path())
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // opened for reading only

	st := NewStream(f, seg.path(), s.shard, seg.start(), headerBytes, s.size)
	defer st.Close()

	s.end = tailState{headerBytes, seg.base, 0, seg.lastTimeMS, seg.lastTxn}
	s.maxTxn = seg.lastTxn

	for {
		off, pos := st.off, st.pos
		fr, err := st.Next()
		if err != nil {
			return s.ended(st, err)
		}
		s.read = st.off
		if fr.GroupFirst {
			s.index.add(off, pos)
			s.group(fr)
		}
		if s.win != nil {
			s.win.add(off, seg.genPos+pos-headerBytes, st.pos-pos, fr.GroupFirst)
		}
		if fr.GroupLast {
			s.end = tailState{st.pos, st.off, st.lastCRC, fr.TimeMS, max(s.end.txn, fr.Txn)}
		}
	}
}

// group notes the transaction id of a group over several shards.
func (s *shardScan) group(f *Frame) {
	if f.Txn == 0 {
		return
	}
	s.maxTxn = max(s.maxTxn, f.Txn)
	s.needs.add(f.Txn, f.Mask)
}

// ended decides what the error at which the stream stopped means for the shard.
func (s *shardScan) ended(st *Stream, err error) error {
	switch {
	case err == io.EOF && !st.inGroup: //nolint:errorlint // the stream's own, never wrapped
		return nil
	case err == io.EOF: //nolint:errorlint // the stream's own, never wrapped
		s.reason = corruptf("the last transaction is incomplete")
	case errors.Is(err, ErrCorrupt):
		s.reason, s.badAt = err, st.pos
	case s.tolerant && errors.Is(err, syscall.EIO): // EIO: a bad sector
		s.damage, s.lost, s.reason = append(s.damage, err), err, err
	default:
		return err
	}
	return nil
}

// checkClean checks that the log ends where the manifest says. If there are more bytes in the file
// that are no frames, checkClean returns false: a later process wrote them and did not close the
// directory cleanly, and they are truncated.
func (s *shardScan) checkClean() (clean bool, err error) {
	end := s.man.End
	found := shardEnd{s.newest().number, s.end.pos, Cursor{s.generation(), s.end.off}}
	switch {
	case s.strayErr() != nil:
		return false, s.strayErr()
	case len(s.strays) == 0 && found.Segment < end.Segment:
		return false, s.missing(found.Segment+1, fmt.Sprintf(": the log was closed cleanly in segment %d", end.Segment))
	}
	if len(s.strays) > 0 || found != *end {
		err = corruptf("the log was closed at %v, byte %d of segment %d, but now ends earlier",
			end.Cursor, end.Size, end.Segment)
		if s.reason != nil { // in an archive it names the object that is missing
			err = fmt.Errorf("%w (%w)", err, s.reason)
		}
		return false, &CorruptError{File: s.newest().path(), Position: s.end.pos, Cursor: found.Cursor, Err: err}
	}
	return s.size == end.Size, nil
}

// checkDurable returns a *CorruptError if the log ends before m. The frames before m were durable.
func (s *shardScan) checkDurable(m Cursor) error {
	if m.Generation != s.generation() || m.Offset <= s.end.off {
		return nil
	}
	err := s.reason
	if err == nil {
		err = corruptf("the log ends too early")
	}
	return &CorruptError{
		File: s.newest().path(), Position: s.end.pos, Cursor: Cursor{s.generation(), s.end.off},
		Err: fmt.Errorf("frames up to %v were durable: %w", m, err),
	}
}

// isNew reports whether a directory without a manifest holds no data. It may hold what a crash
// leaves while a directory is being created.
func isNew(fsys vfs.FS, dir string) (bool, error) {
	for i := range MaxShards {
		shard := shardDir(dir, i)
		names, err := fsys.ReadDir(shard)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return false, err
		}

		// Such a crash leaves at most the header of segment 1.
		for _, name := range names {
			fi, err := fsys.Stat(path.Join(shard, name))
			if err != nil {
				return false, err
			}
			if n, sealed, ok := segmentNumber(name); !ok || sealed || n != 1 || fi.Size() > headerBytes {
				return false, nil
			}
		}
	}

	names, err := fsys.ReadDir(path.Join(dir, "snapshots"))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return len(names) == 0, err
}
