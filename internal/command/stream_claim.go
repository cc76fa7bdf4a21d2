package command

import (
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

const (
	msgClaimMinIdle = "ERR Invalid min-idle-time argument for XCLAIM"
	msgClaimIdle    = "ERR Invalid IDLE option argument for XCLAIM"
	msgClaimTime    = "ERR Invalid TIME option argument for XCLAIM"
	msgClaimRetry   = "ERR Invalid RETRYCOUNT option argument for XCLAIM"
	msgAutoMinIdle  = "ERR Invalid min-idle-time argument for XAUTOCLAIM"
	msgAutoCount    = "ERR COUNT must be > 0"

	maxClaimIDs = 512 // highest number of IDs in one effect
)

// streamClaims plans XCLAIM effects, which make entries pending for a consumer. One effect has
// entries with the same time and number of deliveries. No other effect may be planned before flush.
type streamClaims struct {
	c                    *Ctx
	key, group, consumer []byte
	last                 state.StreamID // the group's last ID
	time, count          int64
	n                    int // entries in the present effect

	// The effects of one command mostly repeat these two arguments.
	timeText, lastText []byte
	lastOfText         state.StreamID
}

func newClaims(c *Ctx, key, group, consumer []byte, last state.StreamID) streamClaims {
	c.shard(key).SetClock(c.Now)
	return streamClaims{c: c, key: key, group: group, consumer: consumer, last: last}
}

// add makes an entry pending. It begins a new effect if the present one does not fit.
func (x *streamClaims) add(id state.StreamID, time, count int64) {
	if x.n > 0 && (x.time != time || x.count != count || x.n == maxClaimIDs) {
		x.flush()
	}
	if x.n == 0 {
		if x.timeText == nil || x.time != time {
			x.timeText = x.c.Int(time)
		}
		x.time, x.count = time, count
		x.c.beginEffect()
		x.c.args = append(x.c.args, x.key, x.group, x.consumer, wordZero)
	}
	x.c.addArg(x.c.idText(id))
	x.n++
}

// flush ends the present effect.
func (x *streamClaims) flush() {
	if x.n == 0 {
		return
	}
	c := x.c
	if x.lastText == nil || x.lastOfText != x.last {
		x.lastText, x.lastOfText = c.idText(x.last), x.last
	}
	c.args = append(c.args, wordTime, x.timeText, wordRetryCount, c.Int(x.count), wordForce, wordJustID,
		wordLastID, x.lastText)
	c.emitOpen(c.ShardOf(x.key), effect.XClaim)
	x.n = 0
}

// streamGroup returns the stream of key and its group. ok is false if it has replied an error,
// which is NOGROUP if the key or the group does not exist.
func (c *Ctx) streamGroup(key, group []byte) (s state.Stream, g state.Group, ok bool) {
	s, found, ok := c.stream(key)
	if !ok {
		return s, g, false
	}
	if found {
		if g, ok = s.Group(group); ok {
			return s, g, true
		}
	}
	c.W.Error("NOGROUP No such key '" + cString(key) + "' or consumer group '" + cString(group) + "'")
	return s, g, false
}

// claimOptions are the arguments of XCLAIM.
type claimOptions struct {
	minIdle, time, retry int64
	force, justID        bool
	last                 state.StreamID
	ids                  []state.StreamID
}

// streamNumber parses an integer. text is the error for anything else.
func streamNumber(b []byte, text errorText) (int64, errorText) {
	n, ok := ParseInt(b)
	if !ok {
		return 0, text
	}
	return n, ""
}

var xclaimGrammar = option.New("IDLE ms", "TIME unix-ms", "RETRYCOUNT count", "FORCE", "JUSTID", "LASTID id")

// parse parses min-idle id... [options]. The options begin at the first argument that is not an ID.
func (o *claimOptions) parse(c *Ctx) (bad errorText) {
	*o = claimOptions{time: c.Now, retry: -1}
	o.minIdle, bad = streamNumber(c.Args[4], msgClaimMinIdle)
	for _, arg := range c.Args[5:] {
		id, notID := streamIDArg(arg, 0)
		if notID != "" {
			break
		}
		o.ids = append(o.ids, id)
	}

	r := xclaimGrammar.Read(c.Args[5+len(o.ids):])
	for bad == "" && r.Next() {
		switch r.Word {
		case "IDLE":
			var idle int64
			idle, bad = streamNumber(r.Values[0], msgClaimIdle)
			o.time = c.Now - idle
		case "TIME":
			o.time, bad = streamNumber(r.Values[0], msgClaimTime)
		case "RETRYCOUNT":
			o.retry, bad = streamNumber(r.Values[0], msgClaimRetry)
		case "LASTID":
			o.last, bad = streamIDArg(r.Values[0], 0)
		}
	}
	if bad == "" && len(r.Rest) > 0 {
		return "ERR Unrecognized XCLAIM option '" + cString(r.Rest[0]) + "'"
	}
	o.force, o.justID = r.Has("FORCE"), r.Has("JUSTID")

	// A negative or future delivery time is replaced by the current time.
	if uint64(o.time) > uint64(c.Now) {
		o.time = c.Now
	}
	return bad
}

// oneMore returns a count of deliveries after one more. The greatest number stays the same,
// because XNACK FATAL and ENTRIESREAD can set it.
func oneMore(count int64) int64 {
	if count == math.MaxInt64 {
		return count
	}
	return count + 1
}

// claimRun plans one XCLAIM or XAUTOCLAIM.
type claimRun struct {
	c        *Ctx
	s        state.Stream
	g        state.Group
	key      []byte
	group    []byte
	consumer []byte
	claims   streamClaims
	gone     []state.StreamID // entries that are pending but no longer in the stream
	n        int              // number of claimed entries
	any      bool             // an effect was planned that creates the consumer if necessary
	justID   bool
}

func newClaimRun(c *Ctx, s state.Stream, g state.Group, last state.StreamID, justID bool) claimRun {
	key, group, consumer := c.Args[1], c.Args[2], c.Args[3]
	return claimRun{
		c: c, s: s, g: g, key: key, group: group, consumer: consumer, justID: justID,
		claims: newClaims(c, key, group, consumer, last),
	}
}

// claim gives an entry to the consumer and writes it to the reply.
func (r *claimRun) claim(id state.StreamID, time, count int64) {
	r.claims.add(id, time, count)
	r.any = true
	r.n++
	if r.justID {
		replyID(r.c.W, id)
	} else {
		replyOne(r.c.W, r.s, id)
	}
}

// finish plans the remaining effects. It acknowledges the entries that are no longer in the stream,
// and creates the consumer if no claim does.
func (r *claimRun) finish() {
	c := r.c
	r.claims.flush()
	for ids := range slices.Chunk(r.gone, maxClaimIDs) {
		c.beginEffect()
		c.args = append(c.args, r.key, r.group)
		for _, id := range ids {
			c.addArg(c.idText(id))
		}
		c.emitOpen(c.ShardOf(r.key), effect.XAck)
	}

	switch consumer, ok := r.g.Consumer(r.consumer); {
	case ok:
		consumer.Touch(c.Now)
	case !r.any:
		c.Emit(effect.XGroup, wordCreateConsumer, r.key, r.group, r.consumer)
	}
}

// planXClaim plans XCLAIM key group consumer min-idle id... [options].
func planXClaim(c *Ctx) {
	s, g, ok := c.streamGroup(c.Args[1], c.Args[2])
	if !ok {
		return
	}
	var o claimOptions
	if bad := o.parse(c); bad != "" {
		c.W.Error(bad)
		return
	}
	last := g.LastID()
	if last.Less(o.last) {
		last = o.last
	}
	r := newClaimRun(c, s, g, last, o.justID)
	done := map[state.StreamID]state.Nack{} // results for entries that were already handled; matters for repeated IDs
	start := len(c.W.Buf)

	for _, id := range o.ids {
		p, pending := g.PendingEntry(id)
		mine, owned := p, pending
		if again, ok := done[id]; ok {
			mine, owned = again, true
		}

		// An entry that was deleted cannot be claimed and is no longer pending afterwards.
		if !s.Has(id) {
			if _, twice := done[id]; pending && !twice {
				r.gone = append(r.gone, id)
				done[id] = p
			}
			continue
		}

		if !owned && !o.force || owned && o.minIdle > 0 && c.Now-mine.Time < o.minIdle {
			continue
		}
		if !owned {
			mine.Count = 1
		}
		switch {
		case o.retry >= 0:
			mine.Count = o.retry
		case !o.justID:
			mine.Count = oneMore(mine.Count)
		}
		mine.Time = o.time
		done[id] = mine
		r.claim(id, mine.Time, mine.Count)
	}

	arrayFrom(c.W, start, r.n)
	r.finish()
	if last != g.LastID() && !r.any {
		c.Emit(effect.XGroup, wordSetID, r.key, r.group, c.idText(last), wordEntriesRead, c.Int(g.Read()))
	}
}

// autoClaimOptions are the arguments of XAUTOCLAIM.
type autoClaimOptions struct {
	minIdle, count int64
	from           state.StreamID
	justID         bool
}

var xautoclaimGrammar = option.New("COUNT count", "JUSTID")

func (o *autoClaimOptions) parse(args [][]byte) (bad errorText) {
	o.count = 100
	if o.minIdle, bad = streamNumber(args[4], msgAutoMinIdle); bad == "" {
		o.minIdle = max(o.minIdle, 0)
		o.from, bad = streamStartArg(args[5])
	}
	r := xautoclaimGrammar.Read(args[6:])
	for bad == "" && r.Next() {
		if r.Word == "JUSTID" {
			o.justID = true
		} else if o.count, bad = streamNumber(r.Values[0], msgAutoCount); o.count < 1 || o.count >= 1<<59 {
			bad = msgAutoCount
		}
	}
	return endOfOptions(&r, bad)
}

// scan claims idle entries and collects deleted ones, as far as COUNT allows. It returns the first
// pending ID that it has not examined, or 0-0 if there is none.
func (o *autoClaimOptions) scan(r *claimRun) (next state.StreamID) {
	const examinedPerCount = 10
	now, skipped := r.c.Now, int64(0)
	r.g.EachPending(o.from, func(p state.Nack) bool {
		switch taken := int64(r.n + len(r.gone)); {
		case taken == o.count || taken+skipped == examinedPerCount*o.count:
			next = p.ID
			return false
		case !r.s.Has(p.ID):
			r.gone = append(r.gone, p.ID)
		case o.minIdle > 0 && now-p.Time < o.minIdle:
			skipped++
		case o.justID:
			r.claim(p.ID, now, p.Count)
		default:
			r.claim(p.ID, now, oneMore(p.Count))
		}
		return true
	})
	return next
}

// planXAutoClaim plans XAUTOCLAIM key group consumer min-idle start [COUNT n] [JUSTID].
func planXAutoClaim(c *Ctx) {
	var o autoClaimOptions
	if bad := o.parse(c.Args); bad != "" {
		c.W.Error(bad)
		return
	}
	s, g, ok := c.streamGroup(c.Args[1], c.Args[2])
	if !ok {
		return
	}
	r := newClaimRun(c, s, g, g.LastID(), o.justID)

	c.W.Array(3)
	start := len(c.W.Buf)
	next := o.scan(&r)
	arrayFrom(c.W, start, r.n)
	insertID(c.W, start, next)
	c.W.Array(len(r.gone))
	for _, id := range r.gone {
		replyID(c.W, id)
	}
	r.finish()
}
