package feed

import (
	"encoding/binary"

	"github.com/kevydb/kevy/log"
)

// A consumer that polls passes all frames since its last request, and most are about other keys.
// The beginnings of the keys lie side by side in a run, so it need not touch those frames.

// keyHead is the first bytes of a key, padded with zeros.
type keyHead struct{ low, high uint64 }

func (h keyHead) masked(mask keyHead) keyHead { return keyHead{h.low & mask.low, h.high & mask.high} }

func headOf(key []byte) keyHead {
	var b [16]byte
	copy(b[:], key)
	return keyHead{binary.LittleEndian.Uint64(b[:]), binary.LittleEndian.Uint64(b[8:])}
}

// standsAlone reports whether a frame is a whole transaction on one key.
func standsAlone(f *log.Frame) bool { return f.Single && f.GroupFirst && f.GroupLast && f.Txn == 0 }

// sieve has the heads of some prefixes. An empty one lets all frames through.
type sieve []struct{ head, mask keyHead }

// mostSieved bounds the work for a frame that is not charged to an event loop's budget.
const mostSieved = 16

func newSieve(prefixes [][]byte) sieve {
	if len(prefixes) > mostSieved {
		return nil
	}
	s := make(sieve, len(prefixes))
	for i, p := range prefixes {
		s[i].head = headOf(p)
		s[i].mask = keyHead{1<<(8*len(p)) - 1, 1<<(8*max(len(p)-8, 0)) - 1}
	}
	return s
}

// skip returns how many of the first frames certainly have none of the prefixes.
func (s sieve) skip(frames []keptFrame) int {
	n := 0
	switch {
	case len(s) == 1: // the usual case, in which the prefix stays in registers
		head, mask := s[0].head, s[0].mask
		for n < len(frames) && frames[n].alone && frames[n].head.masked(mask) != head {
			n++
		}
	case len(s) > 1:
		for n < len(frames) && frames[n].alone && !s.passes(frames[n].head) {
			n++
		}
	}
	return n
}

func (s sieve) passes(key keyHead) bool {
	for i := range s {
		if key.masked(s[i].mask) == s[i].head {
			return true
		}
	}
	return false
}

// cost returns the bytes of the frames that pass, and a few for each other frame. none reports that
// no frame passes.
func (s sieve) cost(r *run) (bytes int64, none bool) {
	if len(s) == 0 {
		return r.bytes(), len(r.frames) == 0
	}
	const skipCost = 8
	rest := r.frames[s.skip(r.frames):]
	bytes, none = skipCost*int64(len(r.frames)), len(rest) == 0
	for ; len(rest) > 0; rest = rest[s.skip(rest):] {
		bytes -= rest[0].costBefore
		if rest = rest[1:]; len(rest) > 0 {
			bytes += rest[0].costBefore
		} else {
			bytes += r.cost
		}
	}
	return bytes, none
}

// sievedRun is a frameReader that leaves out what its sieve holds back.
type sievedRun struct {
	run

	sieve sieve
}

// Next implements frameReader.
func (r *sievedRun) Next() (*log.Frame, error) {
	if n := r.sieve.skip(r.frames); n > 0 {
		r.run = r.from(r.first.Offset + uint64(n))
	}
	return r.run.Next()
}
