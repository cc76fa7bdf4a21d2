package feed

import (
	"cmp"
	"math"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/prefixset"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	defaultCount = 256
	maxCount     = 4096
	// replyBytes is about how many bytes of frames one reply carries.
	replyBytes = 4 << 20
)

// Error is an error reply of a FEED command, as it stands on the wire without the leading "-".
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// The error replies that are always the same.
const (
	errShard       Error = "ERR invalid shard"
	errGeneration  Error = "ERR invalid generation"
	errOffset      Error = "ERR invalid offset"
	errStart       Error = "ERR invalid start: with ALLDBS it is empty or <database>:<key>"
	ErrPosition    Error = "ERR invalid position: want $, @<unix ms> or the position of a reply"
	errCount       Error = "ERR invalid COUNT"
	errPrefix      Error = "ERR PREFIX requires a value"
	errSlots       Error = "ERR invalid SLOTS: want slots from 0 to 16383, such as 0-99,200"
	errBlock       Error = "ERR invalid BLOCK"
	errSum         Error = "ERR invalid SUM"
	errSyntax      Error = "ERR syntax error"
	errShardRange  Error = "ERR shard out of range"
	errAhead       Error = "ERR feed cursor ahead of stream"
	ErrDisabled    Error = "ERR feed disabled: start kevy with [feed] enabled = true (--feed-enabled) to serve it"
	errInfoArity   Error = "ERR wrong number of arguments for 'feed.info' command"
	ErrStoreClosed Error = "TRYAGAIN the store is closing: ask again with the same position"
)

// Request is a parsed FEED.READ.
type Request struct {
	Filter

	Shard  uint64
	Cursor log.Cursor
	// Block is how long to wait for a frame. A negative value means not at all, 0 means for ever.
	Block    time.Duration
	WithMeta bool
	Lineage  bool
	// Sum, if not nil, is the checksum of the frame before Cursor that the consumer has, or 0 if it
	// has none. The log must have the same frame there. Since replaces Sum by the checksum of the
	// frame before the cursor that it returns.
	Sum *uint32
	// WholeLog reads frames before the feed's window too. No client can ask for this.
	WholeLog bool
	// seed is a secret of the directory; see masked.
	seed uint64
}

// ParseRead parses the arguments of FEED.READ. args[0] is the name of the command. The request
// aliases args. REQUIRES: len(args) >= 4.
func ParseRead(args [][]byte) (Request, error) {
	r := Request{Count: defaultCount, Block: -1}
	shard, badShard := unsigned(args[1], errShard)
	generation, badGeneration := unsigned(args[2], errGeneration)
	offset, badOffset := unsigned(args[3], errOffset)
	r.Shard, r.Cursor = shard, log.Cursor{Generation: generation, Offset: offset}
	badOption := parseOptions(args[4:], r.option)
	r.WithMeta = r.WithMeta || r.AllDBs
	return r, cmp.Or(badShard, badGeneration, badOffset, badOption)
}

// parseOptions parses each option with a function that returns what follows the option. It goes on
// after an error, so that a typo before PREFIX does not look like a missing permission.
func parseOptions(rest [][]byte, option func(name string, rest [][]byte) ([][]byte, error)) (first error) {
	for len(rest) > 0 {
		next, err := option(ascii.Upper(rest[0]), rest)
		if err != nil {
			first, next = cmp.Or(first, err), rest[1:]
		}
		rest = next
	}
	return first
}

// PrefixesOf returns the prefixes of a FEED.READ, FEED.FOLLOW or FEED.SCAN, for the permission
// check. name is that of the command table. The command itself reports any error.
func PrefixesOf(name string, args [][]byte) [][]byte {
	switch name {
	case "feed.read":
		r, _ := ParseRead(args)
		return r.Prefixes
	case "feed.scan":
		r, _ := ParseScan(args)
		return r.Prefixes
	}
	r, _ := parseFollow("", args[2:])
	return r.Prefixes
}

// option parses the first option of rest and returns what follows it.
func (r *Request) option(name string, rest [][]byte) ([][]byte, error) {
	switch name {
	case "WITHMETA":
		r.WithMeta = true
		return rest[1:], nil
	case "LINEAGE":
		r.Lineage = true
		return rest[1:], nil
	case "SUM":
		if len(rest) < 2 {
			return nil, errSum
		}
		n, err := unsigned(rest[1], errSum)
		if err == nil && n > math.MaxUint32 {
			err = errSum
		}
		sum := uint32(n)
		r.Sum = &sum
		return rest[2:], err
	case "BLOCK":
		var err error
		r.Block, rest, err = parseBlock(rest)
		return rest, err
	}
	return r.Filter.option(name, rest)
}

// parseBlock parses the option BLOCK at the beginning of rest, and returns what follows it.
func parseBlock(rest [][]byte) (time.Duration, [][]byte, error) {
	if len(rest) < 2 {
		return 0, nil, errBlock
	}
	n, err := unsigned(rest[1], errBlock)
	return time.Duration(min(n, math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond, rest[2:], err
}

// Filter is what the requests to the feed have in common: how much to deliver, and of which keys.
type Filter struct {
	Count    int
	Prefixes [][]byte // keys with any of them; empty: all keys
	// DB is the database that the consumer reads. Frames of others are hidden, except those that
	// concern all databases.
	DB int
	// AllDBs shows all databases. FEED.READ then has the metadata of each frame, with its database.
	AllDBs bool
	// Usable limits AllDBs to the databases for which it returns true. nil allows all.
	Usable func(db int) bool
	// Only hides everything about other keys, because the consumer may not know more. Effects on
	// several keys are reduced to those with one of the prefixes, and functions are left out.
	Only bool

	// Slots, if not nil, limits the keys to those of some slots. Effects on several keys are reduced
	// to these.
	Slots *slot.Set
	// NoMoves leaves out the changes that copy or delete keys because their slots move.
	NoMoves bool
	// Markers shows the markers of a cluster. They are hidden by default, because a consumer that
	// knows nothing of clusters would take them for an unknown change. FEED.READ also shows them with
	// Slots or NoMoves.
	Markers bool

	keys prefixset.Set // Prefixes, once a read has begun
}

// Count returns the Filter.Count for a program that asks for n: the default if n is not positive.
func Count(n int) int {
	if n <= 0 {
		return defaultCount
	}
	return min(n, maxCount)
}

// option parses an option of the filter and returns what follows it. rest[0] is the option's name.
func (f *Filter) option(name string, rest [][]byte) ([][]byte, error) {
	switch name {
	case "COUNT":
		if len(rest) < 2 {
			return nil, errCount
		}
		n, err := unsigned(rest[1], errCount)
		f.Count = int(min(max(n, 1), maxCount))
		return rest[2:], err
	case "PREFIX":
		if len(rest) < 2 {
			return nil, errPrefix
		}
		f.Prefixes = append(f.Prefixes, rest[1])
		return rest[2:], nil
	case "ALLDBS":
		f.AllDBs = true
		return rest[1:], nil
	case "SLOTS":
		if len(rest) < 2 {
			return nil, errSlots
		}
		slots, err := slot.ParseSet(string(rest[1]))
		if err != nil {
			return nil, errSlots
		}
		f.Slots = &slots
		return rest[2:], nil
	case "NOMOVES":
		f.NoMoves = true
		return rest[1:], nil
	case "WITHMARKERS":
		f.Markers = true
		return rest[1:], nil
	}
	return nil, errSyntax
}

// unsigned parses an unsigned decimal number. If b is not one, it returns the error bad.
func unsigned(b []byte, bad Error) (uint64, error) {
	n, err := strconv.ParseUint(string(b), 10, 64)
	if err != nil {
		return 0, bad
	}
	return n, nil
}

// shows reports whether the consumer sees a database.
func (f *Filter) shows(db int) bool {
	if !f.AllDBs {
		return db == f.DB
	}
	return f.Usable == nil || f.Usable(db)
}

// hasKey reports whether the consumer wants a key. With Only, it wants none but those of its
// prefixes.
func (f *Filter) hasKey(key []byte) bool {
	return f.inSlots(key) && f.hasPrefix(key) && (len(f.Prefixes) > 0 || !f.Only)
}

func (f *Filter) hasPrefix(key []byte) bool {
	if f.keys == nil {
		f.keys = ranges(f.Prefixes)
	}
	return f.keys.Has(key)
}

func (f *Filter) inSlots(key []byte) bool { return f.Slots == nil || f.Slots.HasKey(key) }

// wants reports whether a frame about keys passes the filter. One with several keys passes whatever
// its keys are.
func (f *Filter) wants(frame *log.Frame) bool {
	return (!f.NoMoves || frame.Cause != log.ByMove) && f.shows(int(frame.DB)) &&
		(!frame.Single || (f.hasPrefix(frame.Key) && f.inSlots(frame.Key))) && frame.Op != effect.CopyMark
}

// swapped returns how many of the two databases of a SWAPDB the consumer sees. A frame that can't
// be decoded counts as 1, which makes the consumer read its keys again.
func (f *Filter) swapped(frame *log.Frame) (shown int) {
	var e effect.Effect
	if effect.Decode(frame.Payload, &e) != nil {
		return 1
	}
	for _, arg := range e.Args {
		if db, err := strconv.Atoi(string(arg)); err == nil && f.shows(db) {
			shown++
		}
	}
	return shown
}

// Matches reports whether a frame passes the filter. A frame that does not have the simple form
// with one key always passes, if it concerns a database that the consumer sees.
func (r *Request) Matches(f *log.Frame) bool {
	switch f.Op {
	case effect.FlushAll, effect.Function:
		return true
	case effect.SwapDB:
		return r.swapped(f) == 2
	case effect.Marker:
		return r.Markers || r.NoMoves || r.Slots != nil
	}
	return r.wants(f)
}

// replaced reports whether the frame is a SWAPDB of a database that the consumer sees with one that
// it does not see. No frames lead from the old keys to the new ones, so the consumer has to read
// the keys again. A consumer that sees both databases gets the SWAPDB itself.
func (r *Request) replaced(f *log.Frame) bool { return f.Op == effect.SwapDB && r.swapped(f) == 1 }

// payload returns what the consumer may see of a frame, and whether that is anything.
func (r *Request) payload(f *log.Frame) ([]byte, bool) {
	switch {
	case !r.Matches(f):
		return nil, false
	case f.Op == effect.Marker:
	case r.Only:
		return restricted(f, r.hasKey)
	case r.Slots != nil && !f.Single && f.Op != effect.Function:
		return restricted(f, r.inSlots)
	}
	return f.Payload, true
}

// restricted returns a frame's payload with only the keys for which keep returns true. A frame
// that can't be decoded is hidden, and so are function libraries.
func restricted(f *log.Frame, keep func(key []byte) bool) ([]byte, bool) {
	var e effect.Effect
	if err := f.Effect(&e); err != nil || e.Op.Keys() == effect.Keyless {
		return nil, false
	}
	if !e.Restrict(keep) {
		return nil, false
	}
	payload, _ := effect.AppendPayload(nil, &e)
	return payload, true
}
