package feed

import (
	"net/netip"
	"slices"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// The kinds of events.
const (
	OpChange   = "change"   // an effect on one key
	OpReset    = "reset"    // the consumer has to forget the keys that it knows
	OpFunction = "function" // a change of the function libraries; only with FollowRequest.Functions
	OpMarker   = "marker"   // a marker of a cluster; only with Filter.Markers
)

// The reasons of a reset.
const (
	ReasonFlush = "flush" // the keys are gone
	ReasonSwap  = "swap"  // the keys were replaced by those of another database
	ReasonGap   = "gap"   // changes are missing
)

// NoDB is the database of an event that does not concern a single one.
const NoDB = -1

// Event is one event of FEED.FOLLOW.
type Event struct {
	Op      string
	Reason  string // of a reset
	Key     []byte // of a change
	Payload []byte // the effect's argv as RESP; nil if the request does not want it, and for a gap
	Old     []byte // of a change, with WithOld: the record for oldvalue.Value.Decode; nil if there is none
	DB      int
	More    bool // the transaction continues in the next reply

	// These are set only with WithMeta, and not for a gap or the marker of Now. A reset or a marker
	// has those of the lowest shard.
	Shard  int
	Cursor log.Cursor // of the frame; the events of an MSET or DEL share it
	Meta   Meta
}

// EventSink takes the events of one reply.
type EventSink interface {
	// Add takes an event, which is valid until Add returns.
	Add(e *Event)
}

// Meta is what WITHMETA says about a frame.
type Meta struct {
	TimeMS       int64
	Cause        log.FrameCause
	First, Last  uint64 // offsets of the group's ends in the frame's shard
	Txn          uint64 // 0 if the group has one shard
	Shards       int    // number of shards of the transaction
	Sum          uint32 // as the consumer may see it
	User, Client string
	Command      log.Command
	Address      netip.AddrPort
}

// metaOf returns the metadata of a frame. Last is right only if the frame ends its group.
func metaOf(f *log.Frame, sum uint32) Meta {
	user, client := f.Author()
	return Meta{
		TimeMS: f.TimeMS, Cause: f.Cause, First: f.Group, Last: f.Cursor.Offset, Txn: f.Txn,
		Shards: log.ShardSet(f.Mask).Len(), Sum: sum, User: user, Client: client, Command: f.Command,
		Address: f.Address(),
	}
}

func (m *Meta) named() bool { return m.User != "" || m.Client != "" }

// fields returns how many fields write writes.
func (m *Meta) fields(withSum bool) int {
	return 3 + 2*bit(m.Txn != 0) + bit(withSum) + 2*bit(m.named()) + bit(m.Command != log.NoCommand) +
		bit(m.Address.IsValid())
}

// addressRoom is more than the bytes of the field "address".
const addressRoom = 72

// room returns more than the number of bytes that write writes.
func (m *Meta) room() int { return metaRoom + addressRoom + len(m.User) + len(m.Client) }

// write writes the fields of the metadata, without the header of a map. The names that every event
// has are encoded in advance.
func (m *Meta) write(w *resp.Writer, withSum bool) {
	w.Buf = append(w.Buf, "$4\r\ntime\r\n"...)
	w.Int(m.TimeMS)
	w.Buf = append(w.Buf, "$5\r\ncause\r\n"...)
	w.BulkString(m.Cause.String())
	w.Buf = append(w.Buf, "$5\r\ngroup\r\n*2\r\n"...)
	w.Uint(m.First)
	w.Uint(m.Last)
	if m.Txn != 0 {
		w.BulkString("txn")
		w.Uint(m.Txn)
		w.BulkString("shards")
		w.Int(int64(m.Shards))
	}
	if withSum {
		w.Buf = append(w.Buf, "$3\r\nsum\r\n"...)
		w.Uint(uint64(m.Sum))
	}
	if m.named() {
		w.BulkString("user")
		w.BulkString(m.User)
		w.BulkString("client")
		w.BulkString(m.Client)
	}
	if m.Command != log.NoCommand {
		w.Buf = append(w.Buf, "$7\r\ncommand\r\n"...)
		w.BulkString(m.Command.String())
	}
	if m.Address.IsValid() {
		var text [addressRoom]byte
		w.Buf = append(w.Buf, "$7\r\naddress\r\n"...)
		w.Bulk(m.Address.AppendTo(text[:0]))
	}
}

// bit returns 1 for true and 0 for false.
func bit(b bool) int {
	if b {
		return 1
	}
	return 0
}

// eventReply builds one FEED.FOLLOW reply. As in batch, the header is written last.
type eventReply struct {
	req    *FollowRequest
	w      *resp.Writer
	start  int // where the reply begins in w.Buf
	room   int // for the header
	events int
	shared sharedMeta     // of the previous event, with SHORTMETA
	old    oldvalue.Value // memory to decode an old value
}

// sharedMeta is what an event can have in common with the previous one: all metadata but the
// offset.
type sharedMeta struct {
	Meta // First and Last are 0 if the group is only this frame

	shard, db  int
	generation uint64
	alone      bool // the group is only this frame
}

// repeats reports whether a change has the metadata of the previous event, which is a change too.
func (r *eventReply) repeats(e *Event) bool {
	previous := r.shared
	if r.shared = (sharedMeta{}); e.Op != OpChange {
		return false
	}
	r.shared = sharedMeta{e.Meta, e.Shard, e.DB, e.Cursor.Generation, e.Meta.First == e.Meta.Last}
	if r.shared.alone {
		r.shared.First, r.shared.Last = 0, 0
	}
	return r.shared == previous
}

// eventRoom is more than an event takes without its key, payload, old value and Meta.
const eventRoom = 256

// newEventReply leaves room for the likeliest header of a long reply: COUNT events, and a position
// as long as the request's. Then the events need not be moved.
func newEventReply(w *resp.Writer, req *FollowRequest) *eventReply {
	r := &eventReply{req: req, w: w, start: len(w.Buf)}
	grow(w, headerRoom+len(req.Position))
	writeEventsHeader(w, req.Position, req.Count)
	r.room = len(w.Buf) - r.start
	return r
}

func writeEventsHeader(w *resp.Writer, position string, events int) {
	w.Array(2)
	w.BulkString(position)
	w.Array(events)
}

// Add implements EventSink.
func (r *eventReply) Add(e *Event) {
	w := r.w
	withDB, withMeta := r.req.AllDBs && e.DB != NoDB, r.req.WithMeta && e.Cursor.Generation != 0
	short, withSum := r.req.ShortMeta && r.repeats(e), !r.req.ShortMeta
	if short {
		withDB, withMeta = false, false
	}
	fields := 1 + bit(e.Op == OpChange || e.Op == OpReset) + bit(e.Payload != nil) + bit(withDB) + bit(short) + bit(e.More)
	size := eventRoom + len(e.Key) + len(e.Payload) + len(e.Old)
	withOld := e.Old != nil && r.old.Decode(e.Old)
	fields += bit(withOld)
	if withMeta {
		fields, size = fields+3+e.Meta.fields(withSum), size+e.Meta.room()
	}
	grow(w, size)
	r.events++

	// Nearly all events are changes, so their fixed words are encoded in advance.
	w.Map(fields)
	if e.Op == OpChange {
		w.Buf = append(w.Buf, "$2\r\nop\r\n$6\r\nchange\r\n$3\r\nkey\r\n"...)
		w.Bulk(e.Key)
	} else {
		w.BulkString("op")
		w.BulkString(e.Op)
	}
	if e.Op == OpReset {
		w.BulkString("reason")
		w.BulkString(e.Reason)
	}
	if e.Payload != nil {
		w.Buf = longcopy.Append(append(w.Buf, "$3\r\ncmd\r\n"...), e.Payload)
	}
	if withOld {
		r.old.Write(w)
	}

	if withDB {
		w.Buf = append(w.Buf, "$2\r\ndb\r\n"...)
		w.Int(int64(e.DB))
	}
	if withMeta {
		w.Buf = append(w.Buf, "$5\r\nshard\r\n"...)
		w.Int(int64(e.Shard))
		w.Buf = append(w.Buf, "$10\r\ngeneration\r\n"...)
		w.Uint(e.Cursor.Generation)
	}
	if withMeta || short {
		w.Buf = append(w.Buf, "$6\r\noffset\r\n"...)
		w.Uint(e.Cursor.Offset)
	}
	if withMeta {
		e.Meta.write(w, withSum)
	}
	if e.More {
		w.BulkString("more")
		w.Int(1)
	}
}

// finish writes the header before the events.
func (r *eventReply) finish(position string) {
	room := positionBuffers.Get().(*[]byte)
	defer positionBuffers.Put(room)
	h := resp.Writer{Buf: (*room)[:0]}
	writeEventsHeader(&h, position, r.events)
	r.w.Buf = slices.Replace(r.w.Buf, r.start, r.start+r.room, h.Buf...)
	*room = h.Buf
}
