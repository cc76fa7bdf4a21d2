package history

import (
	"cmp"
	"math"
	"net/netip"

	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/log"
)

// Sender is the connection that has made a change, as far as its frame tells.
type Sender struct {
	User, Client string // as in log.Frame.Author
	Addr         netip.AddrPort
}

// ManySenders stands for the senders for whom a table has no room. No client has a space in its
// name.
var ManySenders = Sender{Client: "many clients"}

// SenderOf returns the sender of a frame.
func SenderOf(f *log.Frame) Sender {
	user, client := f.Author()
	return Sender{user, client, f.Address()}
}

// SenderIn returns the sender with one of the ports of a summary's row.
func SenderIn(r *summary.Row, port uint16) Sender {
	return Sender{r.User, r.Client, netip.AddrPortFrom(r.IP, port)}
}

// Host returns the sender without its port. It stands for all such connections of a machine.
func (s Sender) Host() Sender {
	s.Addr = netip.AddrPortFrom(s.Addr.Addr(), 0)
	return s
}

// IsConnection reports whether the sender has a port.
func (s Sender) IsConnection() bool { return s.Addr.Port() != 0 }

// Address returns "10.0.3.7:51422" for a connection, "10.0.3.7" for a host, or "" if it is unknown.
func (s Sender) Address() string {
	switch {
	case s.IsConnection():
		return s.Addr.String()
	case s.Addr.IsValid():
		return s.Addr.Addr().String()
	}
	return ""
}

// FramesAround returns how many frames the segments have that overlap a time.
func (h *History) FramesAround(fromMS, toMS int64) (n uint64) {
	for shard := range h.Shards() {
		for _, s := range h.segments(shard) {
			if s.LastMS >= fromMS && s.CreatedMS <= toMS {
				n += s.End - s.Start.Offset
			}
		}
	}
	return n
}

// ScanTimes is Scan for the frames on disk from one time to another, both included.
func (h *History) ScanTimes(shard int, fromMS, toMS int64, q *Query, visit func(*log.Frame) error) error {
	parts, err := h.partsBetween(shard, fromMS, toMS)
	if err == nil {
		_, err = h.scanParts(shard, parts, q, func(f *log.Frame, _ uint64) error { return visit(f) })
	}
	return err
}

// eachIn calls visit with the frames of a part, until visit fails.
func (h *History) eachIn(shard int, p part, visit func(*log.Frame) error) (refused error) {
	err := h.run(shard, p.from, p.to, func(f *log.Frame) bool {
		refused = visit(f)
		return refused == nil
	})
	return cmp.Or(refused, err)
}

// partsBetween returns the parts of a shard's segments from one time to another, both included.
func (h *History) partsBetween(shard int, fromMS, toMS int64) ([]part, error) {
	begin, ok := h.cursorAfter(shard, fromMS-1)
	if !ok {
		begin = h.dir.Log(shard).Oldest()
	}
	end, ok := h.cursorAfter(shard, toMS)
	if !ok {
		return nil, nil
	}
	return h.parts(shard, begin, end)
}

// RecordedSince returns the time from which on the log shows how the store is used. That is the
// time of the store's first write, or else the beginning of what all shards have on disk.
func (h *History) RecordedSince() int64 {
	firstWrite, onDisk := int64(math.MaxInt64), int64(0)
	for shard := range h.Shards() {
		for i, s := range h.segments(shard) {
			if i == 0 {
				onDisk = max(onDisk, s.CreatedMS)
			}
			if s.FirstMS != 0 {
				firstWrite = min(firstWrite, s.FirstMS)
			}
		}
	}
	if h.FromFirst() {
		return firstWrite
	}
	return onDisk
}

// LastMS returns the last millisecond whose changes belong to the state at a point.
func (h *History) LastMS(p Point, nowMS int64) (ms int64, err error) {
	switch p.kind {
	case latest:
		return nowMS, nil
	case atTime:
		return p.timeMS, nil
	}
	r, err := h.Resolve(p)
	if r.TimeMS != 0 {
		return r.TimeMS - 1, err
	}
	for shard, c := range r.Cursors {
		before, _ := h.timeBefore(shard, c) // 0 at the beginning of the log
		ms = max(ms, before)
	}
	return ms, err
}
