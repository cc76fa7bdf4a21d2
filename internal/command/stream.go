package command

import (
	"bytes"
	"math"
	"slices"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// These are the error texts of streams, byte for byte those of Redis 7.2.
const (
	msgStreamID        = "ERR Invalid stream ID specified as stream command argument"
	msgStreamZero      = "ERR The ID specified in XADD must be greater than 0-0"
	msgStreamFull      = "ERR The stream has exhausted the last possible ID, unable to add more items"
	msgStreamSmall     = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
	msgStreamLarge     = "ERR Elements are too large to be stored"
	msgStreamStart     = "ERR invalid start ID for the interval"
	msgStreamEnd       = "ERR invalid end ID for the interval"
	msgTrimBoth        = "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"
	msgTrimMaxLen      = "ERR The MAXLEN argument must be >= 0."
	msgTrimLimit       = "ERR The LIMIT argument must be >= 0."
	msgTrimNoStrategy  = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
	msgTrimNone        = "ERR syntax error, XTRIM must be called with a trimming strategy"
	msgTrimExact       = "ERR syntax error, LIMIT cannot be used without the special ~ option"
	msgSetIDAdded      = "ERR entries_added must be positive"
	msgSetIDDeleted    = "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"
	msgSetIDBelow      = "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"
	msgSetIDTop        = "ERR The ID specified in XSETID is smaller than the target stream top item"
	msgSetIDLength     = "ERR The entries_added specified in XSETID is smaller than the target stream length"
	maxStreamEntrySize = 1 << 30
)

// streamIDArg parses an ID as clients give it: ms or ms-seq. An ID without seq gets the number
// bare.
func streamIDArg(b []byte, bare uint64) (id state.StreamID, bad errorText) {
	id, _, bad = streamAutoIDArg(b, bare, false)
	return id, bad
}

// streamAutoIDArg does what streamIDArg does. With auto it also accepts ms-*, and hasSeq is then
// false.
func streamAutoIDArg(b []byte, bare uint64, auto bool) (id state.StreamID, hasSeq bool, bad errorText) {
	if len(b) > 127 {
		return id, false, msgStreamID
	}
	b = clip(b, len(b))
	ms, seq, both := bytes.Cut(b, []byte("-"))
	var ok bool
	if id.Ms, ok = parseUnsigned(ms); !ok {
		return id, false, msgStreamID
	}
	if !both {
		id.Seq = bare
		return id, true, ""
	}
	if auto && len(seq) == 1 && seq[0] == '*' {
		return id, false, ""
	}
	if id.Seq, ok = parseUnsigned(seq); !ok {
		return id, false, msgStreamID
	}
	return id, true, ""
}

// parseUnsigned parses a number as Redis does with strtoull. Besides the canonical form it accepts
// a sign, leading spaces and leading zeros.
func parseUnsigned(b []byte) (uint64, bool) {
	if n, ok := ParseInt(b); ok {
		return uint64(n), n >= 0
	}
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	neg := len(b) > 0 && b[0] == '-'
	if neg || len(b) > 0 && b[0] == '+' {
		b = b[1:]
	}
	for len(b) > 1 && b[0] == '0' {
		b = b[1:]
	}
	n, ok := state.ParseUint64(b)
	if neg {
		n = -n
	}
	return n, ok
}

// streamRangeArg parses an end of a range: an ID, "-", "+", or an ID after "(". open says that the
// range does not include the ID. An ID without seq gets the number bare.
func streamRangeArg(b []byte, bare uint64) (id state.StreamID, open bool, bad errorText) {
	if len(b) > 1 && b[0] == '(' {
		id, bad = streamIDArg(b[1:], bare)
		return id, true, bad
	}
	switch string(clip(b, len(b))) {
	case "-":
		return id, false, ""
	case "+":
		return state.MaxStreamID, false, ""
	}
	id, bad = streamIDArg(b, bare)
	return id, false, bad
}

// streamStartArg parses the start of a range and returns the first ID in the range.
func streamStartArg(b []byte) (state.StreamID, errorText) {
	id, open, bad := streamRangeArg(b, 0)
	if bad == "" && open {
		var ok bool
		if id, ok = id.Next(); !ok {
			bad = msgStreamStart
		}
	}
	return id, bad
}

// streamEndArg parses the end of a range and returns the last ID in the range.
func streamEndArg(b []byte) (state.StreamID, errorText) {
	id, open, bad := streamRangeArg(b, math.MaxUint64)
	if bad == "" && open {
		var ok bool
		if id, ok = id.Prev(); !ok {
			bad = msgStreamEnd
		}
	}
	return id, bad
}

// streamIDArgs parses several IDs.
func streamIDArgs(args [][]byte) (ids []state.StreamID, bad errorText) {
	ids = make([]state.StreamID, len(args))
	for i, b := range args {
		if ids[i], bad = streamIDArg(b, 0); bad != "" {
			return nil, bad
		}
	}
	return ids, ""
}

// uniqueIDs sorts IDs and removes repeated ones.
func uniqueIDs(ids []state.StreamID) []state.StreamID {
	slices.SortFunc(ids, func(x, y state.StreamID) int {
		switch {
		case x.Less(y):
			return -1
		case x == y:
			return 0
		}
		return 1
	})
	return slices.Compact(ids)
}

// idText formats an ID into memory that stays valid as long as the planned effects.
func (c *Ctx) idText(id state.StreamID) []byte {
	const most = 41
	if cap(c.scratch)-len(c.scratch) < most {
		c.scratch = make([]byte, 0, max(256, 2*cap(c.scratch)))
	}
	start := len(c.scratch)
	c.scratch = id.Append(c.scratch)
	return c.scratch[start:len(c.scratch):len(c.scratch)]
}

// stream returns the stream of key. found is false if the key does not exist. If the key has
// another type, stream replies an error and ok is false.
func (c *Ctx) stream(key []byte) (s state.Stream, found, ok bool) {
	e, found := c.Lookup(key)
	if !found {
		return s, false, true
	}
	if e.Type() != state.TypeStream {
		c.W.Error(msgWrongType)
		return s, false, false
	}
	return c.shard(key).Stream(e), true, true
}

func (c *Ctx) shard(key []byte) *state.Keyspace { return c.Shards[c.ShardOf(key)] }

func replyID(w *resp.Writer, id state.StreamID) {
	var text [41]byte
	w.Bulk(id.Append(text[:0]))
}

// replyEntry writes the iterator's entry: its ID and its fields.
func replyEntry(w *resp.Writer, it *state.StreamIter) {
	w.Array(2)
	replyEntryBody(w, it)
}

func replyEntryBody(w *resp.Writer, it *state.StreamIter) {
	replyID(w, it.ID())
	n := it.NumFields()
	w.Array(2 * n)
	for range n {
		name, value := it.Field()
		w.Bulk(name)
		w.Bulk(value)
	}
}

// replyOne writes the entry with this ID. It returns false if the entry does not exist.
func replyOne(w *resp.Writer, s state.Stream, id state.StreamID) bool {
	var it state.StreamIter
	if !it.Find(s, id) {
		return false
	}
	replyEntry(w, &it)
	return true
}

// replyEntries writes up to count entries of a range. If count is 0, it writes all.
func replyEntries(w *resp.Writer, s state.Stream, from, to state.StreamID, count int64, rev bool) {
	var it state.StreamIter
	start, n := len(w.Buf), 0
	for it.Seek(s, from, to, rev); it.Next(); {
		replyEntry(w, &it)
		if n++; int64(n) == count {
			break
		}
	}
	arrayFrom(w, start, n)
}

func planXLen(c *Ctx) {
	s, found, ok := c.stream(c.Args[1])
	switch {
	case !ok:
	case !found:
		c.W.Int(0)
	default:
		c.W.Int(int64(s.Len()))
	}
}

func planXRange(c *Ctx)    { streamRange(c, c.Args[2], c.Args[3], false) }
func planXRevRange(c *Ctx) { streamRange(c, c.Args[3], c.Args[2], true) }

// streamRange plans XRANGE and XREVRANGE.
func streamRange(c *Ctx, start, end []byte, rev bool) {
	count := int64(-1)
	from, bad := streamStartArg(start)
	var to state.StreamID
	if bad == "" {
		to, bad = streamEndArg(end)
	}

	for i := 4; i < len(c.Args) && bad == ""; i += 2 {
		if !isWord(c.Args[i], "count") || i+1 >= len(c.Args) {
			bad = msgSyntax
			break
		}
		count, bad = intArg(c.Args[i+1])
		count = max(count, 0)
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	s, found, ok := c.stream(c.Args[1])
	switch {
	case !ok:
	case !found:
		c.W.Array(0)
	case count == 0:
		c.W.NullArray()
	default:
		if n := likelyEntries(&s, from, to, count); c.defers(n) {
			frozen, from, to, most := s, from, to, max(count, 0)
			c.deferReply(n, func(w *resp.Writer) { replyEntries(w, frozen, from, to, most, rev) })
			return
		}
		replyEntries(c.W, s, from, to, max(count, 0), rev)
	}
}

// likelyEntries guesses how many entries a range has. count is -1 without COUNT. Then a range that
// leaves out a part of the stream is taken to be short.
func likelyEntries(s *state.Stream, from, to state.StreamID, count int64) int {
	switch {
	case count >= 0:
		return int(min(count, int64(s.Len())))
	case from.IsZero() && !to.Less(s.LastID()):
		return s.Len()
	}
	return 0
}

// planXDel plans XDEL: one effect that names the entries that exist.
func planXDel(c *Ctx) {
	key := c.Args[1]
	s, found, ok := c.stream(key)
	if !ok {
		return
	}
	if !found {
		c.W.Int(0)
		return
	}
	ids, bad := streamIDArgs(c.Args[2:])
	if bad != "" {
		c.W.Error(bad)
		return
	}

	n := 0
	c.beginEffect()
	for _, id := range uniqueIDs(ids) {
		if !s.Has(id) {
			continue
		}
		if n++; n == 1 {
			c.addArg(key)
		}
		c.addArg(c.idText(id))
	}
	c.emitOpen(c.ShardOf(key), effect.XDel)
	c.W.Int(int64(n))
}

// planXSetID plans XSETID key id [ENTRIESADDED n] [MAXDELETEDID id].
func planXSetID(c *Ctx) {
	id, bad := streamIDArg(c.Args[2], 0)
	added := int64(-1)
	var deleted state.StreamID
	for i := 3; i < len(c.Args) && bad == ""; i += 2 {
		switch {
		case isWord(c.Args[i], "entriesadded") && i+1 < len(c.Args):
			if added, bad = intArg(c.Args[i+1]); bad == "" && added < 0 {
				bad = msgSetIDAdded
			}
		case isWord(c.Args[i], "maxdeletedid") && i+1 < len(c.Args):
			if deleted, bad = streamIDArg(c.Args[i+1], 0); bad == "" && id.Less(deleted) {
				bad = msgSetIDDeleted
			}
		default:
			bad = msgSyntax
		}
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	key := c.Args[1]
	s, found, ok := c.stream(key)
	switch {
	case !ok:
		return
	case !found:
		bad = msgNoKey
	case id.Less(s.MaxDeletedID()):
		bad = msgSetIDBelow
	case s.Len() > 0 && id.Less(s.TopID()):
		bad = msgSetIDTop
	case s.Len() > 0 && added != -1 && int64(s.Len()) > added:
		bad = msgSetIDLength
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	c.W.OK()
	if added == -1 {
		added = s.Added()
	}
	if deleted.IsZero() {
		deleted = s.MaxDeletedID()
	}
	if id != s.LastID() || added != s.Added() || deleted != s.MaxDeletedID() {
		c.Emit(effect.XSetID, key, c.idText(id), wordEntriesAdded, c.Int(added), wordMaxDeletedID, c.idText(deleted))
	}
}

// These are the words of effects.
var (
	wordEntriesAdded   = []byte("ENTRIESADDED")
	wordMaxDeletedID   = []byte("MAXDELETEDID")
	wordEntriesRead    = []byte("ENTRIESREAD")
	wordMinID          = []byte("MINID")
	wordMaxLen         = []byte("MAXLEN")
	wordEqual          = []byte("=")
	wordZero           = []byte("0")
	wordCreate         = []byte("CREATE")
	wordSetID          = []byte("SETID")
	wordDestroy        = []byte("DESTROY")
	wordCreateConsumer = []byte("CREATECONSUMER")
	wordDelConsumer    = []byte("DELCONSUMER")
	wordMkStream       = []byte("MKSTREAM")
	wordTime           = []byte("TIME")
	wordRetryCount     = []byte("RETRYCOUNT")
	wordForce          = []byte("FORCE")
	wordJustID         = []byte("JUSTID")
	wordLastID         = []byte("LASTID")
)
