package command

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

const (
	msgGroupNoKey = "ERR The XGROUP subcommand requires the key to exist. XGROUP CREATE with MKSTREAM makes the " +
		"stream too."
	msgGroupBusy = "BUSYGROUP Consumer Group name already exists"
	msgGroupRead = "ERR value for ENTRIESREAD must be positive or -1"
)

// subcommandSyntaxError returns the text for a subcommand with unknown arguments.
func subcommandSyntaxError(c *Ctx) errorText {
	return "ERR unknown subcommand or wrong number of arguments for '" + string(clip(c.Args[1], 128)) + "'. Try " +
		upper(c.Args[0]) + " HELP."
}

func noGroupError(group, key []byte) errorText {
	return "NOGROUP No such consumer group '" + cString(group) + "' for key name '" + cString(key) + "'"
}

// groupOptions are the options of XGROUP CREATE and SETID.
type groupOptions struct {
	mkStream bool
	read     int64
}

// readOf returns the group's counter for a stream to which so many entries were ever added. A group
// can't have read more than these.
func (o *groupOptions) readOf(added int64) int64 { return min(o.read, added) }

func parseGroupOptions(c *Ctx, create bool) (o groupOptions, bad errorText) {
	o.read = -1
	for i := 5; i < len(c.Args); i++ {
		switch {
		case create && isWord(c.Args[i], "mkstream"):
			o.mkStream = true
		case isWord(c.Args[i], "entriesread") && i+1 < len(c.Args):
			i++
			if o.read, bad = intArg(c.Args[i]); bad == "" && o.read < -1 {
				bad = msgGroupRead
			}
			if bad != "" {
				return o, bad
			}
		default:
			return o, subcommandSyntaxError(c)
		}
	}
	return o, ""
}

// xgroup returns the stream and the group of an XGROUP request. has says that the group exists. ok
// is false if xgroup has replied an error: the key does not exist or, with need, the group.
func (c *Ctx) xgroup(need bool) (s state.Stream, g state.Group, has, ok bool) {
	s, found, ok := c.stream(c.Args[2])
	if !ok {
		return s, g, false, false
	}
	if !found {
		c.W.Error(msgGroupNoKey)
		return s, g, false, false
	}
	if g, has = s.Group(c.Args[3]); !has && need {
		c.W.Error(noGroupError(c.Args[3], c.Args[2]))
		return s, g, false, false
	}
	return s, g, has, true
}

func planXGroupCreate(c *Ctx) {
	o, bad := parseGroupOptions(c, true)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	key, group := c.Args[2], c.Args[3]
	s, found, ok := c.stream(key)
	if !ok {
		return
	}
	if !found && !o.mkStream {
		c.W.Error(msgGroupNoKey)
		return
	}
	if len(c.Args) > 8 {
		c.W.Error(subcommandSyntaxError(c))
		return
	}

	var id state.StreamID
	if cString(c.Args[4]) != "$" {
		id, bad = streamIDArg(c.Args[4], 0)
	} else if found {
		id = s.LastID()
	}
	if bad == "" && found {
		if _, there := s.Group(group); there {
			bad = msgGroupBusy
		}
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	c.W.OK()
	if found {
		c.Emit(effect.XGroup, wordCreate, key, group, c.idText(id), wordEntriesRead, c.Int(o.readOf(s.Added())))
		return
	}
	c.DropExpired(key)
	c.Emit(effect.XGroup, wordCreate, key, group, c.idText(id), wordEntriesRead, c.Int(o.readOf(0)), wordMkStream)
	c.emitProducerLimits(key)
}

func planXGroupSetID(c *Ctx) {
	o, bad := parseGroupOptions(c, false)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	s, g, _, ok := c.xgroup(true)
	if !ok {
		return
	}
	if len(c.Args) != 5 && len(c.Args) != 7 {
		c.W.Error(subcommandSyntaxError(c))
		return
	}

	id := s.LastID()
	switch cString(c.Args[4]) {
	case "$":
	case "-", "+":
		id, _, _ = streamRangeArg(c.Args[4], 0)
	default:
		if id, bad = streamIDArg(c.Args[4], 0); bad != "" {
			c.W.Error(bad)
			return
		}
	}

	c.W.OK()
	if read := o.readOf(s.Added()); id != g.LastID() || read != g.Read() {
		c.Emit(effect.XGroup, wordSetID, c.Args[2], c.Args[3], c.idText(id), wordEntriesRead, c.Int(read))
	}
}

func planXGroupDestroy(c *Ctx) {
	_, _, has, ok := c.xgroup(false)
	switch {
	case !ok:
	case !has:
		c.W.Int(0)
	default:
		c.Emit(effect.XGroup, wordDestroy, c.Args[2], c.Args[3])
		c.W.Int(1)
	}
}

// consumerTimes is a Mark with the times when the consumers of a stream were last seen and active.
type consumerTimes []consumerTime

// consumerTime says when a consumer last sent a command, and when it last got an entry. The times
// are in unix milliseconds; 0: never.
type consumerTime struct {
	group, consumer []byte
	seen, active    int64
}

// timesOf returns the times of all consumers.
func timesOf(s state.Stream) (all consumerTimes) {
	s.EachGroup(func(g state.Group) bool {
		return g.EachConsumer(func(x state.Consumer) bool {
			all = append(all, consumerTime{bytes.Clone(g.Name()), bytes.Clone(x.Name()), x.Seen(), x.Active()})
			return true
		})
	})
	return all
}

// Set sets the times of those consumers that exist.
func (t consumerTimes) Set(ks *state.Keyspace, e *effect.Effect) {
	entry, ok := ks.Lookup(e.Args[e.Op.KeyAt()])
	if !ok || entry.Type() != state.TypeStream {
		return
	}
	s := ks.Stream(entry)
	for _, x := range t {
		if g, ok := s.Group(x.group); ok {
			if consumer, ok := g.Consumer(x.consumer); ok {
				consumer.SetTimes(x.seen, x.active)
			}
		}
	}
}

func planXGroupCreateConsumer(c *Ctx) {
	_, g, _, ok := c.xgroup(true)
	if !ok {
		return
	}
	if x, there := g.Consumer(c.Args[4]); there && shown(&g, x) {
		c.W.Int(0)
		return
	} else if there { // so far it only holds returned entries
		x.Touch(c.Now)
		c.W.Int(1)
		return
	}
	c.shard(c.Args[2]).SetClock(c.Now)
	c.Emit(effect.XGroup, wordCreateConsumer, c.Args[2], c.Args[3], c.Args[4])
	c.W.Int(1)
}

func planXGroupDelConsumer(c *Ctx) {
	_, g, _, ok := c.xgroup(true)
	if !ok {
		return
	}
	x, there := g.Consumer(c.Args[4])
	if !there {
		c.W.Int(0)
		return
	}
	c.deleteConsumer(c.Args[2], c.Args[3], &g, x)
	c.W.Int(int64(delivered(&g, x)))
}

// planXAck plans XACK: one effect that names the entries that are pending.
func planXAck(c *Ctx) {
	key, group := c.Args[1], c.Args[2]
	s, found, ok := c.stream(key)
	if !ok {
		return
	}
	var g state.Group
	if found {
		g, found = s.Group(group)
	}
	if !found {
		c.W.Int(0)
		return
	}
	ids, bad := streamIDArgs(c.Args[3:])
	if bad != "" {
		c.W.Error(bad)
		return
	}

	n := 0
	c.beginEffect()
	for _, id := range uniqueIDs(ids) {
		if _, pending := g.PendingEntry(id); !pending {
			continue
		}
		if n++; n == 1 {
			c.args = append(c.args, key, group)
		}
		c.addArg(c.idText(id))
	}
	c.emitOpen(c.ShardOf(key), effect.XAck)
	c.W.Int(int64(n))
}

// pendingOptions are the arguments of XPENDING with a range.
type pendingOptions struct {
	minIdle, count int64
	from, to       state.StreamID
	consumer       []byte
}

var xpendingGrammar = option.New("IDLE ms")

func (o *pendingOptions) parse(args [][]byte) (bad errorText) {
	r := xpendingGrammar.Read(args[3:])
	switch n := len(r.Rest); {
	case n == 0:
		return ""
	case n < 3 || n > 6:
		return msgSyntax
	case r.Next():
		o.minIdle, bad = intArg(r.Values[0])
	}
	return cmp.Or(bad, o.parseRange(r.Rest))
}

// parseRange parses start end count [consumer], and ignores any further words.
func (o *pendingOptions) parseRange(args [][]byte) errorText {
	if len(args) < 3 {
		return msgSyntax
	}
	var badStart, badEnd, badCount errorText
	o.from, badStart = streamStartArg(args[0])
	o.to, badEnd = streamEndArg(args[1])
	o.count, badCount = intArg(args[2])
	if len(args) > 3 {
		o.consumer = args[3]
	}
	return cmp.Or(badCount, badStart, badEnd)
}

// planXPending plans XPENDING key group [[IDLE ms] start end count [consumer]].
func planXPending(c *Ctx) {
	var o pendingOptions
	if bad := o.parse(c.Args); bad != "" {
		c.W.Error(bad)
		return
	}
	_, g, ok := c.streamGroup(c.Args[1], c.Args[2])
	if !ok {
		return
	}
	if len(c.Args) == 3 {
		replyPending(c.W, g)
		return
	}

	left := max(o.count, 0)
	reply := func(p state.Nack) bool {
		if left == 0 || o.to.Less(p.ID) {
			return false
		}
		if o.minIdle != 0 && c.Now-p.Time < o.minIdle {
			return true
		}
		left--
		c.W.Array(4)
		replyID(c.W, p.ID)
		c.W.Bulk(p.Consumer)
		if returned(p) {
			c.W.Int(-1)
		} else {
			c.W.Int(max(c.Now-p.Time, 0))
		}
		c.W.Int(p.Count)
		return true
	}

	start := len(c.W.Buf)
	if o.consumer == nil {
		g.EachPending(o.from, reply)
	} else if x, ok := g.Consumer(o.consumer); ok {
		eachDelivered(&g, x, o.from, reply)
	}
	arrayFrom(c.W, start, int(max(o.count, 0)-left))
}

// replyPending writes a summary of all pending entries of a group.
func replyPending(w *resp.Writer, g state.Group) {
	w.Array(4)
	w.Int(int64(g.Pending()))
	if g.Pending() == 0 {
		w.Null()
		w.Null()
		w.NullArray()
		return
	}
	g.EachPending(state.StreamID{}, func(p state.Nack) bool {
		replyID(w, p.ID)
		return false
	})
	replyID(w, g.LastPending())
	start, n := len(w.Buf), 0
	eachConsumer(&g, func(x state.Consumer, pending int) {
		if pending > 0 {
			w.Array(2)
			w.Bulk(x.Name())
			w.BulkString(strconv.Itoa(pending))
			n++
		}
	})
	arrayFrom(w, start, n)
}
