package nats

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/broker"
)

const (
	headerBatchID       = "Nats-Batch-Id"
	headerBatchSequence = "Nats-Batch-Sequence"
	headerBatchCommit   = "Nats-Batch-Commit"

	headerKey = "Kevy-Key"
	headerDB  = "Kevy-Db"
)

const (
	batchHeaderBytes = 128 // bounds the three headers of a batch
	ownHeaderBytes   = 512 // bounds all of the sink's headers, without the id and the key

	// maxHeaderKey is the longest key that an event repeats in a header. With its escapes it fits the
	// 64 KiB that JetStream allows for all headers.
	maxHeaderKey = 16 << 10
)

// serverPrefix begins the names of the server's headers. NATS 2.12.1 overlooks such a header if the
// same text comes earlier inside another one. It would store the message outside its batch.
var serverPrefix = []byte("Nats-")

// encoder turns events into messages.
type encoder struct {
	subject, source string
	clock           broker.Clock

	// The library copies a message, so one serves for all events.
	msg    nats.Msg
	values []string
}

func newEncoder(subject, name string) encoder {
	return encoder{subject: subject, source: broker.SourcePrefix + name, msg: nats.Msg{Header: nats.Header{}}}
}

// content returns the payload of an event, and the key for its header if it has one.
func content(e *sink.Event) (payload, key []byte, hasKey bool) {
	if e.Op == sink.OpMessage {
		return e.Message.Value, e.Message.Key, e.Message.Key != nil
	}
	return e.JSON, e.Key, e.Op.HasKey() && len(e.Key) <= maxHeaderKey
}

// check returns an error if an event can't be a message of at most limit bytes.
func (c *encoder) check(e *sink.Event, limit int64) error {
	if topic := e.Message.Topic; topic != "" {
		if err := checkSubject(topic); err != nil {
			return fmt.Errorf("%w: topic %.300q: %w", sink.ErrRejected, topic, err)
		}
	}

	// An upper estimate spares building the message. Escapes can triple the key.
	payload, key, _ := content(e)
	headers := ownHeaderBytes + len(e.ID) + 3*len(key)
	for _, h := range e.Message.Headers {
		if err := checkHeader(h); err != nil {
			return fmt.Errorf("%w: %w", sink.ErrRejected, err)
		}
		headers += len(h.Name) + len(": \r\n") + len(h.Value)
	}
	if headers <= math.MaxUint16 && int64(headers+len(payload)) <= limit {
		return nil
	}

	// The estimate is too high for most events, so measure one that is near a limit.
	m := c.message(e, "", 0)
	headers = m.Size() - len(m.Subject) - len(payload) + batchHeaderBytes
	if headers > math.MaxUint16 {
		return fmt.Errorf("%w: the headers of a message have %d bytes, and JetStream allows %d",
			sink.ErrRejected, headers, math.MaxUint16)
	}
	if size := int64(headers + len(payload)); size > limit {
		return fmt.Errorf("%w: a message has %d bytes, and max_payload and max_msg_size allow %d",
			sink.ErrTooLarge, size, limit)
	}
	return nil
}

// checkHeader returns an error unless a header arrives as it is, and means nothing to the server.
// A header such as Nats-Rollup would let the entry of an outbox purge the stream.
func checkHeader(h sink.Header) error {
	special := func(c byte) bool { return c <= ' ' || c > '~' || strings.IndexByte(`"(),/:;<=>?@[\]{}`, c) >= 0 }
	prefix := h.Name[:min(len(h.Name), len(serverPrefix))]
	switch {
	case len(h.Name) == 0 || slices.ContainsFunc(h.Name, special):
		return fmt.Errorf("%.100q is not a valid name of a header", h.Name)
	case bytes.EqualFold(prefix, serverPrefix) || bytes.EqualFold(prefix, []byte("Kevy-")):
		return fmt.Errorf("header %.100q: the prefixes Nats- and Kevy- are reserved", h.Name)
	case bytes.Contains(h.Name, serverPrefix) || bytes.Contains(h.Value, serverPrefix):
		return fmt.Errorf("header %.100q: the text Nats- is reserved", h.Name)
	case bytes.ContainsAny(h.Value, "\r\n") || len(bytes.Trim(h.Value, " \t")) != len(h.Value):
		return fmt.Errorf("header %.100q: a value can't have a line break, or begin or end with a space", h.Name)
	}
	return nil
}

// message returns an event's message at a place in a batch. It is valid until the next call.
func (c *encoder) message(e *sink.Event, batch string, sequence int) *nats.Msg {
	// The topic of an outbox entry stays below the sink's subject, and so inside the stream.
	clear(c.msg.Header)
	c.values = c.values[:0]
	payload, key, hasKey := content(e)
	c.msg.Subject, c.msg.Data = c.subject, payload
	if e.Message.Topic != "" {
		c.msg.Subject += "." + e.Message.Topic
	}

	// A message's header replaces the attribute of the same name.
	for _, h := range e.Message.Headers {
		c.msg.Header.Add(string(h.Name), string(h.Value))
	}
	c.offer("ce-specversion", broker.SpecVersion)
	c.offer("ce-id", string(e.ID))
	c.offer("ce-source", c.source)
	c.offer("ce-type", broker.TypePrefix+string(e.Op))
	c.offer("ce-time", c.clock.Format(e.TimeMS))

	// The payload of an outbox is the user's, so the sink does not know its type.
	if e.Op != sink.OpMessage {
		c.offer("ce-datacontenttype", broker.ContentType)
		if e.DB != sink.NoDB {
			c.offer(headerDB, strconv.Itoa(e.DB))
		}
	}
	if hasKey {
		c.offer(headerKey, escape(key))
	}

	// These two make the server hold the message until the batch is complete.
	c.offer(headerBatchID, batch)
	c.offer(headerBatchSequence, strconv.Itoa(sequence))
	return &c.msg
}

// offer sets a header unless the message has it.
func (c *encoder) offer(name, value string) {
	if _, has := c.msg.Header[name]; !has {
		c.values = append(c.values, value)
		c.msg.Header[name] = c.values[len(c.values)-1:]
	}
}

// escape percent-encodes spaces, quotes, "%", all bytes that are not printable ASCII, and the
// first letter of serverPrefix.
func escape(key []byte) string {
	const hex = "0123456789ABCDEF"
	var b strings.Builder
	b.Grow(len(key))
	for i, c := range key {
		if c <= ' ' || c > '~' || c == '"' || c == '%' || c == 'N' && bytes.HasPrefix(key[i:], serverPrefix) {
			b.Write([]byte{'%', hex[c>>4], hex[c&15]})
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}
