package command

import (
	"sync"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// planDump plans DUMP. It replies with the key's value in the format of an RDB file.
func planDump(c *Ctx) {
	e, ok := c.Lookup(c.Args[1])
	if !ok {
		c.W.Null()
		return
	}

	l := c.Limits()
	d := dump{e: e, size: c.shard(c.Args[1]).Size(e), now: c.Now, form: dumpForm(l.ValkeyDump), plain: l.PlainDump}
	if e.Large() { // a packed value is short, and counting its elements would read all of them
		if n := max(e.Elements(), d.size/dumpElement); c.defers(n) && !hasNamelessConsumer(e) {
			c.deferReply(n, d.write)
			return
		}
	}
	d.write(c.W)
}

// dumpElement is how many bytes of a value count as an element. So the reply is also deferred for a
// long string, or for a few long elements.
const dumpElement = 100

// dump is the reply of a DUMP.
type dump struct {
	e     state.Entry
	size  int // of the value in memory
	now   int64
	form  rdb.Form
	plain bool // strings are not compressed
}

func (d dump) write(reply *resp.Writer) {
	// Most payloads are smaller than the value in memory. Compression needs a little more room.
	w := dumpWriters.Get().(*rdb.Writer)
	w.Buf, w.Form, w.Plain = resp.TakeBuffer(d.size+d.size/16), d.form, d.plain
	dumpValue(w, d.e, d.now)
	payload := w.Payload()
	reply.Bulk(payload)
	resp.ReturnBuffer(payload)
	w.Buf = nil
	dumpWriters.Put(w)
}

// hasNamelessConsumer reports whether e is a stream with a consumer whose name is empty. DUMP
// writes when that consumer was seen, and this time may be read only under the shard's lock.
func hasNamelessConsumer(e state.Entry) bool {
	if e.Type() != state.TypeStream {
		return false
	}
	s := e.WalkStream()
	return !s.EachGroup(func(g state.Group) bool {
		return g.EachConsumer(func(x state.Consumer) bool { return len(x.Name()) > 0 })
	})
}

// dumpWriters has writers with their memory for the nodes of streams.
var dumpWriters = sync.Pool{New: func() any { return new(rdb.Writer) }}

// dumpForm returns the form of the payload for a Valkey or a Redis server.
func dumpForm(valkey bool) rdb.Form {
	if valkey {
		return rdb.Valkey
	}
	return rdb.Redis
}

// OtherDump converts a payload of DUMP from the form that Redis reads to the form that Valkey
// reads, or the other way round. It returns nil if both servers can read the payload.
func OtherDump(payload []byte) []byte {
	if !rdb.HasDeadlines(payload) {
		return nil
	}
	v, err := rdb.Decode(payload)
	if err != nil {
		return nil
	}
	return rdb.Append(nil, &v, dumpForm(!rdb.IsValkey(payload)), false)
}

// frozenTime is the time at which a value of a view is written. No field has expired then, and
// nothing is read that changes under a view.
const frozenTime = 0

// WriteFrozen writes the value of a view's entry. The same entry always gives the same bytes.
func WriteFrozen(w *rdb.Writer, e state.Entry) { dumpValue(w, e, frozenTime) }

// dumpValue writes the value of an entry as it is at the time now.
func dumpValue(w *rdb.Writer, e state.Entry, now int64) {
	element := func(s []byte) bool { w.Element(s); return true }

	//exhaustive:enforce
	switch e.Type() {
	case state.TypeNone, state.TypeString:
		w.String(e.Value())
	case state.TypeList:
		l := e.WalkList()
		w.BeginList(l.Len())
		l.Range(0, l.Len(), false, element)
	case state.TypeSet:
		s := e.WalkSet()
		w.BeginSet(s.Len())
		s.Each(element)
	case state.TypeZSet:
		z := e.WalkZSet()
		w.BeginZSet(z.Len())
		c := z.At(0)
		for score, m, ok := c.Next(); ok; score, m, ok = c.Next() {
			w.Member(m, score)
		}
	case state.TypeHash:
		dumpHash(w, e, now)
	case state.TypeStream:
		dumpStream(w, e.WalkStream(), now)
	}
}

// dumpHash writes the fields that have not expired.
func dumpHash(w *rdb.Writer, e state.Entry, now int64) {
	h := e.WalkFields()
	n := h.Len()
	earliest, dated := e.FieldDeadline()
	if dated && earliest <= now {
		earliest = state.NoDeadline
		h.Visit(func(f state.Field) bool {
			if !f.Live(now) {
				n--
			} else if f.Deadline != state.NoDeadline && (earliest == state.NoDeadline || f.Deadline < earliest) {
				earliest = f.Deadline
			}
			return true
		})
	}

	w.BeginHash(n, earliest)
	h.VisitParts(func(name, value []byte, deadline int64) bool {
		if deadline == state.NoDeadline || deadline > now {
			w.Field(name, value, deadline)
		}
		return true
	})
}

func dumpStream(w *rdb.Writer, s state.Stream, now int64) {
	w.BeginStream()
	s.EachEntry(func(id state.StreamID, fields [][]byte) bool {
		w.Entry(rdb.ID(id), fields)
		return true
	})

	v := rdb.StreamValue{
		Last: rdb.ID(s.LastID()), First: rdb.ID(s.FirstID()), Gone: rdb.ID(s.MaxDeletedID()), Added: s.Added(),
	}
	s.EachGroup(func(g state.Group) bool {
		v.Groups = append(v.Groups, dumpGroup(&g, now))
		return true
	})
	w.EndStream(&v)
}

// dumpGroup returns a consumer group as RDB has it. A consumer counts as seen at its last delivery
// that is still pending.
func dumpGroup(g *state.Group, now int64) rdb.Group {
	to := rdb.Group{Name: g.Name(), Last: rdb.ID(g.LastID()), Read: g.Read()}
	g.EachConsumer(func(x state.Consumer) bool {
		k := rdb.Consumer{Name: x.Name(), Pending: make([]rdb.Pending, 0, x.Pending())}
		if len(k.Name) == 0 && now != frozenTime {
			k.Seen = x.Seen() // without this time RESTORE would hide the consumer: see shown
		}
		g.EachPendingOf(x, state.StreamID{}, func(p state.Nack) bool {
			k.Pending = append(k.Pending, rdb.Pending{ID: rdb.ID(p.ID), Time: p.Time, Count: p.Count})
			k.Seen = max(k.Seen, p.Time)
			return true
		})
		to.Consumers = append(to.Consumers, k)
		return true
	})
	return to
}
