package log

import "errors"

// Stats describes what a log has on disk.
type Stats struct {
	Bytes        int64 // size of all segments on disk, as they are stored
	RawBytes     int64 // size of the same segments before compression
	Segments     int
	Sealed       int    // how many of them are sealed
	ToSeal       int    // how many of them Maintain will seal when they are old enough
	OldestMS     int64  // time of the oldest frame, unix ms; 0: there is none, or its time is not known
	Damaged      int    // segments in which damage was found since the log was opened
	LastDamage   error  // the damage in the newest of them; nil: none
	SealFailures uint64 // failed attempts to seal a segment; those that a full disk has stopped don't count
	DiskFull     bool   // writes are refused for now: see Refusing
	Refusing     error  // why writes are refused, as writers see it; it matches ErrDiskFull; nil: they are not refused
}

// Stats returns the figures of the shard.
func (l *Log) Stats() Stats {
	st := Stats{SealFailures: l.sealFailures.Load()}
	if why := l.refusing.Load(); why != nil {
		st.DiskFull, st.Refusing = true, *why
	}

	segs := l.segments()
	l.segMu.RLock()
	for _, err := range l.skippedDamage {
		st.Damaged++
		st.LastDamage = err
	}
	l.segMu.RUnlock()

	for _, s := range segs {
		st.Segments++
		st.Bytes += s.diskBytes()
		st.RawBytes += s.end.Load()
		if s.sealed.Load() {
			st.Sealed++
		}
		if e := s.damage.Load(); e != nil {
			st.Damaged++
			st.LastDamage = *e
		}
		if st.OldestMS == 0 {
			st.OldestMS = s.oldest()
		}
	}
	if l.dir.o.WantsSealing() {
		for range l.sealable() {
			st.ToSeal++
		}
	}
	return st
}

// Add adds the figures of another log.
func (s *Stats) Add(x Stats) {
	s.Bytes += x.Bytes
	s.RawBytes += x.RawBytes
	s.Segments += x.Segments
	s.Sealed += x.Sealed
	s.ToSeal += x.ToSeal
	s.Damaged += x.Damaged
	s.SealFailures += x.SealFailures
	s.DiskFull = s.DiskFull || x.DiskFull
	if s.Refusing == nil {
		s.Refusing = x.Refusing
	}
	if x.LastDamage != nil {
		s.LastDamage = x.LastDamage
	}
	if x.OldestMS != 0 && (s.OldestMS == 0 || x.OldestMS < s.OldestMS) {
		s.OldestMS = x.OldestMS
	}
}

// oldest returns the time of the segment's first frame, or 0 if there is none or it can't be read.
func (s *segment) oldest() int64 {
	if ms := s.firstMS.Load(); ms != 0 || !s.sealed.Load() {
		return ms
	}
	if h, err := s.acquire(); err == nil { // opening the sealed file has set firstMS
		h.release()
	} else {
		_ = s.noteDamage(err) // counted in Stats.Damaged
	}
	return s.firstMS.Load()
}

// noteDamage records err if it says that the segment is damaged, and returns err.
func (s *segment) noteDamage(err error) error {
	if errors.Is(err, ErrCorrupt) {
		s.damage.CompareAndSwap(nil, &err)
	}
	return err
}
