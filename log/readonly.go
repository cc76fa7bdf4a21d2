package log

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"slices"

	"github.com/kevydb/kevy/internal/vfs"
)

// OpenReadOnly opens a data directory for reading only: one that another process is using, or a
// copy. It takes no lock and changes nothing. Each shard ends at the last whole group that was
// found, and before the first group over several shards that is not complete on all of them. Frames
// that are written later are not seen.
//
// Any unclean tail is accepted, because copies may have one: Recovery says what Open would
// truncate. Damage elsewhere is a *CorruptError as for Open.
//
// The append side of the logs fails with ErrReadOnly. Readers work as usual.
func OpenReadOnly(fsys vfs.FS, dir string) (*Dir, *Recovery, error) {
	return tryReadOnly(fsys, dir, false)
}

// Examine is OpenReadOnly for tools that look at a directory in any state. Where Open would refuse
// the directory, Examine notes the damage in Recovery and opens what is left. A reader that comes
// to missing or damaged frames fails there with a *CorruptError, as always. Examine fails if
// the manifest can't be read. It also fails if a shard has no readable segment for another reason
// than damage.
//
// If a shard has lost the end of its log (ShardRecovery.Lost), the other shards are not shortened.
// So their logs may have groups that lack a part.
func Examine(fsys vfs.FS, dir string) (*Dir, *Recovery, error) {
	return tryReadOnly(fsys, dir, true)
}

// tryReadOnly opens a directory and tries again after damage. If another process is writing to the
// directory, the segments may have changed after the manifest was read.
func tryReadOnly(fsys vfs.FS, dir string, tolerant bool) (*Dir, *Recovery, error) {
	opts, err := (&Options{FS: fsys, Dir: dir, ServeAll: true}).withDefaults()
	if err != nil {
		return nil, nil, err
	}
	opts.Logger = slog.New(slog.DiscardHandler)
	for try := 0; ; try++ {
		d := newDir(opts)
		d.readOnly = true
		rec, err := d.openReadOnly(tolerant)
		again := err != nil && (errors.Is(err, ErrCorrupt) || errors.Is(err, fs.ErrNotExist) ||
			errors.Is(err, io.ErrUnexpectedEOF)) ||
			err == nil && rec.damaged()
		if try == 3 || !again {
			if err != nil {
				return nil, nil, err
			}
			return d, rec, nil
		}
	}
}

// openReadOnly makes the logs of all shards without changing a file.
func (d *Dir) openReadOnly(tolerant bool) (*Recovery, error) {
	m, err := readManifest(d.o.FS, d.o.Dir)
	if err != nil {
		return nil, err
	}
	if m == nil {
		return nil, noManifest(d.o.FS, d.o.Dir)
	}
	d.setManifest(m)
	d.hashSeed, d.lastTxn = m.HashSeed, m.LastTxn

	shards, err := d.scanReadOnly(tolerant)
	if err != nil {
		return nil, err
	}

	rec := &Recovery{Clean: m.Clean}
	for _, s := range shards {
		c := Cursor{s.generation(), s.end.off}
		r := ShardRecovery{
			Generation: c.Generation, Found: c, Tail: c, CutBytes: s.size - s.end.pos, Damage: s.damage, Lost: s.lost,
			LostLineage: s.lostLineage,
		}
		if len(s.damage) == 0 {
			r.Stray = s.strayErr()
		}

		if s.reason != nil {
			if r.CutBytes, err = s.behind(); err != nil {
				return nil, err
			}
		}
		if s.reason != nil && r.CutBytes > 0 {
			r.Reason = s.reason.Error()
			r.CutFrames = s.read - min(s.read, s.end.off)
		}

		rec.Shards = append(rec.Shards, r)
		s.newest().mayBeLonger = true
		l := d.newLog(s)
		l.shut(ErrReadOnly)
		d.logs = append(d.logs, l)
	}
	return rec, nil
}

// behind returns how many bytes lie after the end of the log. Zeros at the end of the file don't
// count: they were written ahead.
func (s *shardScan) behind() (int64, error) {
	f, err := s.fs.Open(s.newest().path())
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }() // opened for reading only
	buf := *buffers.Get().(*[]byte)
	defer buffers.Put(&buf)
	end, err := trimZeros(f, s.end.pos, s.size, buf)
	if s.tolerant && isDamage(err) { // these bytes can't be read, so count all of them
		end, err = s.size, nil
	}
	return end - s.end.pos, err
}

// scanReadOnly scans all shards and decides where the log of each ends, as recovery would.
func (d *Dir) scanReadOnly(tolerant bool) (shards []*shardScan, err error) {
	if err := d.adoptSealedAhead(); err != nil {
		return nil, err
	}

	for {
		if shards, err = d.newScans(tolerant); err != nil {
			return nil, err
		}
		if err = setLiveLimits(shards); err != nil {
			return nil, err
		}
		if err = d.scanShards(shards); err != nil {
			return nil, err
		}

		// Parts of groups that damage has taken away were once there, and a snapshot may have them.
		// So the other shards keep their frames.
		if lost := tolerant && noteEnds(d.man, shards); !lost {
			err = cutGroups(shards)
			if err == nil && !d.man.Clean {
				err = checkEndedGroups(shards)
			}
			if err != nil {
				return nil, err
			}
		}

		// Recovery would publish m and scan again. Here m is only used in memory.
		m, err := rollForward(d.man, shards)
		if err != nil && tolerant {
			shards[0].damage = append(shards[0].damage, err)
			return shards, nil
		}
		if err != nil || m == nil {
			return shards, err
		}
		d.setManifest(m)
	}
}

func (r *Recovery) damaged() bool {
	for _, s := range r.Shards {
		if len(s.Damage) > 0 {
			return true
		}
	}
	return false
}

// SegmentInfo describes a segment on disk.
type SegmentInfo struct {
	Number    uint64 `json:"number"`
	File      string `json:"file"`
	Start     Cursor `json:"start"`      // cursor of its first frame
	End       uint64 `json:"end"`        // offset after its last frame
	Bytes     int64  `json:"bytes"`      // size of the file, without space written ahead
	RawBytes  int64  `json:"raw_bytes"`  // size of the header and the frames before compression
	Sealed    bool   `json:"sealed"`     // the file is compressed
	Ended     bool   `json:"ended"`      // it is not the newest one: its frames do not change any more
	FirstMS   int64  `json:"first_ms"`   // unix ms of its first frame, 0: it has none
	LastMS    int64  `json:"last_ms"`    // greatest unix ms of a frame up to its end; 0: there is none
	CreatedMS int64  `json:"created_ms"` // unix ms
	LastTxn   uint64 `json:"-"`          // id of the newest group over several shards up to its end
	// Broken says why the segment does not continue the one before it in the list; nil: it does.
	Broken error `json:"-"`
}

// SegmentList describes the segments on disk, oldest first. The end of a segment is known from the
// segment after it. If that one is missing, End is the offset of the segment's first frame, and
// LastMS is the time before the segment.
//
// The file of a segment that has ended may be replaced by a sealed one, or dropped, at any time.
// The list is empty only after Examine, for a shard without any readable segment. It does not wait
// for a write that is under way, so INFO may ask while the disk stalls.
func (l *Log) SegmentList() []SegmentInfo {
	segs := slices.DeleteFunc(l.segments(), func(s *segment) bool { return s.absent })
	list := make([]SegmentInfo, len(segs))

	for i, s := range segs {
		list[i] = SegmentInfo{
			Number: s.number, File: s.path(), Start: s.start(), End: s.base, Bytes: s.diskBytes(), RawBytes: s.end.Load(),
			Sealed: s.sealed.Load(), Ended: i+1 < len(segs), FirstMS: s.oldest(), LastMS: s.lastTimeMS, CreatedMS: s.createdMS,
			LastTxn: s.lastTxn,
		}
		if i == 0 {
			continue
		}
		prev := &list[i-1]
		if err := checkNext(segs[i-1], s); err != nil {
			list[i].Broken = err
			continue
		}
		prev.End, prev.LastMS, prev.LastTxn = s.parentOff, s.lastTimeMS, s.lastTxn
	}

	if len(list) == 0 {
		return list
	}
	last, newest := &list[len(list)-1], segs[len(segs)-1]
	last.End, last.LastMS = newest.endOff.Load(), newest.endMS.Load()
	last.LastTxn = l.LastTxn()
	return list
}
