package search

import (
	"github.com/kevydb/kevy/log"
)

const (
	// stepFrames is how many frames a reader searches before it shares the result.
	stepFrames = 4096
	// crowd is the number of requests from which one pass over a sealed segment is cheaper than a
	// look-up for each.
	crowd = 32
	// fewStrangers is after how many frames of other databases a query for all keys begins to search.
	fewStrangers = 256
)

// Reader is a log.Reader that leaves out most frames which a query does not want. It may leave out
// a shard's whole part of a transaction, or the beginning of it.
type Reader struct {
	// Pause is called between the steps of a search. Next returns its error, and can go on afterwards.
	Pause func() error

	q       *Query
	log     *log.Log
	options log.ReaderOptions
	from    *log.Reader // nil after Close
	at      log.Cursor  // while from is nil
	sorted  bool        // from uses the order of sealed segments

	inGroup   bool
	strangers int        // frames in a row that were not wanted
	stepEnd   log.Cursor // of the search under way
	gap       log.Cursor // no frame was wanted since here
	recorder  Recorder
	decoded   uint64
}

// NewReader is log.Log.NewReader. With o.Groups, a frame comes with the rest of its group.
func (q *Query) NewReader(shard int, at log.Cursor, o log.ReaderOptions) (*Reader, error) {
	r := &Reader{q: q, log: q.x.dir.Log(shard), options: o, at: at, gap: at, recorder: q.x.Recorder(shard)}
	if q.Narrows() {
		r.strangers = fewStrangers
	}
	err := r.open(true)

	// The feed's window limits where a request begins. A burst that moves it later does not end it.
	r.options.History = true
	return r, err
}

// open makes sure that the reader is open in this mode.
func (r *Reader) open(sorted bool) (err error) {
	if r.from != nil && r.sorted == sorted {
		return nil
	}
	r.Close()
	o := r.options
	if r.sorted = sorted; sorted {
		o.Prefixes = r.q.Prefixes
	}
	r.from, err = r.log.NewReader(r.at, o)
	return err
}

// Close frees the reader's buffers and files. Next opens them again.
func (r *Reader) Close() {
	if r.from != nil {
		r.recorder.Commit()
		r.q.x.decoded.Add(r.decoded)
		r.at, r.stepEnd = r.from.Cursor(), log.Cursor{}
		r.from.Close()
		r.from, r.decoded = nil, 0
	}
}

// Unread closes the reader, and makes Next return its last frame again.
func (r *Reader) Unread(f *log.Frame) {
	r.Close()
	r.at, r.gap = f.Cursor, f.Cursor
	r.inGroup = false
}

// Cursor returns where the reader continues.
func (r *Reader) Cursor() log.Cursor {
	if r.from == nil {
		return r.at
	}
	return r.from.Cursor()
}

// Next returns the next frame, which is valid until the next call, or io.EOF.
func (r *Reader) Next() (f *log.Frame, err error) {
	if r.q.NamesOnly {
		if f := r.nextName(); f != nil {
			return f, nil
		}
	}
	if err := r.open(r.sorted); err != nil {
		return nil, err
	}

	switch {
	case r.strangers < fewStrangers: // most consumers of all keys want nearly every frame
		if f, err = r.from.Next(); f != nil && r.q.DB != AllDBs && r.q.DB != int(f.DB) {
			r.strangers++
		} else {
			r.strangers = 0
		}
	case r.inGroup:
		if f, err = r.from.Next(); f != nil {
			r.record(f)
		}
	default:
		for f, err = r.step(); f == nil && err == nil; f, err = r.step() {
			if err := r.Pause(); err != nil {
				return nil, err
			}
		}
	}
	if err != nil {
		return nil, err
	}
	if r.q.NamesOnly {
		r.q.x.names.add(r.log.Shard(), f, &r.q.effect, r.q.x.room(namesBytes))
	}
	r.decoded++
	r.gap, r.inGroup = r.from.Cursor(), r.options.Groups && !f.GroupLast
	return f, nil
}

// step jumps to the next match, or searches a part of the log. It returns nil if that had none.
func (r *Reader) step() (*log.Frame, error) {
	shard := r.log.Shard()
	turn := &r.q.x.searching[shard]
	for !r.from.Cursor().Less(r.stepEnd) || !turn.TryLock() {
		// Another reader may be searching the same frames. Wait for its result.
		r.recorder.Commit()
		if r.from.Cursor().Less(r.stepEnd) {
			turn.Lock()
			turn.Unlock() //nolint:staticcheck,gocritic // only the wait matters
		}
		switch match, err := r.plan(); {
		case err != nil:
			return nil, err
		case match:
			return r.from.NextBefore(r.from.Cursor().Offset + 1)
		}
	}
	defer turn.Unlock()

	for {
		f, err := r.from.NextBefore(r.stepEnd.Offset)
		if f == nil {
			r.recorder.Commit()
			return nil, err
		}
		if r.record(f); r.q.wants(f) {
			return f, nil
		}
		r.decoded++
	}
}

// record adds a frame of a search to the index, unless the log's reader leaves out its neighbours.
func (r *Reader) record(f *log.Frame) {
	if f.Cursor.Less(r.stepEnd) && !r.from.Filters() {
		r.recorder.Add(f)
	}
}

// plan skips what is known not to match. Then the reader stands at a match, or before stepEnd if
// there are frames to search.
func (r *Reader) plan() (match bool, err error) {
	end, err := r.from.Limit()
	if err != nil {
		return false, err
	}
	q, shard := r.q, r.log.Shard()
	c := r.from.Cursor()
	if r.gap.Generation != c.Generation {
		r.gap = c
	}
	if c.Offset-r.gap.Offset >= stepFrames {
		c.Offset = min(end, q.x.resume(bookmark{q.digest(), shard, r.gap}, c.Offset))
	}

	offset, unknown := q.Skip(shard, c, end)
	if offset < end {
		err = r.open(unknown == 0 || q.x.queries.Load() < crowd)
	}
	if err == nil {
		err = r.from.SkipTo(offset)
	}
	r.stepEnd = log.Cursor{Generation: c.Generation, Offset: offset + min(unknown, stepFrames)}
	return unknown == 0 && offset < end, err
}
