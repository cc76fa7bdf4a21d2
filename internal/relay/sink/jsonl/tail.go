package jsonl

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// How the lines of a relay begin.
const (
	markPrefix  = `{"op":"position",`
	eventPrefix = `{"id":"`
)

// maxZeros is the size up to which a file of zeros counts as a first line that a power failure has
// lost.
const maxZeros = 4096

// mark is a position line.
type mark struct {
	Name     string `json:"name"`
	Owner    string `json:"owner"` // only in PATH.position
	Claim    int64  `json:"claim"` // of the owner; grows with each claim. Older relays write none
	Position string `json:"position"`
}

func (m mark) line() []byte {
	b := sink.AppendJSON([]byte(markPrefix+`"name":`), []byte(m.Name))
	if m.Owner != "" {
		b = sink.AppendJSON(append(b, `,"owner":`...), []byte(m.Owner))
		b = strconv.AppendInt(append(b, `,"claim":`...), m.Claim, 10)
	}
	return append(sink.AppendJSON(append(b, `,"position":`...), []byte(m.Position)), "}\n"...)
}

// parseMark reads a whole position line.
func parseMark(line []byte) (m mark, ok bool) {
	ok = bytes.HasPrefix(line, []byte(markPrefix)) && bytes.HasSuffix(line, []byte("\n")) &&
		json.Unmarshal(line, &m) == nil
	return m, ok
}

// lastCommit returns the position line of the last complete commit, and the offset after it. The
// offset is 0 if the file has no commit. It reads the file from its end, and no further back than
// the commit before.
//
// A killed relay leaves the first part of a commit. A power failure can also leave a commit whose
// position line is on the disk while some of its events are zeros. Only the last commit can be so.
func lastCommit(f io.ReaderAt, size int64) (last mark, end int64, err error) {
	// Once end is set, the loop checks the events of that commit for zeros. dropped says that it has
	// found some, so the commit before counts. precious says that the file has lines that must not be
	// cut off unless a position line comes before them.
	var precious, dropped bool
	for r := (&reverseReader{f: f, offset: size}); r.offset > 0; {
		l, err := r.previous()
		if err != nil {
			return mark{}, 0, err
		}
		m, isMark, err := l.mark(f)
		switch {
		case err != nil:
			return mark{}, 0, err
		case isMark && end > 0: // the last commit is whole
			return last, end, nil
		case isMark && dropped: // the commit before the torn one
			return m, l.end, nil
		case isMark: // the last position line
			last, end = m, l.end
		case end > 0 && l.hasZeros: // the last commit is torn
			last, end, dropped, precious = mark{}, 0, true, true
		case end > 0: // an event of the last commit
		case l.mayBegin(markPrefix) || l.mayBegin(eventPrefix):
			// Without a position line, only a torn first line may go.
			precious = precious || l.start > 0 || !l.mayBegin(markPrefix) || l.hasZeros && size > maxZeros
		default:
			const text = "%w: the line at byte %d was not written by a relay"
			return mark{}, 0, fmt.Errorf(text, sink.ErrPermanent, l.start)
		}
	}
	if end == 0 && precious {
		return mark{}, 0, fmt.Errorf("%w: the file is not empty, and has no position line", sink.ErrPermanent)
	}
	return last, end, nil
}

// line describes a line of any length.
type line struct {
	start, end int64  // end is after the newline, if the line has one
	head       []byte // the first bytes
	hasZeros   bool
}

// mayBegin reports whether what is left of the line fits the prefix.
func (l line) mayBegin(prefix string) bool {
	head, rest, _ := bytes.Cut(l.head, []byte{0})
	if len(head) == 0 && len(bytes.Trim(rest, "\x00")) > 0 && l.start == 0 {
		return false // a binary file: a power failure loses whole sectors
	}
	n := min(len(head), len(prefix))
	return string(head[:n]) == prefix[:n]
}

func (l line) mark(f io.ReaderAt) (m mark, ok bool, err error) {
	if string(l.head) != markPrefix || l.hasZeros {
		return mark{}, false, nil
	}
	b := make([]byte, l.end-l.start)
	if _, err := f.ReadAt(b, l.start); err != nil {
		return mark{}, false, err
	}
	m, ok = parseMark(b)
	return m, ok, nil
}

// blockBytes is how much a reverseReader reads at once.
const blockBytes = 64 << 10

// reverseReader reads the lines of a file from the last to the first.
type reverseReader struct {
	f      io.ReaderAt
	offset int64  // what comes after it has been read
	block  []byte // the bytes just before offset
}

// previous returns the line that ends at the offset. REQUIRES: the offset is above 0.
func (r *reverseReader) previous() (line, error) {
	l := line{end: r.offset}
	for found := false; !found && r.offset > 0; {
		// A line can span several blocks, which are read from the back.
		if len(r.block) == 0 {
			r.block = make([]byte, min(r.offset, blockBytes))
			if _, err := r.f.ReadAt(r.block, r.offset-int64(len(r.block))); err != nil {
				return l, err
			}
		}

		// The line begins after the newline before it, or else in an earlier block.
		search := r.block
		if r.offset == l.end {
			search = search[:len(search)-1] // the line's own newline
		}
		start := bytes.LastIndexByte(search, '\n') + 1
		part := r.block[start:]
		r.block, r.offset, found = r.block[:start], r.offset-int64(len(part)), start > 0

		// Of a long line only the first bytes are kept. Each part comes before those read so far.
		l.hasZeros = l.hasZeros || bytes.IndexByte(part, 0) >= 0
		n := min(len(part), len(markPrefix))
		l.head = append(part[:n:n], l.head[:min(len(l.head), len(markPrefix)-n)]...)
	}
	l.start = r.offset
	return l, nil
}
