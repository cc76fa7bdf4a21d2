package feed

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/prefixset"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// Frozen is a database of a shard as it was at a cursor.
type Frozen interface {
	// Cursor returns the cursor of the state: the first frame that is not part of it.
	Cursor() log.Cursor
	// RebuildLibraries calls f with the effects that rebuild the shard's libraries of functions.
	RebuildLibraries(f func(*effect.Effect) bool) bool
	// RebuildWhere calls choose with the keys from start on, in key order, until choose wants no
	// more. For a key that choose takes, it calls f with the effects that rebuild the key, and ends if
	// f returns false. last marks the last effect of a key. An effect concerns one key and is valid
	// until f returns.
	RebuildWhere(start []byte, choose func(key []byte) (take, more bool), f func(e *effect.Effect, last bool) bool)
	// NextDatabase returns the next database that has keys on the shard, or 0 if there is none.
	NextDatabase() int
	// Check verifies that RebuildWhere misses no key. Its cost grows with the number of keys.
	Check() error
	// Close ends the use of the state. Nothing that the state showed may leave before Close has
	// returned nil.
	Close() error
}

// Freezer freezes a database of a shard. It is called once, with a shard that exists.
type Freezer func(db, shard int) (Frozen, error)

// ScanRequest is a parsed FEED.SCAN.
type ScanRequest struct {
	Filter

	Shard uint64
	Start []byte // first key, inclusive; with AllDBs a Place
}

// ParseScan parses the arguments of FEED.SCAN. args[0] is the name of the command. The request
// aliases args. REQUIRES: len(args) >= 3.
func ParseScan(args [][]byte) (ScanRequest, error) {
	shard, badShard := unsigned(args[1], errShard)
	r := ScanRequest{Count: defaultCount, Shard: shard, Start: args[2]}
	badOption := parseOptions(args[3:], r.option)
	return r, cmp.Or(badShard, badOption)
}

// Scan answers FEED.SCAN. It waits until the state that it shows is as safe as the policy promises.
// REQUIRES: len(args) >= 3.
func (f *Feed) Scan(args [][]byte, w *resp.Writer, by Caller, freeze Freezer) {
	req, err := ParseScan(args)
	by.limit(&req.Filter)
	var at log.Cursor
	var next []byte
	body := frames{withDB: req.AllDBs, w: resp.Writer{Proto: w.Proto}}
	if err == nil {
		at, next, err = f.Keys(&req, freeze, &body)
	}
	if err != nil {
		w.Error(f.reply(err))
		return
	}
	grow(w, len(body.w.Buf)+len(next)+headerRoom)
	w.Array(4)
	w.Uint(at.Generation)
	w.Uint(at.Offset)
	w.Bulk(next)
	w.Array(body.n)
	w.Raw(body.w.Buf)
}

// KeySink takes the effects of a scan.
type KeySink interface {
	// Add takes an effect, which is valid until Add returns.
	Add(e *effect.Effect)
	// Size returns about how many bytes were taken.
	Size() int
	// Keep makes what was taken so far final. Undo drops what is not final.
	Keep()
	Undo()
}

// Keys passes the effects that rebuild req's keys to the sink. The keys are as they were at the
// cursor at. There are at most req.Count keys and about 4 MiB, but at least one key if the database
// has one. With req.Slots there may be none, because a call skips at most maxSkipped keys.
//
// next is the key to continue with, or empty if there are no more. With req.AllDBs it is a Place:
// each call has keys of one database, and the next call may have those of another.
//
// If req.Start is empty, the libraries of functions come first, whatever the prefixes are. Only
// shard 0 has any. With req.Only they are left out.
func (f *Feed) Keys(req *ScanRequest, freeze Freezer, sink KeySink) (at log.Cursor, next []byte, err error) {
	if err := f.check(req.Shard); err != nil {
		return at, nil, err
	}
	from := Place{DB: req.DB, Key: req.Start}
	if req.AllDBs {
		if from, err = ParsePlace(req.Start); err != nil {
			return at, nil, err
		}
	}
	state, err := freeze(from.DB, int(req.Shard))
	if err != nil {
		return at, nil, Error(err.Error())
	}
	over := false
	defer func() {
		// After a panic the view must not stay open.
		if !over {
			_ = state.Close()
		}
	}()

	// A scan without prefixes is a full copy or a move of slots. Only its first and last call check
	// the state, because a check in each call would take quadratic time.
	copies := len(req.Prefixes) == 0
	if copies && len(from.Key) == 0 {
		if err := state.Check(); err != nil {
			return at, nil, Error(err.Error())
		}
	}

	if len(req.Start) == 0 && !req.Only {
		state.RebuildLibraries(func(e *effect.Effect) bool { sink.Add(e); return true })
		sink.Keep()
	}

	s := scan{req: req, start: from.Key, db: uint16(from.DB), sink: sink}
	for _, p := range ranges(req.Prefixes) {
		if !s.over && req.shows(from.DB) {
			s.scan(state, p)
		}
	}
	if copies && len(s.next) == 0 {
		if err := state.Check(); err != nil {
			return at, nil, Error(err.Error())
		}
	}

	over = true
	if err := state.Close(); err != nil {
		return at, nil, Error(err.Error())
	}
	if req.AllDBs {
		return state.Cursor(), s.place(req.nextShown(state.NextDatabase())), nil
	}
	return state.Cursor(), s.next, nil
}

// nextShown returns the first database from db on that the consumer may see. It returns 0 if there
// is none, or if db is 0.
func (r *ScanRequest) nextShown(db int) int {
	for ; db > 0 && db <= math.MaxUint16; db++ {
		if r.shows(db) {
			return db
		}
	}
	return 0
}

// ranges returns the prefixes in key order, without those that another one covers. If there are
// none, it returns one empty prefix.
func ranges(prefixes [][]byte) prefixset.Set {
	switch len(prefixes) {
	case 0:
		return everyKey
	case 1:
		return prefixes
	}
	return prefixset.Of(slices.Clone(prefixes))
}

var everyKey = prefixset.Set{nil}

// maxSkipped is how many keys of other slots one FEED.SCAN looks at. That takes a few milliseconds,
// which matters in a transaction, where the scan holds the locks.
const maxSkipped = 1 << 16

// scan is the progress of a FEED.SCAN.
type scan struct {
	req   *ScanRequest
	start []byte // first key
	db    uint16 // the database
	sink  KeySink
	keys  int
	next  []byte // the first key that was not taken
	over  bool

	skipped int // keys of other slots
}

// place returns where a scan of all databases continues. nextDB is the next database, or 0.
func (s *scan) place(nextDB int) []byte {
	if s.over {
		return Place{int(s.db), s.next}.Text()
	}
	return Place{DB: nextDB}.Text()
}

// scan takes the keys with a prefix until it has enough.
func (s *scan) scan(state Frozen, prefix []byte) {
	start := s.start
	if bytes.Compare(start, prefix) < 0 {
		start = prefix
	}
	choose := func(key []byte) (take, more bool) {
		switch {
		case !bytes.HasPrefix(key, prefix):
			return false, false
		case s.keys == s.req.Count, s.keys > 0 && s.sink.Size() >= replyBytes, s.skipped == maxSkipped:
			return false, s.end(key)
		case !s.req.inSlots(key):
			s.skipped++
			return false, true
		}
		return true, true
	}

	state.RebuildWhere(start, choose, func(e *effect.Effect, last bool) bool {
		e.DB = s.db
		s.sink.Add(e)
		if s.keys > 0 && s.sink.Size() > replyBytes+replyBytes/8 {
			// This key is large. It comes alone in the next reply.
			s.sink.Undo()
			return s.end(e.Args[e.Op.KeyAt()])
		}
		if last {
			s.keys++
			s.sink.Keep()
		}
		return true
	})
}

// end ends the scan before key.
func (s *scan) end(key []byte) bool {
	s.next, s.over = bytes.Clone(key), true
	return false
}

// frames has effects in the form in which FEED.SCAN delivers them: the argv of each.
type frames struct {
	withDB bool // an element is an array of the argv and a map with the database
	w      resp.Writer
	n      int
	bytes  int // size of w.Buf up to the last Keep
	final  int // value of n at the last Keep
}

// Add implements KeySink.
func (b *frames) Add(e *effect.Effect) {
	size := 64
	for _, a := range e.Args {
		size += len(a) + 32
	}
	grow(&b.w, size)
	if b.withDB {
		b.w.Array(2)
	}
	b.w.Buf, _ = effect.AppendPayload(b.w.Buf, e)
	if b.withDB {
		b.w.Map(1)
		b.w.BulkString("db")
		b.w.Int(int64(e.DB))
	}
	b.n++
}

func (b *frames) Size() int { return len(b.w.Buf) }

func (b *frames) Keep() { b.bytes, b.final = len(b.w.Buf), b.n }

func (b *frames) Undo() { b.w.Buf, b.n = b.w.Buf[:b.bytes], b.final }
