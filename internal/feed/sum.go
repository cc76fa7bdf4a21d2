package feed

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"sync"

	"github.com/kevydb/kevy/log"
)

// A cursor is a generation and an offset. If a data directory was replaced by an older copy and
// written to since, it has other frames at the same cursors. So a consumer can send the checksum of
// the last frame that it has (SUM). If the log has another frame there, the cursor does not belong
// to this history, and the reply is FEEDRESYNC.
//
// In two places there is nothing to compare, and the cursor is accepted as it is. The first is the
// start of a generation. No other history has the same generation number, and the checksum is 0
// there. The second is after a frame that retention has removed, together with everything that has
// its checksum.

// shownSum returns a checksum in the form that the consumer sees. A consumer that may not read all
// keys of all databases could find out by trying what a hidden frame contains. So that consumer
// gets the masked checksum.
func (f *Filter) shownSum(seed uint64, sum uint32) uint32 {
	if !f.Only && f.Usable == nil {
		return sum
	}
	return masked(seed, sum)
}

// sameSum reports whether the consumer's checksum is that of the log. A consumer that may read all
// keys but not all databases may have stored the plain checksum, which it got from an older server.
func (r *Request) sameSum(sum uint32) bool {
	return r.shownSum(r.seed, sum) == *r.Sum || !r.Only && sum == *r.Sum
}

// fits reports whether the request's cursor can be of a history with this checksum before it.
func (r *Request) fits(sum uint32) bool {
	return r.Sum == nil || *r.Sum == 0 || r.sameSum(sum) || (sum == 0 && r.Cursor.Offset > 0)
}

// fits reports whether the checkpoint can be of a history with this plain checksum before it.
func (c checkpoint) fits(dir *log.Dir, sum uint32) bool {
	return sum == 0 || c.sum == 0 || masked(dir.HashSeed(), sum) == c.sum
}

// masked returns a number in place of a checksum, which only a directory with this seed can
// compute. 0 stays 0.
func masked(seed uint64, sum uint32) uint32 {
	if sum == 0 {
		return 0
	}
	var b [12]byte
	binary.LittleEndian.PutUint64(b[:], seed)
	binary.LittleEndian.PutUint32(b[8:], sum)
	h := sha256.Sum256(b[:])
	return max(binary.LittleEndian.Uint32(h[:]), 1)
}

// lastSums remembers the checksums that were looked up or replied last. Consumers send them back
// with their next requests.
type lastSums struct {
	mu   sync.Mutex
	last map[sumSlot]placeSum
}

// sumSlot is a place in lastSums. Each shard has several, for consumers at different cursors.
type sumSlot struct{ shard, n int }

const sumSlots = 251

func slotOf(l *log.Log, c log.Cursor) sumSlot { return sumSlot{l.Shard(), int(c.Offset % sumSlots)} }

type placeSum struct {
	log *log.Log
	at  log.Cursor
	sum uint32
}

// check returns a ResyncError if the log has another frame before the request's cursor than the
// consumer.
func (s *lastSums) check(l *log.Log, req *Request) error {
	if req.Sum == nil || *req.Sum == 0 {
		return nil
	}
	have, err := s.before(l, req.Cursor)
	if err != nil || req.fits(have) {
		return err
	}
	t := l.Tail()
	return &log.ResyncError{Generation: t.Generation, Tail: t.Offset}
}

// before returns the checksum of the frame before c, or 0 if there is no such frame or its checksum
// is no longer known.
func (s *lastSums) before(l *log.Log, c log.Cursor) (uint32, error) {
	if sum, known := s.recall(l, c); known {
		return sum, nil
	}
	sum, err := l.SumBefore(c)
	if errors.Is(err, log.ErrGone) || errors.Is(err, log.ErrAhead) { // removed, or not written yet
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	s.note(l, c, sum)
	return sum, nil
}

// recall is before, without reading the log.
func (s *lastSums) recall(l *log.Log, c log.Cursor) (sum uint32, known bool) {
	if c.Offset == 0 {
		return 0, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.last[slotOf(l, c)]
	return last.sum, last.log == l && last.at == c
}

// note remembers the checksum of the frame before c.
func (s *lastSums) note(l *log.Log, c log.Cursor, sum uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = make(map[sumSlot]placeSum)
	}
	s.last[slotOf(l, c)] = placeSum{l, c, sum}
}
