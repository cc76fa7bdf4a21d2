package replica

import (
	"path"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

const (
	// streamsFile is the name of the file with the streams of Redis replicas.
	streamsFile = sidefile.Streams
	maxStreams  = 64 << 20
	// recordedMarks is about how many marks of a stream are written to the file. A replica that was
	// connected at a clean stop lacks little.
	recordedMarks = 256
)

// streamRecord is a stream in the file.
type streamRecord struct {
	ID    string       `json:"id"`
	Addr  string       `json:"addr"`
	Marks []markRecord `json:"marks"`
	Sums  []int64      `json:"sums"` // for each shard, checksum of the frame before the last mark

	// Way contains the marks instead of Marks, if the stream has a form that older versions do not
	// know.
	Way *formRecord `json:"way,omitempty"`
}

// formRecord is the form of a stream, with its marks.
type formRecord struct {
	Undated bool         `json:"undated"`
	Apart   bool         `json:"apart"`
	Marks   []markRecord `json:"marks"`
}

// markRecord is a streamMark in the file.
type markRecord struct {
	Offset int64        `json:"offset"`
	At     []log.Cursor `json:"at"`
	Order  []byte       `json:"order"`
	DB     int          `json:"db,omitempty"` // the selected database
}

// SaveStreams writes the streams of disconnected Redis replicas into the data directory. After the
// next start these replicas then need no full copy.
func (p *Primary) SaveStreams() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	dir := p.eng.Dir()
	var all []streamRecord
	for _, st := range p.streams {
		// A stream of a replaced log cannot be continued, and one that is still served is not
		// complete.
		if st.dir != dir || st.server != nil {
			continue
		}
		for len(st.marks) > recordedMarks {
			st.join()
		}

		// The checksums let the next start see whether the log is still the one that the marks
		// describe.
		r := streamRecord{ID: st.id, Addr: st.addr}
		for _, m := range st.marks {
			r.Marks = append(r.Marks, markRecord{m.offset, m.at, m.order, m.selected})
		}
		r.Sums = lastSums(dir, st.marks[len(st.marks)-1].at)
		if st.undated || st.apart { // an older version finds no marks, and skips the stream
			r.Way, r.Marks = &formRecord{st.undated, st.apart, r.Marks}, nil
		}
		all = append(all, r)
	}

	if all == nil {
		return nil
	}
	return vfs.WriteRecord(p.fs, path.Join(dir.Path(), streamsFile), all)
}

// LoadStreams reads the streams that SaveStreams has written, and skips those that do not match the
// log. It removes the file, because the file is outdated as soon as a stream continues.
func (p *Primary) LoadStreams() error {
	dir := p.eng.Dir()
	all, err := vfs.TakeRecord[[]streamRecord](p.fs, path.Join(dir.Path(), streamsFile), maxStreams)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range all {
		st := &stream{id: r.ID, dir: dir, addr: r.Addr, left: time.Now(), reloaded: true}
		if r.Way != nil {
			st.undated, st.apart, r.Marks = r.Way.Undated, r.Way.Apart, r.Way.Marks
		}

		// Another log would give other bytes at the same offsets, which the replica could not notice.
		n := len(r.Marks)
		if n == 0 || slices.ContainsFunc(r.Marks, func(m markRecord) bool { return len(m.At) != dir.Shards() }) ||
			!slices.Equal(r.Sums, lastSums(dir, r.Marks[n-1].At)) {
			continue
		}

		for _, m := range r.Marks {
			st.marks = append(st.marks, streamMark{m.Offset, m.At, m.Order, m.DB})
			st.size += st.marks[len(st.marks)-1].size()
		}
		p.streams[st.id] = st
	}
	return nil
}
