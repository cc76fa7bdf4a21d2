package feed

import (
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Now is the position that stands for the next change.
const Now = "$"

// AtTime returns the position that stands for the first change at or after a time, in unix ms.
func AtTime(ms int64) string { return "@" + strconv.FormatInt(ms, 10) }

// start returns the position that a request names: Now, a time, or the position of a reply.
func (f *Feed) start(text string, by *Caller) (position, error) {
	if text == Now {
		dir, tails, err := f.committedTails(by)
		if err != nil {
			return position{}, err
		}
		return f.positionOf(dir, tails), nil
	}
	digits, isTime := strings.CutPrefix(text, "@")
	if !isTime {
		return parsePosition(text)
	}
	ms, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return position{}, ErrPosition
	}

	// The parts of a group have the same time, unless the group waited for a lock while another one
	// with a later time was appended. So only a group that was running at that time can be split.
	dir, cursors, err := f.committedTails(by)
	if err != nil {
		return position{}, err
	}
	for i, tail := range cursors {
		if cursors[i], err = cursorAt(dir.Log(i), int64(ms), tail); err != nil {
			return position{}, err
		}
	}
	return f.positionOf(dir, cursors), nil
}

// nowWithMarker returns the position of now. It passes the last marker before that position to the
// sink, if there is a marker.
func (f *Feed) nowWithMarker(by *Caller, sink EventSink) (string, error) {
	newest := by.Marker
	if newest == nil {
		newest = func() *slot.Marker { return nil }
	}
	for {
		marker := newest()
		at, err := f.start(Now, by)
		if err != nil {
			return "", err
		}
		if marker != newest() {
			continue
		}
		if marker != nil {
			logged := effect.OfMarker(marker)
			payload, _ := effect.AppendPayload(nil, &logged)
			sink.Add(&Event{Op: OpMarker, Payload: payload, DB: NoDB})
		}
		return at.String(), nil
	}
}

// tails returns the tails of all logs at one instant, and flushes the logs up to there.
func (f *Feed) tails(by *Caller) (dir *log.Dir, tails []log.Cursor) {
	if by.Tails != nil {
		dir, tails = by.Tails()
	} else {
		dir = f.dir()
		for i := range dir.Shards() {
			tails = append(tails, dir.Log(i).Tail())
		}
	}
	for i := range tails {
		f.flush(i)
	}
	return dir, tails
}

// positionOf returns the position with these cursors.
func (f *Feed) positionOf(dir *log.Dir, cursors []log.Cursor) position {
	p := position{shards: make([]shardPosition, len(cursors))}
	for i, c := range cursors {
		p.shards[i].next = f.checkpoint(dir, i, c, 0)
	}
	return p
}

// checkpoint returns the checkpoint at c. sum is the checksum of the frame before c, or 0 if it has
// to be looked up.
func (f *Feed) checkpoint(dir *log.Dir, shard int, c log.Cursor, sum uint32) checkpoint {
	if l := dir.Log(shard); sum == 0 {
		sum, _ = f.sums.before(l, c) // a checkpoint is valid without a checksum
	} else {
		f.sums.note(l, c, sum) // the consumer's next request asks for it
	}
	return checkpoint{c, masked(dir.HashSeed(), sum)}
}

// cursorAt returns the cursor of the first frame at or after the time ms, and at most tail. The
// error is log.ErrGone if such a frame may have been dropped.
func cursorAt(l *log.Log, ms int64, tail log.Cursor) (log.Cursor, error) {
	segments := l.SegmentList()
	if len(segments) == 0 || segments[0].CreatedMS > ms && !isBeginning(l, segments[0].Start) {
		return tail, log.ErrGone
	}
	i := slices.IndexFunc(segments, func(s log.SegmentInfo) bool { return s.LastMS >= ms })
	if i < 0 {
		return tail, nil
	}
	near, _ := l.NearTime(segments[i].Start, ms-1) // if the segment can't be read, the reader says why
	if !near.Less(tail) {
		return tail, nil
	}

	r, err := l.NewReader(near, log.ReaderOptions{Limit: log.LimitEnd, End: tail, Follow: true})
	if err != nil {
		return tail, err
	}
	defer r.Close()
	for {
		switch frame, err := r.Next(); {
		case errors.Is(err, io.EOF):
			return tail, nil
		case err != nil:
			return tail, err
		case frame.TimeMS >= ms:
			return frame.Cursor, nil
		}
	}
}

// isBeginning reports whether nothing has happened in the store before c.
func isBeginning(l *log.Log, c log.Cursor) bool {
	oldest := l.Lineage()[0]
	return oldest.Cause == log.CauseCreate && c == log.Cursor{Generation: oldest.Generation}
}
