package log

import "fmt"

// Bridge is a group that the beginning of a generation divides in two. The first part is the last
// group of the old generation. The second part, if there is one, is the first group of the new
// generation. After a crash both parts are there, or neither.
//
// The disk space for the new generation is taken before anything is appended, so a full disk
// changes nothing. Then three writes follow, in this order:
//
//  1. the second part, into the segments of the new generation; nothing refers to them yet
//  2. the first part, into the segments of the old generation
//  3. the manifest that names the new generation
//
// If recovery finds the old manifest, it looks at the first part. If that part is complete on all
// shards, the new segments are complete too, and recovery makes them part of the log (stray.go).
// Else recovery truncates the first part, and moves the frames of the new segments to the
// quarantine directory.
type Bridge struct {
	// Before appends the first part to the logs of all shards, at least one frame to each.
	Before func()
	// After encodes the second part of a shard, if the shard has one. That part is one group. Once
	// the new generation has begun, the caller must append the same group to the log before
	// anything else. nil: no shard has a second part.
	After func(shard int, enc *Encoder)
}

// before lets the caller append the first part, and takes it out of the encoders' buffers without
// writing it. So the headers of the next segments can be made, which name the ends of the logs.
func (d *Dir) before(b *Bridge) {
	b.Before()
	for _, l := range d.logs {
		l.swapBuffer()
	}
}

// flushAndSyncAll makes everything durable on all shards.
//
// REQUIRES: smu and wmu of all logs.
func (d *Dir) flushAndSyncAll() error {
	return parallel(len(d.logs), func(i int) error {
		if err := d.logs[i].flushAndSync(); err != nil {
			return fmt.Errorf("shard %d: %w", i, err)
		}
		return nil
	})
}

// writeSecond writes the second part of a bridge into next, durably.
func (l *Log) writeSecond(next *nextSegment, after func(int, *Encoder)) error {
	enc := NewEncoder(l.shard, next.seg.start(), l.w.tail.timeMS)
	after(l.shard, enc)
	if len(enc.Buf) == 0 {
		return nil
	}
	_, err := next.file.WriteAt(enc.Buf, headerBytes)
	if err == nil {
		err = next.file.Sync()
	}
	next.second = headerBytes + int64(len(enc.Buf))
	next.alloc = max(next.alloc, next.second)
	return err
}
