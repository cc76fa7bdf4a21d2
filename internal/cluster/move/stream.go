package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// The size of a reply. The target imports a reply at once, and then sends it to its replicas.
const (
	scanKeys   = 4096
	readFrames = 8192 // also of other slots
	readBytes  = 1 << 20
)

var errFlushed = errors.New("a database was flushed")

// stream serves the scan and the feed of one shard. They are those of FEED.SCAN and FEED.READ, but
// depend neither on a user's permissions nor on the settings of the feed.
type stream struct {
	*export
	shard int
	feed  *feed.Feed
	pin   *log.Reader // keeps the frames that the target has not read
	body  body
}

// serveStream answers the requests of a connection until it ends. The target reports a failure.
func (x *export) serveStream(l *link, shard int) {
	_ = l.SetDeadline(time.Time{}) // the connection that controls the move notices silence
	s := &stream{export: x, shard: shard}
	s.feed = feed.New(x.eng.DirAfter, true, x.eng)
	defer s.unpin()

	// Each turn of the loop answers the last request, and then serves the next one. The first reply is
	// empty, and says whether the log could be pinned. An error is sent, and ends the loop.
	var r reply
	err := s.pinAtTail()
	for l.answer(&r, s.body.buf, orCause(x.ctx, err)) == nil {
		req, gone := receive[request](l)
		if gone != nil {
			return
		}
		s.body.reset()
		if req.Verb == verbScan {
			r, err = s.scan(req.Start)
		} else {
			r, err = s.read(&req)
		}
		r.Effects = s.body.effects
	}
}

// pinAtTail keeps the shard's log from its present tail on. The scan begins later, so the target
// needs no earlier frame.
func (s *stream) pinAtTail() error {
	tails := s.eng.LogTails()
	if s.shard < 0 || s.shard >= len(tails) {
		return fmt.Errorf("there is no shard %d", s.shard)
	}
	// A reader can't begin behind a frame that is still in memory.
	if err := s.eng.Flush(s.shard); err != nil {
		return err
	}
	return s.pinAt(tails[s.shard])
}

// pinAt moves the pin to a cursor. After an error the old pin stays.
func (s *stream) pinAt(c log.Cursor) error {
	pin, err := s.eng.Dir().Log(s.shard).NewReader(c, log.ReaderOptions{})
	if err == nil {
		s.unpin()
		s.pin = pin
	}
	return err
}

func (s *stream) unpin() {
	if s.pin != nil {
		s.pin.Close()
	}
}

// scan collects the keys from a place on. It returns when they are committed.
func (s *stream) scan(start []byte) (r reply, err error) {
	req := feed.ScanRequest{
		Shard: uint64(s.shard), Start: start,
		Count: scanKeys, AllDBs: true, Slots: &s.move.Slots,
	}
	freeze := func(db, shard int) (feed.Frozen, error) { return s.eng.Freeze(nil, db, shard) }
	r.Cursor, r.Next, err = s.feed.Keys(&req, freeze, &keySink{body: &s.body})
	return r, err
}

// keySink implements feed.KeySink. It leaves out the function libraries.
type keySink struct {
	*body
	kept body
}

func (k *keySink) Add(e *effect.Effect) {
	if e.Op.Keys() != effect.Keyless {
		k.add(0, e)
	}
}

func (k *keySink) Size() int { return len(k.buf) }

func (k *keySink) Keep() { k.kept = *k.body }

func (k *keySink) Undo() { k.buf, k.effects = k.buf[:len(k.kept.buf)], k.kept.effects }

// read collects the changes from a cursor on. It returns when they are committed.
func (s *stream) read(req *request) (r reply, err error) {
	// The target has all frames before the cursor, so retention may drop those.
	if err := s.pinAt(req.Cursor); err != nil {
		return r, err
	}
	s.awaitFrame(req.Cursor, req.Block)
	sink := frameSink{body: &s.body, slots: &s.move.Slots, until: req.Until}
	r.Cursor, err = s.feed.Since(s.ctx, &feed.Request{
		Shard: uint64(s.shard), Cursor: req.Cursor, Block: -1, WholeLog: true, AllDBs: true,
	}, &sink)

	// The target must get no change that a failover of the source could take back. After the release,
	// the committed marker covers all changes of the slots.
	if err = cmp.Or(sink.err, err); err == nil && s.body.effects > 0 && !s.released.Load() {
		err = s.eng.AwaitCommit()
	}
	return r, err
}

// awaitFrame waits until the shard has a frame at a cursor, but no longer than limit. The stream
// takes every frame of one shard, so the feed's search for the consumers of a key would not help.
func (s *stream) awaitFrame(at log.Cursor, limit time.Duration) {
	ctx, cancel := context.WithTimeout(s.ctx, limit)
	defer cancel()
	defer s.eng.Dir().Log(s.shard).OnAdvanceFrom(at, cancel)()
	<-ctx.Done()
}

// frameSink implements feed.Sink. It takes what concerns the slots, whatever the cause is.
type frameSink struct {
	*body
	slots  *slot.Set
	until  log.Cursor // the first frame that is not wanted; zero if there is none
	effect effect.Effect
	seen   int
	err    error
}

// Add takes the part of a frame that concerns the slots. It reports whether the reply must end.
func (k *frameSink) Add(f *log.Frame) (full bool) {
	k.seen++
	switch {
	case f.Op == effect.FlushAll || f.Op == effect.FlushDB || f.Op == effect.SwapDB:
		k.err = errFlushed // such a frame names no keys, so it can't be limited to the slots
	case f.Op == effect.Function || f.Op == effect.Marker || f.Single && !k.slots.HasKey(f.Key):
		// The frame changes no key of the slots, so it is skipped.
	default:
		// An effect on several keys keeps only those of the slots.
		if k.err = f.Effect(&k.effect); k.err == nil && (f.Single || k.effect.Restrict(k.slots.HasKey)) {
			k.add(f.Cursor.Offset, &k.effect)
		}
	}
	return k.err != nil || f.Cursor.Offset+1 == k.until.Offset || k.seen >= readFrames || len(k.buf) >= readBytes
}

// Frames also counts frames of other slots, so that the target's cursor follows the tail.
func (k *frameSink) Frames() int { return k.seen }
