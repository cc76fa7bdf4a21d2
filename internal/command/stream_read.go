package command

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// These are the error texts of XREAD and XREADGROUP.
const (
	msgReadGroupOption = "ERR The GROUP option is only supported by XREADGROUP. XREAD has no groups."
	msgReadNoAck       = "ERR The NOACK option is only supported by XREADGROUP. XREAD has no groups."
	msgReadNoGroup     = "ERR Missing GROUP option for XREADGROUP"
	msgReadDollar      = "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history " +
		"of this consumer by specifying a proper ID, or use the > ID to get new messages. Only XREAD takes this " +
		"ID."
	msgReadPlus = "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this " +
		"consumer by specifying a proper ID, or use the > ID to get new messages. Only XREAD takes this ID."
	msgReadNew = "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
)

// streamRead has the options of XREAD and XREADGROUP.
type streamRead struct {
	group          bool // XREADGROUP
	name, consumer []byte
	count          int64 // 0: all entries
	block          bool
	deadline       int64 // end of the wait in unix milliseconds; 0: never
	noAck          bool
	claims         bool  // CLAIM: deliver idle entries of other consumers before new entries
	minIdle        int64 // least idle time for CLAIM, in milliseconds
	keys, ids      [][]byte
	streamsAt      int // position of the first key
	streams        []streamReadFrom
}

// streamReadFrom is one stream of the request.
type streamReadFrom struct {
	s      state.Stream
	found  bool
	g      state.Group
	after  state.StreamID // ID after which to read
	news   bool           // XREADGROUP with >
	last   bool           // XREAD with $
	read   int64          // the group's counter of entries read
	served bool           // an effect was planned that creates the consumer
}

// xreadGrammar serves XREAD too, which has errors of its own for the options of groups.
var xreadGrammar = option.New("GROUP group consumer", "COUNT count", "BLOCK ms", "CLAIM ms", "NOACK", "STREAMS key")

func (o *streamRead) parse(c *Ctx) (bad errorText) {
	for r := xreadGrammar.Read(c.Args[1:]); bad == "" && r.Next(); {
		switch r.Word {
		case "GROUP":
			o.name, o.consumer = r.Values[0], r.Values[1]
			bad = o.needsGroup(msgReadGroupOption)
		case "COUNT":
			o.count, bad = intArg(r.Values[0])
			o.count = max(o.count, 0)
		case "BLOCK":
			o.block = true
			if o.deadline, bad = timeoutArg(r.Values[0], c.Now); o.deadline > 0 {
				o.deadline += c.Now
			}
		case "CLAIM":
			bad = o.parseClaim(r.Values[0])
		case "NOACK":
			o.noAck, bad = true, o.needsGroup(msgReadNoAck)
		case "STREAMS":
			return o.parseStreams(c, len(c.Args)-len(r.Rest)-1)
		}
	}
	return cmp.Or(bad, msgSyntax)
}

// needsGroup returns an error unless the command is XREADGROUP.
func (o *streamRead) needsGroup(bad errorText) errorText {
	if o.group {
		return ""
	}
	return bad
}

func (o *streamRead) parseStreams(c *Ctx, at int) errorText {
	n := len(c.Args) - at
	if n%2 != 0 {
		symbol := "$"
		if o.group {
			symbol = ">"
		}
		return "ERR Unbalanced '" + c.Cmd.Name + "' list of streams: for each stream key an ID or '" + symbol +
			"' must be specified."
	}
	o.streamsAt, o.keys, o.ids = at, c.Args[at:at+n/2], c.Args[at+n/2:]
	if o.group && o.name == nil {
		return msgReadNoGroup
	}
	return ""
}

// streamKeys finds the keys of XREAD and XREADGROUP. Like Redis, it finds them even if the planner
// will reply an error.
func streamKeys(args [][]byte, pos []int) ([]int, bool) {
	r := xreadGrammar.Read(args[1:])
	if !seekOption(&r, "STREAMS") {
		return pos, false
	}
	n := len(r.Values) + len(r.Rest)
	for i := range n / 2 {
		pos = append(pos, len(args)-n+i)
	}
	return pos, n >= 2
}

// open finds the streams and groups, and parses the IDs. It returns false if it has replied an
// error.
func (o *streamRead) open(c *Ctx) bool {
	for i, key := range o.keys {
		var x streamReadFrom
		var ok bool
		if x.s, x.found, ok = c.stream(key); !ok {
			return false
		}
		if o.group {
			if x.found {
				x.g, ok = x.s.Group(o.name)
			}
			if !x.found || !ok {
				c.W.Error("NOGROUP No such key '" + cString(key) + "' or consumer group '" + cString(o.name) +
					"' in XREADGROUP with GROUP option")
				return false
			}
			x.read = x.g.Read()
		}

		var bad errorText
		switch id := cString(o.ids[i]); {
		case id == "$" && o.group:
			bad = msgReadDollar
		case id == "$":
			x.last = true
			if x.found {
				x.after = x.s.LastID()
			}
		case id == "+" && o.group:
			bad = msgReadPlus
		case id == "+": // the last entry, or the next one if there is none
			if x.found && x.s.Len() > 0 {
				x.after, _ = x.s.TopID().Prev()
			}
		case id == ">" && !o.group:
			bad = msgReadNew
		case id == ">":
			x.news = true
			x.after = x.g.LastID()
		default:
			x.after, bad = streamIDArg(o.ids[i], 0)
			if o.group && x.after == state.MaxStreamID { // for Redis, > is this ID
				x.news, x.after = true, x.g.LastID()
			}
		}
		if bad != "" {
			c.W.Error(bad)
			return false
		}
		o.streams = append(o.streams, x)
	}
	return true
}

// cString returns the text that C prints for b: everything up to a zero byte.
func cString(b []byte) string { return string(clip(b, len(b))) }

func planXRead(c *Ctx)      { runStreamRead(c, streamRead{}) }
func planXReadGroup(c *Ctx) { runStreamRead(c, streamRead{group: true}) }

// runStreamRead plans XREAD and XREADGROUP.
func runStreamRead(c *Ctx, o streamRead) {
	if bad := o.parse(c); bad != "" {
		c.W.Error(bad)
		return
	}
	if !o.open(c) {
		return
	}

	start, served := len(c.W.Buf), 0
	for i := range o.streams {
		if o.serve(c, i) {
			served++
		}
	}
	if served > 0 {
		if c.W.RESP3() {
			mapFrom(c.W, start, served)
		} else {
			arrayFrom(c.W, start, served)
		}
		o.createMissing(c)
		return
	}
	// The consumer is created even if the client will wait.
	o.createMissing(c)
	if o.block && c.Block(o.wait(c)) {
		return
	}
	c.W.NullArray()
}

// serve writes the entries of stream i. It returns false if there is nothing to reply.
func (o *streamRead) serve(c *Ctx, i int) bool {
	x := &o.streams[i]
	if !x.found {
		return false
	}
	if o.group && !x.news {
		o.replyKey(c, i)
		o.serveHistory(c, i)
		x.served = true
		return true
	}
	// If the request names a key twice, continue after the entries already delivered.
	for k := range i {
		if y := &o.streams[k]; y.news && bytes.Equal(o.keys[k], o.keys[i]) {
			x.after, x.read = y.after, y.read
		}
	}

	idle := o.idle(c, o.keys[i], x)
	if len(idle) == 0 && (x.s.Len() == 0 || !x.after.Less(x.s.TopID())) {
		return false
	}
	o.replyKey(c, i)
	from, _ := x.after.Next()
	if !o.group {
		replyEntries(c.W, x.s, from, state.MaxStreamID, o.count, false)
		return true
	}
	o.serveNew(c, i, from, idle)
	x.served = !o.noAck || len(idle) > 0
	return true
}

func (o *streamRead) replyKey(c *Ctx, i int) {
	if !c.W.RESP3() {
		c.W.Array(2)
	}
	c.W.Bulk(o.keys[i])
}

// serveNew delivers entries to the consumer: first the idle ones, then new ones.
func (o *streamRead) serveNew(c *Ctx, i int, from state.StreamID, idle []state.Nack) {
	x, key := &o.streams[i], o.keys[i]
	cl := newClaims(c, key, o.name, o.consumer, x.after)
	var it state.StreamIter
	start, n := len(c.W.Buf), len(idle)
	for _, p := range idle {
		o.claimIdle(c, x, &cl, p)
	}

	for it.Seek(x.s, from, state.MaxStreamID, false); (o.count == 0 || int64(n) < o.count) && it.Next(); {
		id := it.ID()
		if x.after.Less(id) {
			x.read, x.after = entriesRead(&x.s, x.read, x.after, id), id
		}
		o.replyNew(c, &it)
		if !o.noAck {
			cl.last = x.after
			cl.add(id, c.Now, 1)
		}
		n++
	}

	cl.flush()
	arrayFrom(c.W, start, n)
	if o.noAck && n > len(idle) || x.read != x.g.Read() {
		c.Emit(effect.XGroup, wordSetID, key, o.name, c.idText(x.after), wordEntriesRead, c.Int(x.read))
	}
}

// serveHistory writes the consumer's pending entries. Each one that is still in the stream counts
// as delivered once more.
func (o *streamRead) serveHistory(c *Ctx, i int) {
	x, key := &o.streams[i], o.keys[i]
	consumer, ok := x.g.Consumer(o.consumer)
	if !ok {
		c.W.Array(0)
		return
	}

	cl := newClaims(c, key, o.name, o.consumer, x.g.LastID())
	from, more := x.after.Next()
	if !more {
		from = state.StreamID{}
	}
	var it state.StreamIter
	start, n := len(c.W.Buf), 0
	eachDelivered(&x.g, consumer, from, func(p state.Nack) bool {
		if it.Find(x.s, p.ID) {
			replyEntry(c.W, &it)
			cl.add(p.ID, c.Now, oneMore(p.Count))
		} else {
			c.W.Array(2)
			replyID(c.W, p.ID)
			c.W.NullArray()
		}
		n++
		return int64(n) != o.count
	})
	cl.flush()
	arrayFrom(c.W, start, n)
}

// createMissing updates the time when the consumer was last seen. It plans the creation of a new
// consumer, if no claim creates it.
func (o *streamRead) createMissing(c *Ctx) {
	if !o.group {
		return
	}
	for i, key := range o.keys {
		x := &o.streams[i]
		c.shard(key).SetClock(c.Now)
		switch consumer, ok := x.g.Consumer(o.consumer); {
		case ok:
			consumer.Touch(c.Now)
		case x.news && x.served, slices.ContainsFunc(o.keys[:i], func(k []byte) bool { return bytes.Equal(k, key) }):
		default:
			c.Emit(effect.XGroup, wordCreateConsumer, key, o.name, o.consumer)
		}
	}
}

// wait returns what the client must wait for. $ is replaced by the present last ID, which must not
// change when the command is planned again.
func (o *streamRead) wait(c *Ctx) Wait {
	w := Wait{Kind: state.TypeStream, Keys: o.keys, Deadline: o.deadline, Retry: o.nextIdle(c), AnyChange: o.group}
	if slices.ContainsFunc(o.streams, func(x streamReadFrom) bool { return x.last }) {
		w.Args = slices.Clone(c.Args)
		for i := range o.streams {
			if o.streams[i].last {
				w.Args[o.streamsAt+len(o.keys)+i] = c.idText(o.streams[i].after)
			}
		}
	}
	return w
}
