package replica

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"sort"
	"time"

	"github.com/kevydb/kevy/log"
)

// A Redis replica counts the bytes of its stream. The logs know nothing of these bytes, nor of the
// order in which the groups of different shards were sent. So this order is recorded, together with
// the positions in the logs at some offsets of the stream (marks).
//
// When the replica connects again, the stream is built again from the last mark before its offset.
// This gives the same bytes. Then the stream continues with new groups. No bytes are kept in
// memory: the logs have everything that was written while the replica was away.

const (
	// maxMarks is how many marks of a stream are kept. When there are more, each two neighbours
	// become one.
	maxMarks = 1 << 12
	// maxParked is how many streams of disconnected replicas are remembered.
	maxParked = 16
)

// stream is what is remembered of a Redis replica's stream. Only one RedisReplica serves a stream
// at a time, so there is only one sequence of bytes.
type stream struct {
	id  string
	dir *log.Dir // the logs it is made of

	// guarded by src.mu
	addr   string        // address of the replica
	server *RedisReplica // nil if the replica is not connected
	left   time.Time     // when it disconnected
	marks  []streamMark  // in order; empty while the copy is being sent
	size   int64         // approximate size of the marks in bytes

	// How commands about field deadlines are sent: undated leaves them out, apart sends them
	// outside transactions.
	undated, apart bool

	// recalled: the stream comes from an earlier run. What follows gets a new id. Otherwise a copy
	// of the directory, which has the same streams, could continue a stream differently under the
	// same id.
	recalled bool
}

// streamMark records the positions in the logs at an offset of the stream.
type streamMark struct {
	offset int64
	at     []log.Cursor
	order  []byte // how the stream was made from the mark before to this one
	// selected is the database that the replica has selected at this offset.
	selected int
}

func (m *streamMark) size() int64 { return int64(100 + 16*len(m.at) + len(m.order)) }

// end returns the offset after everything that was built.
func (st *stream) end() int64 { return st.marks[len(st.marks)-1].offset }

// before returns the index of the last mark at or before an offset, or -1 if there is none.
func (st *stream) before(offset int64) int {
	return sort.Search(len(st.marks), func(i int) bool { return st.marks[i].offset > offset }) - 1
}

// add adds a mark. It forgets the oldest marks if all together take more than most bytes.
func (st *stream) add(m streamMark, most int64) {
	st.marks = append(st.marks, m)
	st.size += m.size()
	if len(st.marks) > maxMarks {
		st.join()
	}
	n := 0
	for ; st.size > most && n < len(st.marks)-1; n++ {
		st.size -= st.marks[n].size()
	}
	clear(st.marks[:n])
	st.marks = st.marks[n:]
}

// join keeps the first mark and merges the others in pairs.
func (st *stream) join() {
	kept := st.marks[:1]
	st.size = kept[0].size()
	for i := 1; i < len(st.marks); i++ {
		m := st.marks[i]
		if i+1 < len(st.marks) {
			i++
			next := st.marks[i]
			next.order = slices.Concat(m.order, next.order)
			m = next
		}
		kept = append(kept, m)
		st.size += m.size()
	}
	clear(st.marks[len(kept):])
	st.marks = kept
}

// order records how a part of a stream was made. It has runs of groups that lie on the same shards,
// and words that are in no log.
type order struct {
	b    []byte // pairs of uvarints: the mask of shards and the number of groups, or 0 and the number of a word
	mask log.ShardSet
	n    uint64 // groups in the current run, which is not in b yet
}

// words are the parts of a stream that are not groups. Their numbers are stored on disk.
var words = [...]string{
	"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n",
	"*1\r\n$4\r\nPING\r\n",
	"*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n",
}

// sayMulti and sayExec enclose a group of several commands.
const (
	sayMulti = "*1\r\n$5\r\nMULTI\r\n"
	sayExec  = "*1\r\n$4\r\nEXEC\r\n"
)

// Numbers of the words.
const (
	saySelect = iota // only in streams that an older version has recorded
	sayPing
	sayGetAck
)

// add records a group on the shards in mask.
func (o *order) add(mask log.ShardSet) {
	if mask != o.mask {
		o.endRun()
		o.mask = mask
	}
	o.n++
}

// endRun writes the current run to b.
func (o *order) endRun() {
	if o.n > 0 {
		o.pair(uint64(o.mask), o.n)
		o.n = 0
	}
}

func (o *order) pair(mask, n uint64) {
	o.b = binary.AppendUvarint(binary.AppendUvarint(o.b, mask), n)
}

// done returns the order since the last call.
func (o *order) done() []byte {
	o.endRun()
	b := o.b
	o.b = nil
	return b
}

// addWord adds a word to the stream.
func (s *RedisReplica) addWord(word uint64) {
	s.order.endRun()
	s.order.pair(0, word)
	s.emitWord(word)
}

// emitWord writes a word into buf.
func (s *RedisReplica) emitWord(word uint64) {
	s.buf = append(s.buf, words[word]...)
	if word == saySelect {
		s.selected = 0
	}
}

// startStream begins a new stream with a copy. It forgets earlier streams of the same replica.
func (s *Primary) startStream(k *RedisReplica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, st := range s.streams {
		if st.server == nil && st.addr == k.link.addr && k.o.Port != "0" { // replicas without a port may be several
			delete(s.streams, id)
		}
	}
	k.stream = &stream{
		id: k.o.ID, dir: s.eng.Dir(), addr: k.link.addr, server: k,
		undated: k.o.Fields == FieldsNone, apart: k.o.Fields == FieldsUnsaid,
	}
	s.streams[k.o.ID] = k.stream
}

// leaveStream records that the replica has disconnected. The stream is kept for its return, unless
// the stream never began, is broken or cannot be continued.
func (s *Primary) leaveStream(k *RedisReplica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := k.stream
	if st == nil {
		return
	}
	st.server, st.left = nil, time.Now()
	if k.broken || len(st.marks) == 0 || k.o.Sync || k.o.CopyOnly {
		delete(s.streams, st.id)
	}

	for len(s.streams) > maxParked {
		if !s.forgetOldest() {
			break
		}
	}
}

// forgetOldest forgets the stream whose replica has been away for the longest time. REQUIRES: s.mu.
func (s *Primary) forgetOldest() bool {
	var oldest *stream
	for _, st := range s.streams {
		if st.server == nil && (oldest == nil || st.left.Before(oldest.left)) {
			oldest = st
		}
	}
	if oldest != nil {
		delete(s.streams, oldest.id)
	}
	return oldest != nil
}

// ForgetStreams forgets the streams of Redis replicas that have been away for longer than after.
func (s *Primary) ForgetStreams(after time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, st := range s.streams {
		if st.server == nil && time.Since(st.left) > after {
			delete(s.streams, id)
		}
	}
}

// note records a mark of the stream that k serves.
func (s *Primary) note(k *RedisReplica, m streamMark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k.stream.add(m, k.o.Backlog)
}

// suits reports whether the stream has the form that the replica needs, and leaves out nothing that
// a new stream would give it.
func (st *stream) suits(f Fields) bool {
	return st.undated == (f == FieldsNone) && (st.apart || f != FieldsUnsaid)
}

// claimStream returns the stream that the replica asks to continue, and makes k its server. It
// returns nil if the stream is not remembered, or belongs to another log or another replica. If an
// old connection of the same replica still serves the stream, claimStream ends that connection.
func (s *Primary) claimStream(ctx context.Context, k *RedisReplica) *stream {
	for {
		s.mu.Lock()
		st := s.streams[k.o.Replid]
		if st == nil || st.recalled && !k.o.PSync2 || !st.suits(k.o.Fields) || st.dir != s.eng.Dir() || s.eng.Err() != nil ||
			st.server != nil && st.addr != k.link.addr {
			s.mu.Unlock()
			return nil
		}

		other := st.server
		if other == nil {
			st.server, st.addr = k, k.link.addr
			s.mu.Unlock()
			return st
		}
		s.mu.Unlock()

		other.cancel()
		select {
		case <-other.done:
		case <-ctx.Done():
			return nil
		}
	}
}

// resume continues the replica's stream and sends what the replica has missed. ok is false if this
// is impossible. After an error with ok, the replica has already received a part.
func (s *RedisReplica) resume(ctx context.Context) (ok bool, err error) {
	src := s.link.primary
	st := src.claimStream(ctx, s)
	if st == nil {
		return false, ctx.Err()
	}

	i := st.before(s.o.Offset)
	if i < 0 || s.o.Offset > st.end() || s.place(st.dir, st.marks[i].at) != nil {
		s.closeReaders()
		src.mu.Lock()
		delete(src.streams, st.id)
		src.mu.Unlock()
		return false, nil
	}
	src.mu.Lock()
	s.stream = st
	if st.recalled {
		delete(src.streams, st.id)
		st.id, st.recalled = s.o.ID, false
		src.streams[st.id] = st
	}
	src.mu.Unlock()

	src.resumed.Add(1)
	s.Ack(s.o.Offset) // the replica has everything before this offset
	answer := "+CONTINUE\r\n"
	if s.o.PSync2 {
		answer = "+CONTINUE " + st.id + "\r\n"
	}
	if err := s.o.Send([]byte(answer)); err != nil {
		return true, err
	}

	// Build the stream again from the mark to its end.
	s.offset, s.selected = st.marks[i].offset, st.marks[i].selected
	for _, m := range st.marks[i+1:] {
		if err := s.render(&m); err != nil {
			return true, err
		}
	}
	return true, nil
}

// render builds the stream again up to the mark m, and sends the part that the replica lacks.
func (s *RedisReplica) render(m *streamMark) error {
	for rest := m.order; len(rest) > 0; {
		mask, k := binary.Uvarint(rest)
		n, l := binary.Uvarint(rest[max(k, 0):])
		// Recorded by another version.
		if k <= 0 || l <= 0 || bits.Len64(mask) > len(s.shards) || mask == 0 && n >= uint64(len(words)) {
			s.broken = true
			return fmt.Errorf("replica: the order of a stream is not understood: %x", rest)
		}

		rest = rest[k+l:]
		if mask == 0 {
			s.emitWord(n)
			continue
		}

		for range n {
			if err := s.emitNext(log.ShardSet(mask)); err != nil {
				s.broken = true
				return err
			}
			if len(s.buf) < streamBytes {
				continue
			}
			if err := s.sendLacking(); err != nil {
				return err
			}
		}
	}

	if at := s.offset + int64(len(s.buf)); at != m.offset {
		s.broken = true
		return fmt.Errorf("replica: the stream is at %d where it was at %d before", at, m.offset)
	}
	return s.sendLacking()
}

// emitNext writes the next group of each shard in mask into buf. These groups were sent before, so
// they must be in the logs.
func (s *RedisReplica) emitNext(mask log.ShardSet) error {
	for i := range mask.Each() {
		o := &s.shards[i]
		if err := s.load(o); err != nil {
			return err
		}
		if !o.whole {
			return fmt.Errorf("replica: a group of the stream is not in the log any more before %s", o.r.Cursor())
		}
	}
	s.emit(mask)
	return nil
}

// sendLacking sends what was built, without the part that the replica already has.
func (s *RedisReplica) sendLacking() error {
	b, has := s.buf, s.o.Offset-s.offset
	s.offset += int64(len(b))
	s.buf = nil
	if b = b[min(max(has, 0), int64(len(b))):]; len(b) == 0 {
		return nil
	}
	return s.o.Send(b)
}
