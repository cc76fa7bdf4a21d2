package log

import (
	"path"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
)

// A segment may have a summary: bytes that the log's owner derives from its frames. The summary of
// a sealed segment is the file <number>.summary.tmp, which is one block. The block's checksum also
// covers the segment's frames, so the file of another log or of a rewound segment counts as
// missing. The summary of a raw or small segment is only in memory.
//
// A summary has names of users and parts of keys. Its file's name ends like that of an unfinished
// file, because versions without summaries remove those at their start. So no summary outlives an
// erasure by such a version.
const (
	summarySuffix = ".summary" + tempSuffix
	// summaryShare is how many times larger than its summary's file a sealed segment is at least.
	summaryShare = 50
	// leastSummarized is the raw size from which a file pays.
	leastSummarized = 2 << 20
	mostSummary     = 1 << 20 // raw bytes
)

// Summarizer makes the summary of one segment. It is for kevy's own engine.
type Summarizer interface {
	// Add gets each frame in order.
	Add(*Frame)
	// Finish returns the summary.
	Finish() []byte
}

func summaryName(number uint64) string {
	return strings.TrimSuffix(segmentName(number), segmentSuffix) + summarySuffix
}

// summaryNumber returns the number in a name that summaryName has made.
func summaryNumber(name string) (n uint64, ok bool) {
	digits, isSummary := strings.CutSuffix(name, summarySuffix)
	n, _, ok = segmentNumber(digits + segmentSuffix)
	return n, ok && isSummary
}

// isLeftOver reports whether a file of a shard is unfinished, or belongs to a segment below keep.
func isLeftOver(name string, keep uint64) bool {
	if n, _, ok := segmentNumber(name); ok {
		return n < keep
	}
	if n, ok := summaryNumber(name); ok {
		return n < keep
	}
	return strings.HasSuffix(name, tempSuffix)
}

// summaryFile returns the file of a segment's summary, and the place that its block is bound to. ok
// is false if the summary belongs into memory.
func (l *Log) summaryFile(s *segment) (name string, place BlockPlace, ok bool) {
	next := l.after(s)
	if next == nil || !s.sealed.Load() || s.end.Load() < leastSummarized {
		return "", place, false
	}
	return path.Join(s.dir, summaryName(s.number)), BlockPlace{s.base<<32 ^ uint64(next.prevCRC), s.end.Load()}, true
}

// Summary returns the summary of the segment that begins at start, or nil. Don't change the result.
// It is for kevy's own packages.
func (l *Log) Summary(start Cursor) []byte {
	s := l.find(start)
	if s == nil || s.start() != start {
		return nil
	}
	if b := s.summary.Load(); b != nil {
		return *b
	}
	name, place, ok := l.summaryFile(s)
	if !ok {
		return nil
	}
	b, err := vfs.ReadFile(l.fs, name, BlockHeader+mostSummary)
	if err == nil {
		b, err = DecodeBlock(nil, b, place)
	}
	if err != nil {
		return nil // the segment itself has everything
	}
	return b
}

var summaryEncoder = sync.OnceValue(func() *BlockEncoder { return NewBlockEncoder(false, 1, mostSummary) })

// SetSummary replaces the summary of the segment that begins at start. A summary that is too large
// or can't be written is dropped. It is for kevy's own packages.
func (l *Log) SetSummary(start Cursor, summary []byte) {
	l.fileMu.Lock()
	defer l.fileMu.Unlock()
	s := l.find(start)
	if s == nil || s.start() != start || l.dir.readOnly || l.Err() != nil {
		return
	}
	name, place, ok := l.summaryFile(s)
	if !ok {
		s.summary.Store(&summary)
		return
	}

	s.summary.Store(nil)
	if len(summary) == 0 || len(summary) > mostSummary {
		return
	}
	block := summaryEncoder().Append(nil, summary, place)
	if int64(len(block)) > s.diskBytes()/summaryShare || removal.Discard(removal.Duplicate, l.fs, name) != nil {
		return
	}
	if vfs.WriteFile(l.fs, name, block) != nil {
		_ = removal.Discard(removal.Unfinished, l.fs, name) // what is left is recognised by its checksum
	}
}
