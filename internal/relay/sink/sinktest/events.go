package sinktest

import (
	"fmt"
	"strconv"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// Maker makes events like those of a relay, with ids that count up.
type Maker struct {
	Emit  sink.Emit
	Epoch int64 // of the documents
	made  int
}

// begin returns an event whose JSON lacks the closing brace.
func (m *Maker) begin(op sink.Op, db int, key string) sink.Event {
	m.made++
	e := sink.Event{
		ID: fmt.Appendf(nil, "%d-385907002064613-%d-0", m.made%2, m.made), Op: op, DB: db,
		TimeMS: 1798282777486 + int64(m.made),
	}
	e.JSON = fmt.Appendf(nil, `{"id":"%s","op":"%s"`, e.ID, op)
	if db != sink.NoDB {
		e.JSON = strconv.AppendInt(append(e.JSON, `,"db":`...), int64(db), 10)
	}
	if op.HasKey() {
		e.Key = []byte(key)
		e.JSON = sink.AppendJSON(append(e.JSON, `,"key":`...), e.Key)
	}
	e.JSON = strconv.AppendInt(append(e.JSON, `,"time":`...), e.TimeMS, 10)
	return e
}

// end appends fields to the event's JSON, and closes it.
func end(e sink.Event, format string, args ...any) sink.Event {
	e.JSON = append(fmt.Appendf(e.JSON, format, args...), '}')
	return e
}

func quote(s string) []byte { return sink.AppendJSON(nil, []byte(s)) }

// Set returns the event of a write: a change, a document or a message, as Emit says.
func (m *Maker) Set(db int, key, value string) sink.Event {
	switch m.Emit {
	case sink.Documents:
		return m.Put(db, key, sink.Document{Type: "string", Value: quote(value)})
	case sink.Outbox:
		return m.Message(db, sink.Message{Key: []byte(key), Value: []byte(value)})
	case sink.Keys:
		return end(m.begin(sink.OpChange, db, key), `,"cause":"client"`)
	default:
		return end(m.begin(sink.OpChange, db, key), `,"cmd":["SET",%s,%s],"cause":"client"`, quote(key), quote(value))
	}
}

// Delete returns the event of a deletion. In an outbox that is a message without a value.
func (m *Maker) Delete(db int, key string) sink.Event {
	switch m.Emit {
	case sink.Documents:
		return end(m.begin(sink.OpDelete, db, key), "")
	case sink.Outbox:
		return m.Message(db, sink.Message{Key: []byte(key)})
	case sink.Keys:
		return m.Set(db, key, "")
	default:
		return end(m.begin(sink.OpChange, db, key), `,"cmd":["DEL",%s],"cause":"client"`, quote(key))
	}
}

// Put returns the event of a document, in the maker's epoch.
func (m *Maker) Put(db int, key string, doc sink.Document) sink.Event {
	e := m.begin(sink.OpPut, db, key)
	doc.Epoch = m.Epoch
	e.Document = doc
	expires := "null"
	if doc.ExpiresMS != 0 {
		expires = strconv.FormatInt(doc.ExpiresMS, 10)
	}
	return end(e, `,"type":"%s","value":%s,"expires":%s,"epoch":%d`, doc.Type, doc.Value, expires, doc.Epoch)
}

// Message returns the event of an entry in the stream "outbox".
func (m *Maker) Message(db int, msg sink.Message) sink.Event {
	e := m.begin(sink.OpMessage, db, "outbox")
	e.Message = msg
	if msg.Topic != "" {
		e.JSON = fmt.Appendf(e.JSON, `,"topic":%s`, quote(msg.Topic))
	}
	if msg.Key != nil {
		e.JSON = sink.AppendJSON(append(e.JSON, `,"message_key":`...), msg.Key)
	}
	if msg.Value != nil {
		e.JSON = sink.AppendJSON(append(e.JSON, `,"value":`...), msg.Value)
	}

	// The headers are always an object here, so their names must be text.
	var headers []byte
	for i, h := range msg.Headers {
		if i > 0 {
			headers = append(headers, ',')
		}
		headers = sink.AppendJSON(append(sink.AppendJSON(headers, h.Name), ':'), h.Value)
	}
	return end(e, `,"headers":{%s}`, headers)
}

// Rejected returns the event that stands for one that was too large.
func (m *Maker) Rejected(db int, key string) sink.Event {
	e := m.begin(sink.OpRejected, db, key)
	e.Reason = `too large: it's "over" the limit`
	return end(e, `,"reason":%s`, quote(e.Reason))
}

// Reset returns the event of a flush of one database, or of all with sink.NoDB.
func (m *Maker) Reset(db int) sink.Event {
	return end(m.begin(sink.OpReset, db, ""), `,"reason":"flush"`)
}

// Sweep returns the event that ends the copy of the maker's epoch.
func (m *Maker) Sweep() sink.Event {
	e := m.begin(sink.OpSweep, sink.NoDB, "")
	e.Document.Epoch = m.Epoch
	return end(e, `,"epoch":%d`, m.Epoch)
}

// Gap returns the event that says that changes are missing.
func (m *Maker) Gap() sink.Event { return end(m.begin(sink.OpGap, sink.NoDB, ""), "") }

// Rollback returns the event that says that a failover has lost changes.
func (m *Maker) Rollback() sink.Event {
	const lost = `,"lost":[{"shard":0,"generation":385907002064613,"from":7,"to":9}]`
	return end(m.begin(sink.OpRollback, sink.NoDB, ""), lost)
}
