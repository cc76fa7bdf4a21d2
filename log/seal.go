package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"math"
	"path"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// Sealing replaces the file of an ended segment by a compressed one, off every request path:
//
//  1. write <number>.sealed.tmp, sync it
//  2. read it back through the one reader: the frames must be the raw segment's
//  3. rename it to <number>.sealed, sync the directory
//  4. from now on readers open the sealed file; those in the raw one finish there
//  5. remove the raw file
//
// While both files are there, the raw file is the segment. So after a crash at any step Open can
// remove the others, and nobody relies on a sealed file that was not read back after it was
// written.
const (
	tempSuffix       = ".tmp"
	maintenancePause = time.Minute
)

var errSealAborted = errors.New("log: sealing was given up: the log is closing")

// maintenance is the background work of a directory: it seals segments and drops those that are not
// needed.
type maintenance struct {
	kicked chan struct{} // wakes the keeper; holds at most one signal
	quit   chan struct{}
	done   chan struct{} // closed when the keeper has ended; nil: there is none
}

// Maintain starts the background work: segments that have ended are sealed, and those that are not
// needed any more are dropped. An ephemeral directory has no such work. Call Maintain once, after
// the retention pins are set (SetPin).
func (d *Dir) Maintain() {
	if d.o.Ephemeral || d.readOnly {
		return
	}
	d.maintenance.done = make(chan struct{})
	d.kickMaintenance()
	go d.runMaintenance()
}

// kickMaintenance wakes the keeper. Several calls while the keeper works wake it once.
func (d *Dir) kickMaintenance() {
	select {
	case d.maintenance.kicked <- struct{}{}:
	default:
	}
}

// runMaintenance is the keeper's goroutine.
func (d *Dir) runMaintenance() {
	defer close(d.maintenance.done)
	pause := time.NewTimer(maintenancePause)
	defer pause.Stop()
	for {
		select {
		case <-d.maintenance.quit:
			return
		case <-d.maintenance.kicked:
		case <-pause.C:
		}
		d.resolveWindows()
		d.dropAfterRoll()
		if d.maintainKeyIndex() {
			d.kickMaintenance()
			continue // sealing takes longer, and can wait
		}
		pause.Reset(d.sealDue())
	}
}

// sealDue seals the segments that have ended long enough ago. It returns how long the keeper may
// pause until the next one is due.
func (d *Dir) sealDue() (pause time.Duration) {
	if !d.o.WantsSealing() {
		return maintenancePause
	}
	before := d.o.Now() - d.o.SealAfter.Milliseconds()
	if d.o.SealsEarly != nil && d.o.SealsEarly() {
		before = math.MaxInt64
	}
	if _, err := d.seal(before); err != nil && !errors.Is(err, errSealAborted) {
		d.o.Logger.Warn("log segments can't be compressed", "err", err)
	}

	// A segment that was due and is still raw has failed. It waits for the whole pause.
	pause = maintenancePause
	for _, l := range d.logs {
		for _, endedMS := range l.sealable() {
			if endedMS >= before {
				pause = min(pause, time.Duration(endedMS+1-d.o.Now())*time.Millisecond+d.o.SealAfter)
				break
			}
		}
	}
	return pause
}

// sealable yields the segments that can be sealed, the oldest first, and when each has ended (unix
// ms). The newest segment, and a small or damaged one, stay raw.
func (l *Log) sealable() iter.Seq2[*segment, int64] {
	return func(yield func(*segment, int64) bool) {
		segs := l.segments()
		for i, s := range segs[:len(segs)-1] {
			able := !s.sealed.Load() && s.damage.Load() == nil && s.end.Load() >= int64(l.dir.o.sealSizes.least)
			if able && !yield(s, segs[i+1].createdMS) {
				return
			}
		}
	}
}

func (d *Dir) stopMaintenance() {
	close(d.maintenance.quit)
	if d.maintenance.done != nil {
		<-d.maintenance.done
	}
}

// Seal seals all segments that have ended and are large enough, and returns how many it has sealed.
// A segment that can't be sealed stays as it is, and a later call tries again. Damage in it shows
// in Stats.
func (d *Dir) Seal() (sealed int, err error) { return d.seal(math.MaxInt64) }

// seal seals the segments that ended before the given time (unix ms).
func (d *Dir) seal(before int64) (sealed int, err error) {
	if d.readOnly {
		return 0, ErrReadOnly
	}
	d.sealing.Lock()
	defer d.sealing.Unlock()
	for _, l := range d.logs {
		for s, endedMS := range l.sealable() {
			if endedMS >= before {
				break
			}

			e := d.sealSegment(l, s)
			if e == nil {
				sealed++
				continue
			}
			if errors.Is(e, errSealAborted) {
				return sealed, e
			}
			if !slices.Contains(l.segments(), s) {
				continue // the segment was dropped in the meantime
			}
			if !passes(e) {
				l.sealFailures.Add(1)
			}
			err = errors.Join(err, fmt.Errorf("log: sealing segment %d of shard %d: %w", s.number, l.shard, e))
		}
	}
	return sealed, err
}

// written describes the frames of a file. It must be the same for a raw segment and its sealed
// file.
type written struct {
	frames  uint64
	pos     int64
	lastCRC uint32
	sum     uint32 // checksum of the frames' checksums
}

// sealSegment seals one segment.
//
// REQUIRES: d.sealing.
func (d *Dir) sealSegment(l *Log, s *segment) error {
	// Recovery can't truncate a sealed segment. So the FLUSHALL that may have ended s must be durable.
	if err := d.publishGenerations(); err != nil {
		return err
	}

	temp := path.Join(s.dir, sealedName(s.number)+tempSuffix)
	var raw, got written
	var size int64
	var err error
	var summary Summarizer
	if d.o.Summarize != nil {
		summary = d.o.Summarize()
	}
	d.o.Background(func(giveWay func()) {
		d.sealMemoryMu.Lock()
		defer d.sealMemoryMu.Unlock()
		if raw, size, err = d.writeSealed(s, temp, giveWay); err == nil {
			got, err = d.readBack(s, temp, giveWay, summary)
		}
	})

	if err == nil && got != raw {
		err = corruptf("%s reads as %+v, written as %+v", temp, got, raw)
	}
	if err == nil {
		err = l.checkSealed(s, raw)
	}

	if err != nil {
		return errors.Join(err, removal.Discard(removal.Unfinished, s.fs, temp))
	}
	if err = l.publishSealed(s, temp, size); err == nil && summary != nil {
		l.SetSummary(s.start(), summary.Finish())
	}
	return err
}

// writeSealed writes and syncs the sealed file under the name temp.
func (d *Dir) writeSealed(s *segment, temp string, giveWay func()) (raw written, size int64, err error) {
	if err := removal.Discard(removal.Unfinished, s.fs, temp); err != nil {
		return raw, 0, err
	}
	h, err := s.acquire()
	if err != nil {
		return raw, 0, err
	}
	defer h.release()
	f, err := s.fs.Create(temp)
	if err != nil {
		return raw, 0, err
	}
	raw, size, err = d.writeBody(s, h, f, giveWay)
	if err == nil {
		err = f.Sync()
	}
	return raw, size, errors.Join(err, f.Close())
}

// writeBody writes the content of the sealed file: first the chunks and the index, then the header,
// which names the index's position.
func (d *Dir) writeBody(s *segment, h *handle, f vfs.File, giveWay func()) (raw written, size int64, err error) {
	st := NewStream(h.src, h.name, s.shard, s.start(), headerBytes, s.end.Load())
	defer st.Close()
	z := newSealer(d.sealMemory(), d.o.sealSizes, &s.segmentHeader, f)
	raw, err = d.walk(st, giveWay, func(f *Frame) error { return z.add(f, st.whole) })
	if err != nil {
		return raw, 0, s.noteDamage(err)
	}
	indexPos, size, err := z.end()
	if err != nil {
		return raw, 0, err
	}
	head := s.segmentHeader
	head.seal = &sealedInfo{rawSize: s.end.Load(), indexPos: indexPos, lastCRC: raw.lastCRC, listed: z.listed}
	if err := head.validate(); err != nil {
		return raw, 0, err
	}
	_, err = f.WriteAt(head.encode(), 0)
	return raw, size, err
}

// walk reads a stream to its end. It calls f with each frame. It gives way to other work after the
// bytes of a bucket, because the system call costs more than reading a few small frames.
func (d *Dir) walk(st *Stream, giveWay func(), f func(*Frame) error) (w written, err error) {
	gaveWayAt := st.pos
	for {
		fr, err := st.Next()
		if err == io.EOF { //nolint:errorlint // the stream's own, never wrapped
			w.pos, w.lastCRC = st.pos, st.lastCRC
			if st.inGroup {
				return w, st.located(corruptf("the last transaction is incomplete"))
			}
			return w, nil
		}
		if err != nil {
			return w, err
		}

		w.frames++
		w.sum = crc32.Update(w.sum, castagnoli, st.whole[:4])
		if err := f(fr); err != nil {
			return w, err
		}

		if st.pos-gaveWayAt >= int64(d.o.sealSizes.bucket) {
			gaveWayAt = st.pos
			giveWay()
		}
		if w.frames&0x3ff == 0 {
			select {
			case <-d.maintenance.quit:
				return w, errSealAborted
			default:
			}
		}
	}
}

// readBack reads the sealed file in the way readers will, and returns what it has found.
// summary gets the frames, and may be nil.
func (d *Dir) readBack(s *segment, temp string, giveWay func(), summary Summarizer) (written, error) {
	f, err := s.fs.Open(temp)
	if err != nil {
		return written{}, err
	}
	defer func() { _ = f.Close() }() // opened for reading only
	v, err := s.openView(f, temp, nil)
	if err != nil {
		return written{}, err
	}
	src := &chunkReader{view: v, memory: &d.sealMemory().chunkMemory}
	st := NewStream(src, temp, s.shard, s.start(), headerBytes, s.end.Load())
	defer st.Close()
	return d.walk(st, giveWay, func(f *Frame) error {
		if summary != nil {
			summary.Add(f)
		}
		return nil
	})
}

// checkSealed checks that the segment ends where the segment after it says.
func (l *Log) checkSealed(s *segment, raw written) error {
	next := l.after(s)
	if next == nil || next.prevSize != raw.pos || next.prevCRC != raw.lastCRC || next.parentOff != s.base+raw.frames {
		return s.noteDamage(&CorruptError{
			File: s.path(), Position: raw.pos, Cursor: Cursor{s.generation, s.base + raw.frames},
			Err: corruptf("the segment after this one does not continue it"),
		})
	}
	return nil
}

// publishSealed puts the sealed file in the place of the raw one.
func (l *Log) publishSealed(s *segment, temp string, size int64) error {
	l.fileMu.Lock()
	defer l.fileMu.Unlock()
	if !slices.Contains(l.segments(), s) {
		return removal.Discard(removal.Unfinished, l.fs, temp) // the segment was dropped in the meantime
	}
	name := path.Join(s.dir, sealedName(s.number))
	err := l.fs.Rename(temp, name)
	if err == nil {
		err = l.fs.SyncDir(s.dir)
	}
	if err != nil {
		return errors.Join(err, removal.Discard(removal.Unfinished, l.fs, name),
			removal.Discard(removal.Unfinished, l.fs, temp))
	}
	raw := s.path()
	s.becomeSealed(size)
	return removal.Discard(removal.Duplicate, l.fs, raw)
}
