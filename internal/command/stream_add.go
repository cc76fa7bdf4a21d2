package command

import (
	"cmp"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// streamAdd has the options of XADD and XTRIM.
type streamAdd struct {
	trims      bool
	trim       state.StreamTrim
	refs       streamRefs // what happens to references to the trimmed entries
	noMkStream bool
	auto       bool // the ID is *
	hasSeq     bool // the ID has its number, so it is not ms-*
	id         state.StreamID
	from       sender
}

var (
	xtrimGrammar = option.New("MAXLEN threshold", "MINID threshold", "LIMIT count", "KEEPREF", "DELREF", "ACKED").
			Once("KEEPREF", "DELREF", "ACKED")
	xaddGrammar = xtrimGrammar.With("NOMKSTREAM", "IDMPAUTO producer", "IDMP producer id")
)

// parseXAdd parses the options and the ID of XADD, and returns the arguments after them.
func (o *streamAdd) parseXAdd(c *Ctx) (fields [][]byte, bad errorText) {
	r := xaddGrammar.Read(c.Args[2:])
	if bad = o.readOptions(&r); bad == "" && len(r.Rest) > 0 {
		fields, bad = r.Rest[1:], o.parseID(r.Rest[0])
	}
	if bad != "" {
		return nil, bad
	}
	return fields, o.limitTrim(c, r.Has("LIMIT"))
}

func (o *streamAdd) parseXTrim(c *Ctx) errorText {
	r := xtrimGrammar.Read(c.Args[2:])
	if bad := endOfOptions(&r, o.readOptions(&r)); bad != "" {
		return bad
	}
	if !o.trims && o.trim.Limit == 0 {
		return msgTrimNone
	}
	return o.limitTrim(c, r.Has("LIMIT"))
}

func (o *streamAdd) readOptions(r *option.Reader) (bad errorText) {
	for bad == "" && r.Next() {
		switch r.Word {
		case "NOMKSTREAM":
			o.noMkStream = true
		case "KEEPREF", "DELREF", "ACKED":
			o.refs = refsWord([]byte(r.Word))
		case "IDMPAUTO", "IDMP":
			bad = o.from.parse(r.Values)
		case "MAXLEN", "MINID":
			bad = o.parseThreshold(r)
		case "LIMIT":
			var limit int64
			limit, bad = intAtLeast(r.Values[0], 0, msgTrimLimit)
			o.trim.Limit = int(limit)
		}
	}
	return bad
}

// parseThreshold parses [=|~] threshold.
func (o *streamAdd) parseThreshold(r *option.Reader) (bad errorText) {
	if o.trims {
		return msgTrimBoth
	}
	o.trims, o.trim.ByID = true, r.Word == "MINID"
	if operator := string(clip(r.Values[0], 2)); (operator == "=" || operator == "~") && len(r.Rest) > 0 {
		o.trim.Approx = operator == "~"
		r.Extend(1)
	}

	threshold := r.Values[len(r.Values)-1]
	if o.trim.ByID {
		o.trim.MinID, bad = streamIDArg(threshold, 0)
		return bad
	}
	length, bad := intAtLeast(threshold, 0, msgTrimMaxLen)
	o.trim.MaxLen = int(length)
	return bad
}

func (o *streamAdd) parseID(b []byte) (bad errorText) {
	if string(clip(b, 2)) == "*" {
		o.auto = true
		return ""
	}
	if o.id, o.hasSeq, bad = streamAutoIDArg(b, 0, true); bad == "" && o.from.producer != nil {
		return msgProducerID
	}
	return bad
}

// limitTrim sets what an approximate trim may do: it removes whole nodes, and a limited number of
// entries at once. Only such a trim may have a LIMIT.
func (o *streamAdd) limitTrim(c *Ctx, hasLimit bool) errorText {
	switch {
	case o.trim.Approx:
		o.trim.Node = c.Limits().StreamEntries
		if !hasLimit {
			o.trim.Limit = cmp.Or(100*min(o.trim.Node, 10_000), 10_000)
		}
	case o.trim.Limit > 0 && !o.trims:
		return msgTrimNoStrategy
	case hasLimit:
		return msgTrimExact
	}
	return ""
}

// planXAdd plans XADD: the new entry with its ID, then the trim.
func planXAdd(c *Ctx) {
	var o streamAdd
	fields, bad := o.parseXAdd(c)
	switch {
	case bad != "":
	case len(fields) < 2 || len(fields)%2 != 0:
		bad = ArityError(c.Cmd)
	case !o.auto && o.hasSeq && o.id.IsZero():
		bad = msgStreamZero
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	key := c.Args[1]
	s, found, ok := c.stream(key)
	if !ok {
		return
	}
	if !found && o.noMkStream {
		c.W.Null()
		return
	}

	if o.from.producer != nil && o.from.sentAgain(c, &s, found, fields) {
		return
	}

	var last state.StreamID
	if found {
		last = s.LastID()
	} else {
		c.DropExpired(key)
	}

	id, bad := o.newID(last, c.Now)
	size := 0
	for _, f := range fields {
		size += len(f)
	}
	if bad == "" && size > maxStreamEntrySize {
		bad = msgStreamLarge
	}
	if bad != "" {
		c.DropPlanned()
		c.W.Error(bad)
		return
	}

	o.emit(c, &s, found, id, fields)
}

// emit plans the new entry and the trim, and replies. s is the stream if found.
func (o *streamAdd) emit(c *Ctx, s *state.Stream, found bool, id state.StreamID, fields [][]byte) {
	key := c.Args[1]
	text := c.idText(id)
	shard := c.ShardOf(key)
	c.beginEffect()
	c.args = append(append(c.args, key, text), fields...)
	c.emitOpen(shard, effect.XAdd)
	if !found && o.refs > refsKept { // a new stream has no groups, so there are no references
		o.refs, o.trim.Approx = refsKept, false
	}
	if !found {
		c.emitProducerLimits(key)
	}
	if o.from.producer != nil {
		c.Emit(effect.XIDMPRecord, key, o.from.producer, o.from.id, text)
	}
	if o.trims {
		o.emitTrim(c, key, *s, id)
	}
	c.W.Bulk(text)
}

// newID returns the ID of the new entry. last is the stream's last ID.
func (o *streamAdd) newID(last state.StreamID, now int64) (id state.StreamID, bad errorText) {
	if last == state.MaxStreamID {
		return id, msgStreamFull
	}
	ok := true
	switch {
	case o.auto && uint64(now) > last.Ms:
		id.Ms = uint64(now)
	case o.auto:
		id, ok = last.Next()
	case o.hasSeq:
		id = o.id
	case o.id.Ms == last.Ms:
		id, ok = last.Next()
		ok = ok && id.Ms == last.Ms
	default:
		id = o.id
	}
	if !ok || !last.Less(id) {
		return id, msgStreamSmall
	}
	return id, ""
}

// emitTrim plans the trim of s and returns how many entries it removes. extra is the ID of the
// entry that the command adds, or 0-0. With DELREF and ACKED every entry must be examined, so ~
// means the same as = there.
func (o *streamAdd) emitTrim(c *Ctx, key []byte, s state.Stream, extra state.StreamID) int {
	switch o.refs {
	case refsAcked:
		return trimAcked(c, key, s, o.trim, extra)
	case refsGone:
		o.trim.Approx = false
		if cut, removed := s.Trim(o.trim, extra); removed > 0 {
			emitDropRefs(c, key, &s, entriesBefore(s, cut), nil)
		}
	}
	return emitTrim(c, key, s, o.trim, extra)
}

// emitTrim plans a trim of s without regard to references, and returns how many entries it removes.
// extra is the ID of the entry that the command adds, or 0-0.
func emitTrim(c *Ctx, key []byte, s state.Stream, t state.StreamTrim, extra state.StreamID) int {
	cut, removed := s.Trim(t, extra)
	switch {
	case removed == 0:
	case cut == state.MaxStreamID && !t.ByID && t.MaxLen == 0: // no ID is greater than that of the last entry
		c.Emit(effect.XTrim, key, wordMaxLen, wordEqual, wordZero)
	default:
		c.Emit(effect.XTrim, key, wordMinID, wordEqual, c.idText(cut))
	}
	return removed
}

func planXTrim(c *Ctx) {
	var o streamAdd
	if bad := o.parseXTrim(c); bad != "" {
		c.W.Error(bad)
		return
	}
	s, found, ok := c.stream(c.Args[1])
	switch {
	case !ok:
	case !found:
		c.W.Int(0)
	default:
		c.W.Int(int64(o.emitTrim(c, c.Args[1], s, state.StreamID{})))
	}
}
